import type { Json, JsonObject } from '../../base/json.ts'
import { formatTime } from '../../base/clock.ts'
import type { MergeSchema } from './fields/managed-fields.ts'
import { afterUpdate } from './fields/managed-fields.ts'
import { asText, equal, isJsonObject, objectOf, withKey, withPath } from './json.ts'
import { placeOf } from './patch/list-types.ts'
import { createDefaults } from './rules/create.ts'
import { defaulted } from './rules/defaults.ts'
import { show } from './rules/causes.ts'
import { validateIdentity } from './rules/metadata.ts'
import { foreignFields, wronglyTyped } from './rules/types.ts'
import { validateObject } from './rules/validate.ts'
import { pruned, schemaDefaulted, unknownFields } from './schema.ts'
import {
  alreadyExists,
  badRequest,
  conflict,
  forbidden,
  invalid,
  notFoundStatus,
  plainInternal,
} from './status.ts'
import type { ServerStore } from './store.ts'
import { withAccount } from './tokens.ts'
import type { ApiObject, Metadata, Resource } from './types.ts'
import { groupVersion, qualified } from './types.ts'

/** What a write needs from its request and the server. */
export interface ServerWriteContext {
  readonly store: ServerStore
  readonly random: () => number
  readonly uidRandom: () => number
  /** Wall clock in milliseconds. */
  readonly now: number
  readonly manager: string
  readonly dryRun: boolean
  /** `fieldValidation=Strict`: unknown fields are rejected instead of dropped. */
  readonly strict: boolean
  /** Whether the service account of a pod must exist. */
  readonly accounts: boolean
}

export interface WriteOutcome {
  readonly before: ApiObject | undefined
  /** The object to return to the client; when the write removed it, its last state. */
  readonly after: ApiObject
  /** Set when the write removed the last finalizer of a deleted object, and with it the object. */
  readonly released?: true
}

const schemas = new WeakMap<Resource, MergeSchema>()

export function mergeSchema(resource: Resource): MergeSchema {
  let schema = schemas.get(resource)
  if (schema === undefined)
    schemas.set(
      resource,
      (schema = { place: placeOf(resource), hasStatus: resource.subresources.includes('status') }),
    )
  return schema
}

/**
 * Checks that the type, namespace and name in a body match the path. Returns the body with omitted
 * ones filled in.
 */
export function checkedBody(
  resource: Resource,
  namespace: string | undefined,
  name: string | undefined,
  body: Json | undefined,
): JsonObject {
  if (!isJsonObject(body))
    throw badRequest(`the object provided is unrecognized (must be of type ${resource.kind})`)
  const expected = groupVersion(resource)
  if (resource.custom !== undefined && typeof body['kind'] !== 'string')
    throw badRequest(
      `the object provided is unrecognized (must be of type ${resource.kind}): Object 'Kind' is missing in '${show(body)}'`,
    )
  const { apiVersion = expected, kind = resource.kind } = body
  if (apiVersion !== expected)
    throw badRequest(
      `the API version in the data (${asText(apiVersion)}) does not match the expected API version (${expected})`,
    )
  if (kind !== resource.kind)
    throw badRequest(
      `the kind in the data (${asText(kind)}) does not match the expected kind (${resource.kind})`,
    )
  const metadata = objectOf(body['metadata'])
  if (
    resource.namespaced &&
    metadata['namespace'] !== undefined &&
    metadata['namespace'] !== '' &&
    metadata['namespace'] !== namespace
  )
    throw badRequest(
      'the namespace of the provided object does not match the namespace sent on the request',
    )
  if (name !== undefined && metadata['name'] !== undefined && metadata['name'] !== name)
    throw badRequest(
      `the name of the object (${asText(metadata['name'])}) does not match the name on the URL (${name})`,
    )
  const mistake = wronglyTyped(resource, body)
  if (mistake !== undefined)
    throw badRequest(
      `${resource.kind} in version "${resource.version}" cannot be handled as a ${resource.kind}: json: cannot unmarshal into Go struct field .${mistake}`,
    )
  const { kind: _k, apiVersion: _a, metadata: _m, ...rest } = body
  return {
    kind,
    apiVersion,
    metadata: {
      ...metadata,
      ...(name === undefined ? {} : { name }),
      ...(resource.namespaced ? { namespace } : {}),
    },
    ...rest,
  }
}

