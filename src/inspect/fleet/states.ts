/** What the terminal and the page show of many clusters. The page imports this file. */

/** Trouble first. `tone` is a CSS class of page.html. docs/reference/fleets.md describes each state. */
export const STATES = {
  Failed: { words: 'Failed', tone: 'failed' },
  Degraded: { words: 'Degraded', tone: 'down' },
  Stalled: { words: 'Stalled', tone: 'person' },
  NoController: { words: 'No controller', tone: 'person' },
  Unreachable: { words: 'Unreachable', tone: 'late' },
  Warning: { words: 'Warning', tone: 'late' },
  AwaitingApproval: { words: 'Awaiting approval', tone: 'person' },
  Paused: { words: 'Paused', tone: 'person' },
  Upgrading: { words: 'Upgrading', tone: 'going' },
  Waiting: { words: 'Waiting', tone: 'time' },
  Soaking: { words: 'Soaking', tone: 'time' },
  Done: { words: 'Done', tone: 'done' },
  NoPlans: { words: 'No Plans', tone: 'idle' },
} as const

export type FleetState = keyof typeof STATES

export interface ClusterRow {
  /** The kubeconfig's context. */
  readonly cluster: string
  /** All the contexts that reach the cluster, if there are several. */
  readonly contexts?: readonly string[]
  readonly state: FleetState
  /** Of the current or last rollout. A rollback has the same states as an upgrade. */
  readonly kind?: 'Upgrade' | 'Rollback' | 'Restart' | undefined
  readonly namespace?: string
  /** All its Plans are complete. */
  readonly complete?: boolean
  /** What the cluster runs, and what its Plans install. Last known, if it is unreachable. */
  readonly version?: string | undefined
  readonly target?: string | undefined
  readonly nodes?: Readonly<Record<'selected' | 'done' | 'inFlight' | 'failed', number>>
  /** What it waits for, or what is wrong. The other fields are as in a notice of the view. */
  readonly text: string
  readonly reason?: string | undefined
  readonly since?: string | undefined
  readonly run?: readonly (readonly [what: string, command: string])[] | undefined
}

export interface FleetView {
  readonly now: string
  /** In the order of `STATES`, then by name. */
  readonly clusters: readonly ClusterRow[]
  /** Numbers of clusters. */
  readonly states: Readonly<Partial<Record<FleetState, number>>>
  readonly versions: Readonly<Record<string, number>>
}

const ROLLBACK_WORDS: Readonly<Partial<Record<FleetState, string>>> = {
  Failed: 'Rollback failed',
  Stalled: 'Rollback stalled',
  Upgrading: 'Rolling back',
  Done: 'Rolled back',
}

export function stateInWords({ state, kind }: ClusterRow): string {
  const { words } = STATES[state]
  return kind === 'Rollback' ? (ROLLBACK_WORDS[state] ?? `${words} (rollback)`) : words
}

/** Such as `2 failed, 498 done (1 rollback)`. */
export const statesText = ({ states, clusters }: FleetView): string =>
  Object.entries(states)
    .map(([state, count]) => {
      const { words } = STATES[state as FleetState]
      const text = `${count} ${words.replace(/^No /, 'with no ').replace(/^./, (first) => first.toLowerCase())}`
      const { length } = clusters.filter((row) => row.state === state && row.kind === 'Rollback')
      return length === 0 ? text : `${text} (${length} ${length === 1 ? 'rollback' : 'rollbacks'})`
    })
    .join(', ')

/** Such as `498 on v1.33.5+rke2r1, 2 unknown`. */
export const versionsText = ({ versions }: FleetView): string =>
  Object.entries(versions)
    .toSorted(([a], [b]) => Number(a === 'unknown') - Number(b === 'unknown'))
    .map(([version, count]) => `${count} ${version === 'unknown' ? version : `on ${version}`}`)
    .join(', ')

/** The path of a cluster's own page. With the prefix, `..` is a name like any other. */
export const clusterPagePath = (cluster: string): string =>
  `clusters/@${encodeURIComponent(cluster.replace(/\p{Cs}/gu, '?'))}/`
