/**
 * A cluster with many Plans, as API objects. Plans come in groups of ten, and each group has its
 * own pool of nodes, a Secret and a RolloutPolicy. The statuses are those that the controller
 * writes.
 */
import { attemptMark } from '../src/api/state/attempt.ts'
import { decodePolicy } from '../src/api/policy/decode-policy.ts'
import { formatPlanState } from '../src/api/state/plan-state.ts'
import {
  ANNOTATION_ATTEMPT,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_RECORD,
  LABEL_CONTROLLER,
  LABEL_NODE,
  LABEL_PLAN,
  planLabel,
} from '../src/api/names.ts'
import type { JsonObject } from '../src/base/json.ts'
import { jobView, nodeView, planView } from '../src/controller/watch/views.ts'
import { decide } from '../src/rollout/decide.ts'
import type { ClusterState } from '../src/rollout/reconcile/cluster-state.ts'
import { latestHash } from '../src/suc/hash.ts'
import { applyJobName } from '../src/suc/names.ts'
import {
  answers,
  aPlan,
  aWork,
  aWorld,
  NEW,
  NOW,
  OLD,
  settings,
} from '../test/support/rollout/build.ts'

export interface Size {
  readonly nodes: number
  /** A multiple of ten. */
  readonly plans: number
}

/** By the name of the resource. */
export type Objects = Readonly<
  Record<'nodes' | 'plans' | 'rolloutpolicies' | 'jobs' | 'secrets', readonly JsonObject[]>
>

interface Template {
  readonly name: string
  readonly selects: 'all' | 'pool'
  /** The share of its nodes that are done. A Plan that is partly done has one node in flight. */
  readonly done: number
  readonly secret?: true
}

/**
 * The upgrade of RKE2. The Plans that have not started wait for it, under a policy with `after`.
 */
const UPGRADE = 'rke2'

const GROUP: readonly Template[] = [
  { name: 'sysctl', selects: 'all', done: 1 },
  { name: 'certs', selects: 'all', done: 1, secret: true },
  { name: 'audit', selects: 'all', done: 1 },
  { name: 'driver', selects: 'pool', done: 1 },
  { name: 'firmware', selects: 'pool', done: 1, secret: true },
  { name: 'runtime', selects: 'pool', done: 1 },
  { name: UPGRADE, selects: 'pool', done: 0.3 },
  { name: 'patches', selects: 'all', done: 0.5, secret: true },
  { name: 'kernel', selects: 'pool', done: 0 },
  { name: 'cleanup', selects: 'all', done: 0 },
]

const SERVERS = 3
const SCRIPT = Buffer.from(
  '# Installs what is missing.\nzypper --non-interactive install "$@"\n'.repeat(60),
).toString('base64')
const { namespace } = settings

const metadataOf = (name: string) => ({
  name,
  uid: `uid-${name}`,
  resourceVersion: '1',
  creationTimestamp: '2026-01-01T00:00:00Z',
})
const inNamespace = (name: string) => ({ ...metadataOf(name), namespace, generation: 1 })

function aNode(index: number, pools: number) {
  const server = index < SERVERS
  const name = server ? `server-${index}` : `agent-${index}`
  const role = server
    ? { 'node-role.kubernetes.io/control-plane': 'true' }
    : { pool: `pool-${index % pools}` }
  const labels: Record<string, string> = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    ...role,
  }
  return {
    kind: 'Node',
    metadata: { ...metadataOf(name), labels, annotations: {} as Record<string, string> },
    spec: {},
    status: {
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { kubeletVersion: server ? NEW : OLD, bootID: 'boot-1' },
    },
  }
}

type Node = ReturnType<typeof aNode>

const aSecret = (group: number) => ({
  metadata: inNamespace(`script-${group}`),
  data: { 'run.sh': SCRIPT },
})

function aPolicy(group: number): JsonObject {
  const planNames = GROUP.filter(({ done }) => done === 0).map(({ name }) => `${name}-${group}`)
  return {
    metadata: inNamespace(`policy-${group}`),
    spec: { planNames, after: [`${UPGRADE}-${group}`] },
  }
}

/**
 * Returns the Plan and its running Job, if it has one. Marks the nodes that are done or in flight.
 */
