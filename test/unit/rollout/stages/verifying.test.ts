/** What a Ready node at its target still waits for, and how that wait is reported. */
import { describe, expect, test } from '@jest/globals'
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
      answers: answers('dnsPods', [['', { at: NOW.mono, ok: true, value: [] }]]),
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
