/**
 * What the suite requires of a Kubernetes API server, and the helpers that its tests use. Nothing
 * here depends on which server it is.
 */
import { test } from '@jest/globals'
import type { Clock } from '../../../src/base/clock.ts'
import type { Json } from '../../../src/base/json.ts'
import type { Request, Response, Transport } from '../../../src/base/process.ts'
import { collect, type Tree, type Watching } from '../kube/collect.ts'

/** A server under test, with its controllers and with simulated machines as nodes. */
export interface Server {
  readonly clock: Clock
  /**
   * The API as a user: `admin` may do everything, `nobody` nothing. Service accounts are allowed,
   * too.
   */
  as(user: string): Transport
  /** The API with the token of a TokenRequest. */
  withToken(token: string): Transport
  /** Names of nodes that are Ready and schedulable. */
  readonly nodes: readonly [string, string]
  /**
   * Lets time pass until the work is done. Apart from this server, the work must not wait for
   * anything in real time.
   */
  run(work: Promise<void>): Promise<void>
  /** Powers the machine of a node off or on. */
  power(node: string, on: boolean): void
  /**
   * Starts compacting the server's history. Until that is done, old resource versions still work.
   */
  forget(): void
  stop(): Promise<void>
}

/** Declares a test. May be used inside `describe`. */
export type Contract = (name: string, body: (world: World) => Promise<void>) => void

/** Enough for slow machines. A test that passes does not wait. */
const TEST_MS = 180_000
const UNTIL_MS = 60_000
const POLL_MS = 50

/** Declares tests that run against the server that `server` returns at that time. */
export function contractOf(server: () => Server): Contract {
  let tests = 0
  return (name, body) => {
    tests++
    const namespace = `contract-${tests}`
    test(
      name,
      async () => {
        await server().run(inNamespace(createWorld(server(), namespace), body))
      },
      TEST_MS,
    )
  }
}

/**
 * What each test receives: the API as admin, and a namespace of its own that is deleted afterwards.
 */
export interface World {
  readonly api: Api
  readonly clock: Clock
  readonly nodes: readonly [string, string]
  readonly server: Server
  readonly namespace: string
  /** Paths of `pods`, `jobs`, … in the test's namespace. */
  readonly at: Readonly<Record<Place, string>>
  readonly as: (user: string) => Api
  /** A name that is unique to the test, for cluster-scoped objects. */
  readonly unique: (name: string) => string
  /**
   * Repeats `ask` until it returns neither undefined nor false. After 90 s it throws with `what`.
   */
  readonly until: <T>(what: string, ask: () => Promise<T | undefined | false>) => Promise<T>
  /** Opens a watch and collects its events. Closed at the end of the test. */
  readonly watch: (path: string, query?: Query, accept?: string) => Promise<Watching>
}

const places = {
  pods: '/api/v1',
  configmaps: '/api/v1',
  secrets: '/api/v1',
  events: '/api/v1',
  services: '/api/v1',
  serviceaccounts: '/api/v1',
  jobs: '/apis/batch/v1',
  deployments: '/apis/apps/v1',
  replicasets: '/apis/apps/v1',
  leases: '/apis/coordination.k8s.io/v1',
  poddisruptionbudgets: '/apis/policy/v1',
} as const
type Place = keyof typeof places
type Query = Readonly<Record<string, string>>

/**
 * The API as one user. Each method returns the response whatever its status; none throws for it.
 */
export interface Api {
  readonly send: (request: Request) => Promise<Answer>
  readonly get: (path: string, query?: Query, accept?: string) => Promise<Answer>
  readonly post: Write
  readonly put: Write
  readonly delete: (path: string, body?: unknown, query?: Query) => Promise<Answer>
  readonly merge: Write
  readonly strategic: Write
  readonly json: Write
  readonly apply: Write
  /** Returns the body of a 2xx response, and throws for any other. */
  readonly ok: (answer: Promise<Answer>) => Promise<Tree>
}

type Write = (path: string, body: unknown, query?: Query) => Promise<Answer>
export type Answer = Response & { readonly body: Tree }

const patchTypes = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
  apply: 'application/apply-patch+yaml',
} as const

