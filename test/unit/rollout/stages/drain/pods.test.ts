import { describe, expect, test } from '@jest/globals'
import type { Pod, PodDisruptionBudget } from '../../../../../src/kube/objects/types.ts'
import { fc } from '../../../../support/fast-check.ts'
import type { DrainSpec } from '../../../../../src/api/plan/plan.ts'
import { findEvictionObstacles } from '../../../../../src/rollout/stages/drain/obstacles.ts'
import {
  type DrainVerdict,
  filterPods,
  refusals,
} from '../../../../../src/rollout/stages/drain/filters.ts'
import { drainTimeoutMs, evictionGraceSeconds } from '../../../../../src/suc/drain.ts'

const obstaclesOf = (pods: readonly Pod[], budgets: readonly PodDisruptionBudget[]) =>
  findEvictionObstacles(pods, budgets, [])

const GRACE = 18
const goingMs = (pod: Pod): number =>
  Number(/^going for (.*)$/.exec(pod.metadata?.uid ?? '')?.[1]) * 1000

interface Traits {
  owner?: 'ReplicaSet' | 'DaemonSet' | undefined
  labels?: Record<string, string>
  phase?: string
  emptyDir?: boolean
  mirror?: boolean
  /** Seconds since it was first seen terminating, with a grace period of GRACE. */
  goingFor?: number | undefined
  ready?: boolean
}

function pod(
  name: string,
  {
    owner = 'ReplicaSet',
    labels = {},
    phase = 'Running',
    emptyDir = false,
    mirror = false,
    goingFor,
    ready = true,
  }: Traits = {},
): Pod {
  // The API server's clock is a year behind.
  const going =
    goingFor === undefined
      ? {}
      : {
          uid: `going for ${goingFor}`,
          deletionTimestamp: '2025-03-02T12:00:00Z',
          deletionGracePeriodSeconds: GRACE,
        }
  return {
    metadata: {
      name,
      namespace: 'ns',
      labels,
      ...going,
      ...(mirror ? { annotations: { 'kubernetes.io/config.mirror': '' } } : {}),
      ownerReferences: [
        { apiVersion: 'apps/v1', kind: owner, name: 'owner', uid: 'o', controller: true },
      ],
    },
    spec: {
      containers: [],
      volumes: emptyDir ? [{ name: 'v', emptyDir: {} }] : [{ name: 'v', configMap: {} }],
    },
    status: { phase, conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  }
}

/** A pod without a controller. */
function bare(name: string, traits: Traits = {}): Pod {
  const made = pod(name, traits)
  return {
    ...made,
    metadata: {
      ...made.metadata,
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: 'n', uid: 'n' }],
    },
  }
}

function judge(
  pods: readonly Pod[],
  drain: DrainSpec = {},
  daemonSets = true,
): readonly DrainVerdict[] {
  const made = filterPods({
    pods,
    drain,
    daemonSetExists: () => daemonSets,
    terminatingMs: goingMs,
  })
  if (made.is === 'Failed') throw new Error(made.error)
  return made.verdicts
}

const one = (subject: Pod, drain: DrainSpec = {}, daemonSets = true): Partial<DrainVerdict> => {
  const { pod: _, ...verdict } = judge([subject], drain, daemonSets)[0] ?? { pod: subject }
  return verdict
}

