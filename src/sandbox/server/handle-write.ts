/** Dispatches POST, PUT, PATCH and DELETE requests for resources and their subresources. */
import type { JsonObject } from '../../base/json.ts'
import type { Request } from '../../base/process.ts'
import type { Core, ObjectRoute } from './core.ts'
import { deleteOptions, deleteOrMark } from './delete.ts'
import { evict } from './evict.ts'
import { at, objectOf, stringOf } from './json.ts'
import { applyPatch, applyType, patched } from './patch/patch.ts'
import { type Presenter, presenterFor } from './presenter.ts'
import { checkWriteOptions } from './query.ts'
import { selected } from './read.ts'
import { parseSelection } from './selectors.ts'
import {
  StatusError,
  methodNotAllowed,
  noSuchPath,
  notFoundStatus,
  success,
  unsupportedMediaType,
} from './status.ts'
import { bind, finalize, rescale, scaleOf } from './subresources.ts'
import { issueToken } from './tokens.ts'
import { type ServerAnswer, type ApiObject, qualified, type Resource, type Who } from './types.ts'
import {
  create,
  existing,
  type WriteOutcome,
  checkedBody,
  requireNamespace,
  update,
  type ServerWriteContext,
} from './write.ts'

const optionsOf = {
  POST: 'CreateOptions',
  PUT: 'UpdateOptions',
  PATCH: 'PatchOptions',
  DELETE: 'DeleteOptions',
} as const

const isApply = (request: Request): boolean =>
  request.method === 'PATCH' && request.contentType?.split(';')[0] === applyType

export interface Done {
  readonly answer: ServerAnswer
  readonly before: ApiObject | undefined
  readonly after: ApiObject | undefined
  readonly dryRun: boolean
}

export function handleWrite(core: Core, who: Who, request: Request, target: ObjectRoute): Done {
  const query = request.query ?? {}
  checkWriteOptions(optionsOf[request.method as keyof typeof optionsOf], query, isApply(request))
  const context: ServerWriteContext = {
    store: core.store,
    random: core.random,
    uidRandom: core.uidRandom,
    now: core.clock.wall(),
    manager: query['fieldManager'] ?? who.userAgent.split('/')[0] ?? who.user,
    dryRun: query['dryRun'] === 'All',
    strict: query['fieldValidation'] === 'Strict',
    accounts: core.accounts,
  }
  const { resource, subresource } = target
  const presenter = presenterFor(
    resource,
    request.accept,
    () => core.clock.wall(),
    query['includeObject'],
  )
  if (subresource !== undefined && !resource.subresources.includes(subresource)) throw noSuchPath()
  const { method } = request
  switch (method) {
    case 'POST':
      return post(core, context, request, target, presenter)
    case 'PUT':
      return put(context, request, target, presenter)
    case 'PATCH':
      return patch(context, request, target, presenter)
    case 'DELETE':
      return destroy(context, request, target, presenter)
    case 'GET':
      throw methodNotAllowed()
    default:
      return method satisfies never
  }
}

function finished(
  context: ServerWriteContext,
  outcome: WriteOutcome,
  presenter: Presenter,
  status: number,
): Done {
  const { before, after, released } = outcome
  return {
    answer: { status, body: presenter.object(after) },
    before,
    after: released ? undefined : after,
    dryRun: context.dryRun,
  }
}

function post(
  core: Core,
  context: ServerWriteContext,
  request: Request,
  target: ObjectRoute,
  presenter: Presenter,
): Done {
  const { resource, namespace, name, subresource } = target
  requireJson(request)
  if (name === undefined) {
    if (resource.namespaced && namespace === undefined) throw methodNotAllowed()
    return finished(
      context,
      create(context, resource, checkedBody(resource, namespace, undefined, request.body)),
      presenter,
      201,
    )
  }
  if (subresource === 'token') {
    const account = existing(context.store, resource, namespace, name)
    const body = issueToken(account, request.body, context.now)
    return {
      answer: { status: 201, body },
      before: account,
      after: account,
      dryRun: context.dryRun,
    }
  }
  if (subresource === 'eviction') {
    const budgets = core.registry.byName('poddisruptionbudgets.policy')
    if (budgets === undefined) throw noSuchPath()
    // Admission treats an eviction as the creation of an object in the pod's namespace.
    requireNamespace(context.store, resource, namespace ?? '', name)
    const dryRun = context.dryRun || deleteOptions(at(request.body, 'deleteOptions'), {}).dryRun
    const { before, after } = evict(
      context,
      resource,
      budgets,
      existing(context.store, resource, namespace, name),
      request.body,
    )
    return {
      answer: {
        status: 201,
        body: { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 },
      },
      before,
      after,
      dryRun,
    }
  }
  if (subresource === 'binding') {
    const outcome = bind(
      context,
      resource,
      existing(context.store, resource, namespace, name),
      request.body,
    )
    return {
      ...finished(context, outcome, presenter, 201),
      answer: {
        status: 201,
        body: { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 },
      },
    }
  }
  throw methodNotAllowed()
}