function addPlan(template: Template, group: number, nodes: readonly Node[], wall: number) {
  const [name, pool, secret] = [`${template.name}-${group}`, `pool-${group}`, aSecret(group)]
  const upgrades = template.name === UPGRADE
  const view = aPlan(name, {
    cordon: upgrades,
    nodeSelector: {
      matchLabels: template.selects === 'pool' ? { pool } : { 'kubernetes.io/os': 'linux' },
    },
    ...(upgrades
      ? {}
      : { upgrade: { image: 'registry.example/tools', command: ['sh', '/host/run.sh'] } }),
    ...(template.secret ? { secrets: [{ name: secret.metadata.name, path: '/host' }] } : {}),
  })
  const computed = latestHash({
    plan: view.plan,
    latestVersion: NEW.replace('+', '-'),
    secrets: new Map([[secret.metadata.name, secret]]),
  })
  if (computed.is === 'Failed') throw new Error(computed.error)
  const { hash } = computed
  const selected = nodes.filter(
    ({ metadata }) => template.selects === 'all' || metadata.labels['pool'] === pool,
  )
  const done = Math.floor(selected.length * template.done)
  for (const { metadata, status } of selected.slice(0, done)) {
    metadata.labels[planLabel(name)] = hash
    if (upgrades) status.nodeInfo.kubeletVersion = NEW
  }
  const next =
    template.done === 0
      ? undefined
      : selected.slice(done).find(({ metadata }) => !(ANNOTATION_RECORD in metadata.annotations))
  if (next === undefined) return { plan: view.plan, jobs: [] }
  const { name: node, uid: nodeUID, annotations } = next.metadata
  const at = new Date(wall - 20_000).toISOString()
  const metadata = {
    ...inNamespace(applyJobName(name, node, hash)),
    creationTimestamp: at,
    labels: { [LABEL_CONTROLLER]: settings.name, [LABEL_PLAN]: name, [LABEL_NODE]: node },
    annotations: {
      [ANNOTATION_ATTEMPT]: attemptMark({ planUID: view.uid, attempt: 1, retry: '' }),
    },
  }
  const work = aWork(aPlan(name), {
    hash,
    claimedAt: at,
    startedAt: at,
    jobUID: metadata.uid,
    kubernetes: upgrades,
    disruptive: upgrades,
  })
  annotations[ANNOTATION_RECORD] = JSON.stringify({ v: 1, nodeUID, work })
  return {
    plan: { ...view.plan, status: { ...view.plan.status, applying: [node] } },
    jobs: [
      { metadata, spec: { parallelism: 1, activeDeadlineSeconds: 900 }, status: { active: 1 } },
    ],
  }
}

/** `wall` is the present time, in milliseconds since the epoch. */
export function manyPlans(size: Size, wall: number): Objects {
  const groups = Array.from({ length: size.plans / GROUP.length }, (_, group) => group)
  const nodes = Array.from({ length: size.nodes }, (_, index) => aNode(index, groups.length))
  const added = groups.flatMap((group) =>
    GROUP.map((template) => addPlan(template, group, nodes, wall)),
  )
  const objects: Objects = {
    nodes,
    plans: added.map(({ plan }) => plan as unknown as JsonObject),
    rolloutpolicies: groups.map(aPolicy),
    jobs: added.flatMap(({ jobs }) => jobs),
    secrets: groups.map(aSecret),
  }
  // A Plan's annotation is written first, and its status in the next reconcile.
  return reconciled(reconciled(objects, wall), wall)
}

/** Applies the writes of one reconcile to the Plans. */
function reconciled(objects: Objects, wall: number): Objects {
  const plans = new Map(objects.plans.map((plan) => [nameOf(plan), plan]))
  const merge = (name: string, part: string, more: object): void => {
    const plan = plans.get(name)
    const fields = Object.entries({ ...(plan?.[part] as JsonObject), ...more }).filter(
      ([, value]) => value !== null,
    )
    plans.set(name, { ...plan, [part]: Object.fromEntries(fields) })
  }
  for (const action of decide(worldOf(objects, wall)).steps.flatMap(({ actions }) => actions)) {
    if (action.is === 'writeStatus') merge(action.plan.name, 'status', action.status)
    if (action.is === 'annotatePlan')
      merge(action.plan.name, 'metadata', {
        annotations: { [ANNOTATION_PLAN_STATE]: formatPlanState(action.state) },
      })
  }
  return { ...objects, plans: [...plans.values()] }
}

export const nameOf = (object: JsonObject): string => (object['metadata'] as { name: string }).name

/**
 * What the controller's caches contain. The objects go through JSON, as they do on their way from
 * the API server.
 */
export function worldOf(objects: Objects, wall: number): ClusterState {
  const { nodes, plans, rolloutpolicies, jobs, secrets } = JSON.parse(
    JSON.stringify(objects),
  ) as Objects
  return aWorld({
    now: { ...NOW, wall },
    nodes: nodes.flatMap((raw) => nodeView(raw) ?? []),
    plans: plans.flatMap((raw) => planView(raw) ?? []),
    policies: rolloutpolicies.flatMap((raw) => decodePolicy(raw) ?? []),
    jobs: jobs.flatMap((raw) => jobView(raw) ?? []),
    staticPods: [],
    answers: answers(
      'secret',
      secrets.map((value) => [nameOf(value), { at: NOW.mono, is: 'Ok', value }]),
    ),
  })
}
