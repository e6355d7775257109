/** What a Ready node at its target still waits for, and how that wait is reported. */
import { describe, expect, test } from '@jest/globals'
import type { PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { requireVerified } from '../../../../src/rollout/stages/verifying.ts'
import { actions, aPlan, answers, NEW, NOW, settings } from '../../../support/rollout/build.ts'
import { ago, aRollout, decisionOf, type Given } from './started-upgrade.ts'

const STAY_READY = `the node runs ${NEW} and must stay Ready for 10 s`

const decided = (given: Given) =>
  decisionOf(requireVerified, {
    job: { complete: false },
    ...given,
    work: { startedAt: ago(360_000), ...given.work },
  })

describe('a node whose payload has ended without a verdict', () => {
  const pods = [{ phase: 'Failed', ranContainer: true, payloadImage: 'drover-rke2-upgrade' }]

  test('must stay Ready for as long as the standby may roll it back', () => {
    expect(decided({ pods }).message).toBe(
      `the node runs ${NEW} and must stay Ready for 300 s, ` +
        'unless the payload reports that it will not roll back',
    )
  })

  test('then needs a heartbeat, because the standby may just have stopped the kubelet', () => {
    const waited = { pods, facts: { 'verified k boot-1': 300_000 } }
    expect(decided(waited).message).toBe('waiting for a new heartbeat from the node')
    expect(decided({ ...waited, beat: true }).message).toBe(
      'the node is upgraded; stopping the upgrade Job',
    )
  })
})

describe('the wait names a pod of the Job', () => {
  test('whose image cannot be pulled', () => {
    const waiting = { reason: 'ImagePullBackOff', message: 'no such image' }
    expect(decided({ pods: [{ phase: 'Pending', cannotPull: true, waiting }] }).message).toBe(
      'pod pod-0 of the upgrade Job cannot start: no such image',
    )
  })

  test('that cannot be scheduled', () => {
    const waiting = { reason: 'Unschedulable', message: 'too many pods' }
    expect(decided({ pods: [{ phase: 'Pending', node: '', waiting }] }).message).toBe(
      `${STAY_READY}; pod pod-0 cannot be scheduled: too many pods`,
    )
  })

  test('that the kubelet has rejected', () => {
    const removal = { reason: 'Evicted', message: 'the disk is full' }
    expect(decided({ pods: [{ phase: 'Failed', removal }] }).message).toContain(
      'the kubelet did not run the pod (Evicted): the disk is full',
    )
  })
})

test('the network probe starts while the node still has to stay Ready', () => {
  const rollout = aRollout()
  const decision = decided({
    rollout: { ...rollout, rules: { ...rollout.rules, workloads: 'Protect' } },
    job: { complete: true },
    work: { probe: { passed: ['Start'] } },
    world: {
      plans: [aPlan('p', {}, { status: { applying: ['a'] } })],
      settings: { ...settings, superviseImage: 'drover' },
      answers: answers('dnsPods', [['', { at: NOW.mono, is: 'Ok', value: [] }]]),
    },
  })
  expect(decision.message).toBe(STAY_READY)
  expect(actions(decision, 'createPod').map(({ pod }) => pod.metadata?.name)).toEqual([
    expect.stringMatching(/^probe-.*-on-a$/),
  ])
})

test.each([
  ['True', true],
  ['False', false],
] as const)('while the payload runs, the time with Ready=%s is measured: %s', (ready, runs) => {
  const { timers } = decided({ node: { ready }, pods: [{ ranContainer: true }] })
  expect(timers.has('nodeReady k boot-1')).toBe(runs)
  expect(timers.has('readyAtTarget k boot-1')).toBe(runs)
})

describe('a pod that has reported a result, while its phase is Running', () => {
  const payloadResult = { drover: 1, final: true, result: 'Upgraded', message: '' } as const
  const withPod = (more: Partial<PodView>, readyMs = 10_000) =>
    decided({
      pods: [
        { phase: 'Running', ranContainer: true, payloadImage: 'drover', payloadResult, ...more },
      ],
      facts: { 'readyAtTarget k boot-1': readyMs },
    })

  test('verifies the node, and its Job is left to complete', () => {
    const { message, steps } = withPod({})
    expect([message, steps]).toEqual([undefined, []])
  })

  test('does not shorten the time to stay Ready', () => {
    expect(withPod({}, 9000).message).toBe(STAY_READY)
  })

  test.each<[string, Partial<PodView>]>([
    ['is being deleted', { deleting: true }],
    ['was killed afterward', { exit: { code: 137, reason: 'Error', message: '' } }],
    ['runs another image', { payloadImage: undefined }],
    ['has only prepared the node', { payloadResult: { ...payloadResult, result: 'Prepared' } }],
  ])('is awaited if it %s', (_name, more) => {
    expect(withPod(more).message).toBe('pod pod-0 of the upgrade Job is still running')
  })
})
