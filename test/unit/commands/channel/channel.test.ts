/** What a ring's channel responds, given the Plans of its clusters. */
import { describe, expect, test } from '@jest/globals'
import { silentLog } from '../../../../src/base/log.ts'
import { ringChannel } from '../../../../src/commands/channel/channel.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'
import { interpretAnswer, withdrawnBy } from '../../../../src/suc/channel.ts'
import { fleetWith, type PlanFacts, planWith, type Served, v } from '../../../support/fleet/kit.ts'

const on = (...qualified: string[]) => [planWith({ qualified })]
const trying = (version: string, more: PlanFacts = {}) => [
  planWith({ qualified: ['33.4'], version, counts: { done: 1, inFlight: 1 }, ...more }),
]

async function ring(clusters: Record<string, Served>, tolerate = 0) {
  const clock = virtualClock()
  const { fleet, requests } = fleetWith(clusters, clock)
  const channel = ringChannel(fleet, { tolerate, log: silentLog }, new AbortController().signal)
  const settle = () => clock.run({ limitMs: 20_000 })
  /** The version, or the status; then the withdrawn versions. */
  const ask = (name = 'stable', known = ''): string => {
    const { status, headers } = channel.answer('GET', `/v1-release/channels/${name}`, known)
    const said = [headers['location']?.split('/').at(-1) ?? status, headers['x-drover-withdrawn']]
    return said
      .filter(Boolean)
      .join(' not ')
      .replaceAll(/v1\.|\+rke2r1/g, '')
  }
  const before = ask()
  await settle()
  return { channel, ask, settle, requests, before }
}

const degraded = (version: string, changes = {}) => ({
  health: {
    target: `v1.${version}-rke2r1`,
    state: 'Degraded',
    episodes: 1,
    activeAt: 0,
    since: 0,
    retrySeen: '',
    ...changes,
  },
})

const stillDegraded = (version: string, from: string) =>
  degraded(version, { episodes: undefined, from: `v1.${from}+rke2r1` })

test.each<[string, Record<string, Served>, string]>([
  ['the newest version that all have qualified', { a: on('33.4', '33.5'), b: on('33.4') }, '33.4'],
  ['versions are compared as numbers', { a: on('33.9', '33.10') }, '33.10'],
  ['one that a cluster skipped', { a: on('33.4', '33.5'), b: on('33.4', '33.6') }, '33.4'],
  ['a version that is complete but not qualified', { a: [planWith()] }, '503'],
  ['a cluster without Plans', { a: on('33.4'), b: [] }, '503'],
  ['a cluster that is down', { a: on('33.4'), b: 'down' }, '503'],
  ['a cluster that hangs', { a: on('33.4'), b: 'hangs' }, '503'],
  [
    'every Plan counts',
    { a: [...on('33.4', '33.5'), planWith({ name: 'agents', qualified: ['33.4'] })] },
    '33.4',
  ],
  [
    'except one without nodes',
    { a: [...on('33.5'), planWith({ name: 'etcd', counts: { selected: 0, done: 0 } })] },
    '33.5',
  ],
  [
    'and one for other software',
    {
      a: [
        ...on('33.5'),
        planWith({ spec: { upgrade: { image: 'os' } }, status: { latestVersion: '9' } }),
      ],
    },
    '33.5',
  ],
  ['a Plan that cannot be read', { a: [...on('33.5'), planWith({ spec: { cordon: 1 } })] }, '503'],
  ['a late failure', { a: on('33.4', '33.5!'), b: on('33.4', '33.5') }, '503 not 33.5'],
  [
    'a late failure while the fix is being tried',
    { a: trying('33.6', { qualified: ['33.4', '33.5!'] }) },
    '503 not 33.5',
  ],
  ['a late failure after the fix', { a: on('33.5!', '33.6') }, '33.6 not 33.5'],
  [
    'a newer release that breaks',
    { a: trying('33.5', { state: degraded('33.5') }) },
    '33.4 not 33.5',
  ],
  [
    'a newer release that leaves the cluster degraded',
    { a: trying('33.6', { state: stillDegraded('33.6', '33.5') }) },
    '33.4 not 33.6',
  ],
  [
    'a rollback that has not repaired the cluster yet',
    { a: trying('33.5', { state: stillDegraded('33.5', '33.6') }) },
    '33.4',
  ],
  [
    'a newer release that fails',
    { a: trying('33.5', { counts: { done: 0, failed: 1 } }) },
    '33.4 not 33.5',
  ],
  [
    'a blocked version that a restored cluster has forgotten',
    { a: [planWith({ qualified: ['33.4'], state: { blocked: [v('33.5')] } })] },
    '33.4 not 33.5',
  ],
  [
    'blocked versions as people write them',
    {
      a: [
        planWith({ qualified: ['33.5'], state: { blocked: ['1.33.5', '1.33.10-rke2r1', 'os-9'] } }),
      ],
    },
    '503 not 33.10, 33.5',
  ],
  [
    'a Plan without a version, which watches nothing',
    {
      a: [
        planWith({
          qualified: ['33.5'],
          status: { conditions: [{ type: 'LatestResolved', status: 'False' }] },
        }),
      ],
    },
    '503',
  ],
])('stable: %s', async (_name, clusters, expected) => {
  const { ask, before } = await ring(clusters)
  expect([before, ask()]).toEqual(['503', expected])
})

