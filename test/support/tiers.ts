/**
 * Shortens a long series of similar cases in the lower tiers of the tests. DROVER_TEST_TIER names
 * the tier that is running. Without it, as when a file is named, all cases run.
 */
type IsInSample<T> = (item: T, index: number) => boolean

const TIER = process.env['DROVER_TEST_TIER']

/** `npm test` runs the sample, and the gate runs all cases. */
export function sampleInQuickTests<T>(cases: readonly T[], isInSample: IsInSample<T>): T[] {
  return TIER === 'quick' ? sampleOf(cases, isInSample) : [...cases]
}

/** The gate runs the sample. `.ci/full` runs all cases of each test file that has this name in it. */
export function sampleInGate<T>(cases: readonly T[], isInSample: IsInSample<T>): T[] {
  return TIER === 'quick' || TIER === 'gate' ? sampleOf(cases, isInSample) : [...cases]
}

export const isFirst: IsInSample<unknown> = (_, index) => index === 0

export function oneIn(step: number): IsInSample<unknown> {
  return (_, index) => index % step === 0
}

function sampleOf<T>(cases: readonly T[], isInSample: IsInSample<T>): T[] {
  const sample = cases.filter(isInSample)
  if (sample.length === 0) throw new Error(`none of the ${cases.length} cases is in the sample`)
  return sample
}
