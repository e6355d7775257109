/** JSON as the API server sends it. Integers beyond 2^53 are bigint, so that none is rounded. */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly Json[]
  | { readonly [key: string]: Json | undefined }
export type JsonObject = { readonly [key: string]: Json | undefined }

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * Detects a possible integer of 16 digits or more. False positives are rare; the hexadecimal
 * digests in image lists do not match. V8 skips ahead to digits that are written out, which is
 * seven times faster.
 */
const LONG_NUMBER = /\d\d\d\d\d\d\d\d(?<=(?:^|[:,[\s])-?\d{8})\d{8,}(?:[,}\]\s]|$)/

/**
 * Matches JSON strings, which are skipped, and numbers. A number with a fraction or exponent is
 * matched whole, so that it stays unchanged.
 */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g
const INTEGER = /^-?\d{16,}$/

/**
 * First character of a string that replaces an integer (followed by `i`) or
 * escapes a string that begins with this character itself (followed by `s`).
 */
const MARK = '\uE000'

/**
 * Like `JSON.parse`, but integers that a double cannot hold become bigint. Throws a SyntaxError.
 */
export function parseJson(text: string): Json {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text) as Json
  let found = false
  const marked = text.replace(TOKENS, (token) => {
    if (token.startsWith('"'))
      return token.startsWith(`"${MARK}`) || token.startsWith('"\\u')
        ? `"${MARK}s${token.slice(1)}`
        : token
    if (!INTEGER.test(token) || Number.isSafeInteger(Number(token))) return token
    found = true
    return `"${MARK}i${token}"`
  })
  return found ? unmark(JSON.parse(marked) as Json) : (JSON.parse(text) as Json)
}

function unmark(value: Json): Json {
  if (typeof value === 'string')
    return value.startsWith(`${MARK}i`) ? BigInt(value.slice(2)) : plain(value)
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(unmark)
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [
      plain(key),
      member === undefined ? member : unmark(member),
    ]),
  )
}

const plain = (text: string): string => (text.startsWith(`${MARK}s`) ? text.slice(2) : text)

/** Like `JSON.stringify`, but writes a bigint as an integer. */
export function stringifyJson(value: Json): string {
  try {
    return JSON.stringify(value)
  } catch (error) {
    // Of the values of this type, JSON.stringify refuses only a bigint. Searching for one first
    // would slow down every call.
    if (!(error instanceof TypeError)) throw error
    return write(value)
  }
}

function write(value: Json): string {
  if (typeof value === 'bigint') return value.toString()
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(write).join(',')}]`
  const members: string[] = []
  for (const [key, member] of Object.entries(value)) {
    if (member !== undefined) members.push(`${JSON.stringify(key)}:${write(member)}`)
  }
  return `{${members.join(',')}}`
}