/** A version 4 UUID from the server's own random numbers. */
export function newUid(random: () => number): string {
  const hex = (digits: number): string =>
    Math.floor(random() * 16 ** digits)
      .toString(16)
      .padStart(digits, '0')
  return `${hex(8)}-${hex(4)}-4${hex(3)}-${(8 + Math.floor(random() * 4)).toString(16)}${hex(3)}-${hex(8)}${hex(4)}`
}

const suffixLetters = 'bcdfghjklmnpqrstvwxz2456789'

function suffix(random: () => number): string {
  return Array.from(
    { length: 5 },
    () => suffixLetters[Math.floor(random() * suffixLetters.length)],
  ).join('')
}

export function create(
  context: ServerWriteContext,
  resource: Resource,
  body: JsonObject,
  managedFields?: readonly Json[],
): WriteOutcome {
  const { store, random } = context
  const given = objectOf(body['metadata'])
  if (given['resourceVersion'] !== undefined && given['resourceVersion'] !== '')
    throw plainInternal('resourceVersion should not be set on objects to be created')
  const generate = given['generateName']
  const name =
    given['name'] ??
    (typeof generate === 'string' && generate !== ''
      ? `${generate.slice(0, 58)}${suffix(random)}`
      : '')
  if (typeof name !== 'string' || name === '')
    throw invalid(resource, '', [
      {
        reason: 'FieldValueRequired',
        message: 'Required value: name or generateName is required',
        field: 'metadata.name',
      },
    ])
  const namespace = resource.namespaced ? (given['namespace'] as string) : undefined
  if (namespace !== undefined) requireNamespace(store, resource, namespace, name)

  const metadata = identity(given, {
    name,
    namespace,
    uid: newUid(context.uidRandom),
    created: formatTime(context.now),
    generation: resource.generation ? 1 : undefined,
  })
  const { status: _, ...withoutStatus } = body
  // A kubelet creates its Node with a status. Other types get their status in a later write to the
  // status subresource.
  const keepsStatus = !resource.subresources.includes('status') || resource.kind === 'Node'
  const { kind, apiVersion, metadata: _m, ...rest } = keepsStatus ? body : withoutStatus
  const raw: JsonObject = { kind, apiVersion, metadata, ...rest }
  const made = createDefaults(resource, raw, formatTime(context.now))
  const trusted =
    context.accounts && resource.kind === 'Pod'
      ? withAccount(store, resource, made, () => suffix(random))
      : made
  const object = admitted(context, resource, trusted, undefined)
  if (store.get(qualified(resource), namespace, name) !== undefined)
    throw alreadyExists(resource, name)
  const managed =
    managedFields ??
    afterUpdate(undefined, object, managerOf(context, resource, undefined), mergeSchema(resource))
  const final = withManaged(object, managed)
  if (context.dryRun)
    return {
      before: undefined,
      after: withPath(final, ['metadata', 'resourceVersion'], undefined) as ApiObject,
    }
  return { before: undefined, after: store.put(qualified(resource), final) }
}

function identity(
  given: JsonObject,
  made: {
    name: string
    namespace: string | undefined
    uid: string
    created: string
    generation: number | undefined
  },
): Metadata {
  const {
    resourceVersion: _r,
    uid: _u,
    generation: _g,
    deletionTimestamp: _d,
    deletionGracePeriodSeconds: _p,
    selfLink: _s,
    managedFields: _m,
    namespace: _n,
    ...rest
  } = given
  return {
    ...rest,
    name: made.name,
    ...(made.namespace === undefined ? {} : { namespace: made.namespace }),
    uid: made.uid,
    resourceVersion: '',
    ...(made.generation === undefined ? {} : { generation: made.generation }),
    creationTimestamp: made.created,
  }
}

