import { expect, test } from '@jest/globals'
import { verdictOfPlans } from '../../../../src/rollout/verdict/verdict.ts'
import { aPlan } from '../../../support/rollout/build.ts'

test.each([
  ['Paused', 'person', 'Paused', false],
  ['ClusterDegraded', 'person', 'Stalled', true],
  ['OutsideWindow', 'time', 'Waiting', false],
] as const)('a Plan with the blocker %s, ended by %s, is %s', (reason, endedBy, is, isHalted) => {
  const { plan } = aPlan('p', {}, { status: { leadingHold: { reason, endedBy, message: '' } } })
  expect(verdictOfPlans([plan])).toMatchObject({ is, isHalted })
})
