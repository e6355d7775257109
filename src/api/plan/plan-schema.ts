/**
 * SUC's Plan types (v0.20) as zod schemas. Their output is what the Go types would write when they
 * encode the object again: without unknown fields and zero values of `omitempty` fields, with
 * pointers kept, and with durations and divisors normalized. A digest is computed from that form,
 * so the kind of each field matters: `omit*` = omitempty, `kept*` = always written, `pointer` =
 * written if set.
 */
import * as z from 'zod'
import { formatDuration, parseDuration } from '../../kube/objects/duration.ts'
import { canonicalQuantity } from '../../kube/objects/quantity.ts'

const expected = (what: string) => (issue: { readonly input?: unknown }) =>
  `must be ${what}, got ${describeType(issue.input)}`

const text = z.string({ error: expected('a string') })
const flag = z.boolean({ error: expected('true or false') })
/** Any int64. Some fields of SUC are only int32; larger values are accepted here. */
const INT64 = 'a 64-bit integer'
const outOfRange = { error: `must be ${INT64}` }
const int64 = z.union(
  [
    z.int(),
    z
      .bigint()
      .min(-(2n ** 63n), outOfRange)
      .max(2n ** 63n - 1n, outOfRange),
  ],
  { error: expected(INT64) },
)

/** Null means missing in every field, as in Go. */
export const pointer = <T extends z.ZodType>(schema: T) =>
  schema.nullish().transform((value) => value ?? undefined)
export const presentText = text
export const keptText = text.nullish().transform((value) => value ?? '')
export const omitText = text.nullish().transform((value) => (value ? value : undefined))
export const omitFlag = flag.nullish().transform((value) => (value ? true : undefined))
const omitInt64 = int64
  .nullish()
  .transform((value) =>
    value === undefined || value === null || Number(value) === 0 ? undefined : value,
  )
const omitMap = z
  .record(z.string(), keptText, { error: expected('a map of strings') })
  .nullish()
  .transform((value) => (value && Object.keys(value).length > 0 ? value : undefined))
export const omitList = <T extends z.ZodType>(element: T) =>
  z
    .array(element, { error: expected('a list') })
    .nullish()
    .transform((value) => (value && value.length > 0 ? value : undefined))
export const struct = <T extends z.ZodRawShape>(shape: T) =>
  z.object(shape, { error: expected('an object') })
/** An element of a list. Null is read as the type's zero value. */
export const element = <T extends z.ZodRawShape>(shape: T) => {
  const schema = struct(shape)
  return schema.nullable().transform((value) => value ?? schema.parse({}))
}

const duration = text.transform((value, context) => {
  const parsed = parseDuration(value)
  if (parsed.is === 'Ok') return formatDuration(parsed.ns)
  context.issues.push({ code: 'custom', message: parsed.error, input: value })
  return z.NEVER
})

const quantity = z
  .union([text, int64], { error: expected('a quantity such as 1Mi') })
  .nullish()
  .transform((value, context) => {
    const canonical = canonicalQuantity(value ?? '0')
    if (canonical.is === 'Ok') return canonical.text
    context.issues.push({ code: 'custom', message: canonical.error, input: value })
    return z.NEVER
  })

const labelSelector = struct({
  matchLabels: omitMap,
  matchExpressions: omitList(
    element({ key: keptText, operator: keptText, values: omitList(keptText) }),
  ),
})

const sourceRef = struct({ name: omitText, optional: pointer(flag) })
const keyRef = struct({ name: omitText, key: keptText, optional: pointer(flag) })

const envVar = element({
  name: keptText,
  value: omitText,
  valueFrom: pointer(
    struct({
      fieldRef: pointer(struct({ apiVersion: omitText, fieldPath: keptText })),
      resourceFieldRef: pointer(
        struct({ containerName: omitText, resource: keptText, divisor: quantity }),
      ),
      configMapKeyRef: pointer(keyRef),
      secretKeyRef: pointer(keyRef),
      fileKeyRef: pointer(
        struct({ volumeName: keptText, path: keptText, key: keptText, optional: pointer(flag) }),
      ),
    }),
  ),
})

