/** Reasons of a node that has been taken. */
import { attemptMark } from '../../../../src/api/state/attempt.ts'
import type { Pod, PodDisruptionBudget } from '../../../../src/kube/objects/types.ts'
import { applyJobName } from '../../../../src/suc/names.ts'
import { prepareJobName } from '../../../../src/suc/names.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import type {
  Moment,
  NodeView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { presentWorkload } from '../../../../src/controller/gather/workload.ts'
import { workloadPod } from '../../../../src/controller/gather/workload-pod.ts'
import {
  answers,
  aBudget,
  aJob,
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
} from '../../../support/rollout/build.ts'
import { type Cases, ready } from './run.ts'

const PLAN = 'system-upgrade/p'
const CLAIMED = '2026-03-02T11:59:00Z'
const CORDON = { at: CLAIMED, plan: PLAN }
const status = { applying: ['a'] }
const plan = aPlan('p', {}, { status })
const draining = aPlan('p', { drain: { force: true } }, { status })
const preparing = aPlan('p', { prepare: { image: 'x' } }, { status })
const MARK = attemptMark({ planUID: plan.uid, attempt: 1, retry: '' })

/** Node `a`, taken and cordoned. */
const taken = (view: KnownPlan, work: Partial<Work> = {}, more: Partial<NodeView> = {}) =>
  aNode('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { work: aWork(view, work), cordon: CORDON }),
    ...more,
  })

/** Node `a` past the point of no return, with its Job. */
const started = (
  job: Parameters<typeof aJob>[2],
  more: Partial<NodeView> = {},
  work: Partial<Work> = {},
  view: KnownPlan = plan,
) =>
  ready(
    view,
    [taken(view, { startedAt: '2026-03-02T11:59:30Z', jobUID: 'uid-job', ...work }, more)],
    {
      jobs: [
        aJob(applyJobName('p', 'a', hashOf(view)), 'a', {
          uid: 'uid-job',
          attempt: MARK,
          deadlineSeconds: 3600,
          ...job,
        }),
      ],
    },
  )

const web = (metadata: Pod['metadata'] & object = {}) => aPod('web', 'a', { metadata })

/** Node `a` is being drained and has these pods. */
function onNode(
  pods: readonly Pod[],
  budgets: readonly PodDisruptionBudget[] = [],
  policy?: object,
): (now: Moment) => ClusterState {
  const view = { pods, daemonSets: new Set<string>() }
  return (now) =>
    ready(draining, [taken(draining)], {
      ...(policy === undefined ? {} : { policy }),
      timers: new Map([
        [`draining uid-a ${CLAIMED} 1`, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }],
      ]),
      answers: new Map([
        ...answers('drain', [['a', { at: now.mono, is: 'Ok', value: view }]]),
        ...answers('budgets', [['all', { at: now.mono, is: 'Ok', value: budgets }]]),
      ]),
    })(now)
}

/** Node `a` is upgraded, and the only pod of a workload that it has moved fails there. */
const withFailingPod = (isAddOn: boolean) => (now: Moment) => {
  const id = 'Deployment/default/web'
  const condition = { is: 'Failing', why: 'exit code 1' } as const
  const pod = { ...workloadPod(web(), now.wall)!, createdAt: NOW.wall, condition }
  const value = { ...presentWorkload({}, [pod]), isAddOn }
  const moved = { at: NOW.wall, ready: { [id]: 1 } }
  const work = aWork(plan, { startedAt: CLAIMED, jobUID: 'uid-job', provenAt: CLAIMED, moved })
  return ready(plan, [aNode('a', { kubeletVersion: NEW, record: aRecord('a', { work }) })], {
    policy: { workloads: 'Protect', health: { onDegraded: 'Report' } },
    answers: answers('workload', [[id, { at: now.mono, is: 'Ok', value }]]),
  })(now)
}

