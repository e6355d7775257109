import { afterEach, describe, expect, test } from '@jest/globals'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createClient } from '../../../../src/kube/client/client.ts'
import {
  createHttpsTransport,
  type HttpsTransportOptions,
} from '../../../../src/kube/client/https-transport.ts'
import {
  type ReflectorCounters,
  type ReflectorFailure,
  reflectorCounters,
  runReflector,
} from '../../../../src/kube/client/reflector.ts'
import { createStore, type Store } from '../../../../src/kube/client/store.ts'
import { createTokenSource } from '../../../../src/kube/client/token-source.ts'
import { fastClock, type VirtualClock, virtualClock } from '../../../support/kube/clocks.ts'
import { testProcess } from '../../../support/kube/process.ts'
import { json, serve, type TestServer, until } from '../../../support/kube/servers.ts'

const thing = (name: string, version: string, size = 0): object => ({
  metadata: { name, uid: name, resourceVersion: version },
  size,
})
const status = (code: number, reason: string): object => ({
  kind: 'Status',
  apiVersion: 'v1',
  code,
  reason,
  message: reason,
})

interface Watch {
  readonly n: number
  readonly query: URLSearchParams
  readonly response: ServerResponse
  /** Sends the headers and these events. */
  readonly send: (...events: readonly (readonly [type: string, object: object])[]) => void
}

interface Rig {
  readonly server: TestServer
  readonly store: Store<{ name: string; size: number }>
  readonly counters: ReflectorCounters
  readonly failures: ReflectorFailure[]
  /** The queries of all watches so far, and their times by the reflector's clock. */
  readonly watches: { query: URLSearchParams; at: number }[]
  readonly lists: { query: URLSearchParams; at: number }[]
  /** How many watches' headers the reflector has received. */
  readonly accepted: () => number
  /** The client's port of each request, by its kind. */
  readonly ports: string[]
  /**
   * The reflector's pauses pass at once. Its deadlines pass only when the test advances the clock.
   */
  readonly clock: VirtualClock
  names(): string[]
}

const cleanups: (() => Promise<void>)[] = []

