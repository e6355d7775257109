/** What the nodes are now, as Kubernetes reports them. Nodes in the same state share an entry. */
import { runsExactly } from '../../api/releases/version.ts'
import { groupedBy } from '../../base/cached.ts'
import { ascending } from '../../base/order.ts'
import { plural } from '../../base/text.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { isVirtual, type NodeView, recordOf } from '../../rollout/public/state.ts'

/** Printed as JSON. */
export interface NodesInState {
  /** At most the first five. */
  readonly names: readonly string[]
  readonly count: number
  readonly version: string
  readonly ready: NodeView['ready']
  readonly cordoned: boolean
  /** `RollbackUnconfirmed`: the machine has rolled back, but its kubelet has not said so yet. */
  readonly attempt: 'Failed' | 'RolledBack' | 'RollbackUnconfirmed' | 'InProgress' | 'None'
}

const MAX_NAMES = 5
const MAX_AFFECTED_ROWS = 4

function attemptOn(node: NodeView): NodesInState['attempt'] {
  const { work, past = {} } = recordOf(node)
  if (work !== undefined) return 'InProgress'
  const failure = Object.values(past)
    .toSorted((a, b) => a.at.localeCompare(b.at))
    .at(-1)
  if (failure === undefined) return 'None'
  if (failure.machine !== 'RolledBack') return 'Failed'
  return runsExactly(node.kubeletVersion, failure.target) ? 'RollbackUnconfirmed' : 'RolledBack'
}

const stateOf = (node: NodeView) => ({
  version: node.kubeletVersion,
  ready: node.ready,
  cordoned: node.unschedulable,
  attempt: attemptOn(node),
})

/** Nodes that are down come first. */
export function nodeStatesOf(nodes: Iterable<NodeView>): NodesInState[] {
  const machines = [...nodes]
    .filter((node) => !isVirtual(node))
    .toSorted((a, b) => a.name.localeCompare(b.name))
  return [...groupedBy(machines, (node) => JSON.stringify(stateOf(node))).values()]
    .map((group) => ({
      names: group.slice(0, MAX_NAMES).map(({ name }) => name),
      count: group.length,
      ...stateOf(group[0]!),
    }))
    .toSorted(ascending(({ ready }) => (ready === 'True' ? 1 : 0)))
}

/** A node in progress may have the new binary while it still reports the old version. */
export const areAllAtRestOn = (
  states: readonly NodesInState[],
  release: string | undefined,
): boolean =>
  states.length > 0 &&
  states.every(
    ({ version, ready, attempt }) =>
      version === release && ready === 'True' && attempt !== 'InProgress',
  )

const isAffected = ({ ready, cordoned, attempt }: NodesInState): boolean =>
  ready !== 'True' || cordoned || attempt !== 'None'

const totalOf = (states: readonly NodesInState[]): number =>
  states.reduce((sum, { count }) => sum + count, 0)

/** A row for each group of affected nodes, and one for all others. */
export function nodeStateRows(states: readonly NodesInState[]): LabeledRow[] {
  const affected = states.filter(isAffected)
  const others = states.filter((state) => !isAffected(state))
  const rows = affected.slice(0, MAX_AFFECTED_ROWS).map(affectedRow)
  const unlisted = totalOf(affected.slice(MAX_AFFECTED_ROWS))
  if (unlisted > 0) rows.push([`${unlisted} more`, 'down, cordoned, failed or in progress'])
  if (others.length === 0) return rows
  const label = plural(totalOf(others), affected.length === 0 ? 'node' : 'other')
  const versions = others.map(({ names, count, version }) =>
    others.length === 1 ? `on ${version}` : `${count === 1 ? names.join() : count} on ${version}`,
  )
  return [...rows, [label, `${versions.join(' and ')}, Ready, not cordoned`]]
}

const READINESS: Readonly<Record<NodesInState['ready'], string>> = {
  True: 'Ready',
  False: 'NOT READY',
  Unknown: 'DOWN (not responding)',
}

function affectedRow(state: NodesInState): LabeledRow {
  const { names, count, ready, cordoned, attempt } = state
  const cordon = attempt === 'None' || attempt === 'InProgress' ? 'cordoned' : 'still cordoned'
  const text = [versionWords(state), READINESS[ready], cordoned ? cordon : 'not cordoned'].join(
    ', ',
  )
  if (count === 1) return [names.join(), text]
  const unnamed = count > names.length ? ', …' : ''
  return [`${count} nodes`, `${text}: ${names.join(', ')}${unnamed}`]
}

function versionWords({ version, ready, attempt }: NodesInState): string {
  if (attempt === 'RollbackUnconfirmed') return `has rolled back, but last reported ${version}`
  if (ready === 'Unknown')
    return `${attempt === 'RolledBack' ? 'has rolled back, ' : ''}last seen on ${version}`
  return attempt === 'RolledBack' ? `back on ${version}` : `on ${version}`
}
