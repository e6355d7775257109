import { setImmediate } from 'node:timers/promises'
import { expect, jest, test } from '@jest/globals'
import { heartbeatReader } from '../../../../src/controller/gather/heartbeat.ts'
import type { Sources } from '../../../../src/controller/gather/reader.ts'
import { createHeartbeats } from '../../../../src/controller/watch/heartbeats.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'

const sends = (type: string) => () => Promise.resolve({ events: [{ type }] })
const staysOpen = () => new Promise<never>(() => {})
const refuses = () => Promise.reject(new ApiError('WATCH', { status: 403, body: null }))
const MANY = Array.from({ length: 100 }, (_, index) => `n${index}`)

test.each<[string, () => Promise<object>, string[], number, number]>([
  ['a renewal causes one more read, without a watch', sends('MODIFIED'), ['a', 'a'], 1, 1],
  ['an error is no renewal', sends('ERROR'), ['a', 'a'], 2, 0],
  ['a node has one watch', staysOpen, ['a', 'a'], 1, 0],
  ['the watches are limited', staysOpen, MANY, 64, 0],
  ['without the permission, Leases are only read', refuses, ['a', 'b'], 1, 0],
])('%s', async (_name, respond, nodes, watches, expiries) => {
  const [watch, expire] = [jest.fn(respond), jest.fn()]
  const heartbeats = createHeartbeats()
  const reader = heartbeatReader({
    process: { clock: { mono: () => 0 }, log: { debug() {} } },
    client: { get: () => Promise.resolve({ spec: { renewTime: 'then' } }), watch },
    caches: { heartbeats },
    expire,
  } as unknown as Sources)
  for (const about of nodes) {
    await reader.read({ kind: 'heartbeat', about, maxAgeMs: 5000 })
    await setImmediate()
  }
  expect(watch).toHaveBeenCalledTimes(watches)
  expect(expire).toHaveBeenCalledTimes(expiries)
  // The watch alone proves nothing.
  expect(heartbeats.all.get(nodes[0]!)).toMatchObject({ after: undefined, refused: undefined })
})
