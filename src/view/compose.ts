/**
 * Makes the view from the Plans and Nodes of a cluster. Blockers are those that the controller
 * reports; health.ts adds outages.
 */
import { pluginFor } from '../api/advice.ts'
import type { NodeCounts } from '../api/plan.ts'
import { BLOCKER_REASONS, isRoutine } from '../api/reasons.ts'
import { compareVersionTexts } from '../api/version.ts'
import { formatTime } from '../base/clock.ts'
import { isComplete } from '../rollout/reconcile/rollout.ts'
import type { NodeView, PlanView } from '../rollout/reconcile/cluster-state.ts'
import { type Forecast, leftOutOf, outlookOf } from './forecast.ts'
import { type HealthInput, healthNotices } from './health.ts'
import { isPaused, noticesOf, rank } from './notices.ts'
import { isAtWork, type ReadPlan, rowsOf, wavesOf } from './rows.ts'
import { isTrouble, nodesOf } from './tone.ts'
import type { End, Group, NodeRow, Notice, PlanRow, SkippedNode, View } from './view.ts'
import { reconcileOf } from './waiting.ts'

/** With more nodes, rows would not fit on a screen. */
const MAX_ROWS = 40

const ZONE = 'topology.kubernetes.io/zone'

export interface Seen extends HealthInput {
  /** Also the Plans that are not shown, because they may occupy nodes. Defaults to `plans`. */
  readonly allPlans?: readonly PlanView[]
  /** The caller may not read the RolloutPolicies. */
  readonly policiesUnknown?: boolean
  readonly cluster?: string | undefined
  /** Why the status may be out of date, such as a controller that does not run. */
  readonly warning?: Notice | undefined
  readonly forecast?: Forecast | undefined
}

export function viewOf(seen: Seen): View {
  const { settings, plans, nodes, now, cluster, warning, forecast } = seen
  const { namespace } = settings
  const byName = new Map(nodes.map((node) => [node.name, node]))
  const own = plans.filter(
    (view): view is ReadPlan => view.plan !== undefined && view.namespace === namespace,
  )
  const policies = seen.policiesUnknown === true ? undefined : (seen.policies ?? [])
  const reconcile = reconcileOf({ ...seen, plans: seen.allPlans ?? plans, policies })
  const read = own
    .map((view) => ({ view, rows: rowsOf(view, reconcile) }))
    .map((plan) => ({ ...plan, turn: turnOf(plan, byName) }))
    .toSorted((a, b) => a.turn - b.turn || a.view.name.localeCompare(b.view.name))
  const rows = read.flatMap((plan) => plan.rows)
  const letters = lettersOf(rows)
  const nodeCounts = countsOf([...letters.values()])
  const open = read.filter(({ view }) => !isComplete(view))
  const notices = open
    .flatMap(({ view }) => noticesOf(view.plan, byName))
    .toSorted((a, b) => rank(a) - rank(b))
  const versions = versionsOf(
    read.map(({ view }) => view),
    rows,
    byName,
  )
  const going = summary(nodeCounts, open.length === 0, versions.to, namespace)
  const health = healthNotices({ ...seen, plans: own })
  const troubles = [...(warning === undefined ? [] : [warning]), ...health.filter(isTrouble)]
  const upgrading = health.filter((notice) => !isTrouble(notice))
  // The summary of a rollout in progress reads "Going well", so it is left out while anything is
  // wrong or a server may be away.
  const ordered =
    troubles.length === 0
      ? inOrder(notices, upgrading[0] ?? going, rows, open)
      : [
          ...troublesFirst(troubles, notices),
          ...(nodeCounts.selected > 0 && nodeCounts.done === nodeCounts.selected ? [going] : []),
        ]
  const say = ordered as [Notice, ...Notice[]]
  const endUnknown = open.length > 0 && isTrouble(say[0])
  const keys = new Set(open.map(({ view }) => view.key))
  const outlook =
    forecast === undefined || open.length === 0 || endUnknown
      ? undefined
      : outlookOf(forecast, keys, say, now)
  const end = open.length === 0 ? endOf(rows) : outlook?.end
  const skipped = rows.flatMap(asSkipped)
  const leftOut =
    forecast === undefined || outlook === undefined ? 0 : leftOutOf(forecast, keys, skipped, say)
  const withTurn = (row: NodeRow): NodeRow => {
    const expected =
      row.phase === 'Done' || (row.skipped === true && row.endedBy === 'person')
        ? undefined
        : outlook?.expected.get(`${namespace}/${row.plan} ${row.name}`)
    return expected === undefined ? row : { ...row, expected }
  }
  return {
    now: formatTime(now),
    ...(cluster === undefined ? {} : { cluster }),
    command: pluginFor(namespace),
    ...withoutBuild(versions),
    say,
    ...(end === undefined ? {} : { end }),
    ...(endUnknown ? { endUnknown } : {}),
    ...(leftOut === 0 ? {} : { leftOut }),
    nodeCounts,
    plans: read.map(({ view, rows: ofPlan }) => planRow(view, ofPlan)),
    ...(rows.length > MAX_ROWS
      ? {
          groups: groupsOf(
            letters,
            byName,
            new Set([...troubles, ...notices].flatMap(nodesOf)),
            skipped,
          ),
        }
      : { nodes: rows.map(withTurn) }),
    ...(skipped.length === 0 ? {} : { skipped }),
  }
}

