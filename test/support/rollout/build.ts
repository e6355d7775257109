/**
 * Builders of small worlds for tests of the decision. Everything has a default, so that a test
 * gives only what it is about.
 */
import type { Plan, PlanSpec } from '../../../src/api/plan/plan.ts'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { decodePolicy } from '../../../src/api/policy/decode-policy.ts'
import type { PolicyView } from '../../../src/api/policy/policy.ts'
import { parsePlanState, type PlanState } from '../../../src/api/state/plan-state.ts'
import type {
  DrainTimeoutRecord,
  FailureRecord,
  NodeRecord,
  Work,
} from '../../../src/api/state/record.ts'
import { parseSettings } from '../../../src/controller/setup/settings.ts'
import type { ControlPlaneComponent } from '../../../src/kube/objects/node-config.ts'
import type { Pod, PodDisruptionBudget } from '../../../src/kube/objects/types.ts'
import type {
  ClusterState,
  JobView,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
} from '../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../src/rollout/reconcile/decision.ts'
import {
  type Answer,
  questionKey,
  type QuestionKind,
} from '../../../src/rollout/reconcile/questions.ts'
import { pullPodName } from '../../../src/rollout/stages/jobs/pull-pod.ts'
import { latestHash } from '../../../src/suc/hash.ts'

export const NOW = { wall: Date.parse('2026-03-02T12:00:00Z'), mono: 1_000_000 }
export const settings = parseSettings(
  {
    SYSTEM_UPGRADE_CONTROLLER_NAME: 'system-upgrade-controller',
    SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'system-upgrade',
  },
  [],
).settings

export const OLD = 'v1.33.3+rke2r1'
export const NEW = 'v1.33.4+rke2r1'

export function aNode(name: string, more: Partial<NodeView> = {}): NodeView {
  const server = more.controlPlane === true
  return {
    name,
    uid: `uid-${name}`,
    resourceVersion: '1',
    labels: {
      'kubernetes.io/hostname': name,
      ...(server ? { 'node-role.kubernetes.io/control-plane': 'true' } : {}),
      ...more.labels,
    },
    hostname: name,
    windows: false,
    controlPlane: false,
    etcd: server,
    createdAt: 0,
    kubeletVersion: OLD,
    bootID: 'boot-1',
    ready: 'True',
    unschedulable: false,
    cordonOwner: undefined,
    taints: [],
    provisioner: undefined,
    deleting: false,
    hold: undefined,
    record: undefined,
    ...Object.fromEntries(Object.entries(more).filter(([key]) => key !== 'labels')),
  }
}

export const aServer = (name: string, more: Partial<NodeView> = {}) =>
  aNode(name, { controlPlane: true, etcd: true, ...more })

/**
 * A node that Plan `p` does not upgrade. It could take the pods of the others, so those are
 * drained.
 */
export const elsewhere = aNode('elsewhere', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })

export function aPlan(
  name: string,
  spec: Partial<PlanSpec> = {},
  more: {
    status?: Partial<PlanStatus>
    labels?: Record<string, string>
    annotations?: Record<string, string>
    generation?: number
    noted?: boolean
  } = {},
): PlanView & { plan: Plan } {
  const annotations = {
    ...(more.noted === false ? {} : { 'drover.io/rollout': '{"v":1,"adopt":[]}' }),
    ...more.annotations,
  }
  const plan: Plan = {
    metadata: {
      name,
      namespace: 'system-upgrade',
      uid: `uid-${name}`,
      resourceVersion: '1',
      generation: more.generation ?? 1,
      labels: more.labels ?? {},
      annotations,
    },
    spec: {
      concurrency: 1,
      cordon: true,
      nodeSelector: {},
      version: NEW,
      upgrade: { image: 'rancher/rke2-upgrade' },
      ...spec,
    },
    status: { conditions: [], latestVersion: '', latestHash: '', applying: [], ...more.status },
  }
  return {
    key: `system-upgrade/${name}`,
    namespace: 'system-upgrade',
    name,
    uid: `uid-${name}`,
    resourceVersion: '1',
    plan,
    state: parsePlanState(annotations['drover.io/rollout']),
  }
}

export type KnownPlan = ReturnType<typeof aPlan>

/** A Plan that cannot be decoded. */
export function anUnreadablePlan(
  name: string,
  more: Partial<Extract<PlanView, { plan: undefined }>> = {},
): PlanView {
  const { plan: _plan, state: _state, ...view } = aPlan(name)
  return {
    ...view,
    plan: undefined,
    error: 'spec.concurrency: must be a number',
    generation: 1,
    applying: [],
    conditions: [],
    ...more,
  }
}

export function hashOf(view: KnownPlan): string {
  const found = latestHash({
    plan: view.plan,
    latestVersion: (view.plan.spec.version ?? '').replaceAll('+', '-'),
    secrets: new Map(),
  })
  if (found.is === 'Failed') throw new Error(found.error)
  return found.hash
}

