/**
 * Reads a RolloutPolicy from the API server's JSON. Unlike a Plan, a policy with an unknown field
 * is rejected and blocks its Plans, because the field might have been a safety limit.
 */
import * as z from 'zod'
import { isObject, type Json, type JsonObject } from '../../base/json.ts'
import { describeValidationError } from '../../base/validation-error.ts'
import { ANNOTATION_TEST_NOTIFICATION } from '../names.ts'
import {
  PLAN_SELECTION,
  type PlanSelection,
  POLICY_SPEC,
  type PolicyMetadata,
  type PolicyView,
} from './policy.ts'

const metadataSchema = z.object({
  name: z.string(),
  namespace: z.string().default(''),
  uid: z.string().default(''),
  resourceVersion: z.string().default(''),
  generation: z.number().default(0),
})

/** The request is copied into the status and the message, so its length is limited. */
const testRequestSchema = z
  .object({ annotations: z.object({ [ANNOTATION_TEST_NOTIFICATION]: z.string().min(1) }) })
  .transform(({ annotations }) => ({
    testRequest: Array.from(annotations[ANNOTATION_TEST_NOTIFICATION]).slice(0, 100).join(''),
  }))

const notificationTestSchema = z.object({
  request: z.string(),
  webhooks: z.array(
    z.object({
      field: z.string(),
      format: z.string(),
      result: z.enum(['Accepted', 'Refused', 'Failed']),
      message: z.string(),
    }),
  ),
})

/** Fields that cannot be read count as missing and are written again. */
const statusSchema = z
  .object({
    observedGeneration: z.number().catch(-1),
    plans: z.array(z.string()).catch([]),
    conditions: z
      .array(
        z.object({
          type: z.string(),
          status: z.string(),
          reason: z.string(),
          message: z.string(),
          lastTransitionTime: z.string(),
        }),
      )
      .catch([]),
    notificationTest: notificationTestSchema.optional().catch(undefined),
  })
  .catch({ observedGeneration: -1, plans: [], conditions: [] })

/** Never throws. Returns undefined for anything but an object with a name. */
export function decodePolicy(raw: Json): PolicyView | undefined {
  const { metadata: rawMetadata, spec: rawSpec, status: rawStatus } = (raw ?? {}) as JsonObject
  const metadata = metadataSchema.safeParse(rawMetadata)
  if (!metadata.success) return undefined
  const status = statusSchema.parse(rawStatus ?? {})
  const known: PolicyMetadata = metadata.data
  const result = POLICY_SPEC.read.safeParse(rawSpec ?? {})
  if (result.success)
    return {
      is: 'Ok',
      policy: { metadata: known, spec: result.data, writtenFields: fieldsOf(rawSpec) },
      status,
      ...testRequestSchema.safeParse(rawMetadata).data,
    }
  return {
    is: 'Failed',
    metadata: known,
    status,
    error: describeValidationError(result.error, 'spec'),
    selects: selectsOf(rawSpec),
  }
}

const fieldsOf = (spec: Json | undefined): readonly string[] =>
  isObject(spec) ? Object.keys(spec).filter((field) => spec[field] !== null) : []

function selectsOf(spec: Json | undefined): PlanSelection | undefined {
  if (!isObject(spec)) return undefined
  const { planNames, planSelector } = spec
  return PLAN_SELECTION.read.safeParse({ planNames, planSelector }).data
}
