/** The text of `drover rehearse`. */
import { type OperationName, OPERATIONS } from '../../api/plan/operations.ts'
import { getOrSet, groupedBy } from '../../base/cached.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { wrapWords } from '../../cli/help.ts'
import { replaceTimes } from '../../cli/terminal/time-format.ts'
import { nodeCount } from '../../rollout/public/state.ts'
import type { Halt } from './decision-loop.ts'
import { ASSUMED } from './durations.ts'
import { isIncomplete, type Rehearsal } from './rehearse.ts'
import type { RehearsedRelease } from './releases.ts'

/** Further nodes are only counted. */
const MAX_ROWS = 40
const WIDTH = 80

/** Further nodes of a blocker are only counted. */
const MAX_NAMES = 10

/** Formats a rehearsal for a terminal. Nodes that will not be upgraded come first. */
export function rehearsalText(
  rehearsal: Rehearsal,
  cordoned: readonly string[] = [],
): readonly string[] {
  const { failure } = rehearsal
  return [
    'This is a simulation; nothing was changed. Times are UTC.',
    '',
    ...outcomeText(rehearsal, 'upgrade', cordoned),
    ...releaseSections(rehearsal),
    ...tableText(rehearsal),
    ...waitSections(rehearsal),
    ...section('If the upgrade of the first node fails', failure ? [failureText(failure)] : []),
    ...section('Assumptions', assumptionsOf(rehearsal)),
  ]
}

/** When the rollout ends, and what delays it. */
export function rehearsalSummary(
  rehearsal: Rehearsal,
  operation: OperationName,
): readonly string[] {
  const releases = (rehearsal.releases ?? []).filter(({ message }) => message !== undefined)
  return [
    ...outcomeText(rehearsal, operation, []),
    ...releaseSections({ ...rehearsal, releases }),
    ...waitSections(rehearsal),
  ]
}

const section = (title: string, items: readonly string[]): string[] =>
  items.length === 0 ? [] : ['', title, ...items.flatMap(bullet)]

const releaseSections = (rehearsal: Rehearsal): string[] => [
  ...section('Releases', releaseLines(rehearsal.releases ?? [])),
  ...section('Channels that could not be read', unreadChannels(rehearsal)),
]

export const unreadChannels = ({ channelErrors = [] }: Rehearsal): string[] =>
  channelErrors.map(
    (error) => `${error}. The simulation uses only the releases that the controller has recorded.`,
  )

function tableText({ upgrades }: Rehearsal): string[] {
  if (upgrades.length === 0) return []
  const lines = ['', `${'START'.padEnd(13)}${'DURATION'.padEnd(9)}${'PLAN'.padEnd(20)} NODE`]
  for (const { plan, node, takenAt, endedAt, failed } of upgrades.slice(0, MAX_ROWS)) {
    const duration = endedAt === undefined ? 'blocked' : roughDuration(endedAt - takenAt)
    lines.push(
      `${formatMinute(takenAt).padEnd(13)}${duration.padEnd(9)}${nameOf(plan).padEnd(20)} ${node}${failed === true ? ' (fails)' : ''}`,
    )
  }
  if (upgrades.length > MAX_ROWS)
    lines.push(`… and ${upgrades.length - MAX_ROWS} more; use -o json to list all`)
  if ([...groupedBy(upgrades, ({ plan }) => plan).values()].some(hasSeveralNodes))
    lines.push(...wrapWords(ORDER_MAY_DIFFER, WIDTH))
  return lines
}

const waitSections = ({ refused, stops }: Rehearsal): string[] => [
  // Those that never end are part of the outcome.
  ...section(
    'Drains that will be delayed',
    refused.flatMap(({ plan, node, message, fromMs: since, untilMs }) =>
      untilMs === undefined
        ? []
        : `${formatMinute(since)} ${node ?? nameOf(plan)}, for ${roughDuration(untilMs - since)}: ${message}`,
    ),
  ),
  ...section(
    'Expected waits',
    stops.map(
      ({ plan, reason, message, fromMs: since }) =>
        `${formatMinute(since)} ${nameOf(plan)}: ${reason}: ${withMinutes(message)}`,
    ),
  ),
]

