/**
 * Checks a value against an OpenAPI schema, as the API server does with strict field validation.
 * CEL rules are left to the decoders in src/api/, which have the same rules.
 */
import type { Schema } from '../api/schema/crd-parts.ts'
import type { FieldPath } from '../api/schema/fault.ts'
import { isObject, type Json, type JsonObject } from '../base/json.ts'
import { nearestName } from '../cli/nearest-name.ts'
import { type FileProblem, quotedPathText } from './manifest.ts'

/** The message names the field, and never quotes its value. */
export type ReportProblem = (
  path: FieldPath,
  message: string,
  options?: { readonly severity?: FileProblem['severity']; readonly isKey?: boolean },
) => void

/** Returns the value without its null fields, which `kubectl apply` drops. */
export function checkSchema(
  value: Json,
  schema: Schema,
  path: FieldPath,
  report: ReportProblem,
): Json {
  const fault = typeFault(value, schema) ?? valueFault(value, schema)
  if (fault !== undefined) report(path, `${quotedPathText(path)} ${fault}`)
  if (Array.isArray(value) && schema.items !== undefined) {
    const { items } = schema
    checkUnique(value, schema, path, report)
    return value.map((item: Json, index) => checkSchema(item, items, [...path, index], report))
  }
  const hasFields = schema.properties !== undefined || schema.additionalProperties !== undefined
  return isObject(value) && hasFields ? checkFields(value, schema, path, report) : value
}

function checkFields(
  value: JsonObject,
  schema: Schema,
  path: FieldPath,
  report: ReportProblem,
): Json {
  const { properties = {}, additionalProperties, required = [] } = schema
  const kept: [string, Json][] = []
  const meant = new Set<string | undefined>()
  for (const [key, field = null] of Object.entries(value)) {
    const known = Object.hasOwn(properties, key) ? properties[key] : additionalProperties
    const here = [...path, key]
    if (known === undefined) {
      const nearest = nearestName(key, Object.keys(properties))
      if (field !== null) meant.add(nearest)
      const hint =
        nearest === undefined ? homeOf(key, properties, path) : `. Did you mean ${nearest}?`
      const severity = field === null ? 'warning' : 'error'
      report(here, `unknown field ${quotedPathText(here)}${hint}`, { severity, isKey: true })
    } else if (field !== null) kept.push([key, checkSchema(field, known, here, report)])
  }
  for (const key of required)
    if ((value[key] ?? properties[key]?.default) === undefined && !meant.has(key))
      report([...path, key], `${quotedPathText([...path, key])} is required`)
  if (kept.length < (schema.minProperties ?? 0) && meant.size === 0)
    report(path, `${quotedPathText(path)} must not be empty`)
  return Object.fromEntries(kept)
}

/** Recognizes a field that is indented one level too little. */
function homeOf(key: string, siblings: Readonly<Record<string, Schema>>, path: FieldPath): string {
  const homes = Object.keys(siblings).filter(
    (name) => name !== 'status' && Object.hasOwn(siblings[name]?.properties ?? {}, key),
  )
  const paths = homes.map((name) => quotedPathText([...path, name]))
  return homes.length === 0 ? '' : `. Indent it if it belongs to ${paths.join(' or ')}`
}

function checkUnique(
  list: readonly Json[],
  schema: Schema,
  path: FieldPath,
  report: ReportProblem,
): void {
  const keys = schema['x-kubernetes-list-map-keys']
  if (keys === undefined) return
  const seen = new Set<string>()
  for (const [index, item] of list.entries()) {
    const values = keys.map((key) => (isObject(item) ? item[key] : undefined))
    if (!values.every((value) => typeof value === 'string')) continue
    const identity = JSON.stringify(values)
    const here = [...path, index]
    if (seen.has(identity))
      report(here, `${quotedPathText(here)} has the same ${keys.join(' and ')} as an earlier item`)
    seen.add(identity)
  }
}

const TYPE_NAMES = {
  string: 'a string',
  boolean: 'a boolean',
  integer: 'an integer',
  number: 'a number',
  object: 'a mapping',
  array: 'a list',
  null: 'null',
} as const

function typeOf(value: Json): keyof typeof TYPE_NAMES {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'bigint' || Number.isInteger(value)) return 'integer'
  return typeof value as 'string' | 'boolean' | 'number' | 'object'
}

export const typeName = (value: Json): string => TYPE_NAMES[typeOf(value)]

function typeFault(value: Json, schema: Schema): string | undefined {
  const allowed = (schema.anyOf ?? [schema]).flatMap(({ type }) => type ?? [])
  const actual = typeOf(value)
  if (allowed.length === 0 || allowed.some((type) => type === actual)) return undefined
  if (actual === 'integer' && allowed.includes('number')) return undefined
  const expected = allowed.map((type) => TYPE_NAMES[type]).join(' or ')
  const fault = `must be ${expected}, not ${TYPE_NAMES[actual]}`
  if (typeof value === 'object') return fault
  if (allowed.includes('string')) return `${fault}. Put the value in quotes`
  if (allowed.includes('integer') && typeof value === 'string' && /^-?\d+$/.test(value))
    return `${fault}. Remove the quotes`
  return allowed.includes('boolean') ? `${fault}. Write true or false, without quotes` : fault
}

function valueFault(value: Json, schema: Schema): string | undefined {
  if (Array.isArray(value))
    return rangeFault(value.length, schema.minItems, schema.maxItems, 'have', ' item(s)')
  if (typeof value === 'number' || typeof value === 'bigint') {
    const limit = 2n ** (schema.format === 'int32' ? 31n : 63n)
    const { minimum = -limit, maximum = limit - 1n } = schema
    return rangeFault(value, minimum, maximum, 'be', '')
  }
  if (typeof value !== 'string') return undefined
  if (schema.enum?.includes(value) === false) {
    const nearest = nearestName(value, schema.enum)
    const hint = nearest === undefined ? '' : `. Did you mean ${nearest}?`
    return `must be one of ${schema.enum.join(', ')}${hint}`
  }
  const length = schema.maxLength === undefined ? value.length : Array.from(value).length
  const fault = rangeFault(length, schema.minLength, schema.maxLength, 'have', ' character(s)')
  if (fault !== undefined || schema.pattern === undefined) return fault
  return new RegExp(schema.pattern).test(value) ? undefined : `must match ${schema.pattern}`
}

type Bound = number | bigint | undefined

function rangeFault(value: number | bigint, least: Bound, most: Bound, verb: string, unit: string) {
  if (least !== undefined && value < least) return `must ${verb} at least ${least}${unit}`
  return most !== undefined && value > most ? `must ${verb} at most ${most}${unit}` : undefined
}