/**
 * Adds a state with the policy in force and the rollout begun, so that the pass need not write the
 * Plan's state first.
 */
export function withPlanState(
  view: KnownPlan,
  planState: Partial<PlanState> = {},
  name = 'default',
): KnownPlan {
  const hash = hashOf(view)
  const kept = {
    v: 1 as const,
    adopt: [],
    policy: { name, uid: `uid-${name}`, hash },
    offline: { hash, nodes: [] },
    ...planState,
  }
  return { ...view, state: { is: 'Ok', value: kept } }
}

export function aPolicy(spec: object, name = 'default'): PolicyView {
  const view = decodePolicy({
    metadata: { name, namespace: 'system-upgrade', uid: `uid-${name}`, generation: 1 },
    spec,
  } as never)
  if (view === undefined) throw new Error('no policy')
  return view
}

export function aWork(view: KnownPlan, more: Partial<Work> = {}): Work {
  return {
    plan: view.key,
    planUID: view.uid,
    hash: hashOf(view),
    from: OLD,
    target: NEW.replaceAll('+', '-'),
    attempt: 1,
    retry: '',
    generation: 1,
    kubernetes: true,
    disruptive: true,
    claimedAt: '2026-03-02T11:59:00Z',
    ...more,
  }
}

export const aRecord = (node: string, record: Partial<NodeRecord>) =>
  ({ is: 'Ok', record: { v: 1, nodeUID: `uid-${node}`, ...record } }) as const

/** A failed attempt at the Plan's hash. */
export const aFailure = (view: KnownPlan, more: Partial<FailureRecord> = {}): FailureRecord => ({
  hash: hashOf(view),
  result: 'Failed',
  attempts: 1,
  reason: 'JobFailed',
  message: 'exit 1',
  at: '2026-03-02T11:58:00Z',
  target: NEW.replaceAll('+', '-'),
  kubernetes: true,
  disruptive: true,
  retrySeen: '',
  generation: 1,
  ...more,
})

/** A node that failed. */
export const aFailed = (
  view: KnownPlan,
  name: string,
  more: Partial<FailureRecord> = {},
): NodeView =>
  aNode(name, { record: aRecord(name, { past: { [view.key]: aFailure(view, more) } }) })

/** A drain for the Plan's hash that did not end in time. */
export const aBlocked = (
  view: KnownPlan,
  more: Partial<DrainTimeoutRecord> = {},
): DrainTimeoutRecord => ({
  hash: hashOf(view),
  how: 'Release',
  attempts: 1,
  message: 'left: default/web',
  at: '2026-03-02T11:58:00Z',
  retrySeen: '',
  generation: 1,
  ...more,
})

/** A pod of a workload, Ready on that node. */
export const aPod = (name: string, node: string, more: Partial<Pod> = {}): Pod => ({
  ...more,
  metadata: {
    name,
    namespace: 'default',
    uid: `uid-${name}`,
    labels: { app: name },
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'rs', uid: 'rs', controller: true },
    ],
    ...more.metadata,
  },
  spec: { nodeName: node, containers: [], ...more.spec },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }], ...more.status },
})

/** By default allows no eviction of the pods with that app label. */
/** A budget of two pods, of which one is not healthy. */
export const aBudget = (app: string, allowed = 0, name = app): PodDisruptionBudget => ({
  metadata: { name, namespace: 'default', generation: 1 },
  spec: { minAvailable: 1, selector: { matchLabels: { app } } },
  status: {
    observedGeneration: 1,
    currentHealthy: 1,
    desiredHealthy: 1,
    disruptionsAllowed: allowed,
    expectedPods: 2,
  },
})

export function aJob(name: string, node: string, more: Partial<JobView> = {}): JobView {
  return {
    name,
    namespace: 'system-upgrade',
    uid: `uid-${name}`,
    resourceVersion: '1',
    labels: {
      'upgrade.cattle.io/controller': 'system-upgrade-controller',
      'upgrade.cattle.io/node': node,
    },
    attempt: undefined,
    parallelism: 1,
    suspend: false,
    suspended: false,
    createdAt: NOW.wall - 60_000,
    active: 0,
    failedPods: 0,
    complete: false,
    failed: undefined,
    ttlSeconds: undefined,
    deadlineSeconds: 600,
    deleting: false,
    ...more,
  }
}

/** A pull pod that has pulled the image. */
export function aPulled(name: string, node: string, more: Partial<PodView> = {}): PodView {
  return {
    name,
    namespace: 'system-upgrade',
    uid: `uid-${name}`,
    labels: { 'drover.io/role': 'pull', 'drover.io/node': node },
    node,
    jobUID: undefined,
    phase: 'Failed',
    createdAt: NOW.wall,
    deleting: false,
    ranContainer: false,
    pulled: true,
    waiting: undefined,
    ...more,
  }
}

