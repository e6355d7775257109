import type { Request } from '../../base/process.ts'
import type { Call } from '../faults.ts'
import { attributesOf, authorize, type Core, type Handler, type ObjectRoute } from './core.ts'
import { presenterFor } from './presenter.ts'
import { listPage, requireRevisionReached, parseRevision } from './read.ts'
import { route, type Route } from './route.ts'
import { StatusError, denied, methodNotAllowed, noSuchPath } from './status.ts'
import { readLog, scaleOf } from './subresources.ts'
import { type ServerAnswer, qualified, type Who, type Write, type WriteVerb } from './types.ts'
import { existing } from './write.ts'
import { handleNonResource } from './handle-non-resource.ts'
import { type Done, handleWrite } from './handle-write.ts'

const readable = new Set(['status', 'scale', 'log'])

const verbs = {
  GET: 'get',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
} as const

export function createHandler(core: Core): Handler {
  return (who, request) => {
    const target = route(core.registry, request.path)
    const call = callOf(who, request, target)
    const write = target.is === 'object' && request.method !== 'GET'
    return {
      call,
      route: target,
      write,
      run() {
        core.history.count(call.user, call.verb, call.resource)
        if (target.is === 'other')
          return {
            answer: catchApiError(() => handleNonResource(core, who, request)),
            recorded: undefined,
          }
        if (!write)
          return {
            answer: catchApiError(() => read(core, who, request, target, call)),
            recorded: undefined,
          }
        return recordedWrite(core, who, request, target, call)
      },
    }
  }
}

function callOf(who: Who, request: Request, target: Route): Call {
  if (target.is === 'other')
    return { user: who.user, verb: verbs[request.method], group: '', resource: request.path }
  const { resource, namespace, name, subresource } = target
  const many = name === undefined
  const watching = request.query?.['watch'] === 'true' || request.query?.['watch'] === '1'
  const verb =
    request.method === 'GET' && many
      ? watching
        ? 'watch'
        : 'list'
      : request.method === 'DELETE' && many
        ? 'deletecollection'
        : verbs[request.method]
  return {
    user: who.user,
    verb,
    group: resource.group,
    resource: subresource === undefined ? resource.plural : `${resource.plural}/${subresource}`,
    namespace,
    name,
  }
}

function catchApiError(run: () => ServerAnswer): ServerAnswer {
  try {
    return run()
  } catch (error) {
    if (error instanceof StatusError) return error.answer
    throw error
  }
}

function admit(core: Core, who: Who, target: ObjectRoute, call: Call, body: unknown): void {
  const denial = core.admit(who.user, attributesOf(target, call), body)
  if (denial !== undefined) throw denied(denial)
}

function read(
  core: Core,
  who: Who,
  request: Request,
  target: ObjectRoute,
  call: Call,
): ServerAnswer {
  authorize(core, who, target, call)
  const { resource, namespace, name, subresource } = target
  const query = request.query ?? {}
  const presenter = presenterFor(
    resource,
    request.accept,
    () => core.clock.wall(),
    query['includeObject'],
  )
  if (name === undefined)
    return { status: 200, body: listPage(core.store, resource, namespace, query, presenter) }
  if (subresource !== undefined && !resource.subresources.includes(subresource)) throw noSuchPath()
  if (subresource !== undefined && !readable.has(subresource)) throw methodNotAllowed()
  const revision = query['resourceVersion'] ?? ''
  if (revision !== '') requireRevisionReached(core.store, parseRevision(revision))
  const object = existing(core.store, resource, namespace, name)
  if (subresource === 'log') return readLog(core.logs, object, query, core.clock.wall())
  if (subresource === 'scale') return { status: 200, body: scaleOf(object) }
  return { status: 200, body: presenter.object(object) }
}

function recordedWrite(
  core: Core,
  who: Who,
  request: Request,
  target: ObjectRoute,
  call: Call,
): { answer: ServerAnswer; recorded: Write } {
  const { resource, namespace, name, subresource } = target
  const query = request.query ?? {}
  let done: Done | undefined
  const answer = catchApiError(() => {
    authorize(core, who, target, call)
    admit(core, who, target, call, request.body)
    done = handleWrite(core, who, request, target)
    return done.answer
  })
  const before =
    done === undefined
      ? name === undefined
        ? undefined
        : core.store.get(qualified(resource), namespace, name)
      : done.before
  const after = done?.after
  const known = after ?? before
  const recorded: Write = {
    n: core.history.writes.length + 1,
    at: core.clock.wall(),
    mono: core.clock.mono(),
    user: who.user,
    verb: call.verb as WriteVerb,
    ref: {
      group: resource.group,
      resource: resource.plural,
      subresource,
      namespace,
      name: known?.metadata.name ?? name,
      uid: known?.metadata.uid,
    },
    status: answer.status,
    dryRun: done?.dryRun ?? query['dryRun'] === 'All',
    before,
    after,
    body: request.body,
    query: request.query,
  }
  core.history.add(recorded)
  return { answer, recorded }
}
