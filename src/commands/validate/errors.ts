/**
 * Finds what the controller or a CEL rule would refuse in one Plan or RolloutPolicy. The reader
 * checks the schema and the metadata.
 */
import type * as z from 'zod'
import { ANNOTATION_IN_PLACE, ANNOTATION_PATH, ANNOTATION_ROLLBACK } from '../../api/names.ts'
import { decodePlan } from '../../api/plan/decode-plan.ts'
import type { Plan, PlanSpec } from '../../api/plan/plan.ts'
import { planSpecSchema } from '../../api/plan/plan-schema.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import { isWebURL } from '../../api/policy/notify.ts'
import { POLICY_SPEC } from '../../api/policy/policy.ts'
import { type Fault, faultAt, type FieldPath, selectorFaults } from '../../api/schema/fault.ts'
import { suggestInstant } from '../../api/schema/suggest-schedule.ts'
import { inPlaceError } from '../../api/state/in-place.ts'
import { rollbackRequestError } from '../../api/state/rollback-request.ts'
import { pathError } from '../../api/state/upgrade-path.ts'
import { cachedByObject } from '../../base/cached.ts'
import { isObject, type Json, type JsonObject, stringifyJson } from '../../base/json.ts'
import { selectorError } from '../../rollout/public/decisions.ts'
import { policyFaults, windowFaults } from '../../rollout/public/policies.ts'
import { checkChannelURL } from '../../suc/channel.ts'
import { drainTimeoutMs } from '../../suc/drain.ts'
import { specFaults } from '../../suc/validate.ts'
import type { Manifest } from '../../user-files/manifest.ts'
import { isPlaceholder, unchecked, type ValidationFinding, withCode } from './finding.ts'
import { formFor, valueAt } from './forms.ts'
import { distributionOfImage } from './targets.ts'

export function errorsIn(manifest: Manifest): readonly ValidationFinding[] {
  const { type, object } = manifest
  const errors =
    type === 'Plan'
      ? [
          ...withCode('PlanInvalid', planFaults(manifest)),
          ...withCode('VersionUnresolved', targetFaults(object)),
        ]
      : withCode('PolicyUnreadable', [...policySpecFaults(object), ...timestampFaults(object)])
  return errors.map((error) =>
    hasVariable(object, error.path)
      ? unchecked(error.path)
      : { ...error, fix: error.fix ?? formFor(manifest, error.path) },
  )
}

/** The errors of a selector do not lead to the value that causes them. */
function hasVariable(object: JsonObject, path: FieldPath): boolean {
  const value = valueAt(object, path) ?? null
  const isSelector = path.some((key) => String(key).endsWith('Selector'))
  return isPlaceholder(isSelector ? stringifyJson(value) : value)
}

const issueFaults = (error: z.ZodError | undefined): readonly Fault[] =>
  (error?.issues ?? [])
    // The reader reports unknown fields.
    .filter(({ code }) => code !== 'unrecognized_keys')
    .map(({ path, message }) => faultAt(['spec', ...(path as FieldPath)], message))

/** The API server ignores the status of an object that is applied. */
export const planIn = cachedByObject(({ object: { metadata, spec } }: Manifest) =>
  decodePlan({ metadata, spec }),
)

function planFaults(manifest: Manifest): readonly Fault[] {
  const [{ object }, decoded] = [manifest, planIn(manifest)]
  const spec = decoded.is === 'Ok' ? decoded.plan.spec : readableFields(object['spec'])
  const timeout = drainTimeoutMs(spec.drain ?? {})
  const selector = selectorFaults(['spec', 'nodeSelector'], spec.nodeSelector)
  return [
    ...(decoded.is === 'Ok' ? [] : issueFaults(planSpecSchema.safeParse(object['spec']).error)),
    ...specFaults(spec),
    ...selector,
    ...(decoded.is === 'Ok' && selector.length === 0 ? nameFaults(decoded.plan) : []),
    ...(decoded.is === 'Ok' ? annotationFaults(decoded.plan) : []),
    ...(timeout.is === 'Ok'
      ? []
      : [{ path: ['spec', 'drain', 'timeout'], message: timeout.error }]),
  ]
}