/** Answers to questions of one kind, by what the questions are about. */
export const answers = <K extends QuestionKind>(
  kind: K,
  given: Iterable<readonly [about: string, answer: Answer<K>]>,
): ClusterState['answers'] =>
  new Map([...given].map(([about, answer]) => [questionKey({ kind, about }), answer]))

/** Without a baseline to persist first, nodes are claimed in the first decision. */
const NO_BASELINE = answers('addOns', [['', { at: NOW.mono, is: 'Failed', error: 'not read' }]])

/**
 * Every node has pulled the image and the dry runs have passed: only gates can prevent a claim. Not
 * for Plans without a version.
 */
export function pulledAndTried(
  plans: readonly PlanView[],
  nodes: readonly NodeView[],
  at = NOW.mono,
) {
  const known = plans.filter((view): view is KnownPlan => view.plan?.spec.version !== undefined)
  return {
    pods: known.flatMap((view) =>
      nodes.map((node) => aPulled(pullPodName(view.name, node.name, hashOf(view)), node.name)),
    ),
    answers: answers(
      'dryRun',
      known.map((view) => [
        `${view.key}/${hashOf(view)}/${view.plan.metadata.generation}`,
        { at, is: 'Ok', value: true },
      ]),
    ),
  }
}

export function aWorld(
  more: Partial<Omit<ClusterState, 'observed'>> & {
    observed?: Partial<ClusterState['observed']>
  } = {},
): ClusterState {
  return {
    settings,
    now: NOW,
    plans: [],
    policies: [],
    nodes: [],
    jobs: [],
    pods: [],
    staticPods: (more.nodes ?? []).flatMap(staticPodsOf),
    namespaceHold: undefined,
    timers: new Map(),
    confirmed: new Set(),
    ...more,
    answers: new Map([
      ...answers('budgets', [['all', { at: (more.now ?? NOW).mono, is: 'Ok', value: [] }]]),
      ...NO_BASELINE,
      ...(more.answers ?? []),
    ]),
    observed: {
      heartbeats: new Map(),
      evictions: new Map(),
      writeErrors: new Map(),
      rechecks: new Map(),
      notified: new Set(),
      ...more.observed,
    },
  }
}

/** The mirror pods of an RKE2 server, Ready at the release of its kubelet. */
export function staticPodsOf({
  name,
  controlPlane,
  etcd,
  kubeletVersion,
}: NodeView): readonly StaticPodView[] {
  if (!kubeletVersion.includes('+rke2')) return []
  const pod = (component: ControlPlaneComponent): StaticPodView => ({
    name: `${component}-${name}`,
    node: name,
    component,
    image: `rancher/${component}:${kubeletVersion.replace('+', '-')}-build20260101`,
    manifest: 'old',
    startedAt: '',
    revision: `of ${kubeletVersion}`,
    ready: true,
    waiting: undefined,
  })
  return [...(etcd ? [pod('etcd')] : []), ...(controlPlane ? [pod('kube-apiserver')] : [])]
}

/** All actions of a kind, in all steps. */
export function actions<K extends Decision['steps'][number]['actions'][number]['is']>(
  decision: Decision,
  kind: K,
) {
  return decision.steps
    .flatMap((step) => step.actions)
    .filter((action): action is Extract<typeof action, { is: K }> => action.is === kind)
}

export const holdsOn = (decision: Decision, plan: string, node: string) =>
  decision.reports
    .get(plan)
    ?.nodes.get(node)
    ?.blockers.map((hold) => hold.reason) ?? []
export const planHolds = (decision: Decision, plan: string) =>
  decision.reports.get(plan)?.blockers.map((hold) => hold.reason) ?? []

/**
 * Only the limits can keep the nodes from being claimed: the images are there, the dry runs have
 * passed, and no pod has to be drained.
 */
export function aReadyWorld(
  plans: readonly KnownPlan[],
  nodes: readonly NodeView[],
  more: Parameters<typeof aWorld>[0] = {},
): ClusterState {
  const ready = pulledAndTried(plans, nodes)
  const empty = answers(
    'drain',
    nodes.map(({ name }) => [
      name,
      { at: NOW.mono, is: 'Ok', value: { pods: [], daemonSets: new Set<string>() } },
    ]),
  )
  return aWorld({
    plans,
    nodes,
    pods: ready.pods,
    ...more,
    answers: new Map([...ready.answers, ...empty, ...(more.answers ?? [])]),
  })
}

/** The `object` of a gate, for tests in which it does not matter what the gate checks. */
export const OBJECT_CHECK = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'x',
  name: 'y',
  expect: [{ path: '.data.ok', operator: 'eq', value: 'yes' }],
}