/** Fills in defaults, drops unknown fields, and throws when the object is invalid. */
function admitted(
  context: ServerWriteContext,
  resource: Resource,
  object: JsonObject,
  old: ApiObject | undefined,
): ApiObject {
  const { custom } = resource
  const foreign =
    custom === undefined
      ? foreignFields(resource, object)
      : context.strict
        ? unknownFields(object, custom.schema)
        : []
  if (context.strict && foreign.length > 0)
    throw badRequest(
      `${resource.kind} in version "${resource.version}" cannot be handled as a ${resource.kind}: strict decoding error: ${foreign.map((field) => `unknown field "${field}"`).join(', ')}`,
    )
  const bare = withoutEmptyMetadata(object)
  const shaped =
    custom === undefined
      ? defaulted(resource, withoutKeys(bare, foreign))
      : schemaDefaulted(pruned(bare, custom.schema), custom.schema)
  const causes = validateObject(resource, shaped, old)
  if (causes.length > 0)
    throw invalid(resource, asText(objectOf(shaped['metadata'])['name']), causes)
  return shaped as ApiObject
}

/** Removes empty maps and lists, because the real server does not store them. */
function withoutEmptyMetadata(object: JsonObject): JsonObject {
  let metadata = objectOf(object['metadata'])
  for (const key of ['labels', 'annotations', 'finalizers', 'ownerReferences']) {
    const value = metadata[key]
    if (value === null || (typeof value === 'object' && Object.keys(value).length === 0))
      metadata = withKey(metadata, key, undefined)
  }
  return withKey(object, 'metadata', metadata)
}

function withoutKeys(object: JsonObject, keys: readonly string[]): JsonObject {
  return keys.length === 0
    ? object
    : Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key)))
}

export function requireNamespace(
  store: ServerStore,
  resource: Resource,
  namespace: string,
  name: string,
): void {
  const found = store.get('namespaces', undefined, namespace)
  if (found === undefined) throw notFoundStatus({ group: '', plural: 'namespaces' }, namespace)
  if (found.metadata.deletionTimestamp === undefined) return
  const message = `namespace ${namespace} is being terminated`
  throw forbidden(
    resource,
    name,
    `unable to create new content in namespace ${namespace} because it is being terminated`,
    [{ reason: 'NamespaceTerminating', message, field: 'metadata.namespace' }],
  )
}

export function existing(
  store: ServerStore,
  resource: Resource,
  namespace: string | undefined,
  name: string,
): ApiObject {
  const found = store.get(qualified(resource), namespace, name)
  if (found === undefined) throw notFoundStatus(resource, name)
  return found
}

/**
 * Replaces `old` with `wanted`. A write to a subresource changes only that part. The
 * resourceVersion and uid of `wanted` are preconditions when they are set. Stores nothing when
 * nothing changes.
 */
export function update(
  context: ServerWriteContext,
  resource: Resource,
  old: ApiObject,
  wanted: JsonObject,
  options: { subresource: string | undefined; managedFields?: readonly Json[]; patch?: boolean },
): WriteOutcome {
  const { name } = old.metadata
  const meta = objectOf(wanted['metadata'])
  const version = meta['resourceVersion']
  if (version !== undefined && version !== '' && version !== old.metadata.resourceVersion)
    throw conflict(resource, name)
  const uid = meta['uid']
  // A patch is merged first, so the server sees its uid as a requested change, not as a
  // precondition.
  if (options.patch !== true && uid !== undefined && uid !== '' && uid !== old.metadata.uid)
    throw conflict(
      resource,
      name,
      `Precondition failed: UID in precondition: ${asText(uid)}, UID in object meta: ${old.metadata.uid}`,
    )

  const changed = validateIdentity(meta, old)
  if (changed.length > 0) throw invalid(resource, name, changed)
  const own = ownPart(resource, old, wanted, options.subresource)
  const object = admitted(
    context,
    resource,
    own['metadata'] === old.metadata
      ? own
      : { ...own, metadata: keptIdentity(old.metadata, objectOf(own['metadata'])) },
    old,
  )
  const bumped =
    resource.generation && !equal(contentOf(resource, object), contentOf(resource, old))
      ? withGeneration(object, old)
      : object
  const managed =
    options.managedFields ??
    afterUpdate(
      old,
      bumped,
      managerOf(context, resource, options.subresource),
      mergeSchema(resource),
    )
  const final = withManaged(bumped, managed)

  const key = qualified(resource)
  if (isReleased(final, old)) {
    if (context.dryRun) return { before: old, after: final }
    return { before: old, after: context.store.remove(key, final), released: true }
  }
  if (equal(final, old)) return { before: old, after: old }
  if (context.dryRun) return { before: old, after: final }
  return { before: old, after: context.store.put(key, final) }
}

