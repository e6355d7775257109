/** `drover explain`: prints all reasons why a node or a Plan does not progress. It only reads. */
import { CommandError, notFound } from '../../base/errors.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { type CommandLine, seeHelp, UsageError } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { printResult } from '../../cli/output.ts'
import { kindOf, nameIn, type ReferenceKind } from '../../cli/references.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import { widthOf, wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { decideOnce } from '../../controller/public/reads.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import { createClient } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import type { Lease } from '../../kube/objects/types.ts'
import type { ClusterState } from '../../rollout/public/state.ts'
import { listReplicasCommand } from '../../inspect/view/leader.ts'
import { warnWithoutController } from '../../inspect/view/no-controller.ts'
import { outlookNotices } from '../../inspect/view/outlook-notices.ts'
import type { ExplainFlag } from './definition.ts'
import {
  type ExplainedBlocker,
  type NodeExplanation,
  nodeExplanation,
  type NodeInPlan,
  type PlanExplanation,
  planExplanation,
} from './explanation.ts'

/** For a Plan that no controller has started yet, or that is between two steps. */
const NOT_BLOCKED = 'not blocked; the rollout will continue as long as the controller is running'

/** @throws when the node or Plan does not exist, or no controller is the leader */
export async function run(line: CommandLine<ExplainFlag>, signal: AbortSignal): Promise<number> {
  const subject = subjectOf(line.positionals)
  const session = await openSession(line, signal)
  try {
    if (subject === 'controller') return await printLeader(session, signal)
    const { kind, name } = subject
    const { settings, output } = session
    const { cluster, decision } = await decideOnce(
      session.process,
      settings,
      signal,
      kind === 'node' ? { node: name } : {},
    )
    const found =
      kind === 'node'
        ? nodeExplanation(name, cluster, decision)
        : planExplanation(`${settings.namespace}/${name}`, cluster, decision)
    if (found === undefined) throw notFound(kind, name, settings.namespace)
    await printResult(output, found, () => {
      const lines = 'node' in found ? nodeText(found) : planText(found, cluster)
      return lines.flatMap((text) => wrapMessage(text, widthOf(process.stdout)))
    })
    await warnWithoutController(session, signal)
    return 0
  } finally {
    session.close()
  }
}

/**
 * Reads `TYPE NAME` or `TYPE/NAME`, as kubectl does, or a node's name, as `logs` does.
 * @throws UsageError for anything else
 */
export function subjectOf(
  positionals: readonly string[],
): 'controller' | { readonly kind: ReferenceKind; readonly name: string } {
  const [first = '', second, ...rest] = positionals
  if (first === 'controller' && second === undefined) return first
  const [type = ''] = first.split('/')
  const kind = kindOf(type)
  if (kind === undefined && type === first && positionals.length === 1)
    return { kind: 'node', name: nameIn(first, 'node') }
  if (kind === undefined || rest.length > 0 || (type === first) === (second === undefined))
    throw new UsageError(
      'the arguments must be "node NAME", "plan NAME" or "controller"',
      seeHelp('explain'),
    )
  return { kind, name: nameIn(second ?? first, kind) }
}

/** Also reads everything that the controller reads, so that missing permissions cause an error. */
async function printLeader(
  { process: own, settings, output, kubectl }: Session<ExplainFlag>,
  signal: AbortSignal,
): Promise<number> {
  const { namespace, name } = settings
  const { cluster } = await decideOnce(own, settings, signal)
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
    throw new CommandError(
      'NoLeader',
      `no controller is the leader in namespace ${namespace}; check its pods with: ${listReplicasCommand(kubectl, namespace)}`,
    )
  }
  const data = { leader: holderIdentity, plans: cluster.plans.length, nodes: cluster.nodes.length }
  await printResult(output, data, () => [
    `Leader: ${data.leader} (Plans: ${data.plans}, nodes: ${data.nodes})`,
  ])
  return 0
}

const KUBELET_NOT_REPORTING =
  'The kubelet has stopped reporting, so the status of the node and its pods is out of date. To find the cause, read the log of the RKE2 or K3s service and the logs in /var/log/pods on the machine.'

