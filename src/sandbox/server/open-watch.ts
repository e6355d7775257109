import type { Json } from '../../base/json.ts'
import type { Request } from '../../base/process.ts'
import type { ParsedRequest } from './core.ts'
import { authorize } from './core.ts'
import { presenterFor } from './presenter.ts'
import { parseRevision, selected } from './read.ts'
import { parseSelection } from './selectors.ts'
import type { Core } from './core.ts'
import { checkWatchOptions } from './query.ts'
import { StatusError, expired, methodNotAllowed } from './status.ts'
import type { ServerAnswer, Who } from './types.ts'
import { qualified } from './types.ts'
import type { Sink, WatchSpec } from './watch.ts'
import { eventFor } from './watch.ts'

/** A watch without `timeoutSeconds` ends after 30 to 60 minutes, as on a real server. */
const shortestWatchMs = 30 * 60_000

/** Opens a watch, or returns the error as an answer. */
export function openWatch(
  core: Core,
  who: Who,
  parsed: ParsedRequest,
  request: Request,
  sink: Sink,
): { close: () => void } | { answer: ServerAnswer } {
  try {
    return { close: start(core, who, parsed, request, sink) }
  } catch (error) {
    if (error instanceof StatusError) return { answer: error.answer }
    throw error
  }
}

function start(
  core: Core,
  who: Who,
  parsed: ParsedRequest,
  request: Request,
  sink: Sink,
): () => void {
  const { route: target, call } = parsed
  const query = request.query ?? {}
  if (target.is !== 'object') throw methodNotAllowed()
  core.history.count(call.user, 'watch', call.resource)
  authorize(core, who, target, { ...call, verb: 'watch' })
  const { resource, namespace } = target
  checkWatchOptions(query)
  const selection = parseSelection(resource, query)
  const presenter = presenterFor(
    resource,
    request.accept,
    () => core.clock.wall(),
    query['includeObject'],
  )
  const bookmarks = query['allowWatchBookmarks'] === 'true'
  const bookmark = (revision: number, initialEnd: boolean): Json => ({
    type: 'BOOKMARK',
    object: presenter.bookmark(
      revision,
      initialEnd ? { 'k8s.io/initial-events-end': 'true' } : undefined,
    ),
  })
  const version = query['resourceVersion'] ?? ''
  const sendsInitial = query['sendInitialEvents'] === 'true'
  const fromState = version === '' || version === '0' || sendsInitial
  const spec: WatchSpec = {
    resource: qualified(resource),
    namespace,
    selection,
    present: (object) => presenter.event(object),
    bookmark: (revision) => bookmark(revision, false),
    bookmarks,
    since: fromState ? 0 : parseRevision(version),
    frozen: core.frozen.receives(who.user, request),
    timeoutMs:
      query['timeoutSeconds'] === undefined
        ? shortestWatchMs * (1 + core.random())
        : Number(query['timeoutSeconds']) * 1000,
    call: { ...call, verb: 'watch' },
  }

  const initial: Json[] = fromState
    ? selected(core.store, resource, namespace, selection).map((object) => ({
        type: 'ADDED',
        object: spec.present(object),
      }))
    : missed(core, spec)
  if (sendsInitial && bookmarks) initial.push(bookmark(core.store.revision, true))
  return presenter.streams
    ? core.hub.open(spec, sink, initial)
    : openMute(core, spec, sink, initial)
}

/** Opens a stream that closes normally instead of sending its first event. */
function openMute(core: Core, spec: WatchSpec, sink: Sink, initial: readonly Json[]): () => void {
  let over = initial.length > 0
  const end = (): void => {
    over = true
    close?.()
    sink.close()
  }
  let close: (() => void) | undefined
  if (over) end()
  else close = core.hub.open(spec, { ...sink, push: () => (over ? undefined : end()) }, [])
  return () => close?.()
}

/** The events after a revision. Throws 410 Expired when they are no longer retained. */
function missed(core: Core, spec: WatchSpec): Json[] {
  const { since } = spec
  const { log, since: born } = core.store.table(spec.resource)
  const oldest = Math.max(core.store.compacted, born)
  if (since < oldest) throw expired(`too old resource version: ${since} (${oldest})`)
  let from = log.length
  while (from > 0 && (log[from - 1]?.rv ?? 0) > since) from--
  return log.slice(from).flatMap((change) => eventFor(spec, change) ?? [])
}
