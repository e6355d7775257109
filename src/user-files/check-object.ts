/** Checks a Plan, RolloutPolicy or Secret as the API server does when it is applied. */
import { MAX_ANNOTATION_BYTES } from '../api/state/plan-state.ts'
import { isObject, type Json, type JsonObject } from '../base/json.ts'
import {
  isSubdomain,
  validateLabelKey,
  validateLabelValue,
} from '../kube/objects/label-validation.ts'
import { checkSchema, type ReportProblem } from './check-schema.ts'
import type { ManifestKind } from './kinds.ts'
import { quotedPathText } from './manifest.ts'
import { isBase64 } from './yaml-scalars.ts'

/** `kubectl apply` drops a field without a value. For these, that turns a safeguard off. */
const SAFEGUARDS: readonly (readonly [kind: string, path: readonly string[], effect: string])[] = [
  ['Plan', ['spec', 'drain'], 'nodes are not drained. Use {}'],
  ['RolloutPolicy', ['spec', 'release'], 'releases do not wait. Set minAge below it'],
  ['RolloutPolicy', ['spec', 'release', 'minAge'], 'releases do not wait. Use a time such as 168h'],
  ['RolloutPolicy', ['spec', 'release', 'soak'], 'no version is qualified. Use a time such as 48h'],
]

const isNullAt = (value: Json | undefined, [key, ...rest]: readonly string[]): boolean =>
  key === undefined ? value === null : isObject(value) && isNullAt(value[key], rest)

/** Returns the object as the API server would store it. */
export function checkObject(
  value: JsonObject,
  kind: ManifestKind,
  report: ReportProblem,
): JsonObject {
  const object = checkSchema(withEmptyAnnotations(value), kind.schema, [], report) as JsonObject
  if (isObject(object['metadata'])) checkMetadata(object['metadata'], report)
  for (const [ofKind, path, effect] of SAFEGUARDS)
    if (ofKind === kind.kind && isNullAt(value, path))
      report(path, `${quotedPathText(path)} has no value, so ${effect}, or remove the field`, {
        severity: 'warning',
      })
  return kind.kind === 'Secret' ? storedSecret(object, report) : object
}

/** Unlike any other null, kubectl turns that of an annotation into an empty string. */
function withEmptyAnnotations(value: JsonObject): JsonObject {
  const { metadata } = value
  if (!isObject(metadata) || !isObject(metadata['annotations'])) return value
  const entries = Object.entries(metadata['annotations']).map(([key, text]) => [key, text ?? ''])
  return { ...value, metadata: { ...metadata, annotations: Object.fromEntries(entries) } }
}

const textEntries = (map: unknown): [string, string][] =>
  Object.entries(isObject(map) ? map : {}).flatMap(([key, value]) =>
    typeof value === 'string' ? [[key, value]] : [],
  )

const MAX_SECRET_BYTES = 1024 * 1024

const NAME_RULE = 'must start and end with a letter or digit'
const LABEL_RULE = `can have up to 63 letters, digits, "-", "_" and ".", and ${NAME_RULE}`
const KEY_RULE = `has an invalid key: after a prefix such as example.com/, it ${LABEL_RULE}`

/** The rules of ValidateObjectMeta in k8s.io/apimachinery for the fields that people write. */
function checkMetadata(
  { name, namespace, labels, annotations }: JsonObject,
  report: ReportProblem,
): void {
  const fail = (problem: string, ...steps: string[]): void =>
    report(['metadata', ...steps], `${quotedPathText(['metadata', ...steps])} ${problem}`, {
      isKey: problem === KEY_RULE,
    })
  if (typeof name === 'string' && name !== '' && !isSubdomain(name))
    fail(`can have up to 253 lowercase letters, digits, "-" and ".", and ${NAME_RULE}`, 'name')
  if (typeof namespace === 'string' && !/^(?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?)?$/.test(namespace))
    fail(`can have up to 63 lowercase letters, digits and "-", and ${NAME_RULE}`, 'namespace')
  for (const [key, value] of textEntries(labels)) {
    if (validateLabelKey(key).length > 0) fail(KEY_RULE, 'labels', key)
    if (validateLabelValue(value).length > 0) fail(LABEL_RULE, 'labels', key)
  }
  let size = 0
  for (const [key, value] of textEntries(annotations)) {
    if (validateLabelKey(key.toLowerCase()).length > 0) fail(KEY_RULE, 'annotations', key)
    size += Buffer.byteLength(key + value)
  }
  if (size > MAX_ANNOTATION_BYTES) fail('must be at most 256 KiB in total', 'annotations')
}

function storedSecret({ stringData, ...secret }: JsonObject, report: ReportProblem): JsonObject {
  const data = new Map<string, string>()
  for (const [key, value] of textEntries(secret['data'])) {
    const path = ['data', key]
    if (!isBase64(value))
      report(path, `${quotedPathText(path)} is not base64. Use stringData for text`)
    data.set(key, Buffer.from(value, 'base64').toString('base64'))
  }
  for (const [key, value] of textEntries(stringData))
    data.set(key, Buffer.from(value).toString('base64'))
  let size = 0
  for (const [key, value] of data) {
    const path = [isObject(stringData) && key in stringData ? 'stringData' : 'data', key]
    if (!/^(?!\.$|\.\.)[\w.-]{1,253}$/.test(key))
      report(path, `a key in ${path[0]} can have only letters, digits, "-", "_" and "."`, {
        isKey: true,
      })
    size += Buffer.byteLength(value, 'base64')
  }
  if (size > MAX_SECRET_BYTES) report(['data'], 'the data must be at most 1 MiB in total')
  return data.size === 0 ? secret : { ...secret, data: Object.fromEntries(data) }
}
