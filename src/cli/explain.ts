/** `drover explain`: prints all reasons why a node or a Plan does not progress. It only reads. */
import type { Lease } from 'kubernetes-types/coordination/v1.d.ts'
import { DroverError } from '../base/errors.ts'
import { lookOnce } from '../controller/explain.ts'
import { planLabel } from '../api/names.ts'
import type { Blocker } from '../api/reasons.ts'
import { allBlockers, reconcileWithPlans } from '../rollout/recheck.ts'
import { isNotFound } from '../kube/client/api-error.ts'
import { createClient } from '../kube/client/client.ts'
import { leasePath } from '../kube/client/lease.ts'
import { isFoundByReconcile, waitingNodes } from '../rehearsal/line.ts'
import { walkSlots } from '../rollout/stages/walk.ts'
import { isComplete } from '../rollout/reconcile/rollout.ts'
import type { Decision, PlanReport } from '../rollout/reconcile/decision.ts'
import type { Reconcile } from '../rollout/reconcile/reconcile.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { CONNECTION_FLAGS, openSession, type Session } from './connect.ts'
import { warnWithoutController } from './no-controller.ts'

const USAGE = `usage: drover explain node NAME [options]
       drover explain plan NAME [options]
       drover explain controller [options]

Says what Drover would do with the node, or the nodes of the Plan, and everything that stands in the way; or which controller leads. It
writes nothing.

${CONNECTION_FLAGS}`

/** For a Plan that no controller has started yet, or that is between two of its steps. */
const NOTHING_HOLDS = 'nothing stands in the way; a controller that runs goes on with it'

/** Returns exit code 0, or 1 when the node or Plan does not exist or no controller leads. */
export async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(USAGE)
    return 0
  }
  const session = await openSession(argv)
  try {
    const [kind, name, ...rest] = session.positionals
    if (kind === 'controller' && name === undefined) return await sayWhoLeads(session, signal)
    if ((kind !== 'node' && kind !== 'plan') || name === undefined || rest.length > 0)
      throw new DroverError('Usage', `say what to explain\n${USAGE}`, { retry: 'never' })
    const { cluster: world, decision } = await lookOnce(
      session.process,
      session.settings,
      signal,
      kind === 'node' ? { node: name } : {},
    )
    const lines =
      kind === 'node'
        ? explainNode(name, world, decision)
        : explainPlan(`${session.settings.namespace}/${name}`, world, decision)
    if (lines === undefined) {
      process.stderr.write(
        `drover: there is no ${kind} ${name}${kind === 'plan' ? ` in namespace ${session.settings.namespace}` : ''}\n`,
      )
      return 1
    }
    process.stdout.write(`${lines.join('\n')}\n`)
    await warnWithoutController(session, signal)
    return 0
  } finally {
    session.close()
  }
}

/** Also reads all that the controller reads, so it fails when that is denied. */
async function sayWhoLeads(
  { process: own, settings }: Session,
  signal: AbortSignal,
): Promise<number> {
  const { namespace, name } = settings
  const { cluster: world } = await lookOnce(own, settings, signal)
  const lease = await createClient(own, { signal })
    .get<Lease>(leasePath(namespace, name))
    .catch((error: unknown) => {
      if (isNotFound(error)) return undefined
      throw error
    })
  const { holderIdentity = '', renewTime = '', leaseDurationSeconds = 0 } = lease?.spec ?? {}
  if (
    holderIdentity === '' ||
    Date.parse(renewTime) + leaseDurationSeconds * 1000 < own.clock.wall()
  ) {
    process.stderr.write(
      `drover: no controller leads in namespace ${namespace}; look at its pods\n`,
    )
    return 1
  }
  process.stdout.write(
    `${holderIdentity} leads, with ${world.plans.length} Plans and ${world.nodes.length} nodes\n`,
  )
  return 0
}

const SILENT_KUBELET =
  "The kubelet has stopped reporting, so the status of the node and its pods is out of date. To find the cause, read the service's log and /var/log/pods on the machine."

