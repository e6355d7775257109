import { describe, expect, test } from '@jest/globals'
import { DEFAULT_KURED_DAEMONSET } from '../../../src/api/state/kured-lock.ts'
import type { JsonObject } from '../../../src/base/json.ts'
import { releaseAllNodes, type ReleaseAllOptions } from '../../../src/controller/release-all.ts'
import { ApiError } from '../../../src/kube/client/api-error.ts'
import type { Client } from '../../../src/kube/client/client.ts'
import { aPlan, aWork } from '../../support/rollout/build.ts'

type Answer = (path: string, call: string) => JsonObject | number

/**
 * A client with fixed answers: the given lists, and for each other call an object or the status of
 * a refusal.
 */
function serverOf(
  {
    kured,
    ownPods = [],
    ...lists
  }: {
    nodes?: JsonObject[]
    jobs?: JsonObject[]
    plans?: JsonObject[]
    ownPods?: JsonObject[]
    kured?: () => JsonObject | number
  },
  answer: Answer,
) {
  const calls: string[] = []
  const options: unknown[] = []
  const call = async (verb: string, path: string, given?: unknown): Promise<JsonObject> => {
    calls.push(`${verb} ${path.split('/').at(-1)}`)
    options.push(given)
    const result = answer(path, `${verb} ${path.split('/').at(-1)}`)
    if (typeof result !== 'number') return result
    throw new ApiError(`${verb} ${path}`, {
      status: result,
      body: { message: 'as the test wants' },
    })
  }
  const client = {
    list: async (path: string, { query }: { query?: Record<string, string> } = {}) => {
      if (query?.['labelSelector'] === 'upgrade.cattle.io/controller=c') return { items: ownPods }
      const [, name] = query?.['fieldSelector']?.split('=') ?? []
      return {
        items:
          name === undefined
            ? (lists[path.split('/').at(-1) as keyof typeof lists] ?? [])
            : [await call('GET', `${path}/${name}`)],
      }
    },
    get: async (path: string) => {
      if (!path.endsWith('/daemonsets/kured')) return call('GET', path)
      const result = kured?.() ?? 404
      if (typeof result === 'number')
        throw new ApiError(`GET ${path}`, {
          status: result,
          body: { message: 'as the test wants' },
        })
      return result
    },
    mergePatch: (path: string, body: unknown) => call('PATCH', path, body),
    delete: (path: string, given: unknown) => call('DELETE', path, given),
  } as unknown as Client
  return {
    calls,
    options,
    run: (all = false, more: Partial<ReleaseAllOptions> = {}) =>
      releaseAllNodes(client, {
        namespace: 's',
        name: 'c',
        kured: DEFAULT_KURED_DAEMONSET,
        keepFailures: !all,
        now: all,
        ...more,
      }),
  }
}

