/** How a rollout follows the workloads that its drains have moved. */
import { describe, expect, test } from '@jest/globals'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import { toTagForm } from '../../../../src/api/releases/version.ts'
import { requireWorkloadsWorking } from '../../../../src/rollout/guards/workloads.ts'
import type { PresentWorkload, WorkloadPod } from '../../../../src/rollout/reconcile/workload.ts'
import { requireWorkloadsReturned } from '../../../../src/rollout/stages/returning.ts'
import { workloadStatus } from '../../../../src/rollout/status/health.ts'
import {
  findLateFailures,
  hasUnreadSuspects,
} from '../../../../src/rollout/workloads/late-failures.ts'
import { maintainWorkloads } from '../../../../src/rollout/workloads/maintain.ts'
import { shortfallsToStore } from '../../../../src/rollout/workloads/shortfalls.ts'
import { awaitWorkload, stallsToStore } from '../../../../src/rollout/workloads/stalls.ts'
import { tallyOf } from '../../../../src/rollout/workloads/tally.ts'
import {
  aNode,
  answers,
  aPlan,
  aRecord,
  aServer,
  hashOf,
  NEW,
  NOW,
} from '../../../support/rollout/build.ts'
import {
  AFTER_A_STEP,
  claimed,
  inReconcile,
  justRead,
  PROTECT,
  type Setup,
  startedOn,
  TIME,
} from '../one-reconcile.ts'
import {
  aReplica,
  aWorkload,
  beingDrained,
  DB,
  FAILING,
  STARTING,
  UNSCHEDULABLE,
  WEB,
  workloadReads,
} from './build.ts'

const hash = hashOf(aPlan('p'))
const target = toTagForm(NEW)
const upgraded = aNode('b', { kubeletVersion: NEW })
const ready = aReplica('c1')
const unschedulable = aReplica('b1', UNSCHEDULABLE)

/** `web` had two Ready pods before the drain of node `a`. */
const moved = (pods: readonly WorkloadPod[], more: Partial<PresentWorkload> = {}): Setup => ({
  policy: PROTECT,
  nodes: [beingDrained('a', { [WEB]: 2 }), upgraded, aNode('c')],
  answers: workloadReads({ [WEB]: aWorkload(pods, { desired: 2, ...more }) }),
})

describe('the replacements', () => {
  const stateOf = (setup: Setup) =>
    inReconcile({ ...setup, lastedMs: 10_000 }, (_, reconcile) => tallyOf(WEB, reconcile)).result
      ?.replacements.is
  const terminating = (name: string) => aReplica(name, { condition: { is: 'Terminating' } })
  const brokenBefore = aReplica('b1', { ...FAILING, createdAt: 1 })

  test.each([
    ['NotNeeded', 'all pods are Ready', [aReplica('b1')]],
    ['Failing', 'a new pod fails', [aReplica('b1', FAILING)]],
    ['Starting', 'only an old pod fails', [brokenBefore]],
    ['Unplaced', 'a pod has no place', [unschedulable]],
    ['Starting', 'one has no place, but another starts', [unschedulable, aReplica('b2', STARTING)]],
    ['Starting', 'an evicted pod still takes its place', [unschedulable, terminating('a1')]],
    ['Unplaced', 'a pod terminates on another node', [unschedulable, terminating('c2')]],
  ])('are %s if %s', (state, _when, pods) => {
    expect(stateOf(moved([ready, ...pods]))).toBe(state)
  })

  test('can lack a place although a replica that was already broken fails again', () => {
    expect(stateOf(moved([ready, unschedulable, aReplica('b2', FAILING)], { desired: 3 }))).toBe(
      'Unplaced',
    )
  })

  test('include older pods once the workload is known to crash on the target', () => {
    const shortfalls = { [WEB]: { ready: 2, node: 'b', crashesOn: target } }
    expect(stateOf({ ...moved([ready, brokenBefore]), state: { shortfalls } })).toBe('Failing')
  })
})

test('a replacement that is only starting on an upgraded node holds nothing', () => {
  const setup = moved([ready, aReplica('b1', STARTING)], { isAddOn: true })
  expect(inReconcile(setup, requireWorkloadsWorking).result).toBeUndefined()
})

test('the record of a node without a slot expects no pod', () => {
  const work = { plan: aPlan('q').key, moved: { at: NOW.wall, ready: { [WEB]: 2 } } }
  const setup = { ...moved([ready]), plans: [aPlan('q')], nodes: [aNode('a', claimed('a', work))] }
  expect(inReconcile(setup, (_, reconcile) => tallyOf(WEB, reconcile)).result?.expected).toBe(0)
})

test('an add-on that fails on an upgraded node holds only an upgrade of Kubernetes', () => {
  const setup = moved([ready, aReplica('b1', FAILING)], { isAddOn: true })
  expect(inReconcile(setup, requireWorkloadsWorking).result?.reason).toBe('WaitingForWorkload')
  expect(
    inReconcile({ ...setup, rollout: { kubernetesUpgrade: false } }, requireWorkloadsWorking)
      .result,
  ).toBeUndefined()
})

