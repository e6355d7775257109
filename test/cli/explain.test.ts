import { expect, test } from '@jest/globals'
import { describeObject } from '../../src/cli/explain.ts'

test.each([
  ['Node//server-3', 'node server-3'],
  ['Pod/default/web-0', 'pod default/web-0'],
  ['PodDisruptionBudget/default/web', 'PodDisruptionBudget default/web'],
  ['CephCluster//main', 'CephCluster main'],
])('the blocking object %s is printed as %s', (reference, text) => {
  expect(describeObject(reference)).toBe(text)
})
