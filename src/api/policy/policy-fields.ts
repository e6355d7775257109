/**
 * Building blocks for the definition of a RolloutPolicy. A kind of value, such as `duration`, is a
 * function that creates a field from its description and options. That one definition yields the
 * field's decoder, its TypeScript type, its schema in the CRD and its row in
 * docs/reference/policy-fields.md.
 */
import * as z from 'zod'
import { isObject, type Json } from '../../base/json.ts'
import { parseDuration, parseDurationWithDays } from '../../kube/objects/duration.ts'
import { type IntOrPercent, parseIntOrPercent } from '../../kube/objects/int-or-percent.ts'
import type { LabelSelector } from '../../kube/objects/types.ts'
import { labelSelector as selectorSchema } from '../plan/crd-container.ts'
import type { Schema } from '../schema/crd-parts.ts'

/** A field is optional unless it is required or has a default. */
interface Options {
  readonly required?: true
  /** In the form that a user would write in a policy. */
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
  readonly description: string
  readonly schema: Schema
  readonly read: z.ZodType<T>
  /** The fields of an object, or of the objects in a list. */
  readonly fields?: PolicyFields
}

export type Field<T = unknown, O extends Options = Options> = Value<T> & O
export type PolicyFields = Readonly<Record<string, Field>>
export type FieldKind<T> = <const O extends Options>(
  description?: string,
  options?: O,
) => Field<T, O>

/** The TypeScript type of a kind or a field. */
export type TypeOf<K> = K extends ((...args: never) => Value<infer T>) | Value<infer T> ? T : never

type Name<K, F> = F extends { readonly as: infer N extends string } ? N : K
type IsOptional<F> = F extends { readonly required: true } | { readonly default: Json }
  ? undefined extends TypeOf<F>
    ? true
    : false
  : true
type Flat<T> = { [K in keyof T]: T[K] } & {}
type Decoded<F extends PolicyFields> = Flat<
  {
    readonly [K in keyof F as IsOptional<F[K]> extends true ? never : Name<K, F[K]>]: TypeOf<F[K]>
  } & {
    readonly [K in keyof F as IsOptional<F[K]> extends true ? Name<K, F[K]> : never]?: Exclude<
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
  /** The check of the controller, on the decoded values. */
  readonly isValid?: (value: T) => boolean
}

export type DecodeResult<T> =
  | { readonly is: 'Ok'; readonly value: T }
  | { readonly is: 'Failed'; readonly error: string }

const defineKind =
  <T>(
    kind: string,
    { type, ...schema }: Schema,
    read: z.ZodType<T>,
    fields?: PolicyFields,
  ): FieldKind<T> =>
  <const O extends Options>(description = '', options = {} as O) => ({
    kind,
    description,
    schema: {
      ...(type === undefined ? {} : { type }),
      ...(description === '' ? {} : { description }),
      ...schema,
    },
    read,
    ...(fields === undefined ? {} : { fields }),
    ...options,
  })

/**
 * Derives a kind whose values are also converted by `parse`. A parse error is reported after the
 * path of the field.
 */
export function parsed<I, T>(
  from: FieldKind<I>,
  parse: (value: I) => DecodeResult<T>,
  name?: string,
): FieldKind<T> {
  const { kind, schema, read, fields } = from()
  const decoder = read.transform((value, context) => {
    const result = parse(value)
    if (result.is === 'Ok') return result.value
    context.issues.push({ code: 'custom', message: result.error, input: value })
    return z.NEVER
  })
  return defineKind(name ?? kind, schema, decoder, fields)
}

export const mapped = <I, T>(from: FieldKind<I>, to: (value: I) => T): FieldKind<T> =>
  parsed(from, (value) => ({ is: 'Ok', value: to(value) }))

export const checked = <T>(
  kind: FieldKind<T>,
  isValid: (value: T) => boolean,
  error: string,
): FieldKind<T> =>
  parsed(kind, (value) => (isValid(value) ? { is: 'Ok', value } : { is: 'Failed', error }))

export const flag = defineKind(
  'boolean',
  { type: 'boolean' },
  z.boolean({ error: 'must be true or false' }),
)
export const number = defineKind(
  'number',
  { type: 'number' },
  z.number({ error: 'must be a number' }),
)
export const integer = (minimum: number, maximum: number) =>
  defineKind(
    `${minimum} to ${maximum}`,
    { type: 'integer', format: 'int32', minimum, maximum },
    z.int().min(minimum).max(maximum),
  )

export const choice = <const T extends string>(values: readonly T[]): FieldKind<T> =>
  defineKind(
    values.map((value) => `\`${value}\``).join(', '),
    { type: 'string', enum: values },
    z.enum(values) as unknown as z.ZodType<T>,
  )

const anyText = z.string({
  error: ({ input }) => (input === undefined ? 'is required' : 'must be a string'),
})
/**
 * Only the API server checks a pattern. Add a check or a parser for the controller, with an error
 * that says what to write.
 */
export const textWithin = ({ maxLength = Number.POSITIVE_INFINITY, ...limits }: Schema) =>
  defineKind(
    'string',
    { type: 'string', ...limits, ...(Number.isFinite(maxLength) ? { maxLength } : {}) },
    anyText.max(maxLength, { error: `must be no more than ${maxLength} characters` }),
  )
export const text = textWithin({})
export const notEmpty = (kind: FieldKind<string>, error = 'must not be empty') =>
  checked(kind, (value) => value !== '', error)

const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$/
export const name = (limits: Schema = {}) =>
  checked(
    textWithin({ pattern: NAME.source, ...limits }),
    (value) => NAME.test(value),
    'must consist of letters, digits, "-", "_" or ".", and start and end with a letter or digit',
  )

