/** What the release channels have really answered to the controllers, and when. */
import type { Answer } from './fact.ts'
import type { PolicyPast } from './policy-past.ts'
import { rankOf } from './versions.ts'

/** How long a channel must repeat a new answer before it counts. */
const AGREEMENT_MS = 60_000

/** How much a controller may be wrong about the API server's clock, which has whole seconds. */
export const CLOCK_ERROR_MS = 5_000

/** A channel's answers for as long as it named no other version. */
export interface Stretch {
  readonly url: string
  readonly version: string
  readonly from: number
  /** The last answer. */
  to: number
  /** The first answer that came late enough to confirm the version. */
  confirmed?: number
}

export interface ChannelPast {
  /** Of all channels, in the order of their beginning. */
  readonly stretches: readonly Stretch[]
  /** What the channel named last. */
  last(url: string): Stretch | undefined
  /** When any channel first named the version. */
  firstNamed(version: string): number | undefined
  /**
   * Returns true when each controller that acts at `mono` must know the answer: the channel kept
   * giving it for as long as a controller may need to write it down and another to read that.
   */
  isKnown(stretch: Stretch, mono: number): boolean
  /** The lower answer that withdrew the version, if each controller must know it by `mono`. */
  withdrawal(version: string, mono: number): Stretch | undefined
  /** Returns true when a channel named the version twice, far enough apart to confirm it. */
  mayBeConfirmed(version: string): boolean
  /** Returns true when a lower answer that may have been confirmed came after the version. */
  mayBeWithdrawn(version: string): boolean
}

export function channelPast(policies: PolicyPast): ChannelPast & { take(answer: Answer): void } {
  const stretches: Stretch[] = []
  /** The channels whose last request failed. */
  const failing = new Set<string>()
  const last = (url: string) => stretches.findLast((one) => one.url === url)
  const naming = (version: string) => stretches.filter((one) => one.version === version)
  const lowerAfter = ({ url, version, from }: Stretch) =>
    stretches.filter(
      (one) => one.url === url && one.from > from && rankOf(one.version) < rankOf(version),
    )

  function isKnown(stretch: Stretch, mono: number): boolean {
    const goesOn = last(stretch.url) === stretch && !failing.has(stretch.url)
    const known = policies.known(goesOn ? mono : stretch.to)
    return stretch.confirmed !== undefined && stretch.confirmed <= known
  }

  function mayBeConfirmed(version: string): boolean {
    const all = naming(version)
    return all.some(({ to }) => to - (all[0]?.from ?? to) >= AGREEMENT_MS - CLOCK_ERROR_MS)
  }

  return {
    stretches,
    last,
    isKnown,
    mayBeConfirmed,
    firstNamed: (version) => naming(version)[0]?.from,
    withdrawal(version, mono) {
      const named = naming(version)
      const until = Math.max(...named.map(({ to }) => to))
      return named.flatMap(lowerAfter).find((one) => one.from >= until && isKnown(one, mono))
    },
    mayBeWithdrawn: (version) =>
      naming(version)
        .flatMap(lowerAfter)
        .some((one) => mayBeConfirmed(one.version)),
    take({ url, version, mono }) {
      if (version === undefined) return void failing.add(url)
      failing.delete(url)
      const stretch = last(url)
      if (stretch?.version !== version)
        return void stretches.push({ url, version, from: mono, to: mono })
      stretch.to = mono
      if (mono - stretch.from >= AGREEMENT_MS + CLOCK_ERROR_MS) stretch.confirmed ??= mono
    },
  }
}
