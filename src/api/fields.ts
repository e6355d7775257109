/**
 * Building blocks for the definition of a RolloutPolicy. A kind of value, such as `duration`, is a
 * function that makes a field from its description: `timeout: duration('How long it may take.', {
 * as: 'timeoutMs' })`. This one entry yields the field's reader, its TypeScript type, its schema in
 * the CRD and its row in docs/policy.md.
 */
import type { LabelSelector } from 'kubernetes-types/meta/v1.d.ts'
import * as z from 'zod'
import { isObject, type Json } from '../base/json.ts'
import { parseDuration } from '../kube/objects/duration.ts'
import { type IntOrPercent, parseIntOrPercent } from '../kube/objects/int-or-percent.ts'
import { labelSelector as selectorSchema } from './crd-container.ts'
import type { Schema } from './crd-parts.ts'

/** A field is optional unless it is required or has a default. */
interface Options {
  readonly required?: true
  /** Written as in a policy. */
  readonly default?: Json
  /**
   * Its name in TypeScript, if that differs. Durations are in milliseconds there, so their names
   * end with `Ms`.
   */
  readonly as?: string
}

interface Value<T> {
  /** The name of the kind in the documentation. */
  readonly kind: string
  /** The description. */
  readonly about: string
  readonly schema: Schema
  readonly read: z.ZodType<T>
  /** The fields of an object, or of the objects in a list. */
  readonly fields?: Fields
}

export type Field<T = unknown, O extends Options = Options> = Value<T> & O
export type Fields = Readonly<Record<string, Field>>
export type Kind<T> = <const O extends Options>(about?: string, options?: O) => Field<T, O>

/** The TypeScript type of a kind or a field. */
export type TypeOf<K> = K extends ((...args: never) => Value<infer T>) | Value<infer T> ? T : never

type Name<K, F> = F extends { readonly as: infer N extends string } ? N : K
type MayMiss<F> = F extends { readonly required: true } | { readonly default: Json }
  ? undefined extends TypeOf<F>
    ? true
    : false
  : true
type Flat<T> = { [K in keyof T]: T[K] } & {}
type Decoded<F extends Fields> = Flat<
  {
    readonly [K in keyof F as MayMiss<F[K]> extends true ? never : Name<K, F[K]>]: TypeOf<F[K]>
  } & {
    readonly [K in keyof F as MayMiss<F[K]> extends true ? Name<K, F[K]> : never]?: Exclude<
      TypeOf<F[K]>,
      undefined
    >
  }
>

/** A condition on several fields of an object. */
interface Rule<T> {
  readonly message: string
  /** The check of the API server, in CEL. */
  readonly cel?: string
  /** The check of the controller, on the values as read. */
  readonly holds?: (value: T) => boolean
}

export type Result<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: string }

const kindOf =
  <T>(kind: string, { type, ...schema }: Schema, read: z.ZodType<T>, fields?: Fields): Kind<T> =>
  <const O extends Options>(about = '', options = {} as O) => ({
    kind,
    about,
    schema: {
      ...(type === undefined ? {} : { type }),
      ...(about === '' ? {} : { description: about }),
      ...schema,
    },
    read,
    ...(fields === undefined ? {} : { fields }),
    ...options,
  })

/**
 * The same kind of value, read further by `parse`. Its error is reported after the path of the
 * field.
 */
export function parsed<I, T>(
  from: Kind<I>,
  parse: (value: I) => Result<T>,
  name?: string,
): Kind<T> {
  const { kind, schema, read, fields } = from()
  const further = read.transform((value, context) => {
    const result = parse(value)
    if (result.ok) return result.value
    context.issues.push({ code: 'custom', message: result.error, input: value })
    return z.NEVER
  })
  return kindOf(name ?? kind, schema, further, fields)
}

export const mapped = <I, T>(from: Kind<I>, to: (value: I) => T): Kind<T> =>
  parsed(from, (value) => ({ ok: true, value: to(value) }))