function assumptionsOf({ upgrades, assumed, releases = [] }: Rehearsal): string[] {
  if (upgrades.length === 0) return []
  return [
    ...(assumed.length === 0 ? [] : [assumedText(assumed)]),
    ...(releases.some(({ unseen }) => unseen) ? [FULL_AGE] : []),
    ...(releases.some(({ qualifiedAt }) => qualifiedAt) ? [STAYS_HEALTHY] : []),
    ...ASSUMPTIONS,
  ]
}

/** The order follows from the Plan's UID (suc/order.ts), which the API server assigns. */
const ORDER_MAY_DIFFER = "The order of a Plan's nodes may differ, especially for a new Plan."

const hasSeveralNodes = (upgrades: Rehearsal['upgrades']): boolean =>
  upgrades.some(({ node }) => node !== upgrades[0]?.node)

function failureText({ node, holds, stopsAPI }: NonNullable<Rehearsal['failure']>): string {
  if (holds === 0 && stopsAPI !== true)
    return `${node} will need manual action, but will not block other nodes.`
  return [
    `${node} will need manual action.`,
    ...(holds === 0 ? [] : [`Until then, ${nodeCount(holds)} will not be upgraded.`]),
    ...(stopsAPI === true ? ['While it is down, so is the Kubernetes API.'] : []),
  ].join(' ')
}

function idleText(names: readonly string[]): readonly string[] {
  if (names.length === 0) return ['Nothing to do: no node needs an upgrade.']
  return wrapWords(`No node changes its version, but ${listOf(names)} will be uncordoned.`, WIDTH)
}

/** @param cordoned the nodes that the Plans have cordoned, and release before they are complete */
function outcomeText(
  rehearsal: Rehearsal,
  operation: OperationName,
  cordoned: readonly string[],
): readonly string[] {
  const { done } = OPERATIONS[operation].words
  const { fromMs, end } = rehearsal
  const estimate = (subject: string): string[] =>
    end === undefined
      ? []
      : [
          `${subject} to finish at ${formatMinute(end.atMs)} UTC, in ${roughDuration(end.atMs - fromMs)}`,
          `(${roughDuration(end.earliestMs - fromMs)} at best, ${roughDuration(end.latestMs - fromMs)} at worst).`,
        ]
  if (!isIncomplete(rehearsal))
    return end === undefined ? idleText(cordoned) : estimate('Estimated')
  return [
    blockedHeadline(rehearsal, operation),
    ...blockedCauses(rehearsal).flatMap(bullet),
    '',
    ...(end === undefined
      ? [`No node will be ${done}.`]
      : estimate(`The other ${operation}s are estimated`)),
  ]
}

export function blockedHeadline({ left }: Rehearsal, operation: OperationName): string {
  const count = new Set(left.flatMap(({ names }) => names)).size
  return count === 0
    ? 'Blocked: a Plan is invalid.'
    : `Blocked: ${nodeCount(count)} will not be ${OPERATIONS[operation].words.done}.`
}

export function blockedCauses(rehearsal: Rehearsal): string[] {
  const plans = new Set([...rehearsal.left, ...rehearsal.blockers].map(({ plan }) => plan))
  return [...plans].flatMap((plan) => causesOf(plan, rehearsal))
}

/** Plans share a line if it says the same. */
function releaseLines(releases: readonly RehearsedRelease[]): string[] {
  const sentence = ({ version, startsAt, qualifiedAt, message }: RehearsedRelease): string => {
    const times = [
      ...(startsAt === undefined ? [] : [`starts ${formatMinute(startsAt)}`]),
      ...(qualifiedAt === undefined ? [] : [`is qualified ${formatMinute(qualifiedAt)}`]),
    ]
    const parts = [times.length > 0 && `${version} ${times.join(' and ')}`, message]
    return withMinutes(parts.filter(Boolean).join('; '))
  }
  const inOrder = releases.toSorted((a, b) => (a.startsAt ?? 0) - (b.startsAt ?? 0))
  return [...groupedBy(inOrder, sentence)].map(
    ([text, group]) => `${group.map(({ plan }) => nameOf(plan)).join(', ')}: ${text}`,
  )
}

