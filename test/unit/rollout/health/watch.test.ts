import { describe, expect, test } from '@jest/globals'
import { policyFaults } from '../../../../src/rollout/policy/rules.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aFailure,
  aNode,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  hashOf,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { away, done, fault, off, play, type Script, view, WATCH } from './play.ts'

test.each([
  ['with its claim', aNode('b', { record: aRecord('b', { work: aWork(view) }) })],
  [
    'after a failure at an earlier version',
    aNode('b', {
      unschedulable: true,
      record: aRecord('b', { past: { [view.key]: aFailure(view, { hash: 'earlier' }) } }),
    }),
  ],
])('a node that waits in its slot %s does not keep the watch going', (_name, waiting) => {
  const { planState, status } = play({
    minutes: 80,
    policy: { paused: true },
    applying: ['b'],
    nodes: () => [done('a'), waiting],
  })
  expect(status.applying).toEqual(['b'])
  expect(planState.health?.activeAt).toBe(NOW.wall)
})

describe('a fault', () => {
  const partial = fault({ available: 2 })
  const daemon = fault({ kind: 'DaemonSet', available: 2 })
  const tolerations = [{ operator: 'Exists', effect: 'NoSchedule' }]
  const before = (missing: number | 'all') => ({
    ...WATCH,
    baseline: { 'Deployment/dns': missing },
  })
  const oneAfterAnother = (minute: number) => [done('a'), away(`n${minute}`, minute)]
  test.each<[string, string, Partial<Script>]>([
    ['that lasts', 'Degraded', { faults: () => [fault()] }],
    ['that passes after 9 minutes', 'Healthy', { faults: (m) => (m < 10 ? [fault()] : []) }],
    ['of a pod that keeps crashing', 'Degraded', { faults: (m) => (m % 6 < 5 ? [fault()] : []) }],
    ['that keeps returning', 'Degraded', { faults: (m) => (m % 10 < 5 ? [fault()] : []) }],
    ['that returns after a while', 'Healthy', { faults: (m) => (m % 12 < 1 ? [fault()] : []) }],
    ['of one pod now and then', 'Healthy', { faults: (m) => (m % 10 < 5 ? [partial] : []) }],
    [
      'that is ignored',
      'Healthy',
      { faults: () => [fault()], policy: { health: { ignore: ['Deployment/dns'] } } },
    ],
    ['from before', 'Healthy', { faults: () => [fault()], health: before('all') }],
    ['of the same size as before', 'Healthy', { faults: () => [partial], health: before(1) }],
    [
      'that has grown',
      'Degraded',
      { faults: () => [fault({ available: 1, missing: 2 })], health: before(1) },
    ],
    [
      'of a rolling update that advances',
      'Healthy',
      { faults: (m) => [{ ...daemon, updated: m >> 3 }] },
    ],
    [
      'of a DaemonSet on a node that is off',
      'Healthy',
      { faults: () => [{ ...daemon, tolerations }], nodes: () => [done('a'), off('b')] },
    ],
    [
      'of a DaemonSet that wants no pod on the node that is off',
      'Degraded',
      { faults: () => [{ ...daemon, updated: 1 }], nodes: () => [done('a'), off('b')] },
    ],
    [
      'of a Linux DaemonSet while a Windows node is off',
      'Degraded',
      {
        faults: () => [{ ...daemon, tolerations, nodeSelector: { 'kubernetes.io/os': 'linux' } }],
        nodes: () => [done('a'), off('b', { labels: { 'kubernetes.io/os': 'windows' } })],
      },
    ],
    [
      'while the only node is drained',
      'Healthy',
      { faults: () => [fault()], nodes: (m) => [m < 25 ? away('a', 0) : done('a')] },
    ],
    [
      'of one replica while nodes take turns',
      'Healthy',
      { faults: () => [partial], nodes: oneAfterAnother },
    ],
    [
      'of all replicas while nodes take turns',
      'Degraded',
      { faults: () => [fault()], nodes: oneAfterAnother },
    ],
    [
      'of a stuck update while nodes take turns',
      'Degraded',
      { faults: () => [{ ...daemon, updated: 1 }], nodes: oneAfterAnother },
    ],
    [
      'that is first seen after the server was upgraded',
      'Unknown',
      { faults: () => [fault()], health: WATCH, nodes: () => [done('s', {}, aServer)] },
    ],
  ])('%s: %s', (_name, state, script) => {
    const policy = { health: { ignore: ['Node/*'] } }
    const { status, told } = play({ minutes: 27, policy, ...script })
    expect([status.health?.state, told]).toEqual([
      state,
      state === 'Degraded' ? ['ClusterDegraded'] : [],
    ])
  })

  test('that keeps returning is announced only a few times', () => {
    const { told } = play({
      minutes: 180,
      policy: { release: { soak: '48h' } },
      faults: (m) => (m % 25 < 12 ? [fault()] : []),
    })
    expect(told.map((one) => one.replace('Cluster', ''))).toEqual([
      'Degraded',
      'Recovered',
      'Degraded',
      'Recovered',
      'Degraded',
    ])
  })
})