export const checked = <T>(kind: Kind<T>, holds: (value: T) => boolean, error: string): Kind<T> =>
  parsed(kind, (value) => (holds(value) ? { ok: true, value } : { ok: false, error }))

export const flag = kindOf(
  'true or false',
  { type: 'boolean' },
  z.boolean({ error: 'must be true or false' }),
)
export const number = kindOf('number', { type: 'number' }, z.number({ error: 'must be a number' }))
export const integer = (minimum: number, maximum: number) =>
  kindOf(
    `${minimum} to ${maximum}`,
    { type: 'integer', format: 'int32', minimum, maximum },
    z.int().min(minimum).max(maximum),
  )

export const choice = <const T extends string>(values: readonly T[]): Kind<T> =>
  kindOf(
    values.map((value) => `\`${value}\``).join(', '),
    { type: 'string', enum: values },
    z.enum(values) as unknown as z.ZodType<T>,
  )

const anyText = z.string({
  error: ({ input }) => (input === undefined ? 'is missing' : 'must be text'),
})
/**
 * Only the API server checks a pattern. Add a check or a parser for the controller, with an error
 * that says what to write.
 */
export const textWithin = ({ maxLength = Number.POSITIVE_INFINITY, ...limits }: Schema) =>
  kindOf(
    'text',
    { type: 'string', ...limits, ...(Number.isFinite(maxLength) ? { maxLength } : {}) },
    anyText.max(maxLength, { error: `must be no more than ${maxLength} characters` }),
  )
export const text = textWithin({})
export const notEmpty = (kind: Kind<string>, error = 'must not be empty') =>
  checked(kind, (value) => value !== '', error)

const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$/
export const name = (limits: Schema = {}) =>
  checked(
    textWithin({ pattern: NAME.source, ...limits }),
    (value) => NAME.test(value),
    'must be letters, digits, dashes, dots and underscores',
  )

/** As Go writes durations, without a sign. */
export const DURATION = '^([0-9]+(\\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$'
export function readDuration(value: string): Result<number> {
  const result = parseDuration(value)
  if (!result.ok) return { ok: false, error: `${result.error}; write e.g. 90s, 15m or 1h30m` }
  return result.ns < 0n
    ? { ok: false, error: 'must not be negative' }
    : { ok: true, value: Number(result.ns / 1_000_000n) }
}
export const duration = parsed(textWithin({ pattern: DURATION }), readDuration, 'duration')

const intOrText = (kind: string, limits: Schema, error: string) =>
  kindOf(
    kind,
    {
      anyOf: [{ type: 'integer' }, { type: 'string' }],
      'x-kubernetes-int-or-string': true,
      ...limits,
    },
    z.union([z.string(), z.int()], { error }),
  )
export const textOrNumber = mapped(
  intOrText('text or number', {}, 'must be text or a whole number'),
  String,
)
/** A whole number, or a percentage such as `10%`. */
export const share: Kind<IntOrPercent> = parsed(
  intOrText('share', { pattern: '^[0-9]{1,9}%?$' }, 'must be a whole number or a percentage'),
  parseIntOrPercent,
)

const orMissing = <T extends z.ZodType>(schema: T) =>
  schema.nullish().transform((value) => value ?? undefined)
const term = z.strictObject({
  key: anyText,
  operator: anyText,
  values: orMissing(z.array(anyText)),
})
const selector = z.strictObject({
  matchLabels: orMissing(z.record(z.string(), anyText)),
  matchExpressions: orMissing(z.array(term)),
})
export const labelSelector = mapped(
  kindOf('label selector', selectorSchema(''), selector),
  (value) => value as LabelSelector,
)

/** Server-side apply replaces such a list as a whole. */
export const ATOMIC: Schema = { 'x-kubernetes-list-type': 'atomic' }
export function list<T>(
  item: Kind<T>,
  limits: Schema = {},
  tooMany = `must be no more than ${limits.maxItems}`,
): Kind<readonly T[]> {
  const { kind, schema, read, fields } = item()
  const { minItems = 0, maxItems = Number.POSITIVE_INFINITY } = limits
  return kindOf(
    fields === undefined ? `list of ${kind}` : 'list',
    { type: 'array', items: schema, ...limits },
    z.array(read).min(minItems, { error: 'must not be empty' }).max(maxItems, { error: tooMany }),
    fields,
  )
}

