/** Which static pods an upgrade must bring back, and when each counts as back. */
import { describe, expect, test } from '@jest/globals'
import type { StaticPodsBefore } from '../../../../src/api/state/record.ts'
import { staticPodView } from '../../../../src/controller/watch/static-pods.ts'
import {
  type ControlPlaneComponent,
  staticPodConfig,
} from '../../../../src/kube/objects/node-config.ts'
import type { NodeView, StaticPodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  componentNotRecovered,
  serverBeforeUpgrade,
} from '../../../../src/rollout/reconcile/control-plane.ts'
import { createReconcile, type Reconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import {
  staticPodDown,
  staticPodProblem,
  staticPodsBeforeUpgrade,
} from '../../../../src/rollout/reconcile/static-pods.ts'
import {
  aFailure,
  aNode,
  aPlan,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NOW,
} from '../../../support/rollout/build.ts'

const OLD_IMAGE = 'rancher/hardened-kubernetes:v1.33.3-rke2r1-build1'
const node = aNode('a', { kubeletVersion: 'v1.33.4+rke2r1', bootID: 'boot' })
const OLD_POD = { manifest: 'old', startedAt: 'earlier', followsKubelet: true }
const crash = { exitCode: 2, ranMs: 29_999 }

const aPod = (
  more: Partial<StaticPodView> = {},
  component: ControlPlaneComponent = 'kube-proxy',
): StaticPodView => ({
  name: `${component}-a`,
  node: 'a',
  component,
  image: 'rancher/hardened-kubernetes:v1.33.4-rke2r1-build1',
  revision: 'revision',
  manifest: 'new',
  startedAt: 'later',
  ready: true,
  waiting: undefined,
  ...more,
})

const recorded = (
  pods: StaticPodsBefore['pods'] = { 'kube-proxy': OLD_POD },
): StaticPodsBefore => ({ version: 'v1.33.3+rke2r1', bootID: 'boot', pods })

/** `ms` is how long the pods have been as they are. */
function seeing(
  staticPods: readonly StaticPodView[],
  ms = 0,
  nodes: readonly NodeView[] = [],
): Reconcile {
  const since = { wall: NOW.wall - ms, mono: NOW.mono - ms }
  const keys = staticPods.flatMap(({ name }) => [
    `staticPodUnchanged ${name}`,
    `staticPodRunning ${name} later`,
  ])
  return createReconcile(
    aWorld({ nodes, staticPods, timers: new Map(keys.map((key) => [key, since])) }),
  )
}

describe('the pods that are recorded at the start', () => {
  const plan = aPlan('p')
  const podsOf = (pod: StaticPodView, of = node, work = aWork(plan)) =>
    staticPodsBeforeUpgrade(of, work, seeing([pod]))?.pods
  const ago = (ms: number): string => new Date(NOW.wall - ms).toISOString()

  test.each<[string, Partial<StaticPodView>, boolean]>([
    ['Ready', {}, true],
    ['not Ready', { ready: false }, false],
    ['not Ready only because its node was not', { ready: false, wasReady: true }, true],
    ['Ready between two crashes', { lastFailure: crash, startedAt: ago(29_999) }, false],
    ['steady since a crash', { lastFailure: crash, startedAt: ago(30_000) }, true],
    [
      'restarted after a long run',
      { lastFailure: { ...crash, ranMs: 30_000 }, startedAt: ago(0) },
      true,
    ],
  ])('%s', (_, state, isRecorded) => {
    expect(Object.keys(podsOf(aPod(state)) ?? {})).toEqual(isRecorded ? ['kube-proxy'] : [])
  })

  test("say whether the image has the kubelet's version", () => {
    expect(podsOf(aPod())).toEqual({
      'kube-proxy': { manifest: 'new', startedAt: 'later', followsKubelet: true },
    })
    expect(podsOf(aPod({ image: OLD_IMAGE }))?.['kube-proxy']?.followsKubelet).toBe(false)
  })

  test('include what an earlier attempt broke or did not replace', () => {
    const staticPods = recorded()
    const failed = {
      ...node,
      record: aRecord('a', { past: { [plan.key]: aFailure(plan, { staticPods }) } }),
    }
    expect(podsOf(aPod({ ready: false }), failed)).toEqual(staticPods.pods)
    expect(podsOf(aPod({ ready: false }), node, aWork(plan, { staticPods }))).toEqual(
      staticPods.pods,
    )
    expect(podsOf(aPod({ image: OLD_IMAGE }), failed)?.['kube-proxy']?.followsKubelet).toBe(true)
  })

  test('are none on K3s', () => {
    const k3s = { ...node, kubeletVersion: 'v1.33.4+k3s1' }
    expect(podsOf(aPod(), k3s)).toBeUndefined()
    expect(staticPodProblem(k3s, recorded(), seeing([]))).toBeUndefined()
  })
})

describe('after the upgrade', () => {
  test.each<[Partial<StaticPodView>, number, string | undefined]>([
    [{}, 0, undefined],
    [{ image: 'mirror/proxy:custom' }, 0, undefined],
    [{ image: OLD_IMAGE }, 600_000, 'still runs v1.33.3-rke2r1'],
    [{ ready: false, lastFailure: crash }, 0, 'is not Ready (last exit code 2)'],
    [{ lastFailure: crash }, 29_999, 'exited with code 2, and has not run for 30 s since'],
    [{ lastFailure: crash }, 30_000, undefined],
    [{ lastFailure: crash, startedAt: 'earlier' }, 0, undefined],
  ])('a pod with %j for %i ms', (state, ms, text) => {
    expect(staticPodProblem(node, recorded(), seeing([aPod(state)], ms))).toEqual(
      text && { state: 'Down', message: `pod kube-proxy-a ${text}` },
    )
  })

  test.each([
    ['kube-controller-manager', 90],
    ['kube-scheduler', 90],
    ['cloud-controller-manager', 90],
    ['kube-proxy', 30],
  ] as const)('an unchanged %s is accepted after %i s', (component, seconds) => {
    const before = recorded({ [component]: { ...OLD_POD, followsKubelet: false } })
    const pods = [aPod({ manifest: 'old', image: OLD_IMAGE }, component)]
    expect(staticPodProblem(node, before, seeing(pods, seconds * 1000 - 1))).toEqual({
      state: 'MayBeReplaced',
      message: `RKE2 may still replace pod ${component}-a; waiting up to ${seconds} s`,
    })
    expect(staticPodProblem(node, before, seeing(pods, seconds * 1000))).toBeUndefined()
    expect(
      staticPodProblem(node, { ...before, version: node.kubeletVersion }, seeing(pods)),
    ).toBeUndefined()
  })

  test('an image may be pinned to the old release, or shared by two revisions', () => {
    const pinned: NodeView = { ...node, staticPodConfig: { disabled: [], pinned: ['kube-proxy'] } }
    for (const upgraded of [pinned, { ...node, kubeletVersion: 'v1.33.3+rke2r2' }])
      expect(
        staticPodProblem(upgraded, recorded(), seeing([aPod({ image: OLD_IMAGE })])),
      ).toBeUndefined()
  })

  test('a pinned API server is recognized by its revision', () => {
    const server = aServer('a', {
      etcd: false,
      kubeletVersion: 'v1.33.3+rke2r1',
      staticPodConfig: { disabled: [], pinned: ['kube-apiserver'] },
    })
    const reconcile = seeing([aPod({ image: OLD_IMAGE }, 'kube-apiserver')])
    expect(serverBeforeUpgrade(server, reconcile)['kube-apiserver']).toBe('revision')
    expect(
      componentNotRecovered(
        { ...server, kubeletVersion: node.kubeletVersion },
        undefined,
        reconcile,
      ),
    ).toBeUndefined()
  })

  test('a pod that is down is named before one that may be replaced', () => {
    const before = recorded({ 'kube-scheduler': OLD_POD, 'kube-proxy': OLD_POD })
    const reconcile = seeing([aPod({ manifest: 'old' }, 'kube-scheduler')])
    expect(staticPodProblem(node, before, reconcile)?.message).toBe('pod kube-proxy-a is missing')
    expect(staticPodDown(node, before, reconcile)).toBe('pod kube-proxy-a is missing')
  })

  test('a status from before a reboot does not count', () => {
    const problem = (startedAt: string) =>
      staticPodProblem({ ...node, bootID: 'next' }, recorded(), seeing([aPod({ startedAt })]))
        ?.message
    expect(problem('earlier')).toBe('pod kube-proxy-a has not started since the reboot')
    expect(problem('later')).toBeUndefined()
  })

  test('a pod may be gone if it is disabled, and servers disable kube-proxy for all nodes', () => {
    const off = {
      staticPodConfig: { disabled: ['kube-proxy', 'kube-scheduler'], pinned: [] },
    } as const
    const state = (
      component: ControlPlaneComponent,
      of: NodeView,
      other: NodeView,
      ...pods: StaticPodView[]
    ) => staticPodProblem(of, recorded({ [component]: OLD_POD }), seeing(pods, 0, [other]))?.state
    const server = aServer('s', off)
    expect(state('kube-scheduler', { ...node, ...off }, aServer('s'))).toBeUndefined()
    expect(state('kube-scheduler', node, server)).toBe('Down')
    expect(state('kube-proxy', node, server)).toBeUndefined()
    expect(state('kube-proxy', node, server, aPod({ ready: false }))).toBe('Down')
    expect(state('kube-proxy', node, { ...server, unlabeledRoles: ['controlPlane', 'etcd'] })).toBe(
      'Down',
    )
  })

  test('a pod that was not recorded is ignored', () => {
    expect(staticPodProblem(node, recorded({}), seeing([aPod({ ready: false })]))).toBeUndefined()
  })

  test('with the record of an older release, the pods that exist are verified', () => {
    expect(staticPodProblem(node, undefined, seeing([aPod()]))).toBeUndefined()
    expect(staticPodProblem(node, undefined, seeing([aPod({ image: OLD_IMAGE })]))?.state).toBe(
      'Down',
    )
    expect(staticPodDown(node, undefined, seeing([aPod({ ready: false })]))).toBeUndefined()
  })
})

test.each<[unknown, unknown, string[], string[]]>([
  [['server', '--disable-scheduler', 'false'], null, [], []],
  [
    ['--disable-scheduler', '--disable-kube-proxy', 'true'],
    {},
    ['kube-scheduler', 'kube-proxy'],
    [],
  ],
  [
    ['--disable-controller-manager', '--disable-cloud-controller'],
    {},
    ['kube-controller-manager', 'cloud-controller-manager'],
    [],
  ],
  [['--cloud-provider-name', 'harvester'], {}, ['cloud-controller-manager'], []],
  [[], { RKE2_CLOUD_PROVIDER_NAME: 'rancher-vsphere' }, ['cloud-controller-manager'], []],
  [['--cloud-provider-name', 'external', '--etcd-image', ''], {}, [], []],
  [
    ['--kube-scheduler-image', 'x'],
    { RKE2_KUBE_PROXY_IMAGE: 'y' },
    [],
    ['kube-scheduler', 'kube-proxy'],
  ],
])('the configuration %j %j', (args, env, disabled, pinned) => {
  const annotations = {
    'rke2.io/node-args': JSON.stringify(args),
    'rke2.io/node-env': JSON.stringify(env),
  }
  expect(staticPodConfig({ metadata: { annotations } }) ?? { disabled: [], pinned: [] }).toEqual({
    disabled,
    pinned,
  })
})

describe('a mirror pod', () => {
  const view = (name: string, exitCode: number) =>
    staticPodView({
      metadata: { name, labels: { component: 'kube-proxy' } },
      spec: { nodeName: 'a', containers: [] },
      status: {
        containerStatuses: [
          {
            state: { waiting: { reason: 'CrashLoopBackOff', message: 'x'.repeat(1000) } },
            lastState: {
              terminated: {
                exitCode,
                startedAt: '2026-01-01T00:00:00Z',
                finishedAt: '2026-01-01T00:00:03Z',
              },
            },
          },
        ],
      },
    })

  test('shows its last failure, with a bounded message', () => {
    expect(view('kube-proxy-a', 1)).toMatchObject({
      lastFailure: { exitCode: 1, ranMs: 3000 },
      waiting: { message: `${'x'.repeat(255)}…` },
    })
    expect(view('kube-proxy-a', 0)).toMatchObject({ lastFailure: undefined })
  })

  test('is not confused with another pod that has its labels', () => {
    expect(view('kube-proxy-x7k2p', 1)).toBeUndefined()
  })
})

test.each<[ControlPlaneComponent, Partial<StaticPodView> | 'missing', string, string | undefined]>([
  ['kube-proxy', 'missing', 'boot', undefined],
  ['kube-scheduler', 'missing', 'boot', undefined],
  ['kube-proxy', 'missing', 'next boot', 'Down'],
  ['kube-proxy', { manifest: 'old' }, 'boot', undefined],
  ['kube-proxy', { ready: false }, 'boot', 'Down'],
  ['kube-proxy', { lastFailure: crash }, 'boot', 'Down'],
  ['kube-proxy', { image: OLD_IMAGE }, 'boot', 'Down'],
])(
  'the payload has verified %s, whose mirror is %j in %s: %s',
  (component, mirror, bootID, state) => {
    const reconcile = seeing(mirror === 'missing' ? [] : [aPod(mirror, component)])
    const before = recorded({ [component]: OLD_POD })
    expect(staticPodProblem({ ...node, bootID }, before, reconcile, [component])?.state).toBe(state)
  },
)

test.each<[string, Partial<NodeView>, boolean]>([
  ['has an image of its own', {}, false],
  ['is pinned', { staticPodConfig: { pinned: ['kube-scheduler'], disabled: [] } }, true],
  ['keeps its Kubernetes version', { kubeletVersion: 'v1.33.3+rke2r2' }, true],
])('the payload may have seen an old pod that %s', (_name, more, followsKubelet) => {
  const stateOf = (component: string) => {
    const before = recorded({ [component]: { ...OLD_POD, followsKubelet } })
    return staticPodProblem({ ...node, ...more }, before, seeing([]), [component])?.state
  }
  expect([stateOf('kube-scheduler'), stateOf('kube-proxy')]).toEqual(['Down', 'Down'])
})
