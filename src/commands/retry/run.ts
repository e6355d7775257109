/** `drover retry`: retries a Plan's failed nodes and gates. */
import { ANNOTATION_RETRY } from '../../api/names.ts'
import type { PlanStatus } from '../../api/plan/status.ts'
import { hasCause } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { flagHint } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import { plural } from '../../base/text.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import type { Client } from '../../kube/client/client.ts'
import {
  isClaimStale,
  isRetryRequested,
  requireNoEtcdReset,
} from '../../rollout/public/decisions.ts'
import { type Reconcile, recordOf, workOn } from '../../rollout/public/state.ts'
import {
  type ActionChange,
  type Input,
  type OperatorAction,
  type StoredSubject,
  type Subject,
  unchanged,
} from '../../operate/actions/action.ts'
import { onlyFailedNode } from '../../operate/actions/only-failed-node.ts'
import { performOperation, runAction } from '../../operate/actions/perform.ts'
import { unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { named, NODES_PATH, readNodes } from '../../inspect/cluster/read.ts'
import { reconcileOf } from '../../inspect/view/pending-nodes.ts'
import type { RetryFlag } from './definition.ts'
import { nodeRetry } from './retry-node.ts'

export const RETRY_ACTION: OperatorAction = {
  name: 'retry',
  kind: 'plan',
  needsConfirmation: true,
  readMore: withFailures,
  hintForUnknown: nodeHint,
  change: retry,
}

export async function run(line: CommandLine<RetryFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  if (line.lists['node'] !== undefined) return performOperation(line, signal, nodeRetry(line))
  if (line.positionals.length > 0) return runAction(RETRY_ACTION, line, signal)
  // Not the node's Plan, whose retry would also override a stop for a degraded cluster.
  const { node } = await onlyFailedNode(line, { command: 'retry' }, signal)
  return performOperation(line, signal, nodeRetry({ ...line, lists: { node: [node] } }))
}

/** A needless value is not harmless: it would retry a node in progress as soon as that fails. */
function retry({ name, status, awaitsRetry }: Subject, { now }: Input): ActionChange {
  if (awaitsRetry === false)
    return unchanged(`Plan ${name} has no failed nodes or gates. Nothing to retry.`)
  return {
    effect: retryEffect(name, status),
    result: `Retry requested for Plan ${name}.`,
    annotations: { [ANNOTATION_RETRY]: String(Math.floor(now / 1000)) },
  }
}

function destinationOf({ latestVersion = '', conditions = [] }: Partial<PlanStatus>): string {
  const isStep = conditions.some(({ type, reason }) => type === 'Complete' && reason === 'Stepping')
  const version = toReleaseForm(latestVersion)
  return isStep ? `${version} and all later steps` : version
}

function retryEffect(name: string, status: Partial<PlanStatus>): string {
  if (status.leadingHold?.reason === 'RestoredState')
    return `Plan ${name} will resume upgrading nodes to ${destinationOf(status)}, even though the cluster may have been restored from an etcd snapshot.`
  if (status.leadingHold?.reason === 'ClusterDegraded')
    return `Plan ${name} will resume upgrading nodes to ${destinationOf(status)}, even though the cluster is degraded. Any failed nodes will be retried.`
  if (hasCause(status.leadingHold?.reason, 'Workloads'))
    return `Plan ${name} will continue without protecting the workloads that have not recovered. Its drains may evict their last working pods. Any failed nodes will be retried.`
  const failed = status.nodeCounts?.failed ?? 0
  if (failed === 0)
    return `Plan ${name} has no failed nodes. Any quarantined nodes will be retried, and any failed gates (RolloutPolicy checks) will run again.`
  const nodes =
    status.nodeStatuses?.flatMap((node) => (node.phase === 'Failed' ? [node.name] : [])) ?? []
  const names =
    nodes.length === 0 ? '' : ` (${nodes.slice(0, 5).join(', ')}${failed > 5 ? ', …' : ''})`
  return `Plan ${name} will retry ${plural(failed, 'failed node')}${names}.`
}

async function withFailures(
  subjects: readonly StoredSubject[],
  client: Client,
  settings: Settings,
  { now }: Input,
): Promise<readonly StoredSubject[]> {
  const nodes = await unlessForbidden(readNodes(client))
  if (nodes === undefined) return subjects
  const plans = subjects.flatMap(({ view }) => view ?? [])
  const reconcile = reconcileOf({ settings, plans, nodes, now })
  return subjects.map((subject) => ({
    ...subject,
    awaitsRetry: awaitsRetry(subject.view?.key ?? '', reconcile),
  }))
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

async function nodeHint(client: Client, name: string): Promise<string | undefined> {
  const nodes = await unlessForbidden(client.list(NODES_PATH, { query: named(name) }))
  return nodes?.items.length === 1 ? flagHint('--node', name) : undefined
}