test('a ring that has qualified nothing names the setting for that', async () => {
  const { channel } = await ring({ a: [planWith()] })

  expect(channel.answer('GET', '/v1-release/channels/stable', '').body).toContain('release.soak')
})

test('each minor version has a channel, and other names have none', async () => {
  const { ask, channel } = await ring({ a: on('32.8', '32.9', '33.1!', '34.1') })
  expect(
    ['latest', 'v1.32', 'v1.33', 'v1.31', 'testing', '__proto__'].map((one) => ask(one)),
  ).toEqual(['34.1', '32.9', '503', '404', '404', '404'].map((one) => `${one} not 33.1`))
  const { data } = JSON.parse(channel.answer('GET', '/v1-release/channels', '').body)
  expect(data.map(({ id, latest }: Record<string, string>) => [id, latest])).toEqual([
    ['stable', v('34.1')],
    ['latest', v('34.1')],
    ['v1.34', v('34.1')],
    ['v1.33', undefined],
    ['v1.32', v('32.9')],
  ])
  expect(channel.answer('POST', '/v1-release/channels/stable', '').status).toBe(405)
})

describe('--tolerate', () => {
  test.each([
    [1, '503'],
    [2, '33.5'],
  ])('%d, with two clusters down', async (tolerate, expected) => {
    expect((await ring({ a: on('33.5'), b: 'down', c: 'hangs' }, tolerate)).ask()).toBe(expected)
  })

  test('does not cover a cluster that responds and lags', async () => {
    expect((await ring({ a: on('33.4', '33.5'), b: on('33.4') }, 1)).ask()).toBe('33.4')
  })

  test.each<[string, Served, string]>([
    ['idle', on('33.4'), '33.5'],
    ['waiting for its window', trying('33.5', { counts: { done: 0, held: 3 } }), '33.5'],
    ['upgrading', trying('33.5'), '33.4'],
    ['soaking', trying('33.5', { counts: {} }), '33.4'],
    ['in trouble', on('33.4', '33.5!'), '503 not 33.5'],
  ])('a cluster that was last seen %s', async (_name, last, expected) => {
    const clusters: Record<string, Served> = { a: on('33.4', '33.5'), b: last }
    const { ask, settle } = await ring(clusters, 1)
    clusters['b'] = 'down'
    await settle()
    expect(ask()).toBe(expected)
  })
})

