import type { Json, JsonObject } from '../../base/json.ts'

// Decodes the few types that kubectl sends only as protobuf, for example in `kubectl create
// namespace|secret|configmap|serviceaccount|deployment` and `kubectl auth can-i`. The field numbers
// are those of generated.proto in k8s.io/api. Other types and fields are rejected with 415.

export const protobufType = 'application/vnd.kubernetes.protobuf'

type Field = { readonly name: string; readonly repeated?: true } & (
  | { readonly is: 'string' | 'bool' | 'int' }
  | { readonly is: 'map'; readonly bytes?: true }
  | { readonly is: 'message'; readonly of: Message }
)
type Message = Readonly<Record<number, Field>>

const text = (name: string): Field => ({ name, is: 'string' })
const nested = (name: string, of: Message): Field => ({ name, is: 'message', of })
const list = (field: Field): Field => ({ ...field, repeated: true })
const metadata: Message = {
  1: text('name'),
  2: text('generateName'),
  3: text('namespace'),
  11: { name: 'labels', is: 'map' },
  12: { name: 'annotations', is: 'map' },
}
const meta: Field = { name: 'metadata', is: 'message', of: metadata }
const asked: Message = {
  1: text('namespace'),
  2: text('verb'),
  3: text('group'),
  4: text('version'),
  5: text('resource'),
  6: text('subresource'),
  7: text('name'),
}
const review: Message = {
  1: { name: 'resourceAttributes', is: 'message', of: asked },
  2: { name: 'nonResourceAttributes', is: 'message', of: { 1: text('path'), 2: text('verb') } },
}

const container: Message = {
  1: text('name'),
  2: text('image'),
  3: list(text('command')),
  6: list(nested('ports', { 3: { name: 'containerPort', is: 'int' } })),
}

const messages: Readonly<Record<string, Message>> = {
  'v1/Namespace': { 1: meta },
  'v1/ServiceAccount': { 1: meta },
  'v1/ConfigMap': {
    1: meta,
    2: { name: 'data', is: 'map' },
    3: { name: 'binaryData', is: 'map', bytes: true },
    4: { name: 'immutable', is: 'bool' },
  },
  'v1/Secret': {
    1: meta,
    2: { name: 'data', is: 'map', bytes: true },
    3: text('type'),
    4: { name: 'stringData', is: 'map' },
    5: { name: 'immutable', is: 'bool' },
  },
  'apps/v1/Deployment': {
    1: meta,
    2: nested('spec', {
      1: { name: 'replicas', is: 'int' },
      2: nested('selector', { 1: { name: 'matchLabels', is: 'map' } }),
      3: nested('template', {
        1: meta,
        2: nested('spec', { 2: list(nested('containers', container)) }),
      }),
    }),
  },
  'authorization.k8s.io/v1/SelfSubjectAccessReview': {
    1: meta,
    2: { name: 'spec', is: 'message', of: review },
  },
  'v1/DeleteOptions': deleteOptions(),
  'meta.k8s.io/v1/DeleteOptions': deleteOptions(),
  'policy/v1/Eviction': {
    1: meta,
    2: { name: 'deleteOptions', is: 'message', of: deleteOptions() },
  },
}

function deleteOptions(): Message {
  return {
    1: { name: 'gracePeriodSeconds', is: 'int' },
    2: {
      name: 'preconditions',
      is: 'message',
      of: { 1: text('uid'), 2: text('resourceVersion') },
    },
    4: text('propagationPolicy'),
    5: list(text('dryRun')),
  }
}

/**
 * Decodes the object in a Kubernetes protobuf envelope; undefined when its type is not supported.
 */
export function decodeEnvelope(body: Buffer): Json | undefined {
  if (body.subarray(0, 4).toString('latin1') !== 'k8s\0') return undefined
  let apiVersion = ''
  let kind = ''
  let raw: Buffer = Buffer.alloc(0)
  for (const [field, value] of fields(body.subarray(4))) {
    if (field === 1 && typeof value !== 'number')
      for (const [inner, name] of fields(value)) {
        if (inner === 1) apiVersion = String(name)
        if (inner === 2) kind = String(name)
      }
    if (field === 2 && typeof value !== 'number') raw = value
  }
  const message = messages[`${apiVersion}/${kind}`]
  return message === undefined ? undefined : { kind, apiVersion, ...decode(raw, message) }
}

function decode(body: Buffer, message: Message): JsonObject {
  const result: Record<string, Json> = {}
  for (const [number, value] of fields(body)) {
    const field = message[number]
    if (field === undefined) {
      if (!isZero(value)) throw new RangeError(`field ${number} is not supported`)
      continue
    }
    const before = result[field.name]
    const decoded = valueOf(field, value)
    if (field.repeated) result[field.name] = [...((before ?? []) as Json[]), decoded]
    else if (field.is === 'map')
      result[field.name] = { ...(before as JsonObject | undefined), ...(decoded as JsonObject) }
    else if (decoded !== '') result[field.name] = decoded
  }
  return result
}

function valueOf(field: Field, value: number | Buffer): Json {
  if (typeof value === 'number') return field.is === 'bool' ? value !== 0 : value
  if (field.is === 'message') return decode(value, field.of)
  return field.is === 'map' ? entry(value, field.bytes === true) : value.toString('utf8')
}

/**
 * Go also sends fields that are not set, as zeros and as messages of zeros.
 * @throws RangeError for most text, which is not a valid message
 */
const isZero = (value: number | Buffer): boolean =>
  typeof value === 'number' ? value === 0 : [...fields(value)].every(([, part]) => isZero(part))

function entry(body: Buffer, bytes: boolean): JsonObject {
  let key = ''
  let value = ''
  for (const [number, part] of fields(body)) {
    if (typeof part === 'number') continue
    if (number === 1) key = part.toString('utf8')
    if (number === 2) value = part.toString(bytes ? 'base64' : 'utf8')
  }
  return { [key]: value }
}

/** The fields of a message: varints as numbers, length-delimited fields as bytes. */
function* fields(body: Buffer): Generator<readonly [number, number | Buffer]> {
  let at = 0
  const varint = (): number => {
    let value = 0n
    for (let shift = 0n; ; shift += 7n) {
      const byte = body[at++]
      if (byte === undefined || shift > 63n)
        throw new RangeError('the protobuf message is truncated')
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return Number(BigInt.asIntN(64, value))
    }
  }
  while (at < body.length) {
    const tag = varint()
    const wire = tag & 7
    if (wire === 0) yield [tag >>> 3, varint()]
    else if (wire === 2) {
      const length = varint()
      if (length < 0 || at + length > body.length)
        throw new RangeError('the protobuf message is truncated')
      yield [tag >>> 3, body.subarray(at, at + length)]
      at += length
    } else throw new RangeError(`the protobuf message has a field of unsupported wire type ${wire}`)
  }
}
