/**
 * The state of many clusters, as `drover status -o json` prints it for several contexts. All keys
 * and states are released names. No nodes are read, so that hundreds of clusters take seconds.
 */
import * as z from 'zod'
import { isVersionName } from '../../../api/policy/release.ts'
import type { Prefixes } from '../../../api/reasons/advice.ts'
import { toReleaseForm } from '../../../api/releases/version.ts'
import { groupedBy } from '../../../base/cached.ts'
import { formatTime } from '../../../base/clock.ts'
import { bounded } from '../../../base/plain-text.ts'
import type { Settings } from '../../../base/settings.ts'
import { isComplete } from '../../../rollout/public/state.ts'
import {
  currentUpgradesOf,
  mainRolloutOf,
  recordedRollouts,
  type Rollouts,
} from '../view/current-rollout.ts'
import { createLeaderCheck } from '../view/leader.ts'
import { isOutdated, type ReadPlan } from '../view/node-rows.ts'
import { capitalize } from '../view/notices.ts'
import { isIntended, outcomeOf } from '../view/outcome.ts'
import { outlookNotices } from '../view/outlook-notices.ts'
import { reconcileOf } from '../view/pending-nodes.ts'
import { pausesOf, planNotices } from '../view/plan-notices.ts'
import type { Notice, Topic } from '../view/view.ts'
import {
  ask,
  failureText,
  type Fleet,
  type MemberReader,
  type Plans,
  plansReader,
  type Reading,
} from './members.ts'
import { isOlder, mayUpgradeKubernetes } from './plan-evidence.ts'
import { type ClusterRow, type FleetState, type FleetView, STATES } from './states.ts'

export type ClusterReading = Plans & { readonly row: ClusterRow }

const serverVersion = z.object({ gitVersion: z.string() })

const MAX_TEXT_LENGTH = 1_000
const MAX_COMMAND_LENGTH = 4_000

/** @param prefixesOf how the commands for a cluster begin */
export const rowReader =
  (
    fleet: Fleet,
    base: Settings,
    prefixesOf: (name: string, namespace: string) => Prefixes,
  ): MemberReader<ClusterReading> =>
  async (member, signal, last) => {
    const found = await plansReader(fleet)(member, signal, last)
    const settings = { ...base, namespace: found.namespace }
    const prefixes = prefixesOf(member.name, found.namespace)
    // The row is worth showing without these. They queue behind the other clusters' Plans.
    let version: string | undefined
    const leader = await ask(fleet, member, signal, async (client, inTime) => {
      version = serverVersion.safeParse(await client.get('/version')).data?.gitVersion
      const options = { distrustClock: false, kubectl: prefixes.kubectl, signal: inTime }
      return createLeaderCheck(client, fleet.clock, settings, options)()
    }).catch(() => undefined)
    const about = rowOf(found, { settings, prefixes, now: fleet.clock.wall(), version, leader })
    return { ...found, row: { cluster: member.name, namespace: found.namespace, ...about } }
  }

interface Context {
  readonly settings: Settings
  readonly prefixes: Prefixes
  readonly now: number
  /** The API server's. */
  readonly version: string | undefined
  readonly leader: Notice | undefined
}

function rowOf(found: Plans, context: Context): Omit<ClusterRow, 'cluster'> {
  const { plans } = found
  const read = plans.filter((view): view is ReadPlan => view.plan !== undefined)
  // Other Plans select the same nodes again, so they count only while they are the ones at work.
  const upgrades = read.filter(mayUpgradeKubernetes)
  const isIdle = upgrades.every(isComplete)
  const open = read.filter((view) => !isComplete(view))
  const counted = isIdle && open.length > 0 ? open : upgrades.length > 0 ? upgrades : read
  const sum = (count: 'selected' | 'done' | 'inFlight' | 'failed'): number =>
    counted.reduce((total, { plan }) => total + (plan.status.nodeCounts?.[count] ?? 0), 0)
  const nodes = {
    selected: sum('selected'),
    done: sum('done'),
    inFlight: sum('inFlight'),
    failed: sum('failed'),
  }
  const [state, notice] = stateOf(found, read, nodes.inFlight, context)
  const recorded = recordedRollouts(found.all ?? plans, [])
  const kind = mainRolloutOf(counted, recorded, context.now)?.kind
  const versions = versionsOf(upgrades, context.version, recorded)
  return {
    state,
    kind,
    complete: plans.every(isComplete),
    ...versions,
    nodes,
    ...detailsOf(notice),
  }
}

/** A faulty cluster must not swell the view of all. A command that was cut would be another one. */
function detailsOf(
  notice: Notice | undefined,
): Pick<ClusterRow, 'text' | 'reason' | 'since' | 'run'> {
  const { text = '', reason, since, run } = notice ?? {}
  return {
    text: bounded(text, MAX_TEXT_LENGTH),
    reason: reason && bounded(reason, MAX_TEXT_LENGTH),
    since: since && bounded(since, MAX_TEXT_LENGTH),
    run: run?.filter(([, command]) => command.length <= MAX_COMMAND_LENGTH),
  }
}

