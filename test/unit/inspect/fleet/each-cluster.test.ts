import { expect, test } from '@jest/globals'
import { exitCodeOf } from '../../../../src/inspect/fleet/each-cluster.ts'

test('the exit code says whether no, some or all clusters have failed', () => {
  expect([0, 1, 2].map((failed) => exitCodeOf(failed, 2))).toEqual([0, 4, 1])
})