afterEach(async () => {
  // jest also fails the test for an unhandled rejection.
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

/**
 * Starts a reflector against a TLS server that lists `thing a at version 10` and handles each watch
 * as the test says.
 */
async function start(
  onWatch: (watch: Watch) => void,
  extra: {
    onList?: (n: number, request: IncomingMessage, response: ServerResponse) => boolean
    /** Default: answers with an object at version 10. */
    onProbe?: (n: number, response: ServerResponse) => void
    token?: HttpsTransportOptions['token']
  } = {},
): Promise<Rig> {
  const stop = new AbortController()
  const time = virtualClock()
  const clock: VirtualClock = {
    ...time,
    sleep: (ms, signal) => (signal === stop.signal ? time.advance(ms) : time.sleep(ms, signal)),
  }
  const ports: string[] = []
  let probes = 0
  const watches: Rig['watches'] = []
  const lists: Rig['lists'] = []
  const server = await serve((request, response) => {
    const query = new URL(request.url ?? '', 'http://x').searchParams
    const kind =
      request.url === '/probe' ? 'probe' : query.get('watch') === 'true' ? 'watch' : 'list'
    ports.push(`${kind} ${request.socket.remotePort}`)
    if (kind === 'probe')
      return extra.onProbe === undefined
        ? json(response, 200, thing('p', '10'))
        : extra.onProbe(++probes, response)
    if (kind === 'list') {
      lists.push({ query, at: clock.mono() })
      if (extra.onList?.(lists.length, request, response) === true) return
      json(response, 200, { metadata: { resourceVersion: '10' }, items: [thing('a', '9', 1)] })
      return
    }
    watches.push({ query, at: clock.mono() })
    onWatch({
      n: watches.length,
      query,
      response,
      send(...events) {
        if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/json' })
        response.flushHeaders()
        for (const [type, object] of events) response.write(`${JSON.stringify({ type, object })}\n`)
      },
    })
  })
  const transport = createHttpsTransport({
    server: server.url,
    clock,
    log: testProcess().log,
    tls: () => trust,
    ...(extra.token === undefined ? {} : { token: extra.token }),
  })
  const trust = { ca: server.ca ?? '' }
  const self = testProcess({ clock, transport })
  const store = createStore({
    clock,
    log: self.log,
    project: (raw) => ({
      name: (raw['metadata'] as { name: string }).name,
      size: raw['size'] as number,
    }),
    same: (a, b) => a.size === b.size,
  })
  const counters = reflectorCounters()
  const failures: ReflectorFailure[] = []
  let accepted = 0
  const running = runReflector({
    process: self,
    client: createClient(self),
    path: '/apis/test/v1/things',
    probePath: '/probe',
    query: { labelSelector: 'mine' },
    store,
    signal: stop.signal,
    counters,
    onError: (_error, failure) => failures.push(failure),
    onWatch: () => (accepted += 1),
  })
  cleanups.push(async () => {
    stop.abort()
    await running
    transport.close()
    await server.close()
  })
  const names = (): string[] => store.list().map(({ name, size }) => `${name}=${size}`)
  return {
    server,
    store,
    counters,
    failures,
    watches,
    lists,
    ports,
    accepted: () => accepted,
    clock,
    names,
  }
}

/** The requests so far, each with the number of its connection. */
function requests({ ports }: Rig): string[] {
  const portOf = (entry: string): string | undefined => entry.split(' ')[1]
  const known = [...new Set(ports.map(portOf))]
  return ports.map((entry) => `${entry.split(' ')[0]} ${known.indexOf(portOf(entry)) + 1}`)
}

/** Starts a reflector, and lets the server end its first watch on time. */
async function afterOneWatch(
  extra: Parameters<typeof start>[1] = {},
): Promise<Rig & { endWatch(n: number): Promise<void> }> {
  const open: Watch[] = []
  const rig = await start((watch) => {
    open.push(watch)
    watch.send()
  }, extra)
  const endWatch = async (n: number): Promise<void> => {
    await until(() => rig.accepted() === n)
    await rig.clock.advance(15_000)
    open[n - 1]?.response.end()
  }
  await endWatch(1)
  return { ...rig, endWatch }
}

describe('freshness', () => {
  test('a watch without any line that ends on time is fresh, and the next follows a probe on the same connection', async () => {
    const rig = await afterOneWatch()
    await until(() => rig.accepted() === 2)
    expect(rig.store.freshness).toBe(15_000)
    expect(requests(rig)).toEqual(['list 1', 'watch 1', 'probe 1', 'watch 1'])
    expect(rig.failures).toEqual([])
  })

  test('a server that does not answer the probe gets no watch, and is left for a new connection each time', async () => {
    const rig = await afterOneWatch({
      onProbe: (n, response) => (n <= 2 ? undefined : json(response, 200, thing('p', '10'))),
    })
    await until(() => rig.ports.length === 3)
    await rig.clock.advance(2_000)
    await until(() => rig.ports.length === 4)
    await rig.clock.advance(2_500)
    await until(() => rig.accepted() === 2)
    expect(requests(rig)).toEqual(['list 1', 'watch 1', 'probe 1', 'probe 2', 'probe 3', 'watch 3'])
    expect(rig.watches[1]?.at).toBe(19_500)
  })

  test.each([429, 500, 504])(
    'a server that answers the probe with %i is left for a new connection',
    async (code) => {
      const rig = await afterOneWatch({
        onProbe: (n, response) => json(response, n === 1 ? code : 200, {}),
      })
      await until(() => rig.accepted() === 2)
      expect(requests(rig)).toEqual(['list 1', 'watch 1', 'probe 1', 'probe 2', 'watch 2'])
    },
  )

  test.each([403, 404])(
    'a probe that is answered with %i does not prevent the watch',
    async (code) => {
      const rig = await afterOneWatch({ onProbe: (_n, response) => json(response, code, {}) })
      await until(() => rig.accepted() === 2)
      expect(rig.failures).toEqual([])
    },
  )

  test('a slow server gets twice the time of its last answer', async () => {
    const asked: ServerResponse[] = []
    const rig = await afterOneWatch({ onProbe: (_n, response) => asked.push(response) })
    for (const [i, ms] of [1_900, 3_700].entries()) {
      await until(() => asked.length === i + 1)
      await rig.clock.advance(ms)
      json(asked[i] as ServerResponse, 200, thing('p', '10'))
      await rig.endWatch(i + 2)
    }
    expect(rig.failures).toEqual([])
  })

  test('a probe that finds an older version than before, as after a restore of etcd, leads to a new list', async () => {
    const rig = await afterOneWatch({
      onProbe: (n, response) => json(response, 200, thing('p', n === 1 ? '100' : '99')),
    })
    await rig.endWatch(2)
    await until(() => rig.accepted() === 3)
    expect(requests(rig).slice(2)).toEqual(['probe 1', 'watch 1', 'probe 1', 'list 1', 'watch 1'])
  })
})

describe('reflector', () => {
  test('lists, then watches from there, and follows', async () => {
    const rig = await start(({ send }) =>
      send(
        ['ADDED', thing('b', '11', 2)],
        ['MODIFIED', thing('a', '12', 5)],
        ['DELETED', thing('b', '13', 2)],
        ['ADDED', thing('c', '14', 3)],
      ),
    )
    await until(() => rig.counters.events === 4)
    expect(rig.names()).toEqual(['a=5', 'c=3'])
    expect(rig.store.synced).toBe(true)
    expect(rig.lists).toHaveLength(1)
    expect(rig.lists[0]?.query.get('limit')).toBe('25')
    expect(rig.watches[0]?.query.get('resourceVersion')).toBe('10')
    expect(rig.watches[0]?.query.get('labelSelector')).toBe('mine')
    expect(rig.server.connections()).toBeLessThanOrEqual(2)
  })

  // Eleven faults at which informers are known to die, to loop without pause, or to miss changes.

  test('1: a server that closes each watch at once, in good order, is asked with growing patience and not listed again', async () => {
    const rig = await start(({ send, response }) => {
      send()
      response.end()
    })
    // Pauses pass at once, so any number of watches may have followed. The pause stops growing at
    // 30 seconds.
    await until(() => rig.watches.length >= 8)
    const gaps = rig.watches.slice(1).map(({ at }, i) => at - (rig.watches[i]?.at ?? 0))
    expect(gaps.every((gap, i) => gap >= Math.min(800 * 2 ** i, 30_000))).toBe(true)
    expect(rig.lists).toHaveLength(1)
    expect(rig.failures).toEqual([])
  })

  test('1: after a healthy watch its patience begins anew', async () => {
    let fifth: Watch | undefined
    const rig = await start((watch) => {
      const { n, send, response } = watch
      if (n === 5) fifth = watch
      if (n === 5) send(['ADDED', thing('b', '11', 2)])
      else send()
      if (n <= 4 || n === 6) response.end()
    })
    await until(() => rig.names().length === 2)
    await rig.clock.advance(12_000)
    fifth?.send(['BOOKMARK', { kind: 'Thing', metadata: { resourceVersion: '50' } }])
    fifth?.response.end()
    const closedAt = rig.clock.mono()
    await until(() => rig.watches.length === 7)
    // Without a reset of the backoff, the next wait would be 12.8 s.
    expect((rig.watches[6]?.at ?? 0) - closedAt).toBeLessThan(12_000)
    expect(rig.watches[5]?.query.get('resourceVersion')).toBe('50')
  })

  test('1: a watch that stood still and sound until its connection broke was no failure', async () => {
    const rig = await start(({ n, send, response }) => {
      send()
      if (n <= 4 || n === 6) response.end()
    })
    await until(() => rig.watches.length === 5)
    // The watch counts as stable from when the reflector receives the headers, not from when they
    // were sent.
    await until(() => rig.accepted() === 5)
    await rig.clock.advance(15_000)
    rig.server.reset()
    const brokenAt = rig.clock.mono()
    await until(() => rig.watches.length === 7)
    expect((rig.watches[6]?.at ?? 0) - brokenAt).toBeLessThan(12_000)
  })

  test('2: HTTP 500 on a watch is tried again', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n <= 2) json(response, 500, status(500, 'InternalError'))
      else send(['ADDED', thing('b', '11', 2)])
    })
    await until(() => rig.names().length === 2)
    expect(rig.failures).toEqual(['watch', 'watch'])
    expect(rig.lists).toHaveLength(1)
  })

  test('2: HTTP 429 on a watch is tried again when the server said, not before', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n === 1) json(response, 429, status(429, 'TooManyRequests'), { 'retry-after': '20' })
      else send(['ADDED', thing('b', '11', 2)])
    })
    await until(() => rig.names().length === 2)
    expect((rig.watches[1]?.at ?? 0) - (rig.watches[0]?.at ?? 0)).toBeGreaterThanOrEqual(20_000)
    expect(rig.lists).toHaveLength(1)
  })

  test('3: after a TCP reset it resumes from the last version', async () => {
    const rig = await start(({ n, send }) => {
      if (n > 1) return send(['ADDED', thing('c', '12', 3)])
      send(['ADDED', thing('b', '11', 2)])
      void until(() => rig.counters.events === 1).then(() => rig.server.reset())
    })
    await until(() => rig.names().length === 3)
    expect(rig.watches[1]?.query.get('resourceVersion')).toBe('11')
    expect(rig.failures).toEqual(['watch'])
    expect(rig.lists).toHaveLength(1)
  })

  test('4: HTTP 410 and an ERROR event with 410 list again', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n === 1) json(response, 410, status(410, 'Expired'))
      else if (n === 2) send(['ERROR', status(410, 'Expired')])
      else send(['ADDED', thing('b', '11', 2)])
    })
    await until(() => rig.names().length === 2)
    expect(rig.lists).toHaveLength(3)
  })

  test('4: a resumed watch that is told 410 lists at once, whatever went before', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n === 5) return json(response, 410, status(410, 'Expired'))
      send()
      if (n < 5) response.end()
    })
    await until(() => rig.lists.length === 2)
    // Without a reset of the backoff, the next wait would be 12.8 s.
    expect((rig.lists[1]?.at ?? 0) - (rig.watches[4]?.at ?? 0)).toBeLessThan(12_000)
  })

  test('4: a server that says 410 for ever is listed with growing patience', async () => {
    const rig = await start(({ response }) => json(response, 410, status(410, 'Expired')))
    await until(() => rig.lists.length >= 8)
    const gaps = rig.lists.slice(1).map(({ at }, i) => at - (rig.lists[i]?.at ?? 0))
    expect(gaps.every((gap, i) => gap >= Math.min(800 * 2 ** i, 30_000))).toBe(true)
  })

  test('5: a line cut in the middle is counted, and the watch resumes', async () => {
    const rig = await start(({ n, send, response }) => {
      send(['ADDED', thing(`b${n}`, `1${n}`, 2)])
      if (n === 1) response.end('{"type":"ADDED","object":{"metadata":{"na')
      if (n === 2) response.end('{"type":"ADDED","object":{"metadata":{"na\n')
    })
    await until(() => rig.names().length === 4)
    expect(rig.counters.badLines).toBe(2)
    expect(rig.watches.map(({ query }) => query.get('resourceVersion'))).toEqual(['10', '11', '12'])
    expect(rig.lists).toHaveLength(1)
  })

  test('6: a BOOKMARK moves the version and is no sign of freshness', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n > 2) return send()
      send(['BOOKMARK', { kind: 'Thing', metadata: { resourceVersion: '50' } }])
      response.end()
    })
    await until(() => rig.accepted() === 3)
    expect(rig.watches[1]?.query.get('resourceVersion')).toBe('50')
    expect(rig.counters.bookmarks).toBe(2)
    expect(rig.watches[1]?.at).toBeGreaterThan(0)
    expect(rig.store.freshness).toBe(0)
  })

  test('7: bookmarks are asked for, and watches of 15 s', async () => {
    const rig = await start(({ send }) => send())
    await until(() => rig.watches.length === 1)
    const query = rig.watches[0]?.query
    expect(query?.get('allowWatchBookmarks')).toBe('true')
    expect(query?.get('timeoutSeconds')).toBe('15')
  })

  test('8: a watch that does not end is dropped after 20 s and resumed on a new connection, without a list', async () => {
    const rig = await start(({ n, send }) => {
      if (n === 1) send(['BOOKMARK', { kind: 'Thing', metadata: { resourceVersion: '11' } }])
      else send(['ADDED', thing('c', '12', 3)])
    })
    await until(() => rig.counters.bookmarks === 1)
    await rig.clock.advance(20_000)
    await until(() => rig.names().includes('c=3'))
    expect(rig.watches[1]?.at).toBe(20_000)
    expect(requests(rig)).toEqual(['list 1', 'watch 1', 'probe 2', 'watch 2'])
    expect(rig.watches[1]?.query.get('resourceVersion')).toBe('11')
    expect(rig.failures).toEqual(['stall'])
    expect(rig.counters.stalls).toBe(1)
    expect(rig.lists).toHaveLength(1)
  })

  test('8: a watch that is overdue is kept while its lines still arrive', async () => {
    let first: Watch | undefined
    const rig = await start((watch) => (first = watch).send())
    await until(() => rig.accepted() === 1)
    for (const [i, ms] of [19_000, 4_000, 4_000].entries()) {
      await rig.clock.advance(ms)
      first?.send(['MODIFIED', thing('a', `2${i}`, i)])
      await until(() => rig.counters.events === i + 1)
    }
    expect(rig.failures).toEqual([])
  })

  test('9: a server that never sends headers is given up after 20 s and asked again', async () => {
    const rig = await start(({ n, send }) => {
      if (n > 1) send(['ADDED', thing('b', '11', 2)])
    })
    await until(() => rig.watches.length === 1)
    await rig.clock.advance(20_000)
    await until(() => rig.names().length === 2)
    expect(rig.watches[1]?.at).toBe(20_000)
    expect(rig.failures).toEqual(['stall'])
  })

  test('10: a missing token file is an error that is retried until the file is there', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drover-token-'))
    cleanups.push(async () => rmSync(directory, { recursive: true }))
    const file = join(directory, 'token')
    const token = createTokenSource(fastClock(40), file, () => readFile(file, 'utf8'))
    const seen = new Set<string | undefined>()
    const rig = await start(({ send }) => send(['ADDED', thing('b', '11', 2)]), {
      token,
      onList: (_n, request) => {
        seen.add(request.headers.authorization)
        return false
      },
    })
    await until(() => rig.failures.length >= 2)
    expect(rig.failures.every((failure) => failure === 'list')).toBe(true)
    expect(rig.server.requests).toHaveLength(0)
    writeFileSync(file, 'secret\n')
    await until(() => rig.names().length === 2)
    expect([...seen]).toEqual(['Bearer secret'])
  })

  test('11: a handler that throws stops nothing', async () => {
    const rig = await start(({ send }) =>
      send(['ADDED', thing('b', '11', 2)], ['ADDED', thing('c', '12', 3)]),
    )
    rig.store.subscribe(() => {
      throw new Error('bad handler')
    })
    await until(() => rig.names().length === 3)
    expect(rig.store.counters.subscriberErrors).toBeGreaterThanOrEqual(2)
    expect(rig.failures).toEqual([])
    expect(rig.watches).toHaveLength(1)
  })

  test('pages are fetched one by one, and a token that expires begins the list again', async () => {
    const rig = await start(({ send }) => send(), {
      onList: (n, request, response) => {
        const token = new URL(request.url ?? '', 'http://x').searchParams.get('continue')
        if (n === 1)
          json(response, 200, {
            metadata: { resourceVersion: '5', continue: 't' },
            items: [thing('gone', '1')],
          })
        else if (n === 2) json(response, 410, status(410, 'Expired'))
        else if (token === null)
          json(response, 200, {
            metadata: { resourceVersion: '6', continue: 't2' },
            items: [thing('a', '1', 1)],
          })
        else
          json(response, 200, { metadata: { resourceVersion: '6' }, items: [thing('b', '2', 2)] })
        return true
      },
    })
    await until(() => rig.watches.length === 1)
    expect(rig.names()).toEqual(['a=1', 'b=2'])
    expect(rig.lists).toHaveLength(4)
    expect(rig.watches[0]?.query.get('resourceVersion')).toBe('6')
    expect(rig.failures).toEqual([])
  })

  test('a version that fails again and again is given up for a new list', async () => {
    const rig = await start(({ n, send, response }) => {
      if (n <= 5) json(response, 500, status(500, 'InternalError'))
      else send(['ADDED', thing('b', '11', 2)])
    })
    await until(() => rig.names().length === 2)
    expect(rig.lists).toHaveLength(2)
  })
})
