/** Values such as `3` or `25%`: Kubernetes' IntOrString, where it stands for a share of a total. */

export type IntOrPercent =
  | { readonly is: 'count'; readonly count: number }
  | { readonly is: 'percent'; readonly percent: number }
export type IntOrPercentResult =
  | { readonly is: 'Ok'; readonly value: IntOrPercent }
  | { readonly is: 'Failed'; readonly error: string }

/** Accepts whole numbers from 0, as number or text, and whole percentages from 0% to 100%. */
export function parseIntOrPercent(value: string | number): IntOrPercentResult {
  const text = String(value).trim()
  const match = /^([0-9]{1,9})(%?)$/.exec(text)
  if (match === null)
    return {
      is: 'Failed',
      error: `${JSON.stringify(value)} must be a whole number or a percentage, such as 10%`,
    }
  const number = Number(match[1])
  if (match[2] === '') return { is: 'Ok', value: { is: 'count', count: number } }
  if (number > 100) return { is: 'Failed', error: `${JSON.stringify(value)} must not exceed 100%` }
  return { is: 'Ok', value: { is: 'percent', percent: number } }
}

/**
 * Returns the limit out of `total`. Percentages are rounded down, but to no less than 1; 0 means
 * none.
 */
export function limitOf(value: IntOrPercent, total: number): number {
  const none = value.is === 'percent' ? value.percent === 0 : value.count === 0
  return none ? 0 : Math.max(1, scaleIntOrPercent(value, total, 'down'))
}

/** Returns the absolute number out of `total`. */
export function scaleIntOrPercent(
  value: IntOrPercent,
  total: number,
  round: 'up' | 'down',
): number {
  if (value.is === 'count') return value.count
  const share = (value.percent * total) / 100
  return round === 'up' ? Math.ceil(share) : Math.floor(share)
}