test('Stop applies to a Plan that has waited for hours', () => {
  const { status } = play({
    minutes: 11,
    policy: { health: { onDegraded: 'Stop' } },
    health: { ...WATCH, baseline: {}, activeAt: NOW.wall - 120 * MINUTE },
    nodes: () => [aNode('a')],
    faults: () => [fault()],
  })
  expect([status.applying, status.leadingHold?.reason]).toEqual([[], 'ClusterDegraded'])
})

test.each([
  [4, [], true],
  [5, ['a'], false],
])('with Stop, lists that have failed for %d minutes let %j start', (minutes, applying, waits) => {
  const { status } = play({
    minutes,
    pulled: true,
    policy: { health: { onDegraded: 'Stop' } },
    nodes: () => [aNode('a')],
    faults: () => undefined,
  })
  expect(status.applying).toEqual(applying)
  expect(status.leadingHold?.reason === 'ClusterSettling').toBe(waits)
})

describe('a Plan with a soak waits for its baseline', () => {
  const first = {
    pulled: true,
    policy: { release: { soak: '1h' } },
    health: null,
    nodes: () => [aNode('a')],
  }

  test('for five minutes, and says so', () => {
    const { status } = play({ ...first, minutes: 4, faults: () => undefined })
    expect([status.nodeCounts?.inFlight, status.leadingHold?.reason]).toEqual([
      0,
      'ClusterSettling',
    ])
  })

  test('but no longer', () => {
    const { status } = play({ ...first, minutes: 5, faults: () => undefined })
    expect([status.nodeCounts?.inFlight, status.health?.state]).toEqual([1, 'Unknown'])
  })

  test('also if a chart was down, because only Stop waits for that', () => {
    const health = { ...WATCH, problems: ['Job/helm-install-rke2-canal'] }
    const { status } = play({ ...first, health, minutes: 5, faults: () => undefined })
    expect(status.nodeCounts?.inFlight).toBe(1)
  })

  test('and starts once it knows what was broken before', () => {
    const faults = (minute: number) => (minute < 2 ? undefined : [fault()])
    const { status, planState } = play({ ...first, minutes: 2, faults })
    expect(status.nodeCounts?.inFlight).toBe(1)
    expect(planState.health?.baseline).toEqual({ 'Deployment/dns': 'all' })
  })

  test.each([
    ['it has no soak', { policy: {}, health: WATCH }],
    ['it has a baseline', { health: { ...WATCH, baseline: {} } }],
    ['it lacks the permission', { health: { ...WATCH, refused: true } }],
  ])('unless %s', (_name, script) => {
    const { status } = play({ ...first, ...script, minutes: 0, faults: () => undefined })
    expect(status.nodeCounts?.inFlight).toBe(1)
  })
})

describe('with Stop, after a change of version', () => {
  const OTHER = 'v1.33.5+rke2r1'
  const other = aNode('c', { kubeletVersion: OTHER, labels: done('c').labels })
  const found = ['Deployment/dns']
  test.each<[string, boolean, readonly NodeView[], string[] | undefined]>([
    ['a new release may be the fix', true, [], found],
    ['a version that a node already runs is not the fix', false, [done('a')], found],
    ['damage is not blamed on a version that no node runs', false, [done('a')], undefined],
    ['going back may fix what the last version broke', true, [done('a'), other], undefined],
    ['going back does not fix what the last version found', false, [done('a'), other], found],
  ])('%s', (_name, continues, nodes, excused) => {
    const { status } = play({
      minutes: 0,
      pulled: true,
      policy: { health: { onDegraded: 'Stop' } },
      health: {
        ...WATCH,
        target: 'v1.33.5-rke2r1',
        baseline: {},
        state: 'Degraded',
        problems: found,
        excused,
      },
      nodes: () => [...nodes, aNode('b')],
      faults: () => [fault()],
    })
    expect([status.applying, status.leadingHold?.reason === 'ClusterDegraded']).toEqual(
      continues ? [['b'], false] : [[], true],
    )
  })
})