/** Decodes each field of the spec alone, so that one error does not hide those in other fields. */
function readableFields(spec: Json | undefined): Partial<PlanSpec> {
  return Object.fromEntries(
    Object.entries(planSpecSchema.shape).map(([key, field]) => [
      key,
      field.safeParse(valueAt(spec, [key])).data,
    ]),
  )
}

function annotationFaults(plan: Plan): readonly Fault[] {
  const errors = {
    [ANNOTATION_ROLLBACK]: rollbackRequestError(plan),
    [ANNOTATION_PATH]: pathError(plan),
    [ANNOTATION_IN_PLACE]: inPlaceError(plan),
  }
  return Object.entries(errors).flatMap(([key, message]) =>
    message === undefined ? [] : { path: ['metadata', 'annotations', key], message },
  )
}

function nameFaults(plan: Plan): readonly Fault[] {
  const error = selectorError(plan)
  return error === undefined
    ? []
    : [faultAt(['metadata', 'name'], `cannot be part of a node label: ${error}`)]
}

function targetFaults(object: JsonObject): readonly Fault[] {
  const { spec } = object
  if (!isObject(spec) || (spec['version'] ?? '') !== '') return []
  const { channel = '', upgrade } = readableFields(spec)
  if ((spec['channel'] ?? '') === '')
    return [faultAt(['spec', 'version'], 'is not set', 'Set spec.version or spec.channel')]
  if (channel === '' || (isWebURL(channel) && checkChannelURL(channel) === undefined)) return []
  return [
    faultAt(
      ['spec', 'channel'],
      'must be an http or https URL',
      channelFix(channel, upgrade?.image ?? ''),
    ),
  ]
}

function channelFix(channel: string, image: string): string | undefined {
  const distribution = distributionOfImage(image)
  if (/^[a-z0-9.-]+\/[\w./-]+$/.test(channel)) return `Use "https://${channel}"`
  const name = channel.toLowerCase().replace(/^(?=\d)/, 'v')
  return distribution !== undefined && /^(?:stable|latest|testing|v1\.\d+)$/.test(name)
    ? `Use "https://update.${distribution}.io/v1-release/channels/${name}"`
    : undefined
}

function policySpecFaults(object: JsonObject): readonly Fault[] {
  const view = decodePolicy(object)
  if (view?.is === 'Ok') return policyFaults(view.policy)
  const textIn = (window: Json, key: string) => {
    const value = valueAt(window, [key])
    return typeof value === 'string' ? { [key]: value } : {}
  }
  return [
    ...issueFaults(POLICY_SPEC.read.safeParse(object['spec'] ?? {}).error),
    ...itemsOf(object, 'windows').flatMap((window, index) =>
      windowFaults({ ...textIn(window, 'start'), ...textIn(window, 'timeZone') }, index),
    ),
  ]
}

function itemsOf(object: JsonObject, field: string): readonly Json[] {
  const list = valueAt(object, ['spec', field])
  return Array.isArray(list) ? (list as readonly Json[]) : []
}

/** The CRD's rule calls CEL's `timestamp`, which needs seconds and refuses February 30. */
function timestampFaults(object: JsonObject): readonly Fault[] {
  return itemsOf(object, 'exclusions').flatMap((exclusion, index) =>
    ['from', 'to'].flatMap((field) => {
      const text = valueAt(exclusion, [field])
      return typeof text !== 'string' || suggestInstant(text) === text
        ? []
        : [
            faultAt(
              ['spec', 'exclusions', index, field],
              'must be a date that exists and a time with seconds',
            ),
          ]
    }),
  )
}
