/** Types and authorization that the parts of the API server share. */
import type { Json } from '../../base/json.ts'
import type { Request } from '../../base/process.ts'
import type { TimerClock } from '../clock.ts'
import type { Call, Faults } from '../faults.ts'
import type { FrozenServer } from './frozen.ts'
import { createHistory } from './history.ts'
import type { Registry } from './registry.ts'
import type { Route } from './route.ts'
import { type Denial, forbidden } from './status.ts'
import type { ServerStore } from './store.ts'
import { createPodLogs } from './subresources.ts'
import type { ServerAnswer, Who, Write } from './types.ts'
import { createWatchHub } from './watch.ts'

/** A parsed request that has not run yet. */
export interface ParsedRequest {
  readonly call: Call
  readonly route: Route
  readonly write: boolean
  /**
   * Runs the request synchronously. Returns errors as answers, too. `recorded` is the history entry
   * of a write.
   */
  run(): { readonly answer: ServerAnswer; readonly recorded: Write | undefined }
}

export type Handler = (who: Who, request: Request) => ParsedRequest

export type ObjectRoute = Extract<Route, { is: 'object' }>

/** Throws 403 Forbidden unless the user is allowed to make the request. */
export function authorize(core: Core, who: Who, target: ObjectRoute, call: Call): void {
  const { resource, namespace = '', name = '' } = target
  if (core.allow(who.user, attributesOf(target, call))) return
  const scope = namespace === '' ? 'at the cluster scope' : `in the namespace "${namespace}"`
  throw forbidden(
    resource,
    name,
    `User "${who.user}" cannot ${call.verb} resource "${call.resource}" in API group "${resource.group}" ${scope}`,
  )
}

export function attributesOf(
  { resource, namespace = '', name = '', subresource = '' }: ObjectRoute,
  { verb }: Call,
): RequestAttributes {
  return { verb, group: resource.group, resource: resource.plural, subresource, namespace, name }
}

/** The attributes of a request that authorization and admission decide on. */
export interface RequestAttributes {
  readonly verb: string
  readonly group: string
  readonly resource: string
  readonly subresource: string
  readonly namespace: string
  readonly name: string
}

/** The state that all requests to a server share. */
export interface Core {
  readonly clock: TimerClock
  readonly random: () => number
  readonly uidRandom: () => number
  readonly store: ServerStore
  readonly registry: Registry
  readonly faults: Faults
  readonly hub: ReturnType<typeof createWatchHub>
  readonly frozen: FrozenServer
  readonly logs: ReturnType<typeof createPodLogs>
  readonly history: ReturnType<typeof createHistory>
  /** What `ApiServer.serve` has added, by path. */
  readonly pages: Map<string, () => Json>
  readonly allow: (user: string, asked: RequestAttributes) => boolean
  readonly admit: (user: string, asked: RequestAttributes, body: unknown) => Denial | undefined
  readonly accounts: boolean
}