const hooks = (more: object = {}) => ({
  hooks: { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ack', ...more }] },
})

const drainedMember = ready(plan, [
  aServer('a', {
    unschedulable: true,
    cordonOwner: 'drover',
    record: aRecord('a', { work: aWork(plan), cordon: CORDON }),
  }),
  ...['b', 'c'].map((name) =>
    aServer(name, {
      kubeletVersion: NEW,
      labels: { 'plan.upgrade.cattle.io/p': hashOf(plan) },
    }),
  ),
])

export const OF_TAKEN_NODES: Cases = {
  Preparing: {
    node: 'a',
    world: ready(preparing, [aNode('a', { record: aRecord('a', { work: aWork(preparing) }) })], {
      jobs: [
        aJob(prepareJobName('p', 'a', hashOf(preparing)), 'a', {
          attempt: MARK,
          active: 1,
          labels: { 'drover.io/node': 'a' },
        }),
      ],
    }),
    says: /prepare Job .* is running/,
  },
  DrainImpossible: {
    node: 'a',
    world: (now) => {
      const careful = aPlan('p', { drain: {} }, { status })
      const view = { pods: [web({ ownerReferences: [] })], daemonSets: new Set() }
      return ready(careful, [taken(careful)], {
        timers: new Map([
          [`draining uid-a ${CLAIMED} 1`, { wall: NOW.wall - 60_000, mono: NOW.mono - 60_000 }],
        ]),
        answers: answers('drain', [['a', { at: now.mono, is: 'Ok', value: view as never }]]),
      })(now)
    },
    says: /default\/web/,
  },
  HookPending: {
    node: 'a',
    world: ready(plan, [aNode('a', { record: aRecord('a', { work: aWork(plan) }) })], {
      policy: hooks(),
    }),
    says: /hook cmdb.*example\.com\/ack/,
  },
  HookOverdue: {
    node: 'a',
    world: ready(plan, [aNode('a', { record: aRecord('a', { work: aWork(plan) }) })], {
      policy: hooks({ timeout: '30s' }),
    }),
    says: /hook cmdb.*within 30s/,
  },
  Draining: {
    node: 'a',
    world: onNode([web({ deletionTimestamp: '2026-03-02T11:59:50Z' })]),
    says: /1 pod left on node a: default\/web/,
  },
  WaitingForCompletion: {
    node: 'a',
    world: onNode([web()], [], {
      drain: {
        rules: [{ podSelector: { matchLabels: { app: 'web' } }, behavior: 'WaitCompleted' }],
      },
    }),
    says: /default\/web/,
  },
  WaitingForWorkload: {
    node: 'a',
    world: withFailingPod(false),
    says: /default\/web has 0 of 1 pod Ready: pod web fails on node a/,
  },
  WorkloadNotReady: {
    node: 'a',
    world: withFailingPod(false),
    everyMs: 600_000,
    says: /default\/web .*drover.io\/retry/,
  },
  WorkloadsFailing: {
    world: withFailingPod(true),
    everyMs: 400_000,
    says: /new pods do not work on upgraded nodes: Deployment default\/web/,
  },
  DrainBlocked: {
    node: 'a',
    world: onNode([web()], [aBudget('web')]),
    says: /PodDisruptionBudget default\/web .*pod default\/web/,
  },
  VolumesAttached: {
    node: 'a',
    world: (now) =>
      ready(draining, [taken(draining, { drainedAt: '2026-03-02T11:59:50Z' })], {
        policy: { drain: { volumeDetachTimeout: '30m' } },
        answers: new Map([
          ...answers('drain', [
            ['a', { at: now.mono, is: 'Ok', value: { pods: [], daemonSets: new Set() } }],
          ]),
          ...answers('attachments', [['a', { at: now.mono, is: 'Ok', value: ['pvc-1'] }]]),
        ]),
      })(now),
    says: /pvc-1.*2026-03-02T12:29:50Z/,
  },
  JobNameConflict: {
    node: 'a',
    world: ready(plan, [taken(plan)], {
      jobs: [aJob(applyJobName('p', 'a', hashOf(plan)), 'a.example', { attempt: MARK })],
    }),
    says: /already exists for node a\.example/,
  },
  WaitingForPods: {
    node: 'a',
    world: ready(plan, [taken(plan)], {
      jobs: [aJob(applyJobName('p', 'a', hashOf(plan)), 'a', { attempt: 'uid-p/7/', active: 1 })],
    }),
    says: /earlier attempt still has pods/,
  },
  RestoredState: {
    node: 'a',
    world: ready(plan, [taken(plan, { claimedAt: '2026-02-27T12:00:00Z' })]),
    says: /2026-02-27T12:00:00Z.*drover\.io\/retry/,
  },
  ConfirmingQuorum: { node: 'a', world: drainedMember, says: /next heartbeat/, everyMs: 3900 },
  HeartbeatMissing: {
    node: 'a',
    world: drainedMember,
    says: /heartbeat from b, c/,
  },
  Upgrading: { node: 'a', world: started({ active: 1 }), says: /upgrade Job .* is running/ },
  PodsFailing: {
    node: 'a',
    world: (now) => ({
      ...started({ failedPods: 1 })(now),
      pods: [
        aPulled('pod', 'a', {
          jobUID: 'uid-job',
          labels: {},
          exit: { code: 1, reason: 'Error', message: 'busy' },
        }),
      ],
    }),
    says: /1 upgrade pod has failed with exit code 1: busy/,
  },
  Verifying: {
    node: 'a',
    world: started({ complete: true }, { kubeletVersion: NEW, ready: 'False' }),
    says: /not Ready/,
  },
  Soaking: {
    node: 'a',
    world: started(
      { complete: true },
      { kubeletVersion: NEW, unschedulable: false },
      { provenAt: '2026-03-02T11:59:50Z', delaySeconds: 3600 },
      aPlan('p', { postCompleteDelay: '1h' }, { status }),
    ),
    says: /2026-03-02T12:59:50Z/,
  },
}