describe('filterPods', () => {
  test('evicts a pod that has a controller', () => {
    expect(one(pod('a'))).toEqual({ is: 'evict' })
  })

  test('evicts a pod whose owner is a DaemonSet of another API group', () => {
    const ownerReferences = [
      {
        apiVersion: 'apps.kruise.io/v1alpha1',
        kind: 'DaemonSet',
        name: 'agent',
        uid: 'o',
        controller: true,
      },
    ]
    const kruise = { ...pod('a'), metadata: { ...pod('a').metadata, ownerReferences } }
    for (const exists of [false, true])
      expect(one(kruise, { ignoreDaemonSets: false }, exists)).toEqual({ is: 'evict' })
  })

  test('leaves pods of a DaemonSet, and refuses the drain with ignoreDaemonSets: false', () => {
    expect(one(pod('a', { owner: 'DaemonSet' }))).toMatchObject({ is: 'leave' })
    expect(one(pod('a', { owner: 'DaemonSet' }), { ignoreDaemonSets: false })).toMatchObject({
      is: 'refuse',
      reason: expect.stringContaining('DaemonSet-managed'),
    })
  })

  test('evicts pods of a deleted DaemonSet only with force', () => {
    const orphan = pod('a', { owner: 'DaemonSet' })
    expect(one(orphan, {}, false)).toMatchObject({
      is: 'refuse',
      reason: expect.stringContaining(`the pod's DaemonSet "owner" no longer exists`),
    })
    expect(one(orphan, { force: true }, false)).toMatchObject({
      is: 'evict',
      warning: 'daemonsets.apps "owner" not found',
    })
    expect(
      one(
        pod('a', { owner: 'DaemonSet', emptyDir: true }),
        { force: true, deleteEmptydirData: false },
        false,
      ),
    ).toMatchObject({
      is: 'refuse',
    })
  })

  test('leaves mirror pods', () => {
    expect(one(bare('a', { mirror: true }))).toMatchObject({ is: 'leave' })
  })

  test.each([
    [{}, 'evict'],
    [{ deleteEmptydirData: true }, 'evict'],
    [{ deleteLocalData: true }, 'evict'],
    [{ deleteEmptydirData: false }, 'refuse'],
    [{ deleteLocalData: false }, 'refuse'],
    [{ deleteLocalData: true, deleteEmptydirData: false }, 'refuse'],
  ])('with %j, a pod with an emptyDir has the verdict %s', (drain, action) => {
    expect(one(pod('a', { emptyDir: true }), drain)).toMatchObject({ is: action })
  })

  test('evicts a pod without a controller only with force', () => {
    expect(one(bare('a'))).toMatchObject({
      is: 'refuse',
      reason: expect.stringContaining('declare no controller'),
    })
    expect(one(bare('a'), { force: true })).toMatchObject({
      is: 'evict',
      warning: 'deleting a pod that declares no controller',
    })
  })

  test.each(['Succeeded', 'Failed'])('evicts a finished pod (%s) of any kind', (phase) => {
    const strict = { ignoreDaemonSets: false, deleteEmptydirData: false }
    expect(one(bare('a', { phase, emptyDir: true }), strict)).toEqual({ is: 'evict' })
    expect(one(pod('a', { phase, owner: 'DaemonSet' }), strict)).toEqual({ is: 'evict' })
  })

  test('waits for a terminating pod, at most skipWaitForDeleteTimeout', () => {
    expect(one(pod('a', { goingFor: 0 }))).toEqual({ is: 'wait' })
    expect(one(pod('a', { goingFor: 3600 }))).toEqual({ is: 'wait' })
    expect(one(pod('a', { goingFor: 0 }), { skipWaitForDeleteTimeout: 60 })).toEqual({
      is: 'wait',
    })
    expect(one(pod('a', { goingFor: GRACE + 60 }), { skipWaitForDeleteTimeout: 60 })).toEqual({
      is: 'wait',
    })
    expect(
      one(pod('a', { goingFor: GRACE + 60.1 }), { skipWaitForDeleteTimeout: 60 }),
    ).toMatchObject({ is: 'leave' })
    expect(
      one(bare('a', { goingFor: GRACE + 60.1 }), { skipWaitForDeleteTimeout: 60 }),
    ).toMatchObject({ is: 'leave' })
  })

  test("evicts only pods that podSelector selects, and never one with SUC's controller label", () => {
    const podSelector = { matchLabels: { app: 'web' } }
    expect(one(pod('a', { labels: { app: 'web' } }), { podSelector })).toEqual({ is: 'evict' })
    expect(one(bare('a', { labels: { app: 'db' } }), { podSelector })).toMatchObject({
      is: 'leave',
    })
    expect(
      one(bare('a', { labels: { app: 'web', 'upgrade.cattle.io/controller': 'x' } }), {
        podSelector,
      }),
    ).toMatchObject({
      is: 'leave',
    })
    expect(one(bare('a', { labels: { 'upgrade.cattle.io/controller': '' } }))).toMatchObject({
      is: 'leave',
    })
    expect(one(pod('a'), { podSelector: {} })).toEqual({ is: 'evict' })
  })

  test('returns the error of an invalid podSelector', () => {
    const podSelector = { matchExpressions: [{ key: 'a', operator: 'Near' }] }
    const made = filterPods({
      pods: [pod('a')],
      drain: { podSelector },
      daemonSetExists: () => true,
      terminatingMs: goingMs,
    })
    expect(made).toEqual({ is: 'Failed', error: '"Near" is not a valid label selector operator' })
  })

  test('names the pods for each reason to refuse', () => {
    const verdicts = judge([bare('a'), pod('b', { emptyDir: true }), bare('c')], {
      deleteEmptydirData: false,
    })
    expect(refusals(verdicts)).toEqual([
      'cannot delete Pods that declare no controller (drain.force is not set): ns/a, ns/c',
      'cannot delete Pods with local storage (deleteEmptydirData or deleteLocalData is false): ns/b',
    ])
  })

  const traits = fc.record({
    owner: fc.constantFrom('ReplicaSet' as const, 'DaemonSet' as const),
    labels: fc.constantFrom({}, { app: 'web' }, { 'upgrade.cattle.io/controller': 'c' }),
    phase: fc.constantFrom('Running', 'Pending', 'Succeeded', 'Failed'),
    emptyDir: fc.boolean(),
    mirror: fc.boolean(),
    goingFor: fc.constantFrom(undefined, 100, 30),
  })
  const pods = fc
    .array(fc.tuple(traits, fc.boolean()), { maxLength: 12 })
    .map((list) => list.map(([each, alone], i) => (alone ? bare : pod)(`p${i}`, each)))
  const options = fc.record(
    {
      force: fc.boolean(),
      ignoreDaemonSets: fc.boolean(),
      deleteEmptydirData: fc.boolean(),
      deleteLocalData: fc.boolean(),
      skipWaitForDeleteTimeout: fc.constantFrom(0, 60),
      podSelector: fc.constant({ matchLabels: { app: 'web' } }),
    },
    { requiredKeys: [] },
  )

  test('gives one verdict for each pod, in order and independent of other pods', () => {
    fc.assert(
      fc.property(pods, options, (list, drain) => {
        const verdicts = judge(list, drain)
        expect(verdicts.map((verdict) => verdict.pod)).toEqual(list)
        expect(verdicts).toEqual(list.flatMap((each) => judge([each], drain)))
      }),
    )
  })

  test('refuses nothing when force and all deletions are set, and evicts at least the same pods', () => {
    fc.assert(
      fc.property(pods, options, (list, drain) => {
        const bold = judge(list, {
          ...drain,
          force: true,
          deleteEmptydirData: true,
          deleteLocalData: true,
          ignoreDaemonSets: true,
        })
        expect(bold.some((verdict) => verdict.is === 'refuse')).toBe(false)
        for (const [i, verdict] of judge(list, drain).entries())
          if (verdict.is === 'evict') expect(bold[i]?.is).toBe('evict')
      }),
    )
  })

  test("never evicts a pod with SUC's controller label or a running mirror pod", () => {
    fc.assert(
      fc.property(pods, options, (list, drain) => {
        for (const { pod: subject, is: action } of judge(list, drain)) {
          const spared = subject.metadata?.labels?.['upgrade.cattle.io/controller'] !== undefined
          const mirror = subject.metadata?.annotations !== undefined
          if (spared) expect(action).toBe('leave')
          if (mirror) expect(action).not.toBe('evict')
        }
      }),
    )
  })
})