/** One sentence for each reason why the Plan leaves nodes, with the first message for it. */
function causesOf(plan: string, { left, blockers }: Rehearsal): string[] {
  const names = left.find((entry) => entry.plan === plan)?.names ?? []
  const own = blockers.filter((halt) => halt.plan === plan)
  const wholePlan = own.filter(({ node }) => node === undefined)
  const byReason = new Map<string, Halt[]>()
  const blocked = new Set<string>()
  for (const halt of own) {
    const { node, reason } = halt
    if (
      node === undefined ||
      blocked.has(node) ||
      wholePlan.some((other) => other.reason === reason)
    )
      continue
    blocked.add(node)
    getOrSet(byReason, reason, () => []).push(halt)
  }
  const others = names.filter((name) => !blocked.has(name))
  const about = (nodes: readonly string[]): string =>
    `Plan ${nameOf(plan)}${nodes.length === 0 ? '' : ` (${listOf(nodes)})`}`
  const sentence = (nodes: readonly string[], { reason, message }: Halt): string =>
    `${about(nodes)}: ${reason}: ${message}`
  const unexplained =
    own.length === 0 ? 'the rollout stops making progress' : 'waiting behind the blocked nodes'
  return [
    ...wholePlan.map((halt) => sentence(others, halt)),
    ...[...byReason.values()].map((halts) =>
      sentence(
        halts.flatMap(({ node }) => node ?? []),
        halts[0]!,
      ),
    ),
    ...(wholePlan.length > 0 || others.length === 0 ? [] : [`${about(others)}: ${unexplained}`]),
  ]
}

function listOf(names: readonly string[]): string {
  const sorted = names.toSorted(new Intl.Collator('en', { numeric: true }).compare)
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''
  return `${sorted.slice(0, MAX_NAMES).join(', ')}${more}`
}

const [server, agent] = [ASSUMED.server, ASSUMED.agent].map(
  ([usual, least, most]) =>
    `${roughDuration(usual * 1000)} (${roughDuration(least * 1000)} to ${roughDuration(most * 1000)})`,
)

const assumedText = (plans: readonly string[]): string =>
  `No upgrade times have been measured yet for ${plans.map(nameOf).join(', ')}. The estimate assumes that upgrading a server takes ${server} and upgrading an agent takes ${agent}.`

const FULL_AGE =
  'A channel gives no release dates, so a release that the controller has not seen yet, as for a new Plan, waits for its full age from now.'

const STAYS_HEALTHY = 'A version is qualified only if the cluster stays healthy during its soak.'

const ASSUMPTIONS = [
  'The simulation assumes that evicted pods can be scheduled elsewhere, no admission webhook denies an eviction, and no machine fails.',
  'The simulation assumes that approvals are given immediately, all RolloutPolicy checks (gates) pass, and external programs (hooks) let each node proceed.',
]

const nameOf = (plan: string): string => plan.slice(plan.indexOf('/') + 1)

/** Such as `4 Dec 03:15`. */
function formatMinute(ms: number): string {
  const [, day, month, time] =
    /^\w+, (\d+) (\w+) \d+ (\d+:\d+)/.exec(new Date(ms).toUTCString()) ?? []
  return `${Number(day)} ${month} ${time}`
}

const withMinutes = (message: string): string => replaceTimes(message, formatMinute)

/** Such as `2 h 5 min`. */
function roughDuration(ms: number): string {
  const minutes = Math.round(ms / 60_000)
  if (minutes === 0) return `${Math.max(0, Math.round(ms / 1000))} s`
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor((minutes % 1440) / 60)]
  const parts = [
    days > 0 ? `${days} d` : '',
    hours > 0 ? `${hours} h` : '',
    minutes % 60 > 0 ? `${minutes % 60} min` : '',
  ]
  return parts.filter((part) => part !== '').join(' ')
}

const bullet = (text: string): readonly string[] =>
  wrapWords(stripControlCharacters(text), WIDTH - 2).map(
    (line, index) => `${index === 0 ? '-' : ' '} ${line}`,
  )
