/**
 * Reads from an API server's audit log how long each node occupied its slot, and where that time
 * went.
 */
import type { Job, Node } from '../../../src/kube/objects/types.ts'
import type { AuditEntry } from './audit.ts'

/** The moments of a node's upgrade, in their order. */
export const MOMENTS = [
  'claimed',
  'cordoned',
  'Job created',
  'Job started',
  'new version',
  'done',
  'released',
] as const

type Moment = (typeof MOMENTS)[number]

/** When each moment was first seen, in seconds. */
export type Timeline = ReadonlyMap<Moment, number>

export interface Spread {
  readonly median: number
  readonly mean: number
}

/**
 * Returns the timeline of each node that the Plan claimed. Each node's name must be its hostname.
 */
export async function timelinesOf(
  entries: AsyncIterable<AuditEntry> | Iterable<AuditEntry>,
  plan: string,
  version: string,
): Promise<readonly Timeline[]> {
  const nodes = new Map<string, Map<Moment, number>>()
  for await (const { resource, response, status, answered } of entries) {
    if (response === undefined || status >= 300) continue
    const mark = (name: string | undefined, moment: Moment): void => {
      const timeline = nodes.get(name ?? '')
      if (timeline?.has(moment) === false) timeline.set(moment, answered / 1e6)
    }
    if (resource === 'plans/status') {
      const applying = new Set(
        (response as { readonly status?: { readonly applying?: readonly string[] } }).status
          ?.applying,
      )
      for (const name of applying)
        if (!nodes.has(name)) nodes.set(name, new Map([['claimed', answered / 1e6]]))
      // A node that loses its slot before it is done gets another, and the time in between counts.
      for (const [name, timeline] of nodes)
        if (timeline.has('done') && !applying.has(name)) mark(name, 'released')
    } else if (resource.startsWith('nodes')) {
      const node = response as Node
      const name = node.metadata?.name
      if (node.spec?.unschedulable === true) mark(name, 'cordoned')
      if (node.status?.nodeInfo?.kubeletVersion === version) mark(name, 'new version')
      if (node.metadata?.labels?.[`plan.upgrade.cattle.io/${plan}`] !== undefined)
        mark(name, 'done')
    } else if (resource === 'jobs') {
      const { metadata, spec } = response as Job
      const name = metadata?.labels?.['upgrade.cattle.io/node']
      mark(name, 'Job created')
      if (spec?.parallelism === 1) mark(name, 'Job started')
    }
  }
  return [...nodes.values()]
}

/**
 * Returns the seconds between two moments, over the nodes that have both. Both figures are NaN when
 * no node has.
 */
export function between(timelines: readonly Timeline[], from: Moment, until: Moment): Spread {
  const seconds = timelines
    .map((timeline) => (timeline.get(until) ?? Number.NaN) - (timeline.get(from) ?? Number.NaN))
    .filter((value) => !Number.isNaN(value))
    .toSorted((a, b) => a - b)
  const middle = (seconds.length - 1) / 2
  return {
    median:
      ((seconds[Math.floor(middle)] ?? Number.NaN) + (seconds[Math.ceil(middle)] ?? Number.NaN)) /
      2,
    mean: seconds.reduce((sum, value) => sum + value, 0) / seconds.length,
  }
}

/** Returns when a node was last uncordoned, in milliseconds since the epoch; NaN if none was. */
export async function lastUncordonIn(entries: AsyncIterable<AuditEntry>): Promise<number> {
  const cordoned = new Set<string | undefined>()
  let last = Number.NaN
  for await (const { resource, response, status, answered } of entries) {
    if (resource !== 'nodes' || response === undefined || status >= 300) continue
    const { metadata, spec } = response as Node
    if (spec?.unschedulable === true) cordoned.add(metadata?.name)
    else if (cordoned.delete(metadata?.name)) last = answered / 1000
  }
  return last
}
