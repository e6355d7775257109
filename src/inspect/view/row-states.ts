/** Reduces the rows of a view to one state for each node, and counts and groups those. */
import type { NodeCounts } from '../../api/plan/status.ts'
import { BLOCKER_REASONS, isRoutine } from '../../api/reasons/reasons.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import type { Group, NodeRow, SkippedNode } from './view.ts'

const ZONE = 'topology.kubernetes.io/zone'

/** If several Plans select a node, the earliest state here wins. */
const WORST_FIRST = ['Failed', 'Blocked', 'Working', 'Pending', 'Done'] as const

type RowState = (typeof WORST_FIRST)[number]

/** The letters of `Group.phases`. */
const LETTERS: Readonly<Record<RowState, string>> = {
  Failed: 'F',
  Blocked: 'H',
  Working: 'W',
  Pending: 'P',
  Done: 'D',
}

export function statesByNode(rows: readonly NodeRow[]): ReadonlyMap<string, RowState> {
  const states = new Map<string, RowState>()
  for (const row of rows) {
    const state = stateOfRow(row)
    const other = states.get(row.name)
    if (other === undefined || WORST_FIRST.indexOf(state) < WORST_FIRST.indexOf(other))
      states.set(row.name, state)
  }
  return states
}

export function stateOfRow({ phase, steps }: NodeRow): RowState {
  if (phase === 'Done' || phase === 'Failed' || phase === 'Pending') return phase
  // A blocked node has the blocker's reason as its last step.
  const last = steps.at(-1)?.[0] ?? ''
  return last in BLOCKER_REASONS && !isRoutine(last) ? 'Blocked' : 'Working'
}

export function countsOf(states: readonly RowState[]): NodeCounts {
  const count = (...wanted: RowState[]): number =>
    states.filter((state) => wanted.includes(state)).length
  return {
    selected: states.length,
    done: count('Done'),
    inFlight: count('Blocked', 'Working'),
    failed: count('Failed'),
    held: count('Pending'),
  }
}

export function groupsOf(
  states: ReadonlyMap<string, RowState>,
  nodes: ReadonlyMap<string, NodeView>,
  blocked: ReadonlySet<string>,
  skipped: readonly SkippedNode[],
): Group[] {
  const skippedNames = new Set(skipped.map(({ name }) => name))
  const groups = new Map<string, { nodes: string[]; phases: string }>()
  for (const [name, state] of states) {
    const node = nodes.get(name)
    const zone = node?.controlPlane === true ? 'servers' : (node?.labels[ZONE] ?? 'agents')
    const group = groups.get(zone) ?? { nodes: [], phases: '' }
    groups.set(zone, group)
    group.nodes.push(name)
    // The status lists the blockers of at most 20 nodes.
    const isBlocked =
      (state === 'Working' && blocked.has(name)) || (state === 'Pending' && skippedNames.has(name))
    group.phases += LETTERS[isBlocked ? 'Blocked' : state]
  }
  const servers = (name: string): number => (name === 'servers' ? 0 : 1)
  return [...groups]
    .toSorted(([a], [b]) => servers(a) - servers(b) || a.localeCompare(b, 'en', { numeric: true }))
    .map(([name, group]) => ({ name, ...group }))
}