describe('options', () => {
  test.each([
    [undefined, undefined],
    [0, undefined],
    ['0', undefined],
    ['0s', undefined],
    [1_500_000_000, 1500],
    [300_000_000_000, 300_000],
    [2n ** 62n, Number(2n ** 62n / 1_000_000n + 1n)],
    ['300000000000', 300_000],
    ['15m', 900_000],
    ['1ns', 1],
  ])('timeout %s is %s ms', (timeout, ms) => {
    expect(drainTimeoutMs(timeout === undefined ? {} : { timeout })).toEqual({ is: 'Ok', ms })
  })

  test('an invalid or negative timeout is an error', () => {
    expect(drainTimeoutMs({ timeout: 'whenever' })).toEqual({
      is: 'Failed',
      error: 'spec.drain.timeout: time: invalid duration "whenever"',
    })
    expect(drainTimeoutMs({ timeout: -1 })).toEqual({
      is: 'Failed',
      error: 'spec.drain.timeout is negative',
    })
  })

  test('a negative grace period means that of the pod', () => {
    expect(
      [undefined, -1, 0, 30].map((gracePeriod) =>
        evictionGraceSeconds(gracePeriod === undefined ? {} : { gracePeriod }),
      ),
    ).toEqual([undefined, undefined, 0, 30])
  })
})