function requireJson(request: Request): void {
  const type = request.contentType ?? 'application/json'
  if (!type.startsWith('application/json')) throw unsupportedMediaType()
}

function put(
  context: ServerWriteContext,
  request: Request,
  target: ObjectRoute,
  presenter: Presenter,
): Done {
  const { resource, namespace, name, subresource } = target
  if (name === undefined || (resource.namespaced && namespace === undefined))
    throw methodNotAllowed()
  requireJson(request)
  if (subresource === 'scale') {
    return scaled(
      context,
      resource,
      existing(context.store, resource, namespace, name),
      objectOf(request.body),
    )
  }
  if (subresource === 'finalize') {
    const old = existing(context.store, resource, namespace, name)
    return finished(context, finalize(context, resource, old, request.body), presenter, 200)
  }
  if (subresource !== undefined && subresource !== 'status') throw methodNotAllowed()
  const body = checkedBody(resource, namespace, name, request.body)
  const old = existing(context.store, resource, namespace, name)
  requireVersion(resource, name, body)
  return finished(context, update(context, resource, old, body, { subresource }), presenter, 200)
}

/** An update of a custom resource or a Lease must contain a resourceVersion. */
function requireVersion(resource: Resource, name: string, body: JsonObject): void {
  const version = stringOf(objectOf(body['metadata'])['resourceVersion']) ?? ''
  if (version !== '' || (resource.custom === undefined && resource.kind !== 'Lease')) return
  const message = 'Invalid value: 0x0: must be specified for an update'
  throw invalidVersion(resource, name, message)
}

function invalidVersion(resource: Resource, name: string, message: string): StatusError {
  const named = resource.group === '' ? resource.plural : `${resource.plural}.${resource.group}`
  const field = 'metadata.resourceVersion'
  const details = {
    name,
    group: resource.group,
    kind: resource.plural,
    causes: [{ reason: 'FieldValueInvalid', message, field }],
  }
  return new StatusError({
    status: 422,
    body: {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message: `${named} "${name}" is invalid: ${field}: ${message}`,
      reason: 'Invalid',
      details,
      code: 422,
    },
  })
}

function scaled(
  context: ServerWriteContext,
  resource: Resource,
  old: ApiObject,
  scale: JsonObject,
): Done {
  const { before, after } = rescale(context, resource, old, scale)
  return { answer: { status: 200, body: scaleOf(after) }, before, after, dryRun: context.dryRun }
}

function patch(
  context: ServerWriteContext,
  request: Request,
  target: ObjectRoute,
  presenter: Presenter,
): Done {
  const { resource, namespace, name, subresource } = target
  if (name === undefined || (resource.namespaced && namespace === undefined))
    throw methodNotAllowed()
  const query = request.query ?? {}
  const contentType = (request.contentType ?? 'application/json').split(';')[0] ?? ''
  if (contentType === applyType) {
    const old = context.store.get(qualified(resource), namespace, name)
    if (old === undefined && subresource !== undefined) throw notFoundStatus(resource, name)
    const outcome = applyPatch(
      context,
      {
        resource,
        namespace,
        name,
        subresource,
        contentType,
        body: request.body,
        force: query['force'] === 'true',
      },
      old,
    )
    return finished(context, outcome, presenter, old === undefined ? 201 : 200)
  }
  const old = existing(context.store, resource, namespace, name)
  if (subresource === 'scale') {
    const scale = patched({ ...resource, kind: 'Scale' }, scaleOf(old), contentType, request.body)
    return scaled(context, resource, old, scale)
  }
  if (subresource !== undefined && subresource !== 'status') throw methodNotAllowed()
  return finished(
    context,
    update(context, resource, old, patched(resource, old, contentType, request.body), {
      subresource,
      patch: true,
    }),
    presenter,
    200,
  )
}

function destroy(
  context: ServerWriteContext,
  request: Request,
  target: ObjectRoute,
  presenter: Presenter,
): Done {
  const { resource, namespace, name, subresource } = target
  if (subresource !== undefined || (resource.namespaced && namespace === undefined))
    throw methodNotAllowed()
  const query = request.query ?? {}
  const options = deleteOptions(request.body, query)
  const dryRun = context.dryRun || options.dryRun
  if (name === undefined) {
    const objects = selected(context.store, resource, namespace, parseSelection(resource, query))
    const gone = objects.map((object) => deleteOrMark(context, resource, object, options).last)
    return {
      answer: {
        status: 200,
        body: presenter.list(gone, { resourceVersion: String(context.store.revision) }),
      },
      before: undefined,
      after: undefined,
      dryRun,
    }
  }
  const { before, after, last } = deleteOrMark(
    context,
    resource,
    existing(context.store, resource, namespace, name),
    options,
  )
  const details = { name, group: resource.group, kind: resource.plural, uid: before.metadata.uid }
  const whole = after !== undefined || resource.kind === 'Pod'
  return {
    answer: { status: 200, body: whole ? presenter.object(last) : success(details) },
    before,
    after,
    dryRun,
  }
}
