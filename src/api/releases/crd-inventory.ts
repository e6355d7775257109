/** The CRDs that a cluster's bundled charts had at one time, and what a return to them changes. */
import * as z from 'zod'
import { type ChartChange, type ChartCrds, exposesCrds } from './bundled-crds.ts'
import type { Version } from './version.ts'

/** CRDs that differ only in their name share an entry. */
const similarCrds = z.looseObject({
  group: z.string(),
  plurals: z.array(z.string()),
  storage: z.string(),
  otherVersions: z.array(z.string()).optional(),
})

/** By chart. An installed chart without CRDs has an empty list. */
const inventory = z.record(z.string(), z.array(similarCrds))

/** What was installed before the first server left `release`. */
export const releaseCrdsSchema = z.looseObject({ release: z.string(), charts: inventory })

export type SimilarCrds = z.infer<typeof similarCrds>
export type CrdInventory = Readonly<z.infer<typeof inventory>>
export type ReleaseCrds = Readonly<z.infer<typeof releaseCrdsSchema>>

export interface RecordedStepBack {
  readonly from: Version
  readonly to: Version
  /** Stands for the charts of `to`. */
  readonly recorded: CrdInventory
}

function crdsByName(entries: readonly SimilarCrds[]): ChartCrds {
  return new Map(
    entries.flatMap(({ group, plurals, storage, otherVersions = [] }) => {
      const names = plurals.map((plural) => `${plural}.${group}`)
      return names.map((name) => [name, { names, storage, otherVersions }] as const)
    }),
  )
}

/** Those that could delete CRDs. A release that lacks a whole chart leaves it installed. */
export function recordedChanges(
  { from, to, recorded }: RecordedStepBack,
  installed: CrdInventory,
): ChartChange[] {
  return Object.entries(installed).flatMap(([name, crds]) => {
    const earlier = recorded[name]
    if (earlier === undefined) return []
    const change: ChartChange = {
      source: 'Record',
      chart: { name },
      from,
      to,
      before: crdsByName(crds),
      after: crdsByName(earlier),
    }
    return exposesCrds(change) ? change : []
  })
}