describe('forecast', () => {
  const budget = (
    name: string,
    disruptionsAllowed: number,
    more: object = {},
  ): PodDisruptionBudget => ({
    metadata: { name, namespace: 'ns', generation: 2 },
    spec: { selector: { matchLabels: { app: 'web' } }, ...more },
    status: {
      disruptionsAllowed,
      currentHealthy: 3,
      desiredHealthy: 3,
      expectedPods: 4,
      observedGeneration: 2,
    },
  })
  const web = pod('a', { labels: { app: 'web' } })

  test('names pod and PodDisruptionBudget if no disruption is allowed', () => {
    expect(obstaclesOf([web, pod('b')], [budget('pdb', 0)])).toMatchObject([
      {
        pod: web,
        cause: 'Exhausted',
        message:
          'PodDisruptionBudget ns/pdb (3 healthy, 3 required) does not allow the eviction of pod ns/a now',
      },
    ])
    expect(obstaclesOf([web], [budget('pdb', 1)])).toEqual([])
  })

  test.each([
    [{ minAvailable: 3 }, true],
    [{ minAvailable: '75%' }, true],
    [{ minAvailable: 4 }, false],
    [{ minAvailable: '76%' }, false],
    [{ maxUnavailable: 0 }, false],
  ])('under %j, a fourth replica is suggested: %s', (limit, helps) => {
    const all = budget('pdb', 0)
    const status = { ...all.status, expectedPods: 3 } as never
    const [obstacle] = obstaclesOf([web], [{ ...all, spec: { ...all.spec, ...limit }, status }])
    expect(obstacle?.message.endsWith('; another replica would allow it')).toBe(helps)
  })

  test('a budget that requires all its pods never allows an eviction, so only a person ends that', () => {
    const all = budget('pdb', 0)
    const required = { ...all, status: { ...all.status, expectedPods: 3 } as never }
    expect(obstaclesOf([web], [required])).toMatchObject([
      {
        cause: 'NeverAllows',
        message:
          'PodDisruptionBudget ns/pdb never allows the eviction of pod ns/a, because it requires 3 of 3 pods to be healthy',
      },
    ])
    expect(
      obstaclesOf([web], [{ ...required, metadata: { ...all.metadata, generation: 3 } }]),
    ).toMatchObject([{ cause: 'Exhausted' }])
  })

  test('expects no disruption to be allowed by a budget whose status is out of date', () => {
    const stale = budget('pdb', 1)
    expect(
      obstaclesOf([web], [{ ...stale, metadata: { ...stale.metadata, generation: 3 } }]),
    ).toHaveLength(1)
  })

  test('blocks a pod with two budgets, whatever they allow', () => {
    expect(obstaclesOf([web], [budget('one', 5), budget('two', 5)])).toMatchObject([
      { cause: 'Overlap', message: expect.stringContaining('(ns/one, ns/two)') },
    ])
  })

  test('ignores pods that have finished or not started, and unready pods under AlwaysAllow', () => {
    const labels = { app: 'web' }
    for (const phase of ['Succeeded', 'Failed', 'Pending'])
      expect(obstaclesOf([pod('a', { labels, phase })], [budget('p', 0), budget('q', 0)])).toEqual(
        [],
      )
    const unready = pod('a', { labels, ready: false })
    expect(
      obstaclesOf([unready], [budget('p', 0, { unhealthyPodEvictionPolicy: 'AlwaysAllow' })]),
    ).toEqual([])
    const starving = budget('p', 0)
    expect(
      obstaclesOf(
        [unready],
        [{ ...starving, status: { ...starving.status, currentHealthy: 2 } as never }],
      ),
    ).toHaveLength(1)
  })

  test('ignores budgets of other namespaces', () => {
    const elsewhere = budget('pdb', 0)
    expect(
      obstaclesOf(
        [web],
        [{ ...elsewhere, metadata: { ...elsewhere.metadata, namespace: 'other' } }],
      ),
    ).toEqual([])
  })
})