/**
 * The object with only those changes that the write may make: everything except the status; for the
 * status subresource, only the status (and the metadata of built-in types).
 */
function ownPart(
  resource: Resource,
  old: ApiObject,
  wanted: JsonObject,
  subresource: string | undefined,
): JsonObject {
  if (!resource.subresources.includes('status') && subresource === undefined) return wanted
  const status = (from: JsonObject): JsonObject =>
    from['status'] === undefined ? {} : { status: from['status'] }
  if (subresource === undefined) {
    const { status: _, ...rest } = wanted
    return { ...rest, ...status(old) }
  }
  const { status: _, ...rest } = old
  if (subresource !== 'status') return wanted
  if (resource.custom !== undefined)
    return {
      ...rest,
      ...status(wanted),
      metadata: { ...old.metadata, managedFields: objectOf(wanted['metadata'])['managedFields'] },
    }
  return { ...rest, ...status(wanted), metadata: wanted['metadata'] }
}

/** Restores the metadata that clients cannot change. */
function keptIdentity(old: Metadata, wanted: JsonObject): Metadata {
  const {
    name,
    namespace,
    uid,
    resourceVersion,
    generation,
    creationTimestamp,
    deletionTimestamp,
    deletionGracePeriodSeconds,
    selfLink: _s,
    ...rest
  } = wanted
  void [
    name,
    namespace,
    uid,
    resourceVersion,
    generation,
    creationTimestamp,
    deletionTimestamp,
    deletionGracePeriodSeconds,
  ]
  const { managedFields, ...shown } = rest
  return {
    name: old.name,
    ...(old.namespace === undefined ? {} : { namespace: old.namespace }),
    uid: old.uid,
    resourceVersion: old.resourceVersion,
    ...(old.generation === undefined ? {} : { generation: old.generation }),
    creationTimestamp: old.creationTimestamp,
    ...(old.deletionTimestamp === undefined ? {} : { deletionTimestamp: old.deletionTimestamp }),
    ...(old['deletionGracePeriodSeconds'] === undefined
      ? {}
      : { deletionGracePeriodSeconds: old['deletionGracePeriodSeconds'] }),
    ...shown,
    ...(managedFields === undefined ? {} : { managedFields }),
  }
}

/**
 * A change to this part increments metadata.generation: the spec, or for custom resources
 * everything except metadata and status.
 */
function contentOf(resource: Resource, object: JsonObject): Json | undefined {
  if (resource.custom === undefined) return object['spec']
  const { metadata: _m, status, ...rest } = object
  return resource.subresources.includes('status') ? rest : { ...rest, status }
}

function withGeneration(object: ApiObject, old: ApiObject): ApiObject {
  return {
    ...object,
    metadata: { ...object.metadata, generation: (old.metadata.generation ?? 0) + 1 },
  }
}

function withManaged(object: ApiObject, managed: readonly Json[]): ApiObject {
  return withPath(
    object,
    ['metadata', 'managedFields'],
    managed.length === 0 ? undefined : managed,
  ) as ApiObject
}

/**
 * Returns true when a write removed the last finalizer of a deleted object. Pods with a grace
 * period wait for their kubelet.
 */
function isReleased(object: ApiObject, old: ApiObject): boolean {
  const left = object.metadata.finalizers?.length ?? 0
  const had = old.metadata.finalizers?.length ?? 0
  if (object.metadata.deletionTimestamp === undefined || left > 0 || had === 0) return false
  const grace = object.metadata['deletionGracePeriodSeconds']
  return grace === undefined || grace === 0
}

function managerOf(
  context: ServerWriteContext,
  resource: Resource,
  subresource: string | undefined,
): Parameters<typeof afterUpdate>[2] {
  return {
    manager: context.manager,
    operation: 'Update',
    apiVersion: groupVersion(resource),
    subresource,
    time: formatTime(context.now),
  }
}
