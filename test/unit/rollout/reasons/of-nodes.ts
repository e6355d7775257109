/** Reasons that hold a node before it is taken. */
import { pullPodName } from '../../../../src/rollout/stages/jobs/pull-pod.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  answers,
  aBlocked,
  aBudget,
  aFailed,
  aNode,
  aPlan,
  aPod,
  aPulled,
  aRecord,
  aServer,
  aWork,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'
import { type Cases, ready } from './run.ts'

const PLAN = 'system-upgrade/p'
const NEXT_MINOR = 'v1.34.1+rke2r1'
const CORDON = { at: '2026-03-02T11:00:00Z', plan: PLAN }
const plan = aPlan('p')
const HASH = hashOf(plan)
const DONE = { 'plan.upgrade.cattle.io/p': HASH }
const one = (more: Partial<NodeView>, view: KnownPlan = plan) => ready(view, [aNode('a', more)])

const failed = aFailed(plan, 'a')
const slot = aPlan('p', {}, { status: { applying: ['a'] } })

const waves = [{ name: 'canary', size: 1, soak: '30m', approval: 'Manual' }]
const inWaves = (doneAt?: string) =>
  withPlanState(plan, {
    waves: {
      hash: HASH,
      of: [{ name: 'canary', members: ['c'], ...(doneAt === undefined ? {} : { doneAt }) }],
    },
  })

const drained = aPlan('p', { drain: { force: true } })
const blocked = (how: 'Release' | 'Quarantine') => ({ [PLAN]: aBlocked(drained, { how }) })

const pulling = (more: Parameters<typeof aPulled>[2]) => (now: typeof NOW) => ({
  ...ready(plan, [aNode('a')])(now),
  pods: [aPulled(pullPodName('p', 'a', HASH), 'a', { pulled: false, phase: 'Pending', ...more })],
})