/** `version` is the oldest that a node is known to run. */
function versionsOf(plans: readonly ReadPlan[], ofServer: string | undefined, recorded: Rollouts) {
  const sorted = (versions: readonly (string | undefined)[]): string[] =>
    versions
      .flatMap((version) =>
        version !== undefined && isVersionName(version) ? toReleaseForm(version) : [],
      )
      .toSorted((a, b) => (isOlder(a, b) ? -1 : 1))
  const target = sorted(plans.map(({ plan }) => plan.status.latestVersion)).at(-1)
  const isDone = plans.every(isComplete)
  const origins = plans
    .flatMap(({ plan }) => currentUpgradesOf(plan, recorded))
    .map(({ from }) => from)
  const running = sorted([ofServer, ...(isDone ? [] : origins)])[0]
  return { version: running ?? (isDone ? target : undefined), target }
}

const WARNINGS: readonly Topic[] = ['RunsWithdrawn', 'RunsBlocked', 'ChannelSilent', 'NotStarting']

function stateOf(
  { plans, all = plans }: Plans,
  read: readonly ReadPlan[],
  inFlight: number,
  { settings, prefixes, now, leader }: Context,
): readonly [FleetState, Notice | undefined] {
  if (plans.length === 0)
    return ['NoPlans', { text: `No Plans in namespace ${settings.namespace}` }]
  if (leader?.situation === 'NoController') return ['NoController', leader]
  const reconcile = reconcileOf({ settings, plans: all, nodes: [], now })
  const sources = { reconcile, nodes: new Map(), prefixes }
  const notices = planNotices(
    plans.filter((view) => !isComplete(view)),
    sources,
  )
  const outlook = outlookNotices(read, { command: prefixes.command, allPlans: read.length })
  const about = (...topics: readonly Topic[]) =>
    outlook.find(({ topic }) => topic !== undefined && topics.includes(topic))
  const [first = { text: '' }, ...others] = notices
  const outcome = outcomeOf({
    say: [first, ...others],
    plans: read.map((view) => ({
      name: view.name,
      ...(isComplete(view) && { complete: true }),
      ...(isOutdated(view) && { outdated: true }),
    })),
  })
  const pause = [...notices, ...pausesOf(read.filter(isComplete), sources)].find(
    ({ reason = '' }) => isIntended(reason),
  )
  const degraded = about('Degraded')
  if (outcome === 'failed') return ['Failed', first]
  if (degraded) return ['Degraded', { ...degraded, text: degraded.more ?? degraded.text }]
  if (outcome === 'stalled')
    return ['Stalled', notices.find((notice) => !isIntended(notice.reason ?? ''))]
  if (about(...WARNINGS)) return ['Warning', about(...WARNINGS)]
  if (pause) return [pause.reason === 'AwaitingApproval' ? 'AwaitingApproval' : 'Paused', pause]
  if (outcome !== 'complete')
    return [inFlight > 0 || outcome === 'progressing' ? 'Upgrading' : 'Waiting', first]
  if (about('Soaking')) return ['Soaking', about('Settling', 'Soaking')]
  if (about('Settling')) return ['Waiting', about('Settling')]
  const conditions = read.flatMap(({ plan }) => plan.status.conditions)
  const frozen = conditions.find(({ reason }) => reason === 'ReleaseSoaking')?.message
  return frozen ? ['Warning', { text: capitalize(frozen) }] : ['Done', about('Upcoming')]
}

const ORDER = Object.keys(STATES)
const names = new Intl.Collator('en', { numeric: true })

export function fleetViewOf(readings: readonly Reading<ClusterReading>[], now: number): FleetView {
  const clusters = readings
    .map(({ name, contexts, value, failure }): ClusterRow => {
      const others = contexts && { contexts }
      if (failure === undefined && value !== undefined) return { ...value.row, ...others }
      const text = capitalize(failureText(failure?.error ?? 'not read yet'))
      const { version, target } = value?.row ?? {}
      const since = formatTime(failure?.since ?? now)
      return { cluster: name, state: 'Unreachable', version, target, text, since, ...others }
    })
    .toSorted(
      (a, b) =>
        ORDER.indexOf(a.state) - ORDER.indexOf(b.state) || names.compare(a.cluster, b.cluster),
    )
  const counts = (key: (row: ClusterRow) => string) =>
    [...groupedBy(clusters, key)].map(([name, rows]) => [name, rows.length] as const)
  const versions = counts(({ version }) => version ?? 'unknown').toSorted(([a], [b]) =>
    names.compare(b, a),
  )
  return {
    now: formatTime(now),
    clusters,
    states: Object.fromEntries(counts(({ state }) => state)),
    versions: Object.fromEntries(versions),
  }
}