export function nodeText({
  node,
  version,
  ready,
  cordoned,
  cordonedBy,
  plans,
  unreadablePlans,
}: NodeExplanation): string[] {
  const owner = cordonedBy === undefined ? '' : ` by ${cordonedBy}`
  const readable = unreadablePlans === undefined ? '' : 'readable '
  return [
    `node ${node}: ${version ?? 'version unknown'}, Ready ${ready}${cordoned === true ? `, cordoned${owner}` : ''}`,
    ...(plans.length === 0 ? [`no ${readable}Plan selects this node`] : plans.flatMap(inPlanText)),
    ...(ready === 'Unknown' ? [KUBELET_NOT_REPORTING] : []),
  ].map(stripControlCharacters)
}

function inPlanText({
  plan,
  phase,
  hash,
  blockers,
  position,
  behind,
  skippedFor,
}: NodeInPlan): string[] {
  const label =
    hash === undefined
      ? ''
      : ` (the node's label matches the Plan's latestHash, ${hash.slice(0, 8)})`
  const place =
    behind === undefined ? 'next in line' : `${ordinal(position ?? 1)} in line, behind ${behind}`
  return [
    `Plan ${plan}: ${phase ?? 'does not select this node'}${label}`,
    ...blockers.map(describeBlocker),
    ...(phase === 'Pending' && blockers.length === 0 ? [`  ${NOT_BLOCKED}`] : []),
    ...(skippedFor === undefined
      ? []
      : [`  the Plan skips this node while it is blocked by ${skippedFor}`]),
    ...(position === undefined ? [] : [`  ${place}`]),
  ]
}

const ORDINALS = new Intl.PluralRules('en', { type: 'ordinal' })
const SUFFIXES: Readonly<Record<string, string>> = { one: 'st', two: 'nd', few: 'rd' }

const ordinal = (place: number): string => `${place}${SUFFIXES[ORDINALS.select(place)] ?? 'th'}`

export function planText(
  { plan, version, applying, complete, blockers, nodes }: PlanExplanation,
  { plans }: ClusterState,
): string[] {
  const view = plans.find(({ key }) => key === plan)
  const outlook = view?.plan === undefined ? [] : outlookNotices([view], { allPlans: 1 })
  const state =
    applying === undefined
      ? ''
      : `: version ${version ?? '(unresolved)'}, applying ${applying.join(', ') || 'none'}`
  const idle = blockers.length + nodes.length === 0 ? [NOT_BLOCKED] : []
  return [
    `Plan ${plan}${state}`,
    ...blockers.map(describeBlocker),
    ...nodes.flatMap((node) => [
      `node ${node.name}: ${node.phase}`,
      ...node.blockers.map(describeBlocker),
    ]),
    ...(complete === true ? ['the rollout is complete'] : idle),
    ...outlook.map(({ text, more }) =>
      more === undefined ? text : `${endSentence(text)} ${more}`,
    ),
  ].map(stripControlCharacters)
}

function describeBlocker({
  reason,
  message,
  endedBy,
  retryAt,
  blockedBy,
}: ExplainedBlocker): string {
  const details = [
    ENDED_BY[endedBy],
    ...(retryAt === undefined ? [] : [`next check at ${retryAt}`]),
    ...(blockedBy === undefined ? [] : [`blocked by ${describeObject(blockedBy)}`]),
  ]
  return `  ${reason}: ${message} (${details.join('; ')})`
}

const ENDED_BY = {
  time: 'clears with time',
  cluster: "clears when the cluster's state changes",
  person: 'needs manual action',
} as const

/** Turns `Node//server-3` into `node server-3`, and `Job/ns/name` into `Job ns/name`. */
export function describeObject(reference: string): string {
  const [kind, ...path] = reference.split('/')
  const noun = kind === 'Node' || kind === 'Pod' ? kind.toLowerCase() : kind
  return `${noun} ${path.filter((part) => part !== '').join('/')}`
}