export const OF_NODES: Cases = {
  NodeHeld: { node: 'a', world: one({ hold: 'bad disk' }), says: /bad disk.*drover\.io\/hold/ },
  NodeDeleting: { node: 'a', world: one({ deleting: true }), says: /node a is being deleted/ },
  RecordUnreadable: {
    node: 'a',
    world: one({ record: { is: 'Failed', error: 'not JSON' } }),
    says: /drover\.io\/node-upgrade.*not JSON/,
  },
  HostnameMissing: {
    node: 'a',
    world: one({ hostname: undefined }),
    says: /kubernetes\.io\/hostname/,
  },
  HostnameDuplicate: {
    node: 'b',
    world: ready(plan, [aNode('a'), aNode('b', { hostname: 'a' })]),
    says: /b has the same .* label as node a/,
  },
  NodeBusy: {
    node: 'a',
    world: () => {
      const other = aPlan(
        'q',
        { nodeSelector: { matchLabels: { none: 'none' } } },
        { status: { applying: ['a'] } },
      )
      const node = aNode('a', {
        unschedulable: true,
        cordonOwner: 'drover',
        record: aRecord('a', { work: aWork(other) }),
      })
      return ready(plan, [node], { plans: [other] })(NOW)
    },
    says: /node a is being upgraded by Plan system-upgrade\/q/,
  },
  NodeNotReady: { node: 'a', world: one({ ready: 'False' }), says: /node a is not Ready/ },
  CordonedByOthers: {
    node: 'a',
    world: ready(plan, [aServer('a', { unschedulable: true, cordonOwner: 'kubectl' })]),
    says: /kubectl/,
  },
  UntoleratedTaint: {
    node: 'a',
    world: one({ taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }] }),
    says: /gpu=yes:NoSchedule/,
  },
  CannotRollBack: {
    node: 'a',
    world: ready(
      aPlan('p', {}, { annotations: { 'drover.io/rollback': `${NEXT_MINOR}>${NEW}` } }),
      [aServer('a', { kubeletVersion: NEXT_MINOR })],
    ),
    says: /only a restore/,
  },
  Downgrade: {
    node: 'a',
    world: one({ kubeletVersion: 'v1.33.9+rke2r1' }),
    says: /v1\.33\.9\+rke2r1/,
  },
  SkippedMinor: {
    node: 'a',
    world: ready(plan, [aServer('a', { kubeletVersion: 'v1.31.9+rke2r1' })]),
    says: /v1\.31\.9/,
  },
  VersionSkew: {
    node: 'a',
    world: ready(plan, [
      aServer('a', { kubeletVersion: 'v1.32.9+rke2r1' }),
      aNode('b', { kubeletVersion: 'v1.29.9+rke2r1' }),
    ]),
    says: /node b runs v1\.29\.9/,
  },
  OptionRejected: {
    node: 'a',
    world: ready(aPlan('p', { version: NEXT_MINOR }), [
      aNode('a', { options: [{ program: 'kubelet', name: '--register-schedulable' }] }),
    ]),
    says: /--register-schedulable for kubelet/,
  },
  CheckingCrds: {
    node: 'a',
    world: ready(aPlan('p', { version: 'v1.34.6+rke2r1' }), [
      aServer('a', { kubeletVersion: 'v1.34.5+rke2r1' }),
    ]),
    says: /checking the CRDs/,
  },
  CrdsAtRisk: {
    node: 'a',
    world: (now) =>
      ready(
        aPlan('p', { version: 'v1.34.5+rke2r1' }),
        [aServer('a', { kubeletVersion: 'v1.34.6+rke2r1' })],
        {
          policy: { versionPath: { allow: ['v1.34.6+rke2r1>v1.34.5+rke2r1'] } },
          answers: answers('crds', [
            [
              'rke2-snapshot-controller-crd v1.34.6+rke2r1>v1.34.5+rke2r1',
              { at: now.mono, is: 'Failed', error: 'forbidden', refused: true },
            ],
          ]),
        },
      )(now),
    says: /cannot be read: forbidden/,
  },
  EtcdTooOld: {
    node: 'a',
    world: ready(
      aPlan('p', { version: 'v1.34.2+rke2r1' }),
      ['a', 'b'].map((name) => aServer(name, { kubeletVersion: 'v1.33.4+rke2r1' })),
    ),
    says: /etcd 3\.6/,
  },
  UnsupportedDistribution: { node: 'a', world: one({ provisioner: 'RKE1' }), says: /RKE1/ },
  ManagedElsewhere: { node: 'a', world: one({ provisioner: 'Rancher' }), says: /Rancher/ },
  AheadOfServers: {
    node: 'a',
    world: ready(aPlan('p', { nodeSelector: { matchLabels: { role: 'agent' } } }), [
      aServer('s'),
      aNode('a', { labels: { role: 'agent' } }),
    ]),
    says: /servers .* s runs/,
  },
  VersionUnknown: {
    node: 'a',
    world: one({ kubeletVersion: 'v1.33.4+k3s1' }),
    says: /v1\.33\.4\+k3s1/,
  },
  NoRecentEtcdSnapshot: {
    node: 'a',
    world: (now) =>
      ready(plan, [aServer('a')], {
        policy: { etcdSnapshot: { policy: 'Require', maxAge: '24h' } },
        answers: answers('snapshots', [['etcd', { at: now.mono, is: 'Ok', value: [] }]]),
      })(now),
    says: /no etcd snapshot from the last/,
  },
  CannotSupervise: {
    node: 'a',
    world: ready(
      aPlan('p', { upgrade: { image: 'rancher/rke2-upgrade' } }),
      [aNode('a', { labels: { 'kubernetes.io/arch': 's390x' } })],
      { policy: { supervise: 'Required' } },
    ),
    says: /architecture s390x; .* supervise is set to Required/,
  },
  ControlPlaneBusy: {
    node: 'a',
    world: () => {
      const other = aPlan(
        'q',
        { nodeSelector: { matchLabels: { none: 'none' } } },
        { status: { applying: ['s'] } },
      )
      const busy = aServer('s', {
        unschedulable: true,
        cordonOwner: 'drover',
        record: aRecord('s', { work: aWork(other) }),
      })
      return ready(
        aPlan('p', { nodeSelector: { matchLabels: { pick: 'me' } } }),
        [busy, aServer('a', { labels: { pick: 'me' } })],
        {
          plans: [other],
        },
      )(NOW)
    },
    says: /Plan system-upgrade\/q to finish upgrading server s/,
  },
  ControlPlaneAway: {
    node: 'a',
    world: () => {
      const world = ready(plan, [
        aServer('a'),
        aServer('b', { labels: DONE, kubeletVersion: NEW }),
      ])(NOW)
      return {
        ...world,
        staticPods: world.staticPods.map((pod) =>
          pod.name === 'etcd-b' ? { ...pod, ready: false } : pod,
        ),
      }
    },
    says: /server b to recover: pod etcd-b is not Ready/,
  },
  EtcdQuorum: {
    node: 'a',
    world: ready(plan, [
      aServer('a'),
      aServer('b', { ready: 'False' }),
      aServer('c', { labels: DONE, kubeletVersion: NEW }),
    ]),
    says: /unhealthy: b/,
  },
  BudgetReached: {
    node: 'a',
    world: ready(withPlanState(plan), [aNode('a'), aNode('x', { ready: 'False' })], {
      policy: { budget: { maxUnavailable: 1 } },
    }),
    says: /1 unavailable/,
  },
  ConcurrencyReached: {
    node: 'a',
    world: () => {
      const view = aPlan('p', {}, { status: { applying: ['x'] } })
      const busy = aNode('x', {
        unschedulable: true,
        cordonOwner: 'drover',
        record: aRecord('x', { work: aWork(view), cordon: CORDON }),
      })
      return ready(view, [busy, aNode('a')])(NOW)
    },
    says: /concurrency limit of 1 has been reached/,
  },
  WavePending: {
    node: 'a',
    world: ready(inWaves(), [aNode('c', { ready: 'False' }), aNode('a')], { policy: { waves } }),
    says: /wave "canary".*next is c/,
  },
  WaveSoaking: {
    node: 'a',
    world: ready(
      inWaves('2026-03-02T11:45:00Z'),
      [aNode('c', { labels: DONE, kubeletVersion: NEW }), aNode('a')],
      { policy: { waves } },
    ),
    says: /2026-03-02T12:15:00Z/,
  },
  AwaitingApproval: {
    node: 'a',
    world: ready(
      inWaves('2026-03-02T11:00:00Z'),
      [aNode('c', { labels: DONE, kubeletVersion: NEW }), aNode('a')],
      { policy: { waves } },
    ),
    says: /drover\.io\/approve/,
  },
  DrainForecastBlocked: {
    node: 'a',
    world: (now) =>
      ready(drained, [aNode('a')], {
        policy: { drain: { forecast: 'Enforce' } },
        answers: new Map([
          ...answers('drain', [
            [
              'a',
              {
                at: now.mono,
                is: 'Ok',
                value: { pods: [aPod('web', 'a')], daemonSets: new Set() },
              },
            ],
          ]),
          ...answers('budgets', [['all', { at: now.mono, is: 'Ok', value: [aBudget('web')] }]]),
        ]),
      })(now),
    says: /default\/web/,
  },
  DrainPutOff: {
    node: 'a',
    world: ready(drained, [aNode('a', { record: aRecord('a', { blocked: blocked('Release') }) })], {
      policy: { drain: { onTimeout: 'Release' } },
    }),
    says: /left: default\/web; retrying at/,
  },
  Quarantined: {
    node: 'a',
    world: ready(
      drained,
      [
        aNode('a', {
          unschedulable: true,
          cordonOwner: 'drover',
          record: aRecord('a', { blocked: blocked('Quarantine'), cordon: CORDON }),
        }),
      ],
      { policy: { drain: { onTimeout: 'Quarantine' } } },
    ),
    says: /left: default\/web.*drover\.io\/retry/,
  },
  KuredLocked: {
    node: 'a',
    world: (now) => {
      const lock = {
        nodeID: 'x',
        metadata: { unschedulable: false },
        created: '2026-03-02T11:59:00Z',
        TTL: 0,
      }
      const kured = {
        uid: 'uid-kured',
        resourceVersion: '7',
        lock: JSON.stringify(lock),
        owners: 1,
      }
      const seen = answers('kured', [['lock', { at: now.mono, is: 'Ok', value: kured }]])
      return ready(plan, [aNode('a')], { policy: { coordinate: { kured: true } }, answers: seen })(
        now,
      )
    },
    says: /waiting for kured to reboot node x/,
  },
  BackingOff: {
    node: 'a',
    world: ready(slot, [failed], { policy: { failure: { retries: 3, backoff: { base: '1h' } } } }),
    says: /exit 1.*retrying at/,
  },
  PreviousFailure: { node: 'a', world: ready(slot, [failed]), says: /exit 1.*drover\.io\/retry/ },
  Pulling: {
    node: 'a',
    world: pulling({}),
    says: /waiting for pod pull-p-on-a-.* to pull the upgrade image on node a/,
  },
  ImageUnavailable: {
    node: 'a',
    world: pulling({
      cannotPull: true,
      waiting: { reason: 'ImagePullBackOff', message: 'not found' },
    }),
    says: /rancher\/rke2-upgrade.*ImagePullBackOff: not found/,
  },
  ClaimWithdrawn: {
    node: 'a',
    world: ready(plan, [aNode('a', { ready: 'False' })], {
      observed: {
        writeErrors: new Map([
          [
            `claim ${PLAN} a`,
            {
              plan: PLAN,
              node: 'a',
              blocker: {
                reason: 'ClaimWithdrawn',
                message: 'the claim was withdrawn: too many',
                endedBy: 'time',
                retryAt: NOW.wall + 600_000,
              },
            },
          ],
        ]),
      },
    }),
    says: /the claim was withdrawn/,
  },
}
