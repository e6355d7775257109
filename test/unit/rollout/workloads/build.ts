/** Builders of the Deployment `web` and its pods. A pod's name begins with that of its node. */
import type { Pod, PodDisruptionBudget } from '../../../../src/kube/objects/types.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type {
  PresentWorkload,
  WorkloadPod,
  WorkloadView,
} from '../../../../src/rollout/reconcile/workload.ts'
import { aNode, answers, aPod, NOW } from '../../../support/rollout/build.ts'
import { claimed, justRead } from '../one-reconcile.ts'

export const WEB = 'Deployment/default/web'
export const DB = 'Deployment/default/db'

export const STARTING = { condition: { is: 'Starting' }, createdAt: NOW.wall } as const
export const FAILING = { condition: { is: 'Failing', why: 'Error' }, createdAt: NOW.wall } as const
export const UNSCHEDULABLE = {
  condition: { is: 'Unschedulable', why: 'no room' },
  createdAt: NOW.wall,
  node: '',
} as const

/** By default, it has long been Ready. */
export const aReplica = (name: string, more: Partial<WorkloadPod> = {}): WorkloadPod => ({
  namespace: 'default',
  name,
  uid: `uid-${name}`,
  resourceVersion: '1',
  node: name.charAt(0),
  createdAt: 0,
  condition: { is: 'Ready', since: 0, recentCrashes: 0 },
  claims: [],
  replicaSet: { name: 'web-abc', uid: 'rs', hash: 'abc' },
  isDetached: false,
  stopsFirst: false,
  otherOwners: [],
  ...more,
})

export const aWorkload = (
  pods: readonly WorkloadPod[],
  more: Partial<PresentWorkload> = {},
): PresentWorkload => ({
  is: 'Present',
  ref: { namespace: 'default', name: 'web', uid: 'uid-web' },
  desired: pods.length,
  isAddOn: false,
  isOrdered: false,
  selectedLabels: ['app'],
  minReadyMs: 0,
  startMs: 0,
  surgeObstacle: undefined,
  pods,
  ...more,
})

/** The pod as a drain sees it, which keeps the controller of a detached pod. */
export function asListed({ name, node, claims, isDetached }: WorkloadPod, app = 'web'): Pod {
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${app}-abc`, uid: 'rs' }
  const volumes = claims.map((claimName) => ({
    name: claimName,
    persistentVolumeClaim: { claimName },
  }))
  return aPod(name, node, {
    metadata: {
      labels: { app, [isDetached ? 'drover.io/detached' : 'pod-template-hash']: 'abc' },
      ownerReferences: [{ ...owner, controller: true }],
    },
    spec: { containers: [], volumes },
  })
}

export const workloadReads = (views: Readonly<Record<string, WorkloadView>>, ageMs = 0) =>
  answers(
    'workload',
    Object.entries(views).map(([id, view]) => [id, justRead(view, ageMs)]),
  )

export const podReads = (
  node: string,
  pods: readonly Pod[],
  budgets: readonly PodDisruptionBudget[] = [],
) =>
  new Map([
    ...answers('drain', [[node, justRead({ pods, daemonSets: new Set<string>() })]]),
    ...answers('budgets', [['all', justRead(budgets)]]),
  ])

/** @param ready how many Ready pods each workload had before the drain */
export const beingDrained = (
  name: string,
  ready: Record<string, number>,
  at = NOW.wall,
): NodeView => aNode(name, claimed(name, { moved: { at, ready } }))
