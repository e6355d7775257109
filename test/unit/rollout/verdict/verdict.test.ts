import { expect, test } from '@jest/globals'
import { verdictOfPlans } from '../../../../src/rollout/verdict/verdict.ts'
import { aPlan } from '../../../support/rollout/build.ts'
import { TIME } from '../one-reconcile.ts'

test.each([
  ['Paused', 'person', 'Paused', false],
  ['ClusterDegraded', 'person', 'Stalled', true],
  ['OutsideWindow', 'time', 'Waiting', false],
] as const)('a Plan with the blocker %s, ended by %s, is %s', (reason, endedBy, is, isHalted) => {
  const leadingHold = { reason, endedBy, message: '', since: TIME }
  const { plan } = aPlan('p', {}, { status: { leadingHold } })
  expect(verdictOfPlans([plan])).toMatchObject({ is, isHalted })
})
