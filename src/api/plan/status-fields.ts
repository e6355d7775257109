/**
 * Building blocks for the definition of a Plan's status. Each function creates a field, which
 * yields its decoder, its TypeScript type and its schema in the CRD. Unlike a policy, a status is
 * decoded as SUC does it: unknown fields are dropped, and empty values count as missing.
 */
import * as z from 'zod'
import * as crd from '../schema/crd-parts.ts'
import * as decode from './plan-schema.ts'

interface Field<T = unknown, Presence = 'Required' | 'Optional'> {
  readonly presence: Presence
  readonly schema: crd.Schema
  readonly read: z.ZodType<T | undefined>
}

type Fields = Readonly<Record<string, Field>>
type TypeOf<F extends Field> = Exclude<z.output<F['read']>, undefined>
type Flat<T> = { [K in keyof T]: T[K] } & {}

/** The type of an object with these fields, once `decodePlan` has removed undefined members. */
export type Decoded<F extends Fields> = Flat<
  { readonly [K in keyof F as F[K]['presence'] extends 'Required' ? K : never]: TypeOf<F[K]> } & {
    readonly [K in keyof F as F[K]['presence'] extends 'Optional' ? K : never]?: TypeOf<F[K]>
  }
>

function required<T>(schema: crd.Schema, read: z.ZodType<T>): Field<T, 'Required'> {
  return { presence: 'Required', schema, read }
}

function optional<T>(schema: crd.Schema, read: z.ZodType<T | undefined>): Field<T, 'Optional'> {
  return { presence: 'Optional', schema, read }
}

export const textField = (description: string): Field<string, 'Optional'> =>
  optional(crd.text(description), decode.omitText)

export const requiredText = (description: string): Field<string, 'Required'> =>
  required(crd.text(description), decode.presentText)

/** The API server requires it, but the decoder reads a missing one as empty. */
export const textOrEmpty = (description: string): Field<string, 'Required'> =>
  required(crd.text(description), decode.keptText)

export const flagField = (description: string): Field<boolean, 'Optional'> =>
  optional(crd.trueOrFalse(description), decode.omitFlag)

export const integerField = (description: string): Field<number, 'Optional'> =>
  optional(crd.integer(description, 'int64'), decode.pointer(z.int()))

export const requiredCount = (description: string): Field<number, 'Required'> =>
  required(crd.integer(description), z.int().nonnegative())

export const textList = (description: string): Field<readonly string[], 'Optional'> =>
  optional(crd.list(description, crd.text()), decode.omitList(decode.keptText))

export function objectField<F extends Fields>(
  description: string,
  fields: F,
): Field<Decoded<F>, 'Optional'> {
  return optional(schemaOf(description, fields), decode.pointer(decoderOf(fields)))
}

/** A list of objects, which server-side apply replaces as a whole. */
export function listField<F extends Fields>(
  description: string,
  fields: F,
): Field<readonly Decoded<F>[], 'Optional'> {
  const schema = crd.atomicList(description, schemaOf('', fields))
  return optional(schema, decode.omitList(decoderOf(fields)))
}

/** A list of objects, which server-side apply merges by `type`. A null item is an empty one. */
export function listByType<F extends Fields>(
  description: string,
  fields: F,
  order: CrdOrder<F>,
): Field<readonly Decoded<F>[], 'Optional'> {
  const schema = crd.list(description, schemaOf('', fields, order), {
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['type'],
  })
  const item: z.ZodType = decode.element(mapFields(fields, ({ read }) => read))
  return optional(schema, decode.omitList(item as z.ZodType<Decoded<F>>))
}

export function missingIfInvalid<F extends Record<string, Field<unknown, 'Optional'>>>(
  fields: F,
): F {
  return mapFields(fields, (field): Field => ({ ...field, read: field.read.catch(undefined) })) as F
}

/** Where the released CRD lists fields in another order than the decoder. */
interface CrdOrder<F> {
  readonly last?: readonly (keyof F & string)[]
  readonly required?: readonly (keyof F & string)[]
}

export function schemaOf<F extends Fields>(
  description: string,
  fields: F,
  order: CrdOrder<F> = {},
): crd.Schema {
  const last: readonly string[] = order.last ?? []
  const entries = Object.entries(fields).toSorted(([a], [b]) => last.indexOf(a) - last.indexOf(b))
  const properties = Object.fromEntries(entries.map(([name, { schema }]) => [name, schema]))
  const requiredNames =
    order.required ??
    entries.filter(([, { presence }]) => presence === 'Required').map(([name]) => name)
  return crd.object(
    description,
    properties,
    requiredNames.length === 0 ? {} : { required: requiredNames },
  )
}

export function decoderOf<F extends Fields>(fields: F): z.ZodType<Decoded<F>> {
  const decoder: z.ZodType = decode.struct(mapFields(fields, ({ read }) => read))
  return decoder as z.ZodType<Decoded<F>>
}

function mapFields<T>(fields: Fields, to: (field: Field) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, to(field)]))
}