/** A Go duration without a sign. */
export const GO_DURATION = '^([0-9]+(\\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$'
/** The same, with days. */
export const DURATION = GO_DURATION.replace('|h)', '|h|d)')
export function readDuration(value: string, parse = parseDurationWithDays): DecodeResult<number> {
  const result = parse(value)
  if (result.is === 'Failed')
    return { is: 'Failed', error: `${result.error}; use a duration such as 90s, 15m or 1h30m` }
  return result.ns < 0n
    ? { is: 'Failed', error: 'must not be negative' }
    : { is: 'Ok', value: Number(result.ns / 1_000_000n) }
}
export const duration = parsed(textWithin({ pattern: DURATION }), readDuration, 'duration')
/** For a field in a CEL rule, which the API server evaluates with Go's parser. */
export const goDuration = parsed(
  textWithin({ pattern: GO_DURATION }),
  (value) => readDuration(value, parseDuration),
  'duration',
)

const intOrText = (kind: string, limits: Schema, error: string) =>
  defineKind(
    kind,
    {
      anyOf: [{ type: 'integer' }, { type: 'string' }],
      'x-kubernetes-int-or-string': true,
      ...limits,
    },
    z.union([z.string(), z.int()], { error }),
  )
export const textOrNumber = mapped(
  intOrText('string or integer', {}, 'must be a string or an integer'),
  String,
)
/** An integer, or a percentage such as `10%`. */
export const intOrPercent: FieldKind<IntOrPercent> = parsed(
  intOrText(
    'integer or percentage',
    { pattern: '^[0-9]{1,9}%?$' },
    'must be an integer or a percentage',
  ),
  parseIntOrPercent,
)

const nullAsUndefined = <T extends z.ZodType>(schema: T) =>
  schema.nullish().transform((value) => value ?? undefined)
const term = z.strictObject({
  key: anyText,
  operator: anyText,
  values: nullAsUndefined(z.array(anyText)),
})
const selector = z.strictObject({
  matchLabels: nullAsUndefined(z.record(z.string(), anyText)),
  matchExpressions: nullAsUndefined(z.array(term)),
})
export const labelSelector = mapped(
  defineKind('label selector', selectorSchema(''), selector),
  (value) => value as LabelSelector,
)

/** Server-side apply replaces such a list as a whole. */
export const ATOMIC: Schema = { 'x-kubernetes-list-type': 'atomic' }
export function list<T>(item: FieldKind<T>, limits: Schema = {}): FieldKind<readonly T[]> {
  const { kind, schema, read, fields } = item()
  const { minItems = 0, maxItems = Number.POSITIVE_INFINITY } = limits
  const tooMany = `must have at most ${maxItems} items`
  return defineKind(
    fields === undefined ? `list of ${kind}` : 'list',
    { type: 'array', items: schema, ...limits },
    z.array(read).min(minItems, { error: 'must not be empty' }).max(maxItems, { error: tooMany }),
    fields,
  )
}

export const areUnique = (values: readonly unknown[]): boolean =>
  new Set(values).size === values.length

/**
 * Server-side apply merges such a list by the names of its items. `noun` names an item in the error
 * message.
 */
export const listByName = <T extends { readonly name: string }>(
  noun: string,
  item: FieldKind<T>,
  limits: Schema = {},
): FieldKind<readonly T[]> =>
  checked(
    list(item, {
      ...limits,
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name'],
    }),
    (items) => areUnique(items.map((entry) => entry.name)),
    `${noun} names must be unique`,
  )

export const object = <const F extends PolicyFields>(
  fields: F,
  ...rules: readonly Rule<Decoded<F>>[]
) => objectOf(fields, rules, {})

/**
 * Lists the required fields in this order instead of alphabetically, as the released CRD does.
 */
export function withRequiredOrder<T>(
  object: FieldKind<T>,
  ...required: readonly string[]
): FieldKind<T> {
  const { kind, schema, read, fields } = object()
  return defineKind(kind, { ...schema, required }, read, fields)
}

/**
 * An object without required fields. If it is missing, all its fields have their defaults. If it is
 * empty, it is rejected: the API server drops unknown fields when a client skips validation, and a
 * misspelled limit must not be mistaken for no limit.
 */
export function group<const F extends PolicyFields>(
  fields: F,
  ...rules: readonly Rule<Decoded<F>>[]
) {
  const { kind, schema, read } = objectOf(fields, rules, { minProperties: 1 })()
  const filled = z.preprocess((value, context) => {
    if (
      isObject(value) &&
      Object.values(value).every((field) => field === null || field === undefined)
    )
      context.issues.push({ code: 'custom', message: EMPTY_GROUP_ERROR, input: value })
    return value ?? {}
  }, read)
  // Null is read as missing.
  return (description: string) =>
    defineKind(kind, schema, filled, fields)(description, { default: null })
}
const EMPTY_GROUP_ERROR =
  'must not be empty; set at least one field in this section, or remove the section ' +
  '(check for misspelled fields, which the API server drops)'

function objectOf<const F extends PolicyFields>(
  fields: F,
  rules: readonly Rule<Decoded<F>>[],
  limits: Schema,
): FieldKind<Decoded<F>> {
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
  // Null means unset, as everywhere in the Kubernetes API.
  const shape = entries.map(
    ([key, field]) => [key, field.required === true ? field.read : field.read.nullish()] as const,
  )
  // Decoded on first use, so that the controller starts quickly.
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
    for (const { isValid, message } of rules)
      if (isValid?.(decoded as Decoded<F>) === false)
        context.issues.push({ code: 'custom', message, input: given })
    return decoded as Decoded<F>
  })
  return defineKind('object', schema, read, fields)
}
