/** Compares times with those of a release, so that the machine's speed does not decide the result. */
import { exceeded, type Figure } from './figure.ts'

/** A time may be this many times the release's. */
const MAX_SLOWDOWN = 1.5

/** A disturbance can spoil one measurement of a time, but a slower program fails them all. */
const ATTEMPTS = 3

/** The number of runs, as in "least of 5", can differ between releases. */
const keyOf = (name: string): string => name.replace(/ of \d+$/, '')

/**
 * Adds a ratio after each time.
 *
 * @param printed the output of the same part of the release's own benchmark
 */
export function withRatios(figures: readonly Figure[], release: string, printed: string): Figure[] {
  const lines = [...printed.matchAll(/^(.+): ([\d.]+)/gm)]
  const released = new Map(lines.map(([, name = '', value]) => [keyOf(name), Number(value)]))
  return figures.flatMap((figure): Figure[] => {
    if (figure.timing !== 'Time') return [figure]
    const before = released.get(keyOf(figure.name))
    const ratio: Figure = {
      name: `${figure.name}, against ${release}`,
      measured: figure.measured / (before ?? Number.NaN),
      unit: ' times',
      limit: MAX_SLOWDOWN,
      timing: 'Ratio',
    }
    return [figure, ratio]
  })
}

/**
 * Measures again while a ratio of times exceeds its limit, and replaces only those ratios. All
 * other figures are those of the first attempt.
 */
export async function withRepeatedRatios(
  measure: () => Promise<readonly Figure[]>,
): Promise<readonly Figure[]> {
  const isSlow = (figure: Figure): boolean => figure.timing === 'Ratio' && exceeded(figure)
  let figures = await measure()
  for (let attempt = 1; attempt < ATTEMPTS && figures.some(isSlow); attempt++) {
    const again = new Map((await measure()).map((figure) => [figure.name, figure]))
    figures = figures.map((figure) =>
      isSlow(figure) ? (again.get(figure.name) ?? figure) : figure,
    )
  }
  return figures
}