const record = (name: string, work?: object) => ({
  v: 1,
  nodeUID: `uid-${name}`,
  cordon: { at: '2026-03-02T11:00:00Z', plan: 's/p' },
  work,
})
const node = (name: string, version = '1', work?: object): JsonObject => ({
  metadata: {
    name,
    uid: `uid-${name}`,
    resourceVersion: version,
    annotations: { 'drover.io/node-upgrade': JSON.stringify(record(name, work)) },
  },
  spec: {},
  status: {},
})
const job = (
  name: string,
  on: string,
  parallelism: number,
  more: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject => ({
  metadata: {
    name,
    namespace: 's',
    uid: `uid-${name}`,
    resourceVersion: '5',
    labels: { 'upgrade.cattle.io/node': on },
    annotations: { 'drover.io/attempt': 'uid-p/1/' },
    ...metadata,
  },
  spec: { parallelism },
  status: {},
  ...more,
})

describe('a node that changes during the release', () => {
  test('is read and patched again, and other nodes are released, too', async () => {
    let conflicts = 2
    const { calls, options, run } = serverOf({ nodes: [node('a'), node('b')] }, (_, call) => {
      if (call === 'GET a') return node('a', String(10 - conflicts))
      return call === 'PATCH a' && conflicts-- > 0 ? 409 : {}
    })
    const { done, left } = await run()
    expect(left).toEqual([])
    expect(done).toEqual(['node a: released', 'node b: released'])
    expect(calls).toEqual(['PATCH a', 'GET a', 'PATCH a', 'GET a', 'PATCH a', 'PATCH b'])
    expect((options[4] as { metadata: { resourceVersion: string } }).metadata.resourceVersion).toBe(
      '10',
    )
  })

  test('repeatedly, or that cannot be patched, is reported, and other nodes are released', async () => {
    const { calls, run } = serverOf(
      { nodes: [node('a'), node('b'), node('c'), node('d')] },
      (path, call) => {
        if (call.startsWith('GET')) return node(path.endsWith('a') ? 'a' : 'x')
        return call === 'PATCH a' ? 409 : call === 'PATCH b' ? 403 : call === 'PATCH c' ? 404 : {}
      },
    )
    const { done, left } = await run()
    expect(left.map((line) => line.split(':')[0])).toEqual(['node a', 'node b'])
    expect(left[1]).toContain('as the test wants')
    expect(done).toEqual(['node d: released'])
    expect(calls.filter((call) => call === 'PATCH a')).toHaveLength(4)
  })

  test('and has passed the point of no return is left alone', async () => {
    const work = aWork(aPlan('p'), {
      plan: 's/p',
      startedAt: '2026-03-02T11:01:00Z',
      jobUID: 'uid-j',
    })
    const { calls, run } = serverOf({ nodes: [node('a')], jobs: [job('j', 'a', 0)] }, (_, call) =>
      call === 'GET a' ? node('a', '2', work) : call === 'PATCH a' ? 409 : {},
    )
    const { done, left } = await run()
    expect(done).toEqual([])
    expect(left).toEqual([expect.stringContaining('being upgraded by Plan')])
    expect(calls).toEqual(['PATCH a', 'GET a'])
  })
})

test('paused apply Jobs and prepare Jobs are deleted, and ended ones unless failures are kept; running upgrades and Jobs of others stay', async () => {
  const foreign = job('foreign', 'a', 0, {}, { annotations: {} })
  const prepare = job(
    'prepare',
    'a',
    1,
    {},
    { labels: { 'drover.io/role': 'prepare', 'drover.io/node': 'a' } },
  )
  const ended = job('ended', 'a', 0, {
    status: { conditions: [{ type: 'Complete', status: 'True' }] },
  })
  const server = () =>
    serverOf(
      {
        nodes: [node('a')],
        jobs: [job('paused', 'a', 0), job('running', 'a', 1), prepare, ended, foreign],
      },
      () => ({}),
    )
  const { calls, options, run } = server()
  const { done } = await run()
  expect(calls).toEqual(['PATCH a', 'DELETE paused', 'DELETE prepare'])
  const all = server()
  await all.run(true)
  expect(all.calls).toEqual(['PATCH a', 'DELETE paused', 'DELETE prepare', 'DELETE ended'])
  expect(options[1]).toMatchObject({ uid: 'uid-paused', resourceVersion: '5' })
  expect(done).toEqual(['node a: released', 'Job paused: deleted', 'Job prepare: deleted'])
})

test('a Job whose pod has succeeded has ended, even before its status says so', async () => {
  const podOf = (name: string, phase: string): JsonObject => ({
    metadata: {
      name: `${name}-x`,
      uid: `uid-${name}-x`,
      ownerReferences: [{ kind: 'Job', controller: true, uid: `uid-${name}` }],
    },
    status: { phase },
  })
  const phases = { done: 'Succeeded', running: 'Running', retrying: 'Failed' }
  const jobs = Object.keys(phases).map((name) => job(name, name, 1))
  const ownPods = Object.entries(phases).map(([name, phase]) => podOf(name, phase))
  const { run } = serverOf({ jobs, ownPods }, () => ({}))

  expect((await run(false, { keepFailures: false })).done).toEqual(['Job done: deleted'])
  expect((await run(false, { keepFailures: true })).done).toEqual([])
})

test('the suspended Job of a failed node is deleted only if failures are removed, and not while it has pods', async () => {
  const failed = job('failed', 'a', 1, { spec: { parallelism: 1, suspend: true } })
  const ending = job('ending', 'a', 1, {
    spec: { parallelism: 1, suspend: true },
    status: { active: 1 },
  })
  const server = (): ReturnType<typeof serverOf> => serverOf({ jobs: [failed, ending] }, () => ({}))
  const [some, all] = [server(), server()]
  await some.run()
  expect(some.calls).toEqual([])
  await all.run(true)
  expect(all.calls).toEqual(['DELETE failed'])
})

test('the status fields of Drover are removed from Plans, once, and others stay', async () => {
  const sucs = [{ type: 'Complete', status: 'False', reason: 'SyncJob' }]
  const ours = {
    leadingHold: { reason: 'Paused' },
    nodeCounts: { done: 1 },
    nodeStatuses: [],
    observedGeneration: 2,
  }
  const plan = (name: string, status: JsonObject): JsonObject => ({
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: { name, namespace: 's', uid: `uid-${name}`, resourceVersion: '3' },
    spec: { upgrade: { image: 'i' } },
    status,
  })
  const conditions = [
    ...sucs,
    ...['Ready', 'Reconciling', 'Stalled'].map((type) => ({ type, status: 'False' })),
  ]
  const { calls, options, run } = serverOf(
    {
      plans: [
        plan('ours', { applying: [], conditions, ...ours }),
        plan('theirs', { applying: [], conditions: sucs, observedGeneration: -1 }),
      ],
    },
    () => ({}),
  )
  const { done } = await run()
  expect(calls).toEqual(['PATCH status'])
  expect(options[0]).toEqual({
    metadata: { uid: 'uid-ours', resourceVersion: '3' },
    status: {
      applying: [],
      conditions: sucs,
      leadingHold: null,
      nodeCounts: null,
      nodeStatuses: null,
      observedGeneration: null,
    },
  })
  expect(done).toEqual([expect.stringContaining('Plan s/ours')])
})

test('requests to hooks are removed with the record that made them', async () => {
  const asking = node('a') as { metadata: { annotations: Record<string, string> } }
  asking.metadata.annotations['drover.io/hook-request'] = 'before/0123abcd/1/20260302T110000Z'
  const { options, run } = serverOf(
    { nodes: [asking as unknown as JsonObject, node('b')] },
    () => ({}),
  )
  await run()
  expect(options).toMatchObject([
    { metadata: { annotations: { 'drover.io/hook-request': null } } },
    { metadata: { annotations: expect.not.objectContaining({ 'drover.io/hook-request': null }) } },
  ])
})

describe("kured's lock", () => {
  const entry = (nodeID: string) => ({ nodeID, created: '2026-03-02T11:00:00Z', TTL: 3.6e12 })
  const ours = entry('drover/s/c')
  const started = aWork(aPlan('p'), {
    plan: 's/p',
    startedAt: '2026-03-02T11:01:00Z',
    jobUID: 'uid-j',
  })
  const daemonSet = (lock: unknown, resourceVersion = '7'): JsonObject => ({
    metadata: {
      name: 'kured',
      uid: 'uid-kured',
      resourceVersion,
      annotations: { 'weave.works/kured-node-lock': JSON.stringify(lock) },
    },
    spec: { template: { spec: { containers: [] } } },
  })
  const given = {
    metadata: {
      uid: 'uid-kured',
      resourceVersion: '7',
      annotations: { 'weave.works/kured-node-lock': null },
    },
  }

  test.each([
    ['one', ours],
    ['several', { ...ours, maxOwners: 2, locks: [entry('drover/s/c/1'), entry('drover/s/c/2')] }],
  ])('is released if Drover holds it, as %s', async (_, lock) => {
    const { calls, options, run } = serverOf(
      { nodes: [node('a')], kured: () => daemonSet(lock) },
      () => daemonSet({}),
    )
    expect(await run()).toEqual({
      done: ['node a: released', "kured's reboot lock: released"],
      left: [],
    })
    expect(calls).toEqual(['PATCH a', 'PATCH kured'])
    expect(options[1]).toEqual(given)
  })

  test.each([
    ['a node', entry('agent-1')],
    ['another controller', entry('drover/s/c2')],
    ['a controller of another namespace', entry('drover/t/c')],
    ['nobody', { nodeID: '' }],
    ['an unreadable entry', 'drover/s/c'],
  ])('is not changed if it is held by %s', async (_, lock) => {
    const { calls, run } = serverOf({ kured: () => daemonSet(lock) }, () => ({}))
    expect([await run(), calls]).toEqual([{ done: [], left: [] }, []])
  })

  test('is kept and reported if a node of kured is in it beside Drover', async () => {
    const { calls, run } = serverOf(
      { kured: () => daemonSet({ ...ours, locks: [ours, entry('agent-1')] }) },
      () => ({}),
    )
    const { done, left } = await run()
    expect([done, calls]).toEqual([[], []])
    expect(left).toEqual([
      expect.stringMatching(
        /^kured's reboot lock is also held by .*agent-1.*for the lock to expire/,
      ),
    ])
  })

  test('stays with a node of kured that has taken it in the meantime', async () => {
    const locks = [daemonSet(ours), daemonSet(entry('agent-1'), '8')]
    const { calls, run } = serverOf({ kured: () => locks.shift()! }, () => 409)
    expect([await run(), calls]).toEqual([{ done: [], left: [] }, ['PATCH kured']])
  })

  test('is reported if its DaemonSet changes repeatedly', async () => {
    const { calls, run } = serverOf({ kured: () => daemonSet(ours) }, () => 409)
    const { done, left } = await run()
    expect([done, calls]).toEqual([[], Array(4).fill('PATCH kured')])
    expect(left).toEqual([
      expect.stringMatching(/^cannot release kured's reboot lock: .*run the command again/),
    ])
  })

  test.each([
    ['read', { kured: () => 403 }],
    ['written', { kured: () => daemonSet(ours) }],
  ])('is reported if it cannot be %s', async (_, lists) => {
    const { run } = serverOf(lists, () => 403)
    expect(await run()).toEqual({
      done: [],
      left: [
        expect.stringMatching(
          /^cannot release kured's reboot lock: .*as the test wants.*for the lock to expire/,
        ),
      ],
    })
  })

  test.each([
    ['is being upgraded', started, false],
    ['is being upgraded, even if failures are removed', started, true],
  ])('is kept for a node that %s', async (_, work, all) => {
    const { calls, run } = serverOf(
      { nodes: [node('a', '1', work)], kured: () => daemonSet(ours) },
      () => ({}),
    )
    const { left } = await run(all)
    expect(left.at(-1)).toMatch(
      /^kured's reboot lock is still needed for the upgrade of a;.*run the command again/,
    )
    expect(calls).not.toContain('PATCH kured')
  })

  test('is kept for a node with an unreadable record, but not for one of another namespace', async () => {
    const unreadable = node('a') as { metadata: { annotations: Record<string, string> } }
    unreadable.metadata.annotations['drover.io/node-upgrade'] = '{'
    const first = serverOf(
      { nodes: [unreadable as unknown as JsonObject], kured: () => daemonSet(ours) },
      () => ({}),
    )
    expect((await first.run()).left.at(-1)).toMatch(/^kured's reboot lock is still needed/)
    const foreign = { ...started, plan: 't/p' }
    const second = serverOf(
      { nodes: [node('a', '1', foreign)], kured: () => daemonSet(ours) },
      () => daemonSet({}),
    )
    expect((await second.run()).done).toEqual(["kured's reboot lock: released"])
  })
})

test('a Plan whose failures are kept forgets what SUC was at work on: it may be at work again before Drover is back', async () => {
  const { metadata, spec } = aPlan('p').plan
  const planState = { v: 1, adopt: ['a'], offline: { hash: 'h', nodes: ['b'] } }
  const annotations = { 'drover.io/rollout': JSON.stringify(planState) }
  const plan = { metadata: { ...metadata, annotations }, spec, status: {} } as unknown as JsonObject
  const bodies: unknown[] = []
  const { options, run } = serverOf({ plans: [plan] }, () => plan)
  await run()
  for (const given of options) {
    const text = (given as { metadata?: { annotations?: Record<string, string> } } | undefined)
      ?.metadata?.annotations?.['drover.io/rollout']
    if (text !== undefined) bodies.push(JSON.parse(text))
  }
  expect(bodies).toEqual([{ v: 1, offline: planState.offline }])
})

test('Jobs that have ended are kept on request, even if failures are forgotten', async () => {
  const jobs = [
    job('ended', 'a', 1, { status: { conditions: [{ type: 'Complete', status: 'True' }] } }),
    job('paused', 'b', 0),
  ]
  const { run } = serverOf({ jobs }, () => ({}))
  expect((await run(true)).done).toEqual(['Job ended: deleted', 'Job paused: deleted'])
  expect((await run(true, { keepEndedJobs: true })).done).toEqual(['Job paused: deleted'])
})
