/** Reads the Plans or nodes of an action, with what the action has to know about them. */
import { plansPath } from '../../../api/names.ts'
import type { PlanStatus } from '../../../api/plan/plan.ts'
import type { PolicyView } from '../../../api/policy/policy.ts'
import { CommandError, flagHint, notFound } from '../../../base/errors.ts'
import type { JsonObject } from '../../../base/json.ts'
import type { Settings } from '../../../base/settings.ts'
import { planView } from '../../../controller/watch/views.ts'
import type { Client } from '../../../kube/client/client.ts'
import { listReduced } from '../../../kube/client/list-reduced.ts'
import { requireNoEtcdReset } from '../../../rollout/guards/etcd-restore.ts'
import { isRetryRequested } from '../../../rollout/guards/failures.ts'
import { recordOf, workOn } from '../../../rollout/reconcile/node.ts'
import type { Reconcile } from '../../../rollout/reconcile/reconcile.ts'
import { isClaimStale } from '../../../rollout/stages/preflight.ts'
import { unlessForbidden } from '../cluster/attempt.ts'
import { listPolicies, named, NODES_PATH, readNodes } from '../cluster/read.ts'
import { wavesOf } from '../view/node-rows.ts'
import { reconcileOf } from '../view/pending-nodes.ts'
import type { PlanView } from '../../../rollout/reconcile/cluster-state.ts'
import { ACTIONS, type ActionName, type Input, type Subject } from './action.ts'
import { policyInForce } from '../../../rollout/policy/restart-rules.ts'

export type Targets =
  | { readonly names: readonly string[] }
  | { readonly selector: string }
  | { readonly all: true }

export interface StoredSubject extends Subject {
  readonly path: string
  readonly uid: string
}

/** @throws CommandError `NotFound` if a name does not exist, or nothing matches */
export async function readSubjects(
  client: Client,
  settings: Settings,
  action: ActionName,
  targets: Targets,
  { now, wave }: Input,
): Promise<StoredSubject[]> {
  const { namespace } = settings
  const { kind } = ACTIONS[action]
  const collection = kind === 'node' ? NODES_PATH : plansPath(namespace)
  const list = (query: Record<string, string>) =>
    listReduced(client, collection, (raw) => subjectOf(raw, collection, kind), { query })
  const found =
    'names' in targets
      ? []
      : await list('all' in targets ? {} : { labelSelector: targets.selector })
  for (const name of new Set('names' in targets ? targets.names : [])) {
    const [subject] = await list(named(name))
    if (subject === undefined) {
      const hint = action === 'retry' ? await nodeHint(client, name) : undefined
      throw notFound(kind, name, namespace, kind === 'plan' ? await list({}) : [], hint)
    }
    found.push(subject)
  }
  if (found.length === 0) {
    throw new CommandError(
      'NotFound',
      'selector' in targets
        ? `no node matches the selector ${JSON.stringify(targets.selector)}`
        : `no Plans found in namespace ${namespace}`,
    )
  }
  if (action === 'approve' && wave !== undefined) {
    const policies = await unlessForbidden(listPolicies(client, namespace))
    return found.map((subject) => ({ ...subject, waves: waveNames(subject.view, policies) }))
  }
  const nodes = action === 'retry' && (await unlessForbidden(readNodes(client)))
  if (!nodes) return found
  const plans = found.flatMap(({ view }) => view ?? [])
  const reconcile = reconcileOf({ settings, plans, nodes, now })
  return found.map((subject) => ({
    ...subject,
    awaitsRetry: awaitsRetry(subject.view?.key ?? '', reconcile),
  }))
}

async function nodeHint(client: Client, name: string): Promise<string | undefined> {
  const nodes = await unlessForbidden(client.list(NODES_PATH, { query: named(name) }))
  return nodes?.items.length === 1 ? flagHint('--node', name) : undefined
}

function subjectOf(raw: JsonObject, collection: string, kind: 'plan' | 'node') {
  const { metadata, status = {} } = raw as unknown as {
    metadata: { name: string; uid: string; annotations?: Record<string, string> }
    status?: Partial<PlanStatus>
  }
  const { name, uid, annotations = {} } = metadata
  const about = { name, uid, annotations, path: `${collection}/${name}` }
  return kind === 'plan'
    ? { ...about, status, view: planView(raw) }
    : { ...about, status: {}, view: undefined }
}

/** Once the controller has assigned nodes to waves, those waves apply until the Plan changes. */
function waveNames(
  view: PlanView | undefined,
  policies: readonly PolicyView[] | undefined,
): string[] | undefined {
  if (view?.plan === undefined) return undefined
  const assigned = wavesOf(view)
  if (assigned.length > 0) return assigned.map(({ name }) => name)
  const selected = policies && policyInForce(view.plan, policies)
  return selected?.ok ? (selected.policy?.spec.waves ?? []).map(({ name }) => name) : undefined
}

/**
 * Covers every reader of drover.io/retry. The status alone would not: it lists only 20 nodes, and a
 * pause or a closed window hides the other blockers.
 */
function awaitsRetry(key: string, reconcile: Reconcile): boolean | undefined {
  const rollout = reconcile.rollouts.get(key)
  if (rollout === undefined) return undefined
  const { gate } = rollout.state
  const { nodeCounts, leadingHold, nodeStatuses = [] } = rollout.plan.status
  return (
    (nodeCounts?.failed ?? 0) > 0 ||
    [leadingHold, ...nodeStatuses].some((entry) => entry?.reason === 'RestoredState') ||
    (rollout.state.health?.state === 'Degraded' && leadingHold !== undefined) ||
    Object.keys(rollout.state.workloads?.stalled ?? {}).length > 0 ||
    (gate?.hash === rollout.hash && !isRetryRequested(rollout, gate)) ||
    // Only Plans that upgrade Kubernetes record etcd members.
    requireNoEtcdReset({ ...rollout, kubernetes: true }, reconcile) !== undefined ||
    reconcile.cluster.nodes.some((node) => {
      const work = workOn(node, key)
      if (work !== undefined)
        return work.startedAt === undefined && isClaimStale(work, reconcile.now.wall)
      const { past, blocked } = recordOf(node)
      return past?.[key] !== undefined || blocked?.[key] !== undefined
    })
  )
}