function apiOf(transport: Transport, clock: Clock): Api {
  const { signal } = new AbortController()
  async function send(request: Request): Promise<Answer> {
    for (let tries = 1; ; tries++) {
      const answer: Answer = await transport.send(request, signal)
      // For a moment after a definition was changed, an API server refuses each request for what it
      // defines.
      if (
        answer.status !== 429 ||
        answer.body.message !== 'storage is (re)initializing' ||
        tries === 30
      )
        return answer
      await clock.sleep(1000)
    }
  }
  const call =
    (method: Request['method'], contentType?: string) =>
    (path: string, body?: unknown, query?: Query): Promise<Answer> =>
      send({
        method,
        path,
        ...(body === undefined ? {} : { body: body as Json }),
        ...(query === undefined ? {} : { query }),
        ...(contentType === undefined ? {} : { contentType }),
      })
  return {
    send,
    get: (path, query, accept) =>
      send({
        method: 'GET',
        path,
        ...(query === undefined ? {} : { query }),
        ...(accept === undefined ? {} : { accept }),
      }),
    post: call('POST'),
    put: call('PUT'),
    delete: call('DELETE'),
    merge: call('PATCH', patchTypes.merge),
    strategic: call('PATCH', patchTypes.strategic),
    json: call('PATCH', patchTypes.json),
    apply: call('PATCH', patchTypes.apply),
    async ok(asked) {
      const { status, body } = await asked
      if (status >= 300) throw new Error(`${status} ${JSON.stringify(body)}`)
      return body
    },
  }
}

interface Closable extends World {
  close(): void
}

function createWorld(server: Server, namespace: string): Closable {
  const open: Watching[] = []
  const { clock } = server
  const at = Object.fromEntries(
    Object.entries(places).map(([plural, root]) => [
      plural,
      `${root}/namespaces/${namespace}/${plural}`,
    ]),
  )
  return {
    api: apiOf(server.as('admin'), clock),
    clock,
    nodes: server.nodes,
    server,
    namespace,
    at: at as Record<Place, string>,
    as: (user) => apiOf(server.as(user), clock),
    unique: (name) => `${name}-${namespace}`,
    async until(what, ask) {
      const deadline = clock.mono() + UNTIL_MS
      for (;;) {
        const answer = await ask()
        if (answer !== undefined && answer !== false) return answer
        if (clock.mono() > deadline) throw new Error(`not within ${UNTIL_MS / 1000} s: ${what}`)
        await clock.sleep(POLL_MS)
      }
    },
    async watch(path, query = {}, accept) {
      const watching = await collect(server.as('admin'), path, query, accept)
      open.push(watching)
      return watching
    },
    close() {
      for (const each of open) each.stop()
    },
  }
}

async function inNamespace(world: Closable, body: (world: World) => Promise<void>): Promise<void> {
  const { api, namespace, at } = world
  const path = '/api/v1/namespaces'
  await api.ok(api.post(path, { metadata: { name: namespace } }))
  // Pods are refused until the controller has created the service account that they run as.
  await world.until(
    'the namespace has its default account',
    async () => (await api.get(`${at.serviceaccounts}/default`)).status === 200,
  )
  try {
    await body(world)
  } finally {
    world.close()
    await api.delete(`${path}/${namespace}`)
  }
}

/** A refusal, for matching a response. */
export function refused(status: number, reason: string, more: object = {}): object {
  return {
    status,
    body: { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason, code: status, ...more },
  }
}

/** The refusal of an invalid object, with the fields that caused it, in order. */
export function invalidAt(...fields: readonly string[]): object {
  return refused(422, 'Invalid', { details: { causes: fields.map((field) => ({ field })) } })
}

/** A pod's container that runs a small shell script (`echo`, `sleep`, `exit`). */
export function script(text: string, more: object = {}): object {
  return { name: 'main', image: 'busybox:1', command: ['sh', '-c', text], ...more }
}

/** A pod that runs a script once. */
export function pod(
  name: string,
  text = 'sleep 600',
  spec: object = {},
  metadata: object = {},
): object {
  return {
    metadata: { name, ...metadata },
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      containers: [script(text)],
      ...spec,
    },
  }
}

/** A Job whose pod runs a script. */
export function job(
  name: string,
  text = 'sleep 600',
  spec: object = {},
  podSpec: object = {},
): object {
  const template = {
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      containers: [script(text)],
      ...podSpec,
    },
  }
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { template, ...spec } }
}

/** A condition as `True/Reason`, or an empty text when there is none. */
export function conditionOf(object: Tree, type: string): string {
  const found = object?.status?.conditions?.find((each: Tree) => each.type === type)
  return found === undefined ? '' : `${found.status}/${found.reason ?? ''}`
}

/** Returns the object if the condition is True, for use with `until`. */
export async function withCondition(api: Api, path: string, type: string): Promise<Tree> {
  const { body } = await api.get(path)
  return conditionOf(body, type).startsWith('True') ? body : undefined
}

/**
 * The owners of a field, as `manager/operation/subresource`. The path has the steps of `fieldsV1`.
 */
export function ownersOf(object: Tree, ...path: readonly string[]): readonly string[] {
  return (object.metadata.managedFields ?? [])
    .filter(
      (entry: Tree) =>
        path.reduce((fields: Tree, step) => fields?.[step], entry.fieldsV1) !== undefined,
    )
    .map((entry: Tree) =>
      [
        entry.manager,
        entry.operation,
        ...(entry.subresource === undefined ? [] : [entry.subresource]),
      ].join('/'),
    )
}