test.each([
  ['keeps its slot', {}, 'Verifying'],
  [
    'is done if an operator has cordoned it',
    { unschedulable: true, cordonOwner: 'kubectl' },
    undefined,
  ],
])('an upgraded node whose pod has no place %s', (_what, cordon, phase) => {
  const nodes = [{ ...beingDrained('a', { [WEB]: 2 }), ...cordon }, aNode('c')]
  const { result } = inReconcile(
    { ...moved([ready, unschedulable]), nodes, lastedMs: 61_000 },
    (rollout, reconcile, node) => requireWorkloadsReturned(startedOn(node, rollout), reconcile),
  )
  expect(result?.phase).toBe(phase)
})

test.each([
  ['beside its sibling', 'c2', -1000, true, ['evict']],
  ['alone on a node', 'b1', -1000, true, []],
  ['again after the uncordon', 'c2', 0, true, []],
  ['in the pod network', 'c2', -1000, false, []],
])('is a replacement rescheduled that fails %s', (_where, name, ms, usesHostNetwork, does) => {
  const work = { moved: { at: NOW.wall, ready: { [WEB]: 2 } }, provenAt: TIME }
  const pod = aReplica(name, { ...FAILING, createdAt: NOW.wall + ms })
  const nodes = [aNode('a', claimed('a', work)), aNode('c')]
  const effects = inReconcile(
    { ...moved([ready, pod], { usesHostNetwork }), nodes },
    (rollout, reconcile, node) => requireWorkloadsReturned(startedOn(node, rollout), reconcile),
  )
  expect(effects.does).toEqual(does)
})

test('a replacement that is still starting beside its sibling is not rescheduled', () => {
  const work = { moved: { at: NOW.wall, ready: { [WEB]: 2 } }, provenAt: TIME }
  const pod = aReplica('c2', { ...STARTING, createdAt: NOW.wall - 1000 })
  const nodes = [aNode('a', claimed('a', work)), aNode('c')]
  const effects = inReconcile(
    { ...moved([ready, pod], { usesHostNetwork: true }), nodes },
    (rollout, reconcile, node) => requireWorkloadsReturned(startedOn(node, rollout), reconcile),
  )
  expect(effects).toMatchObject({ result: { phase: 'Verifying' }, does: [] })
})

describe('a stall', () => {
  const workloads = { hash, retrySeen: '', stalled: { [WEB]: 2 }, accepted: [DB] }
  const storedState = (setup: Setup) =>
    inReconcile({ state: { workloads }, ...setup }, stallsToStore).result
  const recovered = moved([ready, aReplica('b1')])

  test('is stored after a wait of ten minutes', () => {
    const { result } = inReconcile(
      { ...moved([ready]), lastedMs: 600_000 },
      (rollout, reconcile) => {
        awaitWorkload(WEB, 'a', rollout, reconcile)
        return stallsToStore(rollout, reconcile)
      },
    )
    expect(result).toEqual({ ...workloads, accepted: [] })
  })

  test('that an earlier release stored learns of its detached pod', () => {
    const pods = [aReplica('a1', { isDetached: true }), aReplica('b1', FAILING)]
    const setup = { ...moved(pods, { isAddOn: true }), state: { workloads } }
    const { result } = inReconcile(setup, (rollout, reconcile) => {
      requireWorkloadsWorking(rollout, reconcile)
      return stallsToStore(rollout, reconcile)
    })
    expect(result?.held).toMatchObject({ [WEB]: { pod: 'uid-a1', isFailing: true } })
  })

  test('stays until the workload recovers', () => {
    expect(storedState(moved([ready]))).toBeUndefined()
    expect(storedState(recovered)).toEqual({ ...workloads, stalled: {} })
  })

  test.each([
    ['ends between steps if the workload has recovered', recovered, []],
    ['lasts into the next step while a pod is missing', moved([ready]), [WEB]],
  ])('that was accepted %s', (_what, setup, accepted) => {
    const state = { workloads: { ...workloads, hash: 'of the step', stalled: {}, accepted: [WEB] } }
    const nodes = [aServer('b'), aNode('c')]
    expect(storedState({ ...setup, nodes, state, rollout: AFTER_A_STEP })?.accepted).toEqual(
      accepted,
    )
  })

  test('stays while the version is unknown', () => {
    expect(storedState({ ...recovered, rollout: { hash: '' } })).toBeUndefined()
  })

  test('stays while the policy is unreadable', () => {
    const problem = blocker('PolicyUnreadable', 'invalid')
    const { result } = inReconcile({ ...recovered, state: { workloads } }, (rollout, reconcile) =>
      stallsToStore({ ...rollout, rules: { ...rollout.rules, problem } }, reconcile),
    )
    expect(result).toBeUndefined()
  })

  test('ends with the next version, as does what a retry has accepted', () => {
    expect(storedState({ ...moved([ready]), rollout: { hash: 'next' } })).toEqual({
      hash: 'next',
      retrySeen: '',
      stalled: {},
      accepted: [],
    })
  })
})