const asSkipped = ({
  name,
  plan,
  skipped,
  reason = '',
  endedBy = 'cluster',
  message = '',
}: NodeRow): SkippedNode[] => (skipped === true ? [{ name, plan, reason, endedBy, message }] : [])

/** Plans for servers come first, as in a rollout. */
const turnOf = (
  { rows }: { readonly rows: readonly NodeRow[] },
  nodes: ReadonlyMap<string, NodeView>,
): number => (rows.some(({ name }) => nodes.get(name)?.controlPlane === true) ? 0 : 1)

/** The failure of a node comes before the outage of the same node, because it says what to do. */
function troublesFirst(troubles: readonly Notice[], notices: readonly Notice[]): Notice[] {
  const failuresOf = ({ node }: Notice): Notice[] =>
    notices.filter((other) => other.failed === true && node !== undefined && other.node === node)
  return [
    ...new Set([...troubles.flatMap((trouble) => [...failuresOf(trouble), trouble]), ...notices]),
  ]
}

const needsSomebody = (notice: Notice): boolean => rank(notice) <= 1

/**
 * What needs somebody leads if the rollout stands still, or if it takes a tenth of the slots.
 * Otherwise it comes after how far the rollout is.
 */
function inOrder(
  notices: readonly Notice[],
  going: Notice,
  rows: readonly NodeRow[],
  open: readonly { readonly view: ReadPlan }[],
): Notice[] {
  const held = new Set(notices.flatMap(nodesOf))
  const paused = new Set(open.flatMap(({ view }) => (isPaused(view.plan) ? [view.name] : [])))
  const atWork = rows.filter(
    (row) => isAtWork(row) && !held.has(row.name) && !paused.has(row.plan),
  ).length
  const slots = open.reduce((sum, { view }) => sum + (view.plan.spec.concurrency ?? 0), 0)
  const persons = new Set(notices.filter(needsSomebody).flatMap(nodesOf))
  const taken = rows.filter(({ phase, name }) => phase !== 'Pending' && persons.has(name)).length
  const [first] = notices
  // While images are pulled for the next nodes, the rollout does not wait for a node that it skips.
  const pulls =
    rows.some(({ reason }) => reason === 'Pulling') &&
    rows.some(({ name, skipped }) => skipped === true && name === first?.node)
  const leads =
    first !== undefined &&
    ((atWork === 0 && !pulls) || (needsSomebody(first) && taken >= slots / 10))
  if (!leads) return [going, ...notices]
  return going.situation === undefined ? [...notices] : [...notices, going]
}

function summary(
  { selected, done, inFlight }: NodeCounts,
  complete: boolean,
  to: string | undefined,
  namespace: string,
): Notice {
  if (selected === 0) return { text: `No Plan in ${namespace} selects a node` }
  if (complete) return { text: `All ${selected} nodes run ${to ?? 'what their Plans say'}` }
  return { text: `${done} of ${selected} nodes are done, ${inFlight} at work` }
}