describe('a soak', () => {
  const policy = { release: { soak: '10m' } }
  const at = (minute: number) =>
    new Date(NOW.wall + minute * MINUTE).toISOString().replace('.000', '')

  test('that is added to a complete Plan excuses what is broken or off then', () => {
    const { status, ready, told } = play({
      minutes: 12,
      policy,
      health: null,
      faults: () => [fault()],
      nodes: () => [done('a'), done('b', { ready: 'Unknown' })],
    })
    expect(status.qualified).toEqual([{ version: NEW, healthySince: at(0), qualifiedAt: at(10) }])
    expect([ready, told]).toEqual(['True Complete', ['ReleaseQualified']])
  })

  test('counts a node that fails during a rollout from an unknown version', () => {
    const { status, ready } = play({
      minutes: 12,
      policy,
      health: { ...WATCH, from: undefined, baseline: {} },
      applying: ['a'],
      nodes: () => [done('a'), off('b')],
    })
    expect([ready, status.qualified]).toEqual(['False ClusterDegraded', undefined])
  })

  test.each([
    ['raises no new alarm', undefined, 'Healthy'],
    ['keeps its alarm', ['Node/b'], 'Degraded'],
  ])('of the last version %s during the next rollout', (_name, problems, state) => {
    const { status } = play({
      minutes: 12,
      policy,
      health: { ...WATCH, baseline: {}, state, problems },
      soak: { hash: 'old', version: OLD },
      nodes: () => [
        aNode('a', { ready: 'False' }),
        off('b', { kubeletVersion: OLD, labels: { 'plan.upgrade.cattle.io/p': 'old' } }),
      ],
    })
    expect(status.health?.state).toBe(state)
  })

  test('that is overdue does not start again with a new leader', () => {
    const long = NOW.wall - 300 * MINUTE
    const { planState } = play({
      minutes: 20,
      policy,
      soak: { hash: hashOf(view), version: WATCH.target, healthySince: long, checkedAt: NOW.wall },
      nodes: () => [done('a'), aNode('b', { ready: 'False' })],
      leaderAt: 15,
    })
    expect(planState.soak).toMatchObject({ healthySince: long + 15 * MINUTE, overdue: true })
  })

  test('names a policy that keeps it from running', () => {
    const { status } = play({
      minutes: 1,
      policy: { ...policy, failure: { maxFailures: '0%' } },
    })
    expect(status.conditions.find(({ type }) => type === 'Ready')).toMatchObject({
      status: 'False',
      message: expect.stringContaining('spec.failure.maxFailures'),
    })
  })

  test('does not end while a fault may still turn out to last', () => {
    const { status } = play({
      minutes: 20,
      policy,
      faults: (m) => (m > 8 && m < 14 ? [fault()] : []),
    })
    expect(status.qualified).toEqual([
      { version: NEW, from: OLD, healthySince: at(0), qualifiedAt: at(14) },
    ])
  })

  test.each<[string, number, object, string | undefined]>([
    ['while the cluster is degraded', 30, {}, 'ClusterDegraded'],
    ['not after it has recovered', 40, {}, undefined],
    ['while it is blocked', 0, { block: [NEW] }, 'ReleaseBlocked'],
  ])('is revoked %s', (_name, minutes, release, revoked) => {
    const { status } = play({
      minutes,
      policy: { release: { ...policy.release, ...release } },
      qualified: [{ version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }],
      faults: (m) => (m > 12 && m < 32 ? [fault()] : []),
    })
    expect(status.qualified?.map((one) => one.revoked)).toEqual([revoked])
  })

  test('has the blocked versions on record, for the channel of a ring', () => {
    const blocking = { release: { ...policy.release, block: ['v1.33.9'] } }
    expect(play({ minutes: 0, policy: blocking }).planState.blocked).toEqual(['v1.33.9'])
    expect(play({ minutes: 0, policy }).planState.blocked).toBeUndefined()
    const withoutSoak = { release: { block: ['v1.33.9'] } }
    expect(play({ minutes: 0, policy: withoutSoak }).planState.blocked).toBeUndefined()
  })

  test('forgets a version that is no longer blocked, but not because the policy is invalid', () => {
    const blocking = { release: { ...policy.release, block: ['v1.33.9'] } }
    const after = (next: object) =>
      play({ minutes: 2, policy: blocking, change: [1, next] }).planState.blocked
    expect(after(policy)).toEqual([])
    expect(after({ release: { soak: 'soon' } })).toEqual(['v1.33.9'])
  })

  test('has no end while the policy is invalid', () => {
    const typo = { ...policy, windows: [{ start: '1:00', end: '2:00', timeZone: 'Mars/Olympus' }] }
    const ends = [3, 5].map((minutes) => {
      const { status } = play({ minutes, policy, change: [4, typo] })
      return [status.health?.state, status.health?.qualifiesAt]
    })
    expect(ends).toEqual([
      ['Healthy', expect.any(String)],
      ['Healthy', undefined],
    ])
  })

  test('of another version is not revoked by what this one does, but by a rollback', () => {
    const earlier = { healthySince: NOW.wall, qualifiedAt: NOW.wall }
    const qualified = [
      { ...earlier, version: 'v1.33.2-rke2r1' },
      { ...earlier, version: 'v1.33.3-rke2r1', revoked: 'ClusterDegraded' },
      { ...earlier, version: 'v1.33.5-rke2r1' },
    ]
    for (const faults of [[], [fault()]]) {
      const { status } = play({ minutes: 12, policy, qualified, faults: () => faults })
      const marks = status.qualified?.slice(0, 3).map((one) => one.revoked)
      expect(marks).toEqual([undefined, 'ClusterDegraded', 'RolledBack'])
    }
  })

  test('stays on record after a late failure', () => {
    const { status, ready, planState } = play({
      minutes: 140,
      policy,
      faults: (m) => (m > 120 ? [fault()] : []),
    })
    expect([ready, status.qualified?.length, planState.soak?.healthySince]).toEqual([
      'False ClusterDegraded',
      1,
      undefined,
    ])
  })

  test.each<[string, string, Partial<Script>]>([
    [
      'a blocked version',
      'False ReleaseBlocked',
      { policy: { release: { soak: '10m', block: [NEW] } } },
    ],
    ['a Plan without nodes', 'True NoMatchingNodes', { nodes: () => [] }],
  ])('does not qualify %s', (_name, expected, script) => {
    const { status, ready } = play({ minutes: 15, policy, ...script })
    expect([ready, status.qualified]).toEqual([expected, undefined])
  })

  test('stops holding newer releases when a new node keeps it from ending', () => {
    const nodes = (m: number) => [done('a'), ...(m > 2 ? [aNode('b', { ready: 'False' })] : [])]
    expect(play({ minutes: 60, policy, nodes }).planState.soak).toMatchObject({
      healthySince: NOW.wall,
      overdue: undefined,
    })
    expect(play({ minutes: 71, policy, nodes }).planState.soak?.overdue).toBe(true)
  })

  test('survives a CRD without its fields, and stops writing them', () => {
    const { planState, ready, statusWrites } = play({ minutes: 30, policy, prunes: 'fields' })
    expect([planState.qualified?.length, ready]).toEqual([1, 'True Complete'])
    expect(statusWrites.filter((minute) => minute > 11)).toEqual([])
  })

  test('is required for a PlanEnd gate', () => {
    const gates = [
      {
        name: 'g',
        at: ['PlanEnd'],
        podsAbsent: { namespace: 'x', selector: { matchLabels: { a: 'b' } } },
      },
    ]
    const faults = [{ gates }, { gates, ...policy }].map((spec) => {
      const read = aPolicy(spec)
      return read.is === 'Ok' ? JSON.stringify(policyFaults(read.policy)) : read.error
    })
    expect(faults).toEqual([expect.stringContaining('only if spec.release.soak is set'), '[]'])
  })
})

test('a new target inherits the baseline of a watch that is still running', () => {
  const { planState } = play({
    minutes: 1,
    health: { ...WATCH, target: 'v1.33.3-rke2r2', baseline: { 'Deployment/dns': 'all' } },
    nodes: () => [done('s', {}, aServer), aNode('b')],
    faults: () => [fault()],
    pulled: true,
  })
  expect(planState.health).toMatchObject({ target: WATCH.target, state: 'Healthy' })
  expect(planState.health?.late).toBeUndefined()
})
