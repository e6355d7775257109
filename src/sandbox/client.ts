import type { Clock } from '../base/clock.ts'
import { TransportError } from '../base/errors.ts'
import type { Json } from '../base/json.ts'
import type { Request, Response, Transport } from '../base/process.ts'
import { type ServedKind, type Meta, resourcePath, type Stored } from './kinds.ts'
import { pause } from './timers.ts'

/**
 * Result of a write. A refusal is a result too; the client throws only when no attempt got an
 * answer.
 */
export type WriteAnswer<T> =
  | { readonly is: 'Ok'; readonly object: Stored<T> }
  | { readonly is: 'Failed'; readonly status: number; readonly message: string }

export interface PatchOptions {
  readonly subresource?: string
  /** Default `merge`. */
  readonly type?: 'merge' | 'strategic' | 'json'
}

export interface ComponentDeleteOptions {
  /** Delete only the object with this UID. */
  readonly uid?: string
  readonly graceSeconds?: number
  readonly propagation?: 'Background' | 'Foreground' | 'Orphan'
}

/**
 * A small API client for the cluster's own components: controllers, scheduler, kubelets,
 * containers.
 */
export interface ComponentClient {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: () => number
  readonly signal: AbortSignal
  get<T extends Meta>(
    kind: ServedKind,
    namespace: string | undefined,
    name: string,
  ): Promise<Stored<T> | undefined>
  /** Reads all pages. */
  list<T extends Meta>(
    kind: ServedKind,
    namespace?: string,
    query?: Readonly<Record<string, string>>,
  ): Promise<{ readonly items: readonly Stored<T>[]; readonly resourceVersion: string }>
  create<T extends Meta>(kind: ServedKind, object: T): Promise<WriteAnswer<T>>
  /** POST to a subresource, e.g. binding or eviction. */
  post(
    kind: ServedKind,
    namespace: string | undefined,
    name: string,
    subresource: string,
    body: object,
  ): Promise<WriteAnswer<Meta>>
  replace<T extends Meta>(
    kind: ServedKind,
    object: T,
    subresource?: string,
  ): Promise<WriteAnswer<T>>
  patch<T extends Meta>(
    kind: ServedKind,
    namespace: string | undefined,
    name: string,
    patch: object,
    options?: PatchOptions,
  ): Promise<WriteAnswer<T>>
  /**
   * Patches the object with this UID. Returns undefined when it is gone. Throws an `ApiError` when
   * refused, including when another object now has its name.
   */
  update<T extends Meta>(
    kind: ServedKind,
    object: Stored<T>,
    patch: object,
    options?: PatchOptions,
  ): Promise<Stored<T> | undefined>
  /**
   * Deletes the object with this UID. Does nothing when it is gone. Throws an `ApiError` when
   * refused.
   */
  remove(
    kind: ServedKind,
    object: Stored<Meta>,
    options?: Omit<ComponentDeleteOptions, 'uid'>,
  ): Promise<void>
  /**
   * Returns the status code: 200 or 202 when deleted or being deleted, 404 when gone, 409 when the
   * UID differs.
   */
  delete(
    kind: ServedKind,
    namespace: string | undefined,
    name: string,
    options?: ComponentDeleteOptions,
  ): Promise<number>
}

/** An answer that the caller cannot use. */
export class UnusableAnswer extends Error {
  readonly status: number
  constructor(status: number, message: string) {
    super(message)
    this.name = 'ApiError'
    this.status = status
  }
}

const PATCH_TYPES = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
} as const
const PAGE = '500'
/**
 * Attempts per request before the caller sees the failure. The waits double from 0.1 s to 5 s,
 * about 16 s in total.
 */
const ATTEMPTS = 9

