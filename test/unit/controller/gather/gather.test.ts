import { describe, expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import { createGather } from '../../../../src/controller/gather/gather.ts'
import { createLeaderCache } from '../../../../src/controller/gather/leader-cache.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import type { Question } from '../../../../src/rollout/reconcile/questions.ts'
import { settings } from '../../../support/rollout/build.ts'

/**
 * Runs `gather` alone: all reads are recorded and answered at once, and time is a number. `object`
 * answers a GET.
 */
function bench(
  pods: object[] = [],
  object: (path: string) => object | Promise<object> = () => ({}),
) {
  const reads: string[] = []
  const time = { mono: 0 }
  const leaderCache = createLeaderCache()
  const client: Client = {
    async *pages(_path: string, options: { query: { fieldSelector: string } }) {
      reads.push(options.query.fieldSelector)
      yield { items: pods, first: true, last: true }
    },
    get: async (path: string) => {
      reads.push(path)
      return object(path)
    },
    create: async (path: string) => (path.endsWith('/eviction') ? client.get(path) : {}),
  } as unknown as Client
  const process = {
    clock: { mono: () => time.mono, wall: () => time.mono },
    log: { debug() {}, error() {} },
  }
  let changed: (name: string) => void = () => undefined
  const plan = { spec: { secrets: [{ name: 's' }] } }
  const caches = {
    plans: { list: () => [{ plan }], subscribe: (listener: () => void) => listener() },
    watchSecrets: (listener: (name: string) => void) => void (changed = listener),
  }
  const gather = createGather(
    { process, client, settings, caches, metrics: {} } as never,
    leaderCache,
    () => undefined,
  )
  const fetch = async (...questions: Question[]): Promise<string[]> => {
    const before = reads.length
    gather.fetch(questions)
    for (let n = 0; n < 20; n++) await new Promise((resolve) => setImmediate(resolve))
    return reads.slice(before)
  }
  return { fetch, leaderCache, time, changeSecret: (name: string) => changed(name) }
}

const drain = (node: string): Question => ({ kind: 'drain', about: node, maxAgeMs: 2000 })
const BUDGETS = '/apis/policy/v1/poddisruptionbudgets'

describe('reads for drains', () => {
  test('a DaemonSet is read once in five minutes', async () => {
    const owner = {
      controller: true,
      kind: 'DaemonSet',
      name: 'canal',
      apiVersion: 'apps/v1',
      uid: 'd',
    }
    const { fetch, time } = bench([
      { metadata: { name: 'canal-x', namespace: 'kube-system', ownerReferences: [owner] } },
    ])
    const path = '/apis/apps/v1/namespaces/kube-system/daemonsets/canal'
    expect(await fetch(drain('a'))).toContain(path)
    time.mono += 200_000
    expect(await fetch(drain('a'))).not.toContain(path)
    time.mono += 200_000
    expect(await fetch(drain('a'))).toContain(path)
  })

  test.each(['%', '..', 'a/../b'])('a DaemonSet called %p counts as missing', async (name) => {
    const owner = { controller: true, kind: 'DaemonSet', name, apiVersion: 'apps/v1', uid: 'd' }
    const { fetch, leaderCache } = bench([
      { metadata: { name: 'odd', namespace: 'tenant', ownerReferences: [owner] } },
    ])
    expect(await fetch(drain('a'))).toEqual(['spec.nodeName=a'])
    expect(leaderCache.answers.get('drain a')).toMatchObject({
      is: 'Ok',
      value: { daemonSets: new Set() },
    })
  })
})

describe('PodDisruptionBudgets', () => {
  const budgets: Question = { kind: 'budgets', about: 'all', maxAgeMs: 2000 }

  test('are read once for all nodes that are drained', async () => {
    const { fetch, time } = bench()
    expect(await fetch(budgets, budgets)).toEqual([BUDGETS])
    time.mono += 2000
    expect(await fetch(budgets, budgets)).toEqual([BUDGETS])
  })

  test.each([
    ['many', async () => ({ metadata: { continue: 'more' }, items: [] })],
    ['large', () => Promise.reject(new TransportError('TooLong', 'The answer is too long'))],
  ])('that are too %s are read less and less often', async (_, answer) => {
    const { fetch, leaderCache, time } = bench([], answer)
    let reads = 0
    for (; time.mono < 3_600_000; time.mono += 2000) reads += (await fetch(budgets)).length
    expect(leaderCache.answers.get('budgets all')).toMatchObject({ is: 'Failed' })
    expect(reads).toBeLessThan(15)
  })
})

test('dry runs of evictions that get no answer are sent less and less often', async () => {
  const { fetch, time } = bench([], () =>
    Promise.reject(new TransportError('ConnectionLost', 'socket hang up')),
  )
  const tries: Question = {
    kind: 'tries',
    about: 'a',
    maxAgeMs: 20_000,
    pods: [{ namespace: 'default', name: 'web', uid: 'u' }],
  }
  const sentAt: number[] = []
  for (; time.mono <= 200_000; time.mono += 5000)
    if ((await fetch(tries)).length > 0) sentAt.push(time.mono / 1000)
  expect(sentAt).toEqual([0, 5, 15, 35, 75, 135, 195])
})

test('an answer that was not needed for an hour is dropped, and read again when it is needed', async () => {
  const { fetch, leaderCache, time } = bench()
  const secret: Question = { kind: 'secret', about: 's', maxAgeMs: Number.POSITIVE_INFINITY }
  const dryRun: Question = {
    kind: 'dryRun',
    about: 'k',
    namespace: 'n',
    pod: {},
    maxAgeMs: Number.POSITIVE_INFINITY,
  }
  expect(await fetch(secret, dryRun)).toHaveLength(1)
  time.mono += 3_000_000
  expect(await fetch(secret)).toEqual([])
  time.mono += 3_000_000
  await fetch()
  expect([...leaderCache.answers.keys()]).toEqual(['secret s'])
  time.mono += 3_600_000
  await fetch()
  expect(leaderCache.answers.size).toBe(0)
  expect(await fetch(secret)).toHaveLength(1)
})

test('a Secret that changes while it is read is read again', async () => {
  let answer: (secret: object) => void = () => undefined
  const { fetch, changeSecret } = bench(
    [],
    () => new Promise<object>((resolve) => (answer = resolve)),
  )
  const secret: Question = { kind: 'secret', about: 's', maxAgeMs: Number.POSITIVE_INFINITY }
  expect(await fetch(secret)).toHaveLength(1)
  changeSecret('s')
  answer({ data: {} })
  await fetch()
  expect(await fetch(secret)).toHaveLength(1)
  answer({ data: {} })
  await fetch()
  expect(await fetch(secret)).toEqual([])
})

describe("a gate's check", () => {
  const gate = (name: string): Question => ({
    kind: 'gate',
    about: name,
    namespace: 'n',
    check: { is: 'object', apiVersion: 'v1', of: 'ConfigMap', namespace: 'n', name, expect: [] },
    maxAgeMs: 10_000,
  })
  const kinds = { resources: [{ name: 'configmaps', kind: 'ConfigMap', namespaced: true }] }

  test('is repeated when it is needed and too old, and later after an error', async () => {
    let known = true
    const { fetch, leaderCache, time } = bench([], () => (known ? kinds : {}))
    expect(await fetch(gate('a'), gate('a'))).toEqual([
      '/api/v1',
      '/api/v1/namespaces/n/configmaps/a',
    ])
    expect(leaderCache.answers.get('gate a')).toMatchObject({ is: 'Ok', value: { met: true } })
    time.mono += 9_999
    expect(await fetch(gate('a'))).toEqual([])
    time.mono += 1
    expect(await fetch(gate('a'))).toHaveLength(1)
    time.mono += 600_000
    known = false
    const tries: number[] = []
    for (let second = 0; second <= 120; second++) {
      if ((await fetch(gate('a'))).length > 0) tries.push(second)
      time.mono += 1000
    }
    expect(leaderCache.answers.get('gate a')).toMatchObject({
      is: 'Failed',
      error: 'the API server does not serve kind ConfigMap in v1',
    })
    expect(tries).toEqual([0, 5, 15, 35, 65, 95])
    time.mono += 3_600_000
    await fetch()
    expect(leaderCache.answers.size).toBe(0)
  })

  test('does not block other reads while it has no answer', async () => {
    const { fetch } = bench([], (path) =>
      path === '/api/v1' ? kinds : new Promise<object>(() => undefined),
    )
    const read = await fetch(...Array.from({ length: 20 }, (_, n) => gate(`g${n}`)), drain('a'))
    expect(read.filter((path) => path.includes('configmaps'))).toHaveLength(4)
    expect(read).toContain('spec.nodeName=a')
  })
})
