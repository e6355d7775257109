/**
 * Reads the JSON that Drover stores in an annotation or a file. A kubelet can write some of it, so
 * neither the memory that this takes nor the error grows with the number of mistakes.
 */
import type * as z from 'zod'
import { bounded } from '../../base/plain-text.ts'
import { pathText } from '../../base/validation-error.ts'
import { firstMistake, type Mistake } from './first-mistake.ts'

type ParsedJson<T> =
  | { readonly is: 'Ok'; readonly value: T }
  | { readonly is: 'Failed'; readonly error: string }

/** Drover writes up to 8 levels. Unknown keys are written back, which must not overflow the stack. */
const MAX_DEPTH = 32

/** One for every 16 bytes that an annotation can hold. Drover's long lists need more for each. */
const MAX_CONTAINERS = 16_384

const MAX_PATH_LENGTH = 100
const MAX_MESSAGE_LENGTH = 98

export function parseStoredJson<T>(text: string, schema: z.ZodType<T>): ParsedJson<T> {
  const excess = exceededLimit(text)
  if (excess !== undefined) return { is: 'Failed', error: excess }
  let raw: unknown
  try {
    raw = JSON.parse(text)
  } catch {
    return { is: 'Failed', error: 'invalid JSON' }
  }
  const mistake = firstMistake(schema, raw)
  if (mistake !== undefined) return { is: 'Failed', error: mistakeText(mistake) }
  // Only a rule about a whole list or object, such as its length, can still fail.
  const parsed = schema.safeParse(raw)
  if (parsed.success) return { is: 'Ok', value: parsed.data }
  return { is: 'Failed', error: mistakeText(parsed.error.issues[0] as Mistake) }
}

/** @throws SyntaxError that names the first mistake */
export function requireStoredJson<T>(text: string, schema: z.ZodType<T>): T {
  const parsed = parseStoredJson(text, schema)
  if (parsed.is === 'Failed') throw new SyntaxError(parsed.error)
  return parsed.value
}

const mistakeText = ({ path, message }: Mistake): string =>
  `${bounded(pathText(path), MAX_PATH_LENGTH)}: ${bounded(message, MAX_MESSAGE_LENGTH)}`

/** Reads the text, because an object of two bytes takes many times that once it is parsed. */
function exceededLimit(text: string): string | undefined {
  let depth = 0
  let containers = 0
  for (let index = 0; index < text.length; index++) {
    const character = text[index]
    if (character === '"') index = endOfString(text, index)
    if (character === '}' || character === ']') depth--
    if (character !== '{' && character !== '[') continue
    if (++depth > MAX_DEPTH) return `nested more than ${MAX_DEPTH} levels deep`
    if (++containers > MAX_CONTAINERS) return `more than ${MAX_CONTAINERS} objects and lists`
  }
  return undefined
}

function endOfString(text: string, start: number): number {
  let index = start + 1
  while (index < text.length && text[index] !== '"') index += text[index] === '\\' ? 2 : 1
  return index
}