describe('never names an older version', () => {
  test('when a tolerated cluster returns', async () => {
    const clusters: Record<string, Served> = { a: on('33.4', '33.5'), b: 'down' }
    const { ask, settle } = await ring(clusters, 1)
    expect(ask()).toBe('33.5')
    clusters['b'] = on('33.4')
    await settle()
    expect([ask(), ask('v1.33')]).toEqual(['503', '503'])
    clusters['b'] = on('33.4', '33.5')
    await settle()
    expect(ask()).toBe('33.5')
  })

  test('than the client knows, also after a restart', async () => {
    const { ask } = await ring({ a: on('32.9', '33.4') })
    const known = 'v1.33.5-rke2r1'
    expect([ask('stable', known), ask('v1.33', known), ask('v1.32', known)]).toEqual([
      '503',
      '503',
      '32.9',
    ])
    expect([ask('stable', 'v1.33.4-rke2r1'), ask('stable', 'anything')]).toEqual(['33.4', '33.4'])
  })
})

test('only lists Plans, and a request causes no call to a cluster', async () => {
  const { ask, requests } = await ring({ a: on('33.4'), b: on('33.4') })
  const count = requests.length
  for (let i = 0; i < 100; i++) expect(ask()).toBe('33.4')
  expect(requests).toHaveLength(count)
  expect(new Set(requests.map(({ method, path }) => `${method} ${path}`))).toEqual(
    new Set(['GET /apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans']),
  )
})

test("Drover's client understands the refusal", async () => {
  const { channel } = await ring({ a: on('33.4!', '33.5!') })
  const reply = { ...channel.answer('GET', '/v1-release/channels/stable', ''), statusLine: '503' }
  expect(withdrawnBy(reply)).toEqual(['v1.33.5-rke2r1', 'v1.33.4-rke2r1'])
  expect(withdrawnBy({ ...reply, status: 404 })).toEqual([])
  expect(interpretAnswer('https://example.com/stable', reply)).toEqual({
    is: 'Failed',
    error: 'unexpected response: 503: the ring has trouble with version v1.33.5+rke2r1',
  })
})

const blocking = (count: number, more: PlanFacts = {}) => {
  const blocked = Array.from({ length: count }, (_, index) => `v1.40.${index}`)
  return [planWith({ qualified: ['33.3', '33.4'], state: { blocked }, ...more })]
}

test("many blocked versions cannot push another cluster's withdrawal out of the answer", async () => {
  const { ask } = await ring({ b: blocking(100), a: on('33.3', '33.4!') })
  expect(ask()).toMatch(/^503 not 40\.99, .*, 33\.4$/)
  expect(ask().split(',')).toHaveLength(50)
})

test("a list that is cut still names the client's own version", async () => {
  const { ask } = await ring({ a: blocking(100) })
  expect(ask('stable', 'v1.40.0-rke2r1')).toMatch(/ not 40\.0, 40\.99, /)
})

test('a false version is forgotten when no cluster lists it any more', async () => {
  const clusters: Record<string, Served> = { a: 'down', b: on('33.4', '99.0') }
  const { ask, settle } = await ring(clusters, 1)
  expect(ask()).toBe('99.0')
  Object.assign(clusters, { a: on('33.4'), b: on('33.4') })
  await settle()
  expect(ask()).toBe('33.4')
})

const unresolved = { conditions: [{ type: 'LatestResolved', status: 'False' }] }

test.each<[Served, string]>([
  [[], 'in 1 cluster, no Plan upgrades Kubernetes'],
  [[planWith({ status: unresolved })], 'in 1 cluster, a Plan is invalid or has no version'],
  [[planWith()], 'which takes release.soak in its RolloutPolicy'],
  [on('33.5'), 'their Plans have qualified different versions'],
  ['down', "1 of 2 clusters cannot be read; the channel's log says which"],
])("a follower's error says what is missing: %#", async (b, missing) => {
  const { channel } = await ring({ a: on('33.4'), b })
  const reply = channel.answer('GET', '/v1-release/channels/stable', '')
  const answer = interpretAnswer('https://ring/stable', { ...reply, statusLine: '503' })
  expect(answer).toEqual({ is: 'Failed', error: expect.stringContaining(missing) })
})
