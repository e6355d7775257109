/**
 * Reports servers that are down, and upgrades that take longer than they should. It reads Nodes and
 * static pods itself, because the controller reports only the nodes that it works on, and may be
 * down together with the server.
 */
import { type OperationName, OPERATIONS } from '../../api/plan/operations.ts'
import type { NodeStatus } from '../../api/plan/status.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import { pluginPrefixes, type Prefixes } from '../../api/reasons/advice.ts'
import { isRoutine } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { PlanKey, Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import type { Settings } from '../../base/settings.ts'
import { shellCommand } from '../../base/shell.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { isStarted, requiredReadyMs, type StartedUpgrade } from '../../rollout/public/decisions.ts'
import { defaultRules, rulesFor } from '../../rollout/public/policies.ts'
import { componentDown, isServer, type PlanView, recordOf } from '../../rollout/public/state.ts'
import { durationsFor, isMeasured, type Measurements } from '../rehearsal/durations.ts'
import type { ObservedNode, ObservedStaticPod, UnmetCondition } from './observed.ts'
import { machineCommands, waitAdvice } from './repair-advice.ts'
import type { Notice, ShownRole, Situation } from './view.ts'

/**
 * The time allowed for a restart. In successful upgrades of real RKE2 servers, the Node was not
 * Ready for up to 87 s.
 */
const RESTART_MS = 120_000
const MAX_MESSAGE = 300

export interface HealthInput {
  readonly settings: Settings
  /** The Plans that are shown. Agents are reported only while one of these works on them. */
  readonly plans: readonly PlanView[]
  readonly nodes: readonly ObservedNode[]
  /** Undefined when the caller may not read them. */
  readonly staticPods?: readonly ObservedStaticPod[] | undefined
  readonly policies?: readonly PolicyView[] | undefined
  /** In milliseconds since the epoch. */
  readonly now: number
  /** Defaults to those of the kubectl plugin. */
  readonly prefixes?: Prefixes
}

/** The most important first. */
const ORDER: readonly Situation[] = [
  'ServerDown',
  'NodeDown',
  'NotUpgraded',
  'Overdue',
  'ServerUpgrading',
]

/**
 * Returns one notice for each situation, about the node that has been in it longest. Each server
 * has its own notice.
 */
export function healthNotices(input: HealthInput): Notice[] {
  const shown = new Set(input.plans.map(({ key }) => key))
  const expectations = createExpectations(input)
  const notices = input.nodes
    .filter((node) => isServer(node) || shown.has(recordOf(node).work?.plan ?? ''))
    .flatMap((node) => noticeOn(node, input, expectations) ?? [])
    .toSorted(
      (a, b) =>
        ORDER.indexOf(a.situation) - ORDER.indexOf(b.situation) ||
        (a.since ?? '').localeCompare(b.since ?? ''),
    )
  const groups = new Map<string, NodeNotice[]>()
  for (const notice of notices) {
    const key = notice.roles === undefined ? notice.situation : `${notice.situation} ${notice.node}`
    if (!groups.has(key)) groups.set(key, [])
    groups.get(key)?.push(notice)
  }
  return [...groups.values()].map(([first, ...others]) => withOthers(first!, others))
}

type NodeNotice = Notice & { readonly situation: Situation; readonly node: string }

function withOthers(notice: NodeNotice, others: readonly NodeNotice[]): Notice {
  if (others.length === 0) return notice
  const names = others.length === 1 ? others[0]!.node : `${others.length} other nodes`
  return {
    ...notice,
    alsoNodes: others.map(({ node }) => node),
    more: `${notice.more} This also affects ${names}.`,
  }
}

function noticeOn(
  node: ObservedNode,
  input: HealthInput,
  expectations: Expectations,
): NodeNotice | undefined {
  const { work } = recordOf(node)
  const plan = input.plans.find(({ key }) => key === work?.plan)?.plan
  const status = plan?.status.nodeStatuses?.find(({ name }) => name === node.name)
  const outage = outageOf(node, input.staticPods)
  const upgrade =
    work === undefined || !isStarted(work) || work.provenAt !== undefined
      ? undefined
      : upgradeOf(node, work, status, expectations)
  const finding =
    upgrade === undefined
      ? outsideUpgrade(node, outage, input.now)
      : duringUpgrade(node, upgrade, outage, input.now)
  if (finding === undefined) return undefined
  const { situation, text, since, detail } = finding
  const roles = rolesOf(node)
  const failsAt =
    status?.failsAt !== undefined && Date.parse(status.failsAt) > input.now
      ? status.failsAt
      : undefined
  const about = {
    situation,
    node: node.name,
    text,
    ready: node.ready,
    ...(roles.length === 0 ? {} : { roles }),
  }
  const lasting = since === undefined ? {} : { since: formatTime(since) }
  const known = [detail, rolesSentence(roles), outage?.detail]
  if (situation === 'ServerUpgrading') return { ...about, ...lasting, more: sentences(known) }
  const { command } = input.prefixes ?? pluginPrefixes(input.settings.namespace)
  const isDown = situation === 'ServerDown' || node.ready !== 'True'
  const wait = isDown ? waitAdvice(node, plan, input.now) : undefined
  // A failure has a notice of its own, and the status of a silent node only says that it is silent.
  const last =
    status?.message === undefined || status.phase === 'Failed' || node.ready === 'Unknown'
      ? undefined
      : `Last status: ${status.message}`
  const next =
    failsAt === undefined
      ? undefined
      : `If nothing changes, Drover will mark the ${upgrade?.operation ?? 'upgrade'} as failed by ${failsAt}`
  return {
    ...about,
    ...lasting,
    ...(failsAt === undefined ? {} : { failsAt }),
    endedBy: 'cluster',
    more: sentences([wait, ...known, last, next]),
    run: [
      ...(situation === 'ServerDown' || node.ready === 'Unknown'
        ? machineCommands(node, plan)
        : []),
      ['Details', shellCommand(command, ['explain', 'node', node.name])],
      ...(situation === 'NotUpgraded' || situation === 'Overdue'
        ? [['Show the logs', shellCommand(command, ['logs', node.name])] as const]
        : []),
    ],
  }
}

interface Finding {
  readonly situation: Situation
  readonly text: string
  readonly since: number | undefined
  readonly detail?: string
}

/**
 * No restart is expected, so a server counts as down at once. An agent that is being drained or
 * soaked is given time to recover.
 */
function outsideUpgrade(
  node: ObservedNode,
  outage: Outage | undefined,
  now: number,
): Finding | undefined {
  if (outage === undefined || (!isServer(node) && now - (outage.since ?? 0) <= RESTART_MS))
    return undefined
  return downFinding(node, outage)
}

const downFinding = (node: ObservedNode, { text, since }: Outage): Finding => ({
  situation: isServer(node) ? 'ServerDown' : 'NodeDown',
  text,
  since,
})

function duringUpgrade(
  node: ObservedNode,
  upgrade: Upgrade,
  outage: Outage | undefined,
  now: number,
): Finding | undefined {
  const { operation, work, status, startedAt, usualMs, restartMs, allowedMs } = upgrade
  // A mirror pod is missing for a moment while the kubelet replaces it. If it stays missing, the
  // upgrade becomes overdue.
  if (outage?.since !== undefined && now - outage.since > restartMs)
    return downFinding(node, outage)
  const oldVersion = work.kubernetes && compareToTarget(node.kubeletVersion, work.target) !== 0
  // The controller verifies a node that is not at the target only after its Job has ended or was
  // stopped. The upstream script ends before the service has restarted, so this is normal for a
  // moment. The status may also predate a rollback by the payload, whose Job has not ended.
  const endedAt =
    oldVersion && status?.phase === 'Verifying' ? Date.parse(status.since ?? '') : Number.NaN
  if (outage === undefined && now - endedAt > RESTART_MS)
    return {
      situation: 'NotUpgraded',
      text:
        `The ${operation} Job has run on ${node.name}, ` +
        `but the node still runs ${node.kubeletVersion}`,
      since: endedAt,
    }
  // Gates and hooks have their own notices and timeouts.
  const blocked = status?.reason === undefined ? work.gated === true : !isRoutine(status.reason)
  if (!blocked && now - startedAt > allowedMs) {
    const text = `The ${operation} of ${node.name} is taking longer than expected`
    return {
      situation: 'Overdue',
      text,
      since: startedAt,
      detail: `The ${operation} was expected to take about ${formatSpan(usualMs)}`,
    }
  }
  // Kubernetes notices a dead machine only after 40 s or more, so a server is not reported as
  // healthy at any time during its upgrade.
  if (!isServer(node) || (!work.disruptive && outage === undefined)) return undefined
  const change = OPERATIONS[operation].words.done
  const text =
    outage === undefined ? `${node.name} is being ${change}` : `${node.name} is restarting`
  return { situation: 'ServerUpgrading', text, since: startedAt }
}

interface Upgrade {
  readonly operation: OperationName
  readonly work: Work
  readonly status: NodeStatus | undefined
  readonly startedAt: number
  readonly usualMs: number
  /** How long the node or its control plane may be down. */
  readonly restartMs: number
  /** How long the upgrade may take, including the time for which the node must stay Ready. */
  readonly allowedMs: number
}

function upgradeOf(
  node: ObservedNode,
  work: StartedUpgrade['work'],
  status: NodeStatus | undefined,
  expectations: Expectations,
): Upgrade {
  const usualMs = expectations.upgradeMs(work.plan, node)
  const goesBack = work.kubernetes && compareToTarget(work.from ?? '', work.target) === 1
  const change = goesBack ? 'rollback' : 'upgrade'
  return {
    operation: work.restart === true ? 'restart' : change,
    work,
    status,
    startedAt: Date.parse(work.startedAt),
    usualMs,
    restartMs: Math.max(RESTART_MS, expectations.isMeasured(work.plan) ? usualMs : 0),
    allowedMs:
      usualMs + Math.max(usualMs, RESTART_MS) + requiredReadyMs({ node, work }, expectations),
  }
}

type Expectations = Parameters<typeof requiredReadyMs>[1] & {
  upgradeMs(plan: PlanKey, node: ObservedNode): number
  isMeasured(plan: PlanKey): boolean
}

/** The durations that the estimated end is based on. */
function createExpectations({ plans, policies = [], settings }: HealthInput): Expectations {
  const snapshot: Measurements = { state: { plans }, readyMs: [] }
  const durations = durationsFor(snapshot, 'usual', 1)
  return {
    upgradeMs: (plan, node) => durations.upgradeMs(plan, node),
    isMeasured: (plan) => isMeasured(snapshot, plan),
    rules(key) {
      const plan = plans.find((view) => view.key === key)?.plan
      return plan === undefined ? defaultRules(settings) : rulesFor(plan, policies, settings)
    },
  }
}

interface Outage {
  readonly text: string
  readonly since: number | undefined
  readonly detail: string | undefined
}

/** What is wrong with the node, or with the etcd or API server on it. */
function outageOf(node: ObservedNode, staticPods: HealthInput['staticPods']): Outage | undefined {
  const { name, ready, notReady, notVoter } = node
  if (ready === 'Unknown')
    return { text: `${name} is not responding`, since: notReady?.since, detail: undefined }
  if (ready === 'False')
    return {
      text: `${name} is not Ready`,
      since: notReady?.since,
      detail: conditionText('Ready=False', notReady),
    }
  if (!isServer(node)) return undefined
  const pods = staticPods?.filter((pod) => pod.node === name)
  const down =
    pods &&
    componentDown(node, {
      staticPod: (_, component) => pods.find((pod) => pod.component === component),
    })
  if (down !== undefined) {
    const times = pods?.flatMap((pod) => pod.notReady?.since ?? []) ?? []
    const since = times.length === 0 ? undefined : Math.min(...times)
    return {
      text: `The control plane of ${name} is not Ready`,
      since,
      detail: `The node is Ready, but ${shortenLine(down, MAX_MESSAGE)}`,
    }
  }
  if (!node.etcd || node.etcdVoter !== false) return undefined
  return {
    text: `The etcd member on ${name} is not a voting member`,
    since: notVoter?.since,
    detail: conditionText("The node's EtcdIsVoter condition is not True", notVoter),
  }
}

const conditionText = (state: string, { message = '' }: UnmetCondition = {}): string =>
  message === '' ? state : `${state}: ${shortenLine(message, MAX_MESSAGE)}`

const rolesOf = ({ controlPlane, etcd }: ObservedNode): ShownRole[] => [
  ...(controlPlane ? (['control-plane'] as const) : []),
  ...(etcd ? (['etcd'] as const) : []),
]

const COMPONENT_OF: Readonly<Record<ShownRole, string>> = {
  'control-plane': 'an API server',
  etcd: 'an etcd member',
}

const rolesSentence = (roles: readonly ShownRole[]): string | undefined =>
  roles.length === 0
    ? undefined
    : `This server hosts ${roles.map((role) => COMPONENT_OF[role]).join(' and ')}`

const sentences = (texts: readonly (string | undefined)[]): string =>
  texts.flatMap((text) => (text === undefined ? [] : endSentence(text))).join(' ')