const profile = struct({ type: keptText, localhostProfile: pointer(text) })

const securityContext = struct({
  capabilities: pointer(struct({ add: omitList(keptText), drop: omitList(keptText) })),
  privileged: pointer(flag),
  seLinuxOptions: pointer(
    struct({ user: omitText, role: omitText, type: omitText, level: omitText }),
  ),
  windowsOptions: pointer(
    struct({
      gmsaCredentialSpecName: pointer(text),
      gmsaCredentialSpec: pointer(text),
      runAsUserName: pointer(text),
      hostProcess: pointer(flag),
    }),
  ),
  runAsUser: pointer(int64),
  runAsGroup: pointer(int64),
  runAsNonRoot: pointer(flag),
  readOnlyRootFilesystem: pointer(flag),
  allowPrivilegeEscalation: pointer(flag),
  procMount: pointer(text),
  seccompProfile: pointer(profile),
  appArmorProfile: pointer(profile),
})

const container = struct({
  image: keptText,
  command: omitList(keptText),
  args: omitList(keptText),
  envs: omitList(envVar),
  envFrom: omitList(
    element({ prefix: omitText, configMapRef: pointer(sourceRef), secretRef: pointer(sourceRef) }),
  ),
  volumes: omitList(element({ name: keptText, source: keptText, destination: keptText })),
  securityContext: pointer(securityContext),
})

export const planSpecSchema = struct({
  concurrency: omitInt64,
  jobActiveDeadlineSecs: pointer(int64),
  nodeSelector: pointer(labelSelector),
  serviceAccountName: omitText,
  channel: omitText,
  version: omitText,
  secrets: omitList(
    element({
      name: keptText,
      path: keptText,
      ignoreUpdates: omitFlag,
      defaultMode: pointer(int64),
    }),
  ),
  tolerations: omitList(
    element({
      key: omitText,
      operator: omitText,
      value: omitText,
      effect: omitText,
      tolerationSeconds: pointer(int64),
    }),
  ),
  exclusive: omitFlag,
  window: pointer(
    struct({
      days: omitList(keptText),
      startTime: omitText,
      endTime: omitText,
      timeZone: omitText,
    }),
  ),
  prepare: pointer(container),
  upgrade: container,
  cordon: omitFlag,
  drain: pointer(
    struct({
      timeout: pointer(
        z.union([int64, text], { error: expected('a duration or an integer in nanoseconds') }),
      ),
      gracePeriod: pointer(int64),
      deleteLocalData: pointer(flag),
      deleteEmptydirData: pointer(flag),
      ignoreDaemonSets: pointer(flag),
      force: omitFlag,
      disableEviction: omitFlag,
      skipWaitForDeleteTimeout: omitInt64,
      podSelector: pointer(labelSelector),
    }),
  ),
  imagePullSecrets: omitList(element({ name: omitText })),
  postCompleteDelay: pointer(duration),
  priorityClassName: omitText,
  postCompleteLabels: omitMap,
})

export const planMetadataSchema = struct({
  name: text.min(1, { error: 'must not be empty' }),
  namespace: keptText,
  uid: keptText,
  resourceVersion: keptText,
  generation: z
    .int()
    .nullish()
    .transform((value) => value ?? 0),
  creationTimestamp: omitText,
  deletionTimestamp: omitText,
  labels: omitMap,
  annotations: omitMap,
})

/** Names the JSON type, never the value itself, which may be a secret in the wrong place. */
function describeType(value: unknown): string {
  if (value === undefined) return 'no value'
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'a list'
  switch (typeof value) {
    case 'string':
      return 'a string'
    case 'number':
      if (Number.isSafeInteger(value)) return 'an integer'
      return Number.isInteger(value) ? 'an out-of-range integer' : 'a decimal number'
    case 'bigint':
      return 'an integer'
    case 'boolean':
      return 'a boolean'
    default:
      return 'an object'
  }
}
