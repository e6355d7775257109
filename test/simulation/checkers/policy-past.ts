import { type Fact, took } from './fact.ts'
import { type Rule, ruleFor, type SeenPolicy } from './policy-seen.ts'
import type { SeenPlan } from './seen.ts'

/**
 * How old the knowledge from a watch may be when a write arrives, in milliseconds. After 180
 * seconds of silence a controller decides nothing more, and a write may take 15 seconds.
 */
export const WATCH_LAG_MS = 195_000

interface Span {
  readonly from: number
  readonly ms: number
}

/** All versions of the RolloutPolicies, and which of them a controller may still act on. */
export interface PolicyPast {
  /** The present policies, by name. */
  readonly now: ReadonlyMap<string, SeenPolicy>
  /**
   * The rules of a Plan that a controller may act on at `mono`, one for each version of the
   * policies that it may know.
   */
  rules(plan: SeenPlan, mono: number): readonly Rule[]
  /**
   * How old a controller's knowledge may be at `mono`, in milliseconds: a late watch, plus the time
   * for which the process was stalled.
   */
  slack(mono: number): number
  /**
   * A controller that acts at `mono` must know everything up to the returned time. Controllers list
   * all objects when they start. `lagMs`: how long ago it last looked, if not at a watch.
   */
  known(mono: number, lagMs?: number): number
  /** The highest `failure.retries` that any policy ever had. */
  readonly mostRetries: number
  /** Returns true when any policy ever allowed exactly this version step. */
  allows(from: string, to: string): boolean
}

export function policyPast(): PolicyPast & { take(fact: Fact): void } {
  let sets: { readonly since: number; readonly policies: ReadonlyMap<string, SeenPolicy> }[] = [
    { since: 0, policies: new Map() },
  ]
  let start = 0
  const stalls: Span[] = []
  const outages: Span[] = []
  const steps = new Set<string>()
  let mostRetries = 0
  const latest = () => sets.at(-1)?.policies ?? new Map<string, SeenPolicy>()

  const lostTo = (spans: readonly Span[], mono: number, lagMs: number) =>
    spans
      .filter(({ from, ms }) => from <= mono && mono <= from + ms + lagMs)
      .reduce((sum, { ms }) => sum + ms, 0)

  const slack = (mono: number, lagMs = WATCH_LAG_MS) => lagMs + lostTo(stalls, mono, lagMs)

  /** What a watch had yet to deliver when the API server went away comes so much later. */
  const known = (mono: number, lagMs?: number) =>
    Math.max(
      start,
      mono - slack(mono, lagMs) - (lagMs === undefined ? lostTo(outages, mono, WATCH_LAG_MS) : 0),
    )

  return {
    known,
    get now() {
      return latest()
    },
    get mostRetries() {
      return mostRetries
    },
    slack: (mono) => slack(mono),
    allows: (from, to) => steps.has(`${from}>${to}`.replaceAll('+', '-')),
    rules(plan, mono) {
      const possible = sets.filter(
        (_, index) => (sets[index + 1]?.since ?? Number.POSITIVE_INFINITY) >= known(mono),
      )
      return possible.map(({ policies }) => ruleFor(plan, policies.values()))
    },
    take(fact) {
      if (fact.kind === 'outside') {
        // Controllers that start now list the present policies, so older versions no longer count.
        if (fact.what === 'start') {
          sets = sets.slice(-1)
          start = fact.mono
        }
        const [, what, ms] = /^(stallController|apiOutage) .*"ms":(\d+)/.exec(fact.what) ?? []
        if (what !== undefined)
          (what === 'apiOutage' ? outages : stalls).push({ from: fact.mono, ms: Number(ms) })
        return
      }
      if (
        fact.kind !== 'write' ||
        fact.write.ref.resource !== 'rolloutpolicies' ||
        !took(fact.write)
      )
        return
      const policy = (fact.write.after ?? fact.write.before) as SeenPolicy
      const policies = new Map(latest())
      if (fact.write.after === undefined) policies.delete(policy.metadata.name)
      else policies.set(policy.metadata.name, policy)
      for (const step of policy.spec?.versionPath?.allow ?? []) steps.add(step.replaceAll('+', '-'))
      mostRetries = Math.max(mostRetries, policy.spec?.failure?.retries ?? 0)
      if (fact.write.ref.subresource === undefined) sets.push({ since: fact.write.mono, policies })
      else sets = [...sets.slice(0, -1), { since: sets.at(-1)?.since ?? 0, policies }]
    },
  }
}