/** Repeats requests on 429, 5xx and lost answers, so every write must be safe to send twice. */
export function createComponentClient(
  transport: Transport,
  clock: Clock,
  random: () => number,
  signal: AbortSignal,
): ComponentClient {
  async function send(request: Request): Promise<Response> {
    let waitMs = 100
    for (let attempt = 1; ; attempt++) {
      let answer: Response | undefined
      try {
        answer = await transport.send(request, signal)
      } catch (error) {
        if (signal.aborted || attempt >= ATTEMPTS || !(error instanceof TransportError)) throw error
      }
      if (
        answer !== undefined &&
        (attempt >= ATTEMPTS || (answer.status !== 429 && answer.status < 500))
      )
        return answer
      await pause(clock, answer?.retryAfterMs ?? waitMs * (0.5 + random()), signal)
      waitMs = Math.min(waitMs * 2, 5000)
    }
  }

  async function write<T>(request: Request): Promise<WriteAnswer<T>> {
    const { status, body } = await send(request)
    if (status < 300) return { is: 'Ok', object: body as unknown as Stored<T> }
    return { is: 'Failed', status, message: messageIn(body) }
  }

  const client: ComponentClient = {
    transport,
    clock,
    random,
    signal,
    async get(kind, namespace, name) {
      const { status, body } = await send({
        method: 'GET',
        path: resourcePath(kind, namespace, name),
      })
      if (status === 404) return undefined
      if (status !== 200) throw new UnusableAnswer(status, messageIn(body))
      return body as never
    },
    async list(kind, namespace, query = {}) {
      const items: never[] = []
      let next = ''
      for (;;) {
        const { status, body } = await send({
          method: 'GET',
          path: resourcePath(kind, namespace),
          query: { limit: PAGE, ...query, ...(next === '' ? {} : { continue: next }) },
        })
        if (status === 410 && next !== '') {
          // The list expired between two pages: start again.
          items.length = 0
          next = ''
          continue
        }
        if (status !== 200) throw new UnusableAnswer(status, messageIn(body))
        const page = body as unknown as {
          items: never[]
          metadata: { resourceVersion: string; continue?: string }
        }
        items.push(...page.items)
        next = page.metadata.continue ?? ''
        if (next === '') return { items, resourceVersion: page.metadata.resourceVersion }
      }
    },
    create: (kind, object) =>
      write({
        method: 'POST',
        path: resourcePath(kind, object.metadata?.namespace),
        body: typed(kind, object),
      }),
    post: (kind, namespace, name, subresource, body) =>
      write({
        method: 'POST',
        path: resourcePath(kind, namespace, name, subresource),
        body: body as Json,
      }),
    replace: (kind, object, subresource) =>
      write({
        method: 'PUT',
        path: resourcePath(kind, object.metadata?.namespace, object.metadata?.name, subresource),
        body: typed(kind, object),
      }),
    patch: (kind, namespace, name, patch, options = {}) =>
      write({
        method: 'PATCH',
        path: resourcePath(kind, namespace, name, options.subresource),
        body: patch as Json,
        contentType: PATCH_TYPES[options.type ?? 'merge'],
      }),
    async update(kind, object, patch, options) {
      const { uid, name, namespace } = object.metadata
      const metadata = { uid, ...('metadata' in patch ? (patch.metadata as object) : {}) }
      const answer = await client.patch<typeof object>(
        kind,
        namespace,
        name,
        { ...patch, metadata },
        options,
      )
      if (answer.is === 'Ok') return answer.object
      if (answer.status === 404) return undefined
      throw new UnusableAnswer(answer.status, `${kind.kind} ${name}: ${answer.message}`)
    },
    async remove(kind, object, options = {}) {
      const { uid, name, namespace } = object.metadata
      const status = await client.delete(kind, namespace, name, { ...options, uid })
      if (status >= 300 && status !== 404)
        throw new UnusableAnswer(status, `cannot delete ${kind.kind} ${name}`)
    },
    async delete(kind, namespace, name, options = {}) {
      const body = {
        kind: 'DeleteOptions',
        apiVersion: 'v1',
        ...(options.uid === undefined ? {} : { preconditions: { uid: options.uid } }),
        ...(options.graceSeconds === undefined ? {} : { gracePeriodSeconds: options.graceSeconds }),
        ...(options.propagation === undefined ? {} : { propagationPolicy: options.propagation }),
      }
      return (await send({ method: 'DELETE', path: resourcePath(kind, namespace, name), body }))
        .status
    },
  }
  return client
}

function typed(kind: ServedKind, object: Meta): Json {
  return { apiVersion: kind.apiVersion, kind: kind.kind, ...object } as unknown as Json
}

/** Returns the message of a Status body. */
export function messageIn(body: Json): string {
  if (
    typeof body === 'object' &&
    body !== null &&
    'message' in body &&
    typeof body.message === 'string'
  )
    return body.message
  return 'no message'
}
