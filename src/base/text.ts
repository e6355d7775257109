/** Small pieces of messages. */

/** Such as `1 node` or `2 nodes`. */
export const plural = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? '' : 's'}`

export const upToFive = (names: readonly string[]): string =>
  names.slice(0, 5).join(', ') + (names.length > 5 ? `, and ${names.length - 5} more` : '')

/** For a value that Go's strconv.ParseBool accepts. */
export const isGoTrue = (value: string): boolean => /^(?:1|t|true)$/i.test(value)