function versionsOf(
  plans: readonly ReadPlan[],
  rows: readonly NodeRow[],
  nodes: ReadonlyMap<string, NodeView>,
): Pick<View, 'from' | 'to'> {
  // A label cannot hold a plus sign, so the status has a dash in its place.
  const newest = (texts: readonly string[], sign: 1 | -1): string | undefined =>
    [...new Set(texts)]
      .filter((text) => text !== '')
      .toSorted((a, b) => sign * (compareVersionTexts(b, a) ?? 0))[0]
  const to = newest(
    plans.map(({ plan }) => plan.status.latestVersion.replace(/-(?=rke2|k3s)/, '+')),
    1,
  )
  const from = newest(
    rows.flatMap(({ phase, name }) =>
      phase === 'Done' ? [] : [nodes.get(name)?.kubeletVersion ?? ''],
    ),
    -1,
  )
  return { ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) }
}

/**
 * What follows the plus sign says something only when nothing else changes, as from
 * `v1.33.4+rke2r1` to `v1.33.4+rke2r2`.
 */
function withoutBuild(versions: Pick<View, 'from' | 'to'>): Pick<View, 'from' | 'to'> {
  const short = Object.entries(versions).map(
    ([name, version]) => [name, version.replace(/\+.*/, '')] as const,
  )
  return versions.from !== versions.to && short[0]?.[1] === short[1]?.[1]
    ? versions
    : Object.fromEntries(short)
}

/** When the last node was done, and how long after the first was taken. */
function endOf(rows: readonly NodeRow[]): End | undefined {
  const times = rows.flatMap(({ steps }) => steps.map(([, at]) => at)).toSorted()
  const [first, last] = [times[0], times.at(-1)]
  return first === undefined || last === undefined
    ? undefined
    : { at: last, minutes: Math.round((Date.parse(last) - Date.parse(first)) / 60_000) }
}

function planRow(view: ReadPlan, rows: readonly NodeRow[]): PlanRow {
  const { plan } = view
  // Those of the status may be some seconds older than the rows.
  const nodeCounts = countsOf(rows.map(letterOf))
  const waves = wavesOf(view).map(({ name }) => name)
  return {
    name: plan.metadata.name,
    concurrency: plan.spec.concurrency ?? 0,
    nodeCounts,
    ...(waves.length === 0 ? {} : { waves }),
  }
}

function countsOf(letters: readonly string[]): NodeCounts {
  const count = (wanted: string): number =>
    letters.filter((letter) => wanted.includes(letter)).length
  return {
    selected: letters.length,
    done: count('D'),
    inFlight: count('HW'),
    failed: count('F'),
    held: count('P'),
  }
}

function groupsOf(
  letters: ReadonlyMap<string, string>,
  nodes: ReadonlyMap<string, NodeView>,
  held: ReadonlySet<string>,
  skipped: readonly SkippedNode[],
): Group[] {
  const skippedNames = new Set(skipped.map(({ name }) => name))
  const groups = new Map<string, { nodes: string[]; phases: string }>()
  for (const [name, letter] of letters) {
    const node = nodes.get(name)
    const zone = node?.controlPlane === true ? 'servers' : (node?.labels[ZONE] ?? 'agents')
    const group = groups.get(zone) ?? { nodes: [], phases: '' }
    groups.set(zone, group)
    group.nodes.push(name)
    // The status names the obstacles of 20 nodes at most.
    group.phases +=
      (letter === 'W' && held.has(name)) || (letter === 'P' && skippedNames.has(name))
        ? 'H'
        : letter
  }
  const servers = (name: string): number => (name === 'servers' ? 0 : 1)
  return [...groups]
    .toSorted(([a], [b]) => servers(a) - servers(b) || a.localeCompare(b, 'en', { numeric: true }))
    .map(([name, group]) => ({ name, ...group }))
}

/**
 * Letters of nodes, see `Group`. For a node that several Plans select, the one that stands first
 * here counts.
 */
const LETTERS = 'FHWPD'

function lettersOf(rows: readonly NodeRow[]): ReadonlyMap<string, string> {
  const letters = new Map<string, string>()
  for (const row of rows) {
    const letter = letterOf(row)
    const other = letters.get(row.name)
    if (other === undefined || LETTERS.indexOf(letter) < LETTERS.indexOf(other))
      letters.set(row.name, letter)
  }
  return letters
}

function letterOf({ phase, steps }: NodeRow): string {
  if (phase === 'Done' || phase === 'Failed' || phase === 'Pending') return phase.slice(0, 1)
  // Obstacles stand among the steps.
  const last = steps.at(-1)?.[0] ?? ''
  return last in BLOCKER_REASONS && !isRoutine(last) ? 'H' : 'W'
}
