/**
 * Decodes Plans from the API server's JSON. Each is decoded separately, so an invalid Plan does not
 * stop the others.
 */
import * as z from 'zod'
import { isObject, type Json, type JsonObject } from '../../base/json.ts'
import { describeValidationError } from '../../base/validation-error.ts'
import { ANNOTATION_DIGEST } from '../names.ts'
import type { Plan, PlanMetadata, PlanSpec } from './plan.ts'
import { planMetadataSchema, planSpecSchema } from './plan-schema.ts'
import {
  ADDED_STATUS_FIELDS,
  type PlanCondition,
  type PlanStatus,
  planStatusSchema,
  sucStatusSchema,
} from './status.ts'

export type DecodedPlan =
  | { readonly is: 'Ok'; readonly plan: Plan }
  | {
      readonly is: 'Failed'
      readonly name: string
      readonly namespace: string
      readonly error: string
    }

const planSchema = z.object({
  metadata: planMetadataSchema,
  spec: planSpecSchema,
  status: planStatusSchema.nullish(),
})

/**
 * Never throws. The error names each invalid field, e.g. `spec.postCompleteDelay: time: invalid
 * duration "soon"`. As with SUC's types, unknown fields are dropped and zero values count as
 * missing. Values that are only too large for SUC's types (`drain.timeout` beyond 32 bits) are
 * accepted.
 */
export function decodePlan(raw: Json): DecodedPlan {
  const result = planSchema.safeParse(raw)
  if (!result.success)
    return { is: 'Failed', ...nameOf(raw), error: describeValidationError(result.error) }
  const { metadata, spec, status } = result.data
  const plan: Plan = {
    metadata: toMetadata(metadata),
    // The schema's output is a PlanSpec, except for `undefined` members and integers beyond 2^53,
    // which are converted here.
    spec: withNumbers(compact(spec as Json)) as unknown as PlanSpec,
    status: toStatus(status ?? {}),
  }
  const wantsDigest = (plan.metadata.annotations[ANNOTATION_DIGEST] ?? '') !== ''
  return {
    is: 'Ok',
    plan: wantsDigest
      ? { ...plan, encoded: encode(raw as JsonObject, compact(spec as Json)) }
      : plan,
  }
}

/** Returns the whole object as SUC would encode it. */
function encode(raw: JsonObject, spec: Json): JsonObject {
  const { apiVersion, kind, metadata, status } = raw
  return {
    ...(apiVersion ? { apiVersion } : {}),
    ...(kind ? { kind } : {}),
    metadata: encodeMetadata((metadata ?? {}) as JsonObject),
    spec,
    status: compact(sucStatusSchema.parse(status ?? {}) as Json),
  }
}

/** All fields of ObjectMeta. Each is omitted when empty. */
const OBJECT_META = (
  'name generateName namespace selfLink uid resourceVersion generation creationTimestamp ' +
  'deletionTimestamp deletionGracePeriodSeconds labels annotations ownerReferences finalizers ' +
  'managedFields'
).split(' ')

function encodeMetadata(metadata: JsonObject): JsonObject {
  const entries = OBJECT_META.map((key) => [key, metadata[key]] as const)
  return Object.fromEntries(
    entries.filter(
      ([key, value]) => !isEmpty(value) || (key === 'deletionGracePeriodSeconds' && value === 0),
    ),
  )
}

function isEmpty(value: Json | undefined): boolean {
  if (value === undefined || value === null || value === '' || value === 0) return true
  return typeof value === 'object' && Object.keys(value).length === 0
}

function toMetadata(metadata: z.output<typeof planMetadataSchema>): PlanMetadata {
  const { creationTimestamp, deletionTimestamp, labels, annotations, ...plain } = metadata
  return {
    ...plain,
    ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
    ...(deletionTimestamp === undefined ? {} : { deletionTimestamp }),
    labels: labels ?? {},
    annotations: annotations ?? {},
  }
}

function toStatus(status: z.output<typeof planStatusSchema>): PlanStatus {
  const { conditions, latestVersion, latestHash, applying } = status
  const added = Object.fromEntries(ADDED_STATUS_FIELDS.map((field) => [field, status[field]]))
  return {
    conditions: (conditions ?? []).map((condition) =>
      toCondition(compact(condition as Json) as unknown as PlanCondition),
    ),
    latestVersion: latestVersion ?? '',
    latestHash: latestHash ?? '',
    applying: applying ?? [],
    // The schema's output has the types of a PlanStatus, except for `undefined` members.
    ...(compact(added as Json) as Partial<PlanStatus>),
  }
}

/** Any status other than the three known ones is read as Unknown. */
function toCondition(condition: PlanCondition): PlanCondition {
  return condition.status === 'True' || condition.status === 'False'
    ? condition
    : { ...condition, status: 'Unknown' }
}

/** Removes members that are undefined. */
function compact(value: Json): Json {
  if (Array.isArray(value)) return value.map(compact)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, member]) =>
      member === undefined ? [] : [[key, compact(member as Json)] as const],
    ),
  )
}

/**
 * Replaces integers beyond 2^53 by the nearest number, which is exact enough except for a digest.
 * The drain timeout stays exact.
 */
function withNumbers(value: Json, key = ''): Json {
  if (typeof value === 'bigint') return key === 'timeout' ? value : Number(value)
  if (Array.isArray(value)) return value.map((element) => withNumbers(element))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, withNumbers(member as Json, name)]),
  )
}

function nameOf(raw: Json): { readonly name: string; readonly namespace: string } {
  const metadata = member(raw, 'metadata')
  const [name, namespace] = [member(metadata, 'name'), member(metadata, 'namespace')]
  return {
    name: typeof name === 'string' ? name : '',
    namespace: typeof namespace === 'string' ? namespace : '',
  }
}

function member(value: Json | undefined, key: string): Json | undefined {
  return isObject(value) ? value[key] : undefined
}