export const differ = (values: readonly unknown[]): boolean =>
  new Set(values).size === values.length

/**
 * Server-side apply merges such a list by the names of its objects. `what` is their plural, for the
 * error.
 */
export const listByName = <T extends { readonly name: string }>(
  what: string,
  item: Kind<T>,
  limits: Schema = {},
): Kind<readonly T[]> =>
  checked(
    list(item, {
      ...limits,
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name'],
    }),
    (items) => differ(items.map((one) => one.name)),
    `two ${what} have the same name`,
  )

export const object = <const F extends Fields>(fields: F, ...rules: readonly Rule<Decoded<F>>[]) =>
  objectOf(fields, rules, {})

/**
 * Lists the required fields of the CRD in this order instead of by name, which keeps its file as it
 * was.
 */
export function inOrder<T>(object: Kind<T>, ...required: readonly string[]): Kind<T> {
  const { kind, schema, read, fields } = object()
  return kindOf(kind, { ...schema, required }, read, fields)
}

/**
 * An object without required fields. If it is missing, all its fields have their defaults. If it is
 * empty, it is refused: the API server drops unknown fields where clients do not validate, and a
 * misspelt limit must not read as no limit.
 */
export function group<const F extends Fields>(fields: F, ...rules: readonly Rule<Decoded<F>>[]) {
  const { kind, schema, read } = objectOf(fields, rules, { minProperties: 1 })()
  const filled = z.preprocess((value, context) => {
    if (
      isObject(value) &&
      Object.values(value).every((field) => field === null || field === undefined)
    )
      context.issues.push({ code: 'custom', message: IS_EMPTY, input: value })
    return value ?? {}
  }, read)
  // Null is read as missing.
  return (about: string) => kindOf(kind, schema, filled, fields)(about, { default: null })
}
const IS_EMPTY =
  'is empty: a field that is not known may have been removed from it by the API server, so check the spelling, or remove the group'

function objectOf<const F extends Fields>(
  fields: F,
  rules: readonly Rule<Decoded<F>>[],
  limits: Schema,
): Kind<Decoded<F>> {
  const entries = Object.entries<Field>(fields)
  const required = entries.flatMap(([key, field]) => (field.required === true ? [key] : []))
  const validations = rules.flatMap(({ cel, message }) =>
    cel === undefined ? [] : [{ rule: cel, message }],
  )
  const schema: Schema = {
    type: 'object',
    properties: Object.fromEntries(entries.map(([key, field]) => [key, field.schema])),
    ...limits,
    ...(required.length === 0 ? {} : { required: required.toSorted() }),
    ...(validations.length === 0 ? {} : { 'x-kubernetes-validations': validations }),
  }
  // Null stands for missing, as everywhere in the API.
  const shape = entries.map(
    ([key, field]) => [key, field.required === true ? field.read : field.read.nullish()] as const,
  )
  // Read on first use, to keep the start of the controller short.
  let defaults: Readonly<Record<string, unknown>> | undefined
  const read = z.strictObject(Object.fromEntries(shape)).transform((given, context) => {
    defaults ??= Object.fromEntries(
      entries.flatMap(([key, field]) =>
        field.default === undefined ? [] : [[key, field.read.parse(field.default)]],
      ),
    )
    const decoded: Record<string, unknown> = {}
    for (const [key, { as = key }] of entries) {
      const value = given[key] ?? defaults[key]
      if (value !== undefined) decoded[as] = value
    }
    for (const { holds, message } of rules)
      if (holds?.(decoded as Decoded<F>) === false)
        context.issues.push({ code: 'custom', message, input: given })
    return decoded as Decoded<F>
  })
  return kindOf('fields', schema, read, fields)
}
