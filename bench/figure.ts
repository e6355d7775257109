/** The figures that the benchmark prints, with their limits. */

export interface Figure {
  readonly name: string
  readonly measured: number
  /** Printed after the measured value and after the limit. Empty for counts. */
  readonly unit: string
  /** Highest value that is allowed. Undefined = for information only. */
  readonly limit?: number
  /**
   * A `Time` has no limit, and is compared with the figure of the same name in the last release, so
   * a new figure becomes one after its first release. A `Ratio` of two times is measured again if it
   * exceeds its limit.
   */
  readonly timing?: 'Time' | 'Ratio'
}

/** A value that was not measured (NaN) counts as exceeding its limit. */
export function exceeded({ measured, limit }: Figure): boolean {
  return limit !== undefined && !(measured <= limit)
}

export function line(figure: Figure): string {
  const { name, measured, unit, limit } = figure
  const shown = `${name}: ${number(measured)}${unit}`
  if (limit === undefined) return shown
  return `${shown} (${number(limit)}${unit}) ${exceeded(figure) ? 'EXCEEDED' : 'ok'}`
}

/** Rounds up, so that a value slightly above a limit of 9 is not printed as 9. */
function number(value: number): string {
  return Number.isInteger(value) ? String(value) : String(Math.ceil(value * 100) / 100)
}

/**
 * Returns the middle value; for an even number of values, the upper of the two. NaN when there are
 * none.
 */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}
