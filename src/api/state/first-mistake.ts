/**
 * Checks a value piece by piece, and stops at the first mistake. Zod collects them all, at about a
 * kilobyte each. Its own early exit covers neither records nor checks such as `regex`.
 */
import * as z from 'zod'

export interface Mistake {
  readonly path: readonly PropertyKey[]
  readonly message: string
}

type Schema = z.core.$ZodType
type Members = Readonly<Record<string, unknown>>

const hasMembers = (value: unknown): value is Members =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Leaves out the rules about a whole list or object, such as its length. */
export function firstMistake(schema: Schema, value: unknown): Mistake | undefined {
  if (schema instanceof z.ZodOptional)
    return value === undefined ? undefined : firstMistake(schema.unwrap(), value)
  if (Array.isArray(value) && schema instanceof z.ZodArray)
    return firstAmong(value.keys(), (index) => firstMistake(schema.element, value[index]))
  if (hasMembers(value) && schema instanceof z.ZodObject) return inObject(schema, value)
  if (hasMembers(value) && schema instanceof z.ZodRecord) return inRecord(schema, value)
  if (typeof value === 'object' && schema instanceof z.ZodUnion) return inUnion(schema, value)
  return z.safeParse(schema, value).error?.issues[0]
}

function firstAmong<Key extends PropertyKey>(
  keys: Iterable<Key>,
  check: (key: Key) => Mistake | undefined,
): Mistake | undefined {
  for (const key of keys) {
    const mistake = check(key)
    if (mistake !== undefined) return { path: [key, ...mistake.path], message: mistake.message }
  }
  return undefined
}

const inObject = ({ shape }: z.ZodObject, value: Members): Mistake | undefined =>
  firstAmong(Object.keys(shape), (key) => firstMistake(shape[key] as Schema, value[key]))

const inRecord = ({ keyType, valueType }: z.ZodRecord, value: Members): Mistake | undefined =>
  firstAmong(
    Object.keys(value),
    (key) => firstMistake(keyType, key) ?? firstMistake(valueType, value[key]),
  )

/** If no form fits, this names the mistake in the one that the discriminator selects, or the first. */
function inUnion(schema: z.ZodUnion, value: unknown): Mistake | undefined {
  const mistakes: Mistake[] = []
  for (const option of schema.options) {
    const mistake = firstMistake(option, value)
    if (mistake === undefined) return undefined
    mistakes.push(mistake)
  }
  if (!(schema instanceof z.ZodDiscriminatedUnion)) return mistakes[0]
  return mistakes.find(({ path }) => path[0] !== schema.def.discriminator) ?? mistakes[0]
}
