/** What an interrupted watch holds back, and for how long. */
import { expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import { createWatchFailures } from '../../../../src/controller/watch/watch-failures.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'

const answered = (status: number) => new ApiError('WATCH', { status })
const reset = new TransportError('ConnectionLost', 'reset')
const silence = new TransportError('Timeout', 'no answer within 30000 ms')

function troubled() {
  let now = 0
  const troubles = createWatchFailures({ mono: () => now } as never)
  /** After `ms` more milliseconds: whether decisions are suspended, and why no node is admitted. */
  const after = (ms: number): [boolean, string | undefined] => {
    now += ms
    return [troubles.interrupted(), troubles.refusal()?.message]
  }
  return { troubles, after }
}

test.each(['plans', 'nodes', 'jobs', 'pods'])(
  'no decision is made while the watch of %s is broken, and this is reported after a while',
  (resource) => {
    const { troubles, after } = troubled()
    expect(troubles.failed(resource, reset)).toBe(false)
    troubles.failed(resource, answered(500))
    expect(after(0)).toEqual([true, undefined])
    expect(after(19_999)).toEqual([true, undefined])
    after(1)
    troubles.failed(resource, answered(500))
    expect(after(0)).toEqual([
      true,
      `the watch on ${resource} keeps failing: ${answered(500).message}`,
    ])
    expect(after(3_600_000)).toEqual([
      true,
      `the watch on ${resource} keeps failing: ${answered(500).message}`,
    ])
    expect(troubles.refusal()?.endedBy).toBe('cluster')
    troubles.accepted(resource)
    expect(after(499)).toEqual([
      true,
      `the watch on ${resource} keeps failing: ${answered(500).message}`,
    ])
    expect(after(1)).toEqual([false, undefined])
  },
)

test.each(['rolloutpolicies', 'namespaces'])(
  'a watch of %s that stays broken stops decisions for a while, then only new claims',
  (resource) => {
    const { troubles, after } = troubled()
    troubles.failed(resource, reset)
    expect(after(19_999)).toEqual([true, undefined])
    after(1)
    troubles.failed(resource, reset)
    expect(after(0)).toEqual([false, `the watch on ${resource} keeps failing: reset`])
  },
)

test.each(['plans', 'rolloutpolicies'])(
  'a watch of %s that broke once and takes long to reconnect is not reported',
  (resource) => {
    const { troubles, after } = troubled()
    troubles.failed(resource, reset)
    expect(after(24_000)).toEqual([true, undefined])
    troubles.accepted(resource)
    expect(after(499)).toEqual([true, undefined])
    expect(after(1)).toEqual([false, undefined])
  },
)

test('a watch without any response stops decisions only for a while', () => {
  const { troubles, after } = troubled()
  troubles.failed('nodes', reset)
  expect(after(30_000)[0]).toBe(true)
  troubles.failed('nodes', silence)
  expect(after(0)).toEqual([false, undefined])
})

test('a broken watch of Secrets stops nothing', () => {
  const { troubles, after } = troubled()
  troubles.failed('secrets', reset)
  expect(after(0)).toEqual([false, undefined])
  expect(after(60_000)).toEqual([false, undefined])
})

test('a watch without permission only stops new claims and is reported, and one of a missing kind stops nothing', () => {
  const { troubles, after } = troubled()
  expect(troubles.failed('nodes', answered(403))).toBe(true)
  expect(troubles.failed('rolloutpolicies', answered(404))).toBe(false)
  expect(after(4_999)).toEqual([false, undefined])
  expect(after(1)).toEqual([false, answered(403).message])
  expect(troubles.refusal()?.endedBy).toBe('person')
  expect(troubles.accepted('nodes')).toBe(true)
  expect(troubles.accepted('nodes')).toBe(false)
  expect(after(0)).toEqual([false, undefined])
})

test('a broken watch that is then refused, or whose kind is removed, no longer counts as broken', () => {
  const { troubles, after } = troubled()
  troubles.failed('nodes', reset)
  troubles.failed('rolloutpolicies', reset)
  expect(after(60_000)[0]).toBe(true)
  troubles.failed('nodes', answered(403))
  troubles.failed('rolloutpolicies', answered(404))
  expect(after(0)).toEqual([false, undefined])
  expect(after(5_000)).toEqual([false, answered(403).message])
})

test('an unreachable API server is not reported for five minutes, because no status could be written', () => {
  const { troubles, after } = troubled()
  const gone = new TransportError('ConnectionFailed', 'connect ECONNREFUSED')
  troubles.failed('nodes', gone)
  troubles.failed('jobs', gone)
  after(299_999)
  expect(troubles.unreachable()).toBe(true)
  after(1)
  expect(troubles.unreachable()).toBe(false)
  troubles.failed('pods', gone)
  expect(troubles.unreachable()).toBe(true)
  // An error response also shows that the API server is reachable.
  troubles.failed('pods', answered(500))
  expect(troubles.unreachable()).toBe(false)
})

test('once the API server is back, a watch is reported only if it fails again', () => {
  const { troubles, after } = troubled()
  for (const ms of [0, 40_000]) {
    after(ms)
    troubles.failed('nodes', reset)
    troubles.failed('rolloutpolicies', reset)
  }
  troubles.accepted('nodes')
  expect(after(0)).toEqual([true, undefined])
  expect(after(3_000)).toEqual([true, undefined])
  troubles.failed('rolloutpolicies', reset)
  // The routine renewal of a healthy watch says nothing about the broken one.
  troubles.accepted('nodes')
  expect(after(0)).toEqual([false, 'the watch on rolloutpolicies keeps failing: reset'])
})

test.each(['plans', 'rolloutpolicies', 'secrets'])(
  'a watch of %s that had permission is reported only when it is still denied after 20 seconds',
  (resource) => {
    const { troubles, after } = troubled()
    const isNeeded = resource !== 'secrets'
    troubles.accepted(resource)
    for (const ms of [0, 60_000]) {
      after(ms)
      troubles.failed(resource, reset)
    }
    expect(troubles.failed(resource, answered(403))).toBe(false)
    expect(after(19_999)).toEqual([isNeeded, undefined])
    expect(troubles.failed(resource, answered(403))).toBe(false)
    expect(after(1)).toEqual([isNeeded, undefined])
    expect(troubles.failed(resource, answered(403))).toBe(true)
    expect(after(0)).toEqual([false, answered(403).message])
  },
)

test('each start of an API server may deny a watch for a moment', () => {
  const { troubles, after } = troubled()
  troubles.accepted('plans')
  troubles.failed('plans', answered(403))
  after(60_000)
  troubles.failed('plans', reset)
  expect(troubles.failed('plans', answered(403))).toBe(false)
  troubles.accepted('plans')
  expect(after(60_000)).toEqual([false, undefined])
  expect(troubles.failed('plans', answered(403))).toBe(false)
})

test('an API server that starts after an outage has 20 seconds from its first answer', () => {
  const { troubles, after } = troubled()
  troubles.accepted('plans')
  troubles.failed('plans', reset)
  after(60_000)
  troubles.failed('plans', answered(403))
  after(19_999)
  troubles.failed('plans', answered(429))
  expect(after(1)).toEqual([true, undefined])
  troubles.failed('plans', answered(429))
  expect(troubles.refusal()?.endedBy).toBe('cluster')
})

test.each([403, 503])(
  'lost connections renew the time for a %d only for five minutes',
  (status) => {
    const { troubles, after } = troubled()
    troubles.accepted('rolloutpolicies')
    for (let round = 0; round < 10; round++) {
      troubles.failed('rolloutpolicies', reset)
      after(30_000)
      troubles.failed('rolloutpolicies', answered(status))
    }
    expect(after(0)).toEqual([false, expect.stringContaining('keeps failing')])
  },
)