describe('a shortfall', () => {
  const shortfalls = { [WEB]: { ready: 2, node: 'a' } }
  const storedState = (setup: Setup) =>
    inReconcile({ state: { shortfalls }, ...setup }, shortfallsToStore).result

  test('is stored when a replacement fails', () => {
    expect(storedState({ ...moved([ready, aReplica('b1', FAILING)]), state: {} })).toEqual(
      shortfalls,
    )
  })

  test('stays until the workload has been read', () => {
    expect(storedState({ policy: PROTECT })).toBeUndefined()
  })

  test('ends with the recovery, unless the version is unknown', () => {
    const recovered = moved([ready, aReplica('b1')])
    expect(storedState(recovered)).toEqual({})
    expect(storedState({ ...recovered, rollout: { hash: '' } })).toBeUndefined()
  })

  test('ends with a rollout whose health is not watched', () => {
    const nodes = [aNode('c', { labels: { 'plan.upgrade.cattle.io/p': hash } })]
    expect(storedState({ ...moved([ready]), nodes })).toEqual({})
  })
})

/** The health's report says that `web` lacks this pod. */
function reportedWithout(pod: WorkloadPod): Setup {
  const setup = moved([ready, pod], { crashingTemplateAt: 0 })
  const fault = {
    kind: 'Deployment',
    namespace: 'default',
    name: 'web',
    message: '',
    missing: 1,
    available: 1,
  } as const
  const times = { beganAt: NOW.wall, activeAt: NOW.wall, since: NOW.wall }
  const health = {
    ...times,
    round: 1,
    target,
    state: 'Healthy',
    retrySeen: '',
    workloadsBefore: { missing: {} },
  }
  const reads = new Map([
    ...setup.answers!,
    ...answers('addOns', [['', justRead({ faults: [fault] })]]),
  ])
  return { ...setup, state: { health }, answers: reads }
}

test.each([
  ['a new pod on an upgraded node', aReplica('b1', FAILING), [{ id: WEB, ready: 2, node: 'b' }]],
  ['an old pod', aReplica('b1', { ...FAILING, createdAt: 0 }), []],
  ['a pod on a node with the old release', aReplica('c2', FAILING), []],
  ['a pod that is only starting', aReplica('b1', STARTING), []],
])('a late failure is blamed on the release or not: %s', (_pod, pod, failures) => {
  expect(inReconcile(reportedWithout(pod), findLateFailures).result).toEqual(failures)
})

test('after a patch in place, an old pod that fails is blamed on the release', () => {
  const setup = reportedWithout(aReplica('b1', { ...FAILING, createdAt: 0 }))
  const { result } = inReconcile(setup, ({ rules, ...rollout }, reconcile) => {
    const drain = { ...rules.drain, patches: 'InPlace' } as const
    return findLateFailures({ ...rollout, rules: { ...rules, drain } }, reconcile)
  })
  expect(result).toEqual([{ id: WEB, ready: 2, node: 'b' }])
})

test('a workload that lacks a pod must be read at the end of an observation, or later', () => {
  const isUnread = (end: number) =>
    inReconcile(reportedWithout(aReplica('b1', STARTING)), (rollout, reconcile) =>
      hasUnreadSuspects(rollout, end, reconcile),
    ).result
  expect(isUnread(NOW.mono)).toBe(false)
  expect(isUnread(NOW.mono + 1)).toBe(true)
})

test('the status names no missing workloads once the watch has ended', () => {
  const status = { workloadsNotReturned: [{ name: WEB, message: 'broken' }] }
  expect(inReconcile({ plan: aPlan('p', {}, { status }) }, workloadStatus).result).toEqual({})
})

describe('after a node is released', () => {
  const nodes = [aNode('a', { record: aRecord('a', { detached: [WEB] }) })]
  const detached = aReplica('a1', { isDetached: true })
  const cleanUp = (pod: WorkloadPod, lastedMs: number, ageMs = 0) =>
    inReconcile(
      { nodes, lastedMs, answers: workloadReads({ [WEB]: aWorkload([pod]) }, ageMs) },
      (_, reconcile) => maintainWorkloads(reconcile),
    )

  test('a detached pod is put back, on a read from after the release', () => {
    expect(cleanUp(detached, 0).does).toEqual(['reattachPod'])
    expect(cleanUp(detached, 0, 1).does).toEqual([])
  })

  test('a retired pod is deleted once it is out of traffic', () => {
    const retired = { ...detached, condition: { is: 'Retired' } } as const
    expect(cleanUp(retired, 4999).does).toEqual([])
    expect(cleanUp(retired, 5000).does).toEqual(['deletePod'])
  })

  test('the workload is read again for a late patch, and then forgotten', () => {
    expect(cleanUp(aReplica('a1'), 19_999)).toMatchObject({
      does: [],
      decision: { questions: [{ about: WEB, maxAgeMs: 20_000 }] },
    })
    expect(cleanUp(aReplica('a1'), 20_000).written).toEqual({ v: 1, nodeUID: 'uid-a' })
  })
})
