import { describe, expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { isIgnored, nodeNameOf, shortened } from '../../../../src/rollout/health/ids.ts'
import { aNode, aServer, hashOf, NEW, NOW, OLD } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { away, componentsOf, done, fault, off, play, type Script, view, WATCH } from './play.ts'

const at = (minute: number) => formatTime(NOW.wall + minute * MINUTE)
const DOWN = 'Deployment/dns Down Unavailable'

test('a healthy cluster lists no components', () => {
  expect(play({ minutes: 0 }).status.health).toEqual({ state: 'Healthy', since: at(0) })
})

test("the baseline covers the release's workloads in any namespace", () => {
  const faults = () => [fault({ namespace: 'calico-system', origin: 'Release' })]
  const policy = { release: { soak: '1h' } }
  expect(componentsOf({ minutes: 1, policy, health: null, faults })).toEqual([
    'Deployment/calico-system/dns AlreadyDown',
  ])
})

test('an ignored workload stays in the baseline', () => {
  const baseline = { 'Deployment/dns': 'all' as const }
  const { planState } = play({
    minutes: 1,
    policy: { health: { ignore: ['Deployment/dns'] } },
    health: { ...WATCH, baseline },
    faults: () => [fault()],
  })
  expect(planState.health?.baseline).toEqual(baseline)
})

test('a version that was qualified last has no soak until its nodes are done', () => {
  const { planState } = play({
    minutes: 0,
    policy: { release: { soak: '1h' } },
    qualified: [{ version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }],
    nodes: () => [aNode('a')],
  })
  expect(planState.soak).toBeUndefined()
})

test('a fault is Settling at once, with its deadline', () => {
  expect(play({ minutes: 2, faults: (m) => (m < 2 ? [] : [fault()]) }).status.health).toEqual({
    state: 'Healthy',
    since: at(0),
    message: 'not settled yet: broken',
    components: [
      {
        name: 'Deployment/dns',
        state: 'Settling',
        reason: 'Unavailable',
        message: 'broken',
        deadline: at(12),
      },
    ],
  })
})

test('a CRD without the components still shows what is settling, and is written once', () => {
  const faults = (m: number) => (m < 2 ? [] : [fault()])
  const { status, statusWrites } = play({ minutes: 8, prunes: 'components', faults })
  expect([status.health, statusWrites.filter((minute) => minute >= 2)]).toEqual([
    { state: 'Healthy', since: at(0), message: 'not settled yet: broken' },
    [2],
  ])
})

test('reads that fail now and then do not postpone the deadline', () => {
  expect(
    componentsOf({ minutes: 10, faults: (m) => (m % 4 === 3 ? undefined : [fault()]) }),
  ).toEqual([DOWN])
})

test.each([
  [1, 'Deployment/dns AlreadyDown'],
  [3, DOWN],
])('what was down before, works for %d minutes and fails again: %s', (minutes, expected) => {
  const health = { ...WATCH, baseline: { 'Deployment/dns': 'all' as const } }
  expect(
    componentsOf({ minutes: 15, health, faults: (m) => (m < minutes ? [] : [fault()]) }),
  ).toEqual([expected])
})

test.each([
  [4, []],
  [9, ['Node/a Settling Flapping']],
  [11, ['Node/a Down Flapping']],
])('a node that is down for 4 of 5 minutes, in minute %d', (minutes, expected) => {
  expect(componentsOf({ minutes, nodes: (m) => [m % 5 < 4 ? off('a') : done('a')] })).toEqual(
    expected,
  )
})

describe('a workload that fails', () => {
  const later = NOW.wall + MINUTE
  const listed = { health: { namespaces: ['shop'] } }
  test.each<[string, boolean, Parameters<typeof fault>[0], object]>([
    ['in another namespace', false, { namespace: 'shop' }, {}],
    ['in a listed namespace', true, { namespace: 'shop' }, listed],
    ['and was added later', false, { createdAt: later }, {}],
    [
      'and came with the release',
      true,
      { createdAt: later, namespace: 'x', origin: 'Release' },
      {},
    ],
    [
      'of an application, during the soak',
      true,
      { origin: 'Application' },
      { release: { soak: '1h' } },
    ],
    [
      'of an application, after the soak',
      false,
      { origin: 'Application' },
      { release: { soak: '1m' } },
    ],
  ])('%s: degrades the cluster is %s', (_name, counts, workload, policy) => {
    const { status } = play({
      minutes: 15,
      policy,
      faults: (m) => (m < 3 ? [] : [fault(workload)]),
    })
    expect(status.health?.state).toBe(counts ? 'Degraded' : 'Healthy')
  })
})

describe('an ingress that vanishes', () => {
  const nginx = { kind: 'DaemonSet', name: 'nginx', service: 'ingress' } as const
  test.each<[string, ReturnType<NonNullable<Script['report']>>, string[]]>([
    ['is Down', {}, ['DaemonSet/nginx Down Unavailable']],
    ['may be replaced', { providers: [{ ...nginx, name: 'traefik', namespace: 'edge' }] }, []],
    [
      'may only be unreadable',
      { unread: [{ kind: 'DaemonSet', cause: 'Refused', except: [], why: '' }] },
      [],
    ],
  ])('%s', (_name, after, expected) => {
    const report = (m: number) => (m < 2 ? { providers: [nginx] } : { providers: [], ...after })
    expect(componentsOf({ minutes: 13, report })).toEqual(expected)
  })
})

test.each([
  ['new', 0, NOW.wall, true],
  ['new', 1, NOW.wall, false],
  ['old', 4, 0, true],
  ['old', 5, 0, false],
])('with %s Jobs, %d minutes after the last server', (_age, minutes, chartsCreatedAt, waits) => {
  const found = componentsOf({
    minutes,
    health: {
      ...WATCH,
      round: 1,
      phase: 'Active',
      baseline: {},
      charts: { version: OLD, at: NOW.wall - MINUTE },
    },
    nodes: () => [done('s', {}, aServer)],
    report: () => ({ chartsCreatedAt }),
  })
  expect(found).toEqual(waits ? ['Charts Settling AwaitingCharts'] : [])
})

test('a soak of cbab0bd6 continues with its time, its baseline and its earlier versions', () => {
  const healthySince = NOW.wall - 50 * MINUTE
  const { status } = play({
    minutes: 10,
    policy: { release: { soak: '1h' } },
    health: { ...WATCH, baseline: { 'Deployment/dns': 'all' } },
    soak: {
      hash: hashOf(view),
      version: WATCH.target,
      healthySince,
      checkedAt: NOW.wall,
      offline: ['b'],
    },
    qualified: [
      {
        version: 'v1.33.3-rke2r1',
        healthySince,
        qualifiedAt: healthySince,
        revoked: 'ReleaseWithdrawn',
      },
    ],
    nodes: () => [done('a'), off('b')],
    faults: () => [fault()],
  })
  expect(status.qualified).toEqual([
    { version: OLD, healthySince: at(-50), qualifiedAt: at(-50), revoked: 'ReleaseWithdrawn' },
    { version: NEW, from: OLD, healthySince: at(-50), qualifiedAt: at(10) },
  ])
})

test.each([
  ['DaemonSet/svclb-*', 'DaemonSet/svclb-shop-1a2b', true],
  ['DaemonSet/svclb-*', 'Deployment/svclb-shop', false],
  ['Deployment/dns', 'Deployment/dns-autoscaler', false],
  ['Deployment/kube-system/dns', 'Deployment/dns', true],
  ['Deployment/kube-*', 'Deployment/dns', false],
  ['Deployment/typha', 'Deployment/calico-system/typha', true],
  ['Deployment/calico-system/*', 'Deployment/calico-system/typha', true],
  ['Deployment/calico-system/*', 'Deployment/typha', false],
  ['Node/edge-*', 'Pod/kube-proxy-edge-1', true],
  ['Pod/kube-proxy-*', 'Pod/kube-proxy-edge-1', true],
  ['Node/*-b-*1', 'Node/a-b-c1', true],
  ['Node/*-x-*1', 'Node/a-b-c1', false],
  ['Node/a*a', 'Node/a', false],
  [`Node/${'*a'.repeat(30)}b`, `Node/${'a'.repeat(70)}`, false],
])('the pattern %s ignores %s: %s', (pattern, id, expected) => {
  expect(isIgnored(id, [pattern])).toBe(expected)
})

describe('nodes with the longest hostnames', () => {
  const [a, b] = ['a', 'b'].map((letter) => letter.padStart(63, 'x')) as [string, string]
  const podOn = (node: string) => shortened(`Pod/cloud-controller-manager-${node}`)

  test('have static pods of their own', () => {
    expect([a, b].map(podOn).map(nodeNameOf)).toEqual([a, b])
  })

  test('are ignored with their static pods', () => {
    expect([a, b].map((node) => isIgnored(podOn(node), [`Node/${a}`]))).toEqual([true, false])
  })
})

test.each([
  [0, 'ClusterDegraded'],
  [1, undefined],
])('without a soak, %d minutes after the repair, the mark is %s', (minutes, revoked) => {
  const entry = { version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }
  const { status } = play({
    minutes: 12 + minutes,
    qualified: [entry],
    faults: (m) => (m < 12 ? [fault()] : []),
  })
  expect(status.qualified?.map((found) => found.revoked)).toEqual([revoked])
})

test('any number of nodes may have been switched off before', () => {
  const nodes = Array.from({ length: 45 }, (_, i) => off(`n${i}`, { silentSince: NOW.wall - 1 }))
  const policy = { release: { soak: '6m' } }
  expect(play({ minutes: 7, policy, health: null, nodes: () => nodes }).ready).toBe('True Complete')
})

test.each([
  [0, true],
  [1, false],
])('with %d pods left while a node is stuck, Stop holds the others: %s', (available, holds) => {
  const { status } = play({
    minutes: 1,
    policy: { health: { onDegraded: 'Stop' } },
    nodes: () => [away('a', -30), aNode('b')],
    faults: () => [fault({ available })],
  })
  expect(status.leadingHold?.reason === 'ClusterSettling').toBe(holds)
})

test.each([
  ['a missing pod', { available: 2 }, []],
  ['no stuck update', { available: 2, updated: 1 }, ['DaemonSet/dns Settling Unavailable']],
  ['no outage', { available: 0 }, ['DaemonSet/dns Settling Unavailable']],
])('a new node explains %s', (_name, pods, expected) => {
  const faults = () => [fault({ kind: 'DaemonSet', ...pods })]
  expect(
    componentsOf({ minutes: 1, faults, nodes: () => [done('a', { createdAt: NOW.wall })] }),
  ).toEqual(expected)
})

test('a DaemonSet whose only node is off has no fault of its own', () => {
  const faults = () => [fault({ kind: 'DaemonSet', tolerations: [{ operator: 'Exists' }] })]
  expect(componentsOf({ minutes: 1, faults, nodes: () => [off('a')] })).toEqual([
    'Node/a Settling Unavailable',
  ])
})

test.each([
  [4, 'RolledBack'],
  [5, undefined],
])('%d minutes after a rollback was undone, the mark is %s', (minutes, revoked) => {
  const entry = { version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }
  const { status } = play({
    minutes,
    policy: { release: { soak: '5m' } },
    soak: { ...entry, hash: hashOf(view) },
    qualified: [{ ...entry, revoked: 'RolledBack' }],
  })
  expect(status.qualified?.map((found) => found.revoked)).toEqual([revoked])
})

test('a new target excuses a chart only if it is Down', () => {
  const { planState } = play({
    minutes: 0,
    pulled: true,
    health: { ...WATCH, target: 'v1.33.3-rke2r1', baseline: {}, problems: ['Job/down'] },
    nodes: () => [aNode('a')],
    faults: () =>
      ['down', 'running'].map((name) => fault({ kind: 'Job', name, origin: 'Release' })),
  })
  expect(planState.health?.excused).toEqual(['Job/down'])
})
