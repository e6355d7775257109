/**
 * The state of many clusters, as `drover status -o json` prints it for several contexts. All keys
 * and states are released names. No nodes are read, so that hundreds of clusters take seconds.
 */
import * as z from 'zod'
import { isVersionName } from '../../api/policy/release.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { groupedBy } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import { bounded } from '../../base/plain-text.ts'
import type { Settings } from '../../base/settings.ts'
import {
  isComplete,
  isIntended,
  isWorking,
  unfinishedPlans,
  type Reconcile,
  type Verdict,
  type VerdictState,
} from '../../rollout/public/state.ts'
import {
  currentUpgradesOf,
  mainRolloutOf,
  recordedRollouts,
  type Rollouts,
} from '../view/current-rollout.ts'
import { createLeaderCheck } from '../view/leader.ts'
import type { ReadPlan } from '../view/node-rows.ts'
import { capitalize } from '../view/notices.ts'
import { observedVerdict, VERDICT } from '../view/outcome.ts'
import { outlookNotices } from '../view/outlook-notices.ts'
import { reconcileOf } from '../view/pending-nodes.ts'
import { pausesOf, planNotices, withAwaitedPlans } from '../view/plan-notices.ts'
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

export interface RowWithVerdict extends ClusterRow {
  /** Missing while the cluster is unreachable. */
  readonly [VERDICT]?: Verdict
}

export type ClusterReading = Plans & { readonly row: RowWithVerdict }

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

function rowOf(found: Plans, context: Context): Omit<RowWithVerdict, 'cluster'> {
  const { plans, all = plans } = found
  const { settings, now } = context
  const read = plans.filter((view): view is ReadPlan => view.plan !== undefined)
  // Other Plans select the same nodes again, so they count only while they are the ones at work.
  const upgrades = read.filter(mayUpgradeKubernetes)
  const isIdle = upgrades.every(isComplete)
  const open = unfinishedPlans(read)
  const counted = isIdle && open.length > 0 ? open : upgrades.length > 0 ? upgrades : read
  const sum = (count: 'selected' | 'done' | 'inFlight' | 'failed'): number =>
    counted.reduce((total, { plan }) => total + (plan.status.nodeCounts?.[count] ?? 0), 0)
  const nodes = {
    selected: sum('selected'),
    done: sum('done'),
    inFlight: sum('inFlight'),
    failed: sum('failed'),
  }
  const reconcile = reconcileOf({ settings, plans: all, nodes: [], now })
  const verdict = observedVerdict(withAwaitedPlans(plans, reconcile), reconcile)
  const [state, notice] = stateOf(verdict, found, reconcile, context)
  const recorded = recordedRollouts(all, [])
  const kind = mainRolloutOf(counted, recorded, now)?.kind
  const versions = versionsOf(upgrades, context.version, recorded)
  return {
    [VERDICT]: verdict,
    state,
    kind,
    complete: unfinishedPlans(plans).length === 0,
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

const FLEET_STATES: Readonly<Record<VerdictState, FleetState>> = {
  Failed: 'Failed',
  Unreadable: 'Stalled',
  Aborted: 'Stalled',
  Stalled: 'Stalled',
  NodeLost: 'Waiting',
  Held: 'Paused',
  Unreported: 'Upgrading',
  Paused: 'Paused',
  NamespaceHeld: 'Paused',
  AwaitingApproval: 'AwaitingApproval',
  Running: 'Upgrading',
  Waiting: 'Waiting',
  Starting: 'Upgrading',
  Degraded: 'Degraded',
  Complete: 'Done',
  Abandoned: 'Stalled',
}

/** Unless the verdict is trouble, a row also shows what concerns the next rollout. */
function stateOf(
  { is, why }: Verdict,
  { plans }: Plans,
  reconcile: Reconcile,
  { settings, prefixes, leader }: Context,
): readonly [FleetState, Notice | undefined] {
  if (plans.length === 0)
    return ['NoPlans', { text: `No Plans in namespace ${settings.namespace}` }]
  if (leader?.situation === 'NoController') return ['NoController', leader]
  const read = plans.filter((view): view is ReadPlan => view.plan !== undefined)
  const sources = { reconcile, nodes: new Map(), prefixes }
  const notices = planNotices(unfinishedPlans(plans), sources)
  const outlook = outlookNotices(read, { command: prefixes.command, allPlans: read.length })
  const about = (...topics: readonly Topic[]) =>
    outlook.find(({ topic }) => topic !== undefined && topics.includes(topic))
  const continues = is === 'NodeLost' && read.some(({ plan }) => isWorking(plan))
  const state = FLEET_STATES[continues ? 'Running' : is]
  // The blocker of a pending node has no notice.
  const cause = why && { text: capitalize(why.message ?? ''), reason: why.reason }
  const pause = [...notices, ...pausesOf(read.filter(isComplete), sources)].find(
    ({ reason = '' }) => isIntended(reason),
  )
  const degraded = about('Degraded')
  if (state === 'Failed') return [state, notices[0] ?? cause]
  if (degraded) return ['Degraded', { ...degraded, text: degraded.more ?? degraded.text }]
  if (state === 'Stalled')
    return [state, notices.find(({ reason }) => !isIntended(reason)) ?? cause]
  if (about(...WARNINGS)) return ['Warning', about(...WARNINGS)]
  if (pause) return [pause.reason === 'AwaitingApproval' ? 'AwaitingApproval' : 'Paused', pause]
  if (state !== 'Done') return [state, notices[0] ?? (state === 'Upgrading' ? undefined : cause)]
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
