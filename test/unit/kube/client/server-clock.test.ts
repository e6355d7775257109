import { expect, test } from '@jest/globals'
import { createClient } from '../../../../src/kube/client/client.ts'
import { createServerClock, parseHttpDate } from '../../../../src/kube/client/server-clock.ts'
import { scriptedTransport, testProcess } from '../../../support/kube/process.ts'
import { DAY } from '../../../support/time.ts'

const START = Date.UTC(2026, 0, 1)

function setUp() {
  const time = { mono: 0, localAhead: 0 }
  const { observe, skew } = createServerClock({
    mono: () => time.mono,
    wall: () => START + time.mono + time.localAhead,
    sleep: () => Promise.resolve(),
  })
  /** A response, five seconds after the last one, from a server whose clock is ahead. */
  const respond = (ahead: number, tookMs = 0): number | undefined => {
    time.mono += 5000 + tookMs
    observe(START + time.mono - tookMs + ahead, time.mono - tookMs)
    return skew()
  }
  return { time, skew, respond }
}

test.each([
  [0, undefined],
  [-2000, undefined],
  [3000, 3000],
  [-52_000, -52_000],
  [61_000, 61_000],
  [-3 * DAY, -3 * DAY],
])('a server that is %d ms ahead has the skew %s', (ahead, expected) => {
  const { skew, respond } = setUp()
  expect(skew()).toBeUndefined()
  expect(respond(ahead)).toBe(expected)
})

test.each([DAY, 60_000, 20_000])(
  'a skew of about %d ms does not change with each response',
  (ahead) => {
    const { respond } = setUp()
    const seen = [0, -900, 2000, -4000, 300].map((jitter) => respond(ahead + jitter))
    expect(new Set(seen)).toEqual(new Set([ahead]))
  },
)

test('a local clock that is set changes the skew at once, without a response', () => {
  const { time, skew, respond } = setUp()
  respond(0)
  time.localAhead = 2 * DAY
  expect(skew()).toBe(-2 * DAY)
  time.localAhead = 0
  expect(skew()).toBeUndefined()
})

test("a server's clock that is set is followed within a minute", () => {
  const { respond } = setUp()
  respond(0)
  expect(Array.from({ length: 12 }, () => respond(DAY)).at(-1)).toBe(DAY)
})

test('the skew does not alternate between servers that disagree', () => {
  const { respond } = setUp()
  const seen = Array.from({ length: 40 }, (_, n) => respond(n % 3 === 0 ? DAY : 0))
  expect(new Set(seen)).toEqual(new Set([DAY]))
})

test('a slow response counts only until there is a fast one', () => {
  const { respond } = setUp()
  expect(respond(DAY, 120_000)).toBe(DAY - 120_000)
  expect(respond(DAY)).toBe(DAY)
  expect(respond(DAY, 120_000)).toBe(DAY)
})

test('the delay of a response is not taken for a skew', () => {
  const { respond } = setUp()
  expect([respond(0, 9000), respond(0, 900), respond(0, 9000)]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
})

test('only a Date header in the standard format is read', () => {
  expect(parseHttpDate('Thu, 01 Jan 2026 00:00:00 GMT')).toBe(START)
  for (const header of [undefined, '', '0', 'server 1', 'Invalid Date', '2026-01-01 00:00:00'])
    expect(parseHttpDate(header)).toBeUndefined()
})

test('the client ignores the date of an error, which may come from a proxy', async () => {
  const transport = scriptedTransport((_request, n) =>
    n === 1
      ? { status: 502, body: '', dateMs: START - DAY }
      : { status: 200, body: {}, dateMs: START + DAY },
  )
  const client = createClient(testProcess({ transport }))
  await expect(client.get('/x', { retries: 0 })).rejects.toMatchObject({ status: 502 })
  expect(client.skew()).toBeUndefined()
  await client.get('/x')
  expect(client.skew()).toBe(DAY)
})
