/**
 * Finds one value in JSON without building the others, which can take 50 times their size. The
 * text may be cut off after that value. What is skipped is not validated.
 */
const byteOf = (character: string): number => character.charCodeAt(0)

const QUOTE = byteOf('"')
const BACKSLASH = byteOf('\\')
const COLON = byteOf(':')
const COMMA = byteOf(',')
const SPACE = byteOf(' ')
const OPEN_OBJECT = byteOf('{')
const CLOSE_OBJECT = byteOf('}')
const OPEN_ARRAY = byteOf('[')
const CLOSE_ARRAY = byteOf(']')

/**
 * Returns the JSON of the value, or undefined if it is missing or cut off.
 * @param path names that the JSON spells without escapes
 */
export function jsonMemberAt(json: Buffer, path: readonly string[]): Buffer | undefined {
  let start: number | undefined = 0
  for (const name of path) {
    start = startOfMember(json, start, Buffer.from(`"${name}"`))
    if (start === undefined) return undefined
  }
  const end = nextDelimiter(json, start)
  return end < json.length ? json.subarray(start, end) : undefined
}

export const startsObject = (json: Buffer): boolean => json[0] === OPEN_OBJECT

export const startsString = (json: Buffer): boolean => json[0] === QUOTE

function startOfMember(json: Buffer, object: number, key: Buffer): number | undefined {
  let at = skipSpace(json, object)
  if (json[at] !== OPEN_OBJECT) return undefined
  do {
    const keyStart = skipSpace(json, at + 1)
    const colon = nextDelimiter(json, keyStart)
    if (json[colon] !== COLON) return undefined
    if (key.every((byte, index) => json[keyStart + index] === byte))
      return skipSpace(json, colon + 1)
    at = nextDelimiter(json, colon + 1)
  } while (json[at] === COMMA)
  return undefined
}

/** The position of the colon, comma or bracket that follows the key or value at `start`. */
function nextDelimiter(json: Buffer, start: number): number {
  let depth = 0
  for (let at = start; at < json.length; at++) {
    const byte = json[at]
    if (byte === QUOTE) at = closingQuote(json, at)
    else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) depth++
    else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) depth--
    const separates = depth === 0 && (byte === COMMA || byte === COLON)
    if (separates || depth < 0) return at
  }
  return json.length
}

function closingQuote(json: Buffer, opening: number): number {
  let at = opening + 1
  while (at < json.length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1
  return at
}

function skipSpace(json: Buffer, start: number): number {
  let at = start
  while (at < json.length && json[at]! <= SPACE) at++
  return at
}