/** Lines about a node, for each Plan that concerns it. Undefined when the node does not exist. */
export function explainNode(
  name: string,
  world: ClusterState,
  decision: Decision,
): string[] | undefined {
  const node = world.nodes.find((view) => view.name === name)
  if (node === undefined) return undefined
  const lines = [
    `node ${name}: ${node.kubeletVersion === '' ? 'no version' : node.kubeletVersion}, Ready ${node.ready}${node.unschedulable ? `, cordoned by ${node.cordonOwner ?? 'somebody'}` : ''}`,
  ]
  const reconcile = reconcileWithPlans(world)
  // Finding the line releases slots, which must not change what the guards say.
  const queue = reconcileWithPlans(world)
  for (const { key, name: planName, plan } of world.plans) {
    const own = decision.reports.get(key)?.nodes.get(name)
    const label = node.labels[planLabel(planName)]
    if (own === undefined && label !== undefined && plan?.status.latestHash === label) {
      lines.push(`Plan ${key}: Done (label has hash ${label.slice(0, 8)})`)
      continue
    }
    const waiting = own === undefined || own.phase === 'Pending'
    const stop = waiting ? allBlockers(world, key, name, reconcile) : []
    if (own === undefined && label === undefined && stop === undefined) continue
    lines.push(
      `Plan ${key}: ${own?.phase ?? (stop === undefined ? 'does not select it' : 'Pending')}`,
    )
    const said = own?.blockers ?? []
    const more = (stop ?? []).filter(
      (found) => !said.some((other) => other.reason === found.reason),
    )
    const holds = [...said, ...more]
    lines.push(...holds.map(line))
    if (holds.length === 0 && waiting && stop !== undefined) lines.push(`  ${NOTHING_HOLDS}`)
    const place =
      waiting && stop !== undefined
        ? placeInLine(name, key, decision.reports.get(key), queue)
        : undefined
    if (place !== undefined) lines.push(`  ${place}`)
  }
  if (lines.length === 1) lines.push('no Plan has anything to do with it')
  if (node.ready === 'Unknown') lines.push(SILENT_KUBELET)
  return lines
}

/**
 * Counts only the nodes that the Plan does not skip. Undefined when the node is not in the Plan's
 * line, or the line is not known yet.
 */
function placeInLine(
  name: string,
  plan: string,
  report: PlanReport | undefined,
  reconcile: Reconcile,
): string | undefined {
  const rollout = reconcile.rollouts.get(plan)
  if (
    rollout === undefined ||
    rollout.hash === '' ||
    report?.blockers.some(({ reason }) => reason === 'InternalError')
  )
    return undefined
  const ahead: string[] = []
  for (const { node, blocker } of waitingNodes(rollout, reconcile, walkSlots(rollout, reconcile))) {
    const skipped = blocker ?? report?.nodes.get(node.name)?.blockers.find(isFoundByReconcile)
    if (node.name !== name) {
      if (skipped === undefined) ahead.push(node.name)
      continue
    }
    if (skipped !== undefined) return `not in line: skipped because of ${skipped.reason}`
    return ahead.length === 0
      ? 'next in line'
      : `${ordinal(ahead.length + 1)} in line, behind ${ahead.at(-1)}`
  }
  return undefined
}

const ORDINALS = new Intl.PluralRules('en', { type: 'ordinal' })
const SUFFIXES: Readonly<Record<string, string>> = { one: 'st', two: 'nd', few: 'rd' }

const ordinal = (place: number): string => `${place}${SUFFIXES[ORDINALS.select(place)] ?? 'th'}`

/** Lines about a Plan and its nodes. Undefined when the Plan does not exist. */
export function explainPlan(
  key: string,
  world: ClusterState,
  decision: Decision,
): string[] | undefined {
  const view = world.plans.find((candidate) => candidate.key === key)
  if (view === undefined) return undefined
  const report = decision.reports.get(key)
  const lines = [
    `Plan ${key}${view.plan === undefined ? '' : `: version ${view.plan.status.latestVersion || '(unresolved)'}, applying ${view.plan.status.applying.join(', ') || 'none'}`}`,
  ]
  lines.push(...(report?.blockers ?? []).map(line))
  for (const [node, { phase, blockers: holds }] of report?.nodes ?? [])
    lines.push(`node ${node}: ${phase}`, ...holds.map(line))
  if (lines.length === 1) lines.push(isComplete(view) ? 'nothing is left to do' : NOTHING_HOLDS)
  return lines
}

function line(hold: Blocker): string {
  const more = [
    `ended by ${ENDED_BY[hold.endedBy]}`,
    ...(hold.retryAt === undefined
      ? []
      : [`looked at again ${new Date(hold.retryAt).toISOString()}`]),
    ...(hold.blockedBy === undefined ? [] : [`blocked by ${hold.blockedBy}`]),
  ]
  return `  ${hold.reason}: ${hold.message} (${more.join('; ')})`
}

const ENDED_BY = { time: 'time', cluster: 'the cluster', person: 'a person' } as const
