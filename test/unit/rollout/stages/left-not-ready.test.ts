/** When Drover stops waiting, before the timeout, for a node that is at its target but not Ready. */
import { describe, expect, test } from '@jest/globals'
import { parseRollbackRequest } from '../../../../src/api/state/rollback-request.ts'
import type { PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { requireVerified } from '../../../../src/rollout/stages/verifying.ts'
import { actions, NEW, OLD } from '../../../support/rollout/build.ts'
import { ago, aRollout, decisionOf, type Given, outcome } from './started-upgrade.ts'

const notReady: Given = {
  node: { ready: 'False' },
  work: { startedAt: ago(300_000) },
  job: { complete: false },
  facts: { 'leftNotReady k': 60_000 },
}
const waits = { progress: { phase: 'Verifying' } }

describe('a node that the payload has given up on', () => {
  const payloadResult = { drover: 1, result: 'Failed', message: 'no network', final: true } as const
  const givenUp: Given = { ...notReady, pods: [{ phase: 'Failed', payloadResult }] }

  test("fails with the payload's reason after a minute of not being Ready", () => {
    expect(outcome(requireVerified, givenUp)).toBe(
      'NodeNotReady: node a is not Ready, and the upgrade image reported Failed: no network',
    )
  })

  test('may recover during that minute', () => {
    const facts = { 'leftNotReady k': 59_999 }
    expect(outcome(requireVerified, { ...givenUp, facts })).toMatchObject({ ...waits, left: 1 })
  })

  test('keeps its whole timeout if it is silent', () => {
    const node = { ready: 'Unknown' } as const
    expect(outcome(requireVerified, { ...givenUp, node })).toMatchObject(waits)
  })
})

describe('a node that is not Ready with a release that is being rolled back', () => {
  const rollout = aRollout({ rollingBack: parseRollbackRequest(`${NEW}>${OLD}`) })
  const unschedulable = {
    phase: 'Pending',
    node: '',
    waiting: { reason: 'Unschedulable', message: 'untolerated taint' },
  }

  test.each<[string, Partial<PodView>]>([
    ['has succeeded', { phase: 'Succeeded' }],
    ['has failed', { phase: 'Failed' }],
    ['cannot be scheduled', unschedulable],
  ])('fails after a minute if its pod %s', (_what, pod) => {
    expect(outcome(requireVerified, { ...notReady, rollout, pods: [pod] })).toBe(
      'NodeNotReady: node a is not Ready, and its upgrade is being rolled back',
    )
  })

  test('does not fail while one of its pods runs', () => {
    const pods = [{ phase: 'Failed' }, { phase: 'Running' }]
    expect(outcome(requireVerified, { ...notReady, rollout, pods })).toMatchObject(waits)
  })

  test('would keep its whole timeout without the rollback', () => {
    const given = { ...notReady, rollout: aRollout(), pods: [{ phase: 'Failed' }] }
    expect(outcome(requireVerified, given)).toMatchObject(waits)
  })
})

describe('a node that is no more Ready after its rollback than before', () => {
  const work = { startedAt: ago(300_000), from: NEW, target: OLD.replace('+', '-') }
  const rolledBack: Given = {
    node: { ready: 'False', kubeletVersion: OLD },
    work: { ...work, wasNotReady: true },
    facts: { 'stillNotReady k': 180_000 },
  }

  test('is released without a failure, three minutes after its Job is complete', () => {
    expect(outcome(requireVerified, rolledBack)).toMatchObject({ progress: { phase: 'Pending' } })
    const patches = actions(decisionOf(requireVerified, rolledBack), 'patchNode')
    expect(patches.map(({ record }) => record.work)).toEqual([undefined])
  })

  test.each<[string, Given]>([
    ['before the three minutes are over', { facts: { 'stillNotReady k': 179_999 } }],
    ['while its Job is active', { job: { complete: false } }],
    ['if its Job is gone', { job: undefined }],
    ['if it is silent', { node: { ready: 'Unknown', kubeletVersion: OLD } }],
    ['if it was Ready at the claim', { work }],
  ])('is not released %s', (_when, change) => {
    expect(outcome(requireVerified, { ...rolledBack, ...change })).toMatchObject(waits)
  })
})
