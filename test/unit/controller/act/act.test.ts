import { describe, expect, test } from '@jest/globals'
import type { JsonObject } from '../../../../src/base/json.ts'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import { type ActOptions, createAct } from '../../../../src/controller/act/act.ts'
import type { Confirm } from '../../../../src/controller/act/confirm-claims.ts'
import { createLeaderCache } from '../../../../src/controller/gather/leader-cache.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import type { EventDraft } from '../../../../src/kube/client/events.ts'
import type { Action, Step } from '../../../../src/rollout/reconcile/decision.ts'
import type {
  JobView,
  NodeView,
  PlanView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { nodeEvent } from '../../../../src/rollout/reconcile/events.ts'
import { aJob, aNode, aPlan } from '../../../support/rollout/build.ts'

interface Call {
  readonly verb: string
  readonly path: string
  readonly body?: JsonObject
  readonly options?: { readonly uid?: string; readonly resourceVersion?: string }
}

function answer(status: number, message: string, cause?: string): ApiError {
  const details = cause === undefined ? {} : { details: { causes: [{ reason: cause }] } }
  return new ApiError('PATCH /x', {
    status,
    headers: {},
    body: { kind: 'Status', code: status, message, ...details },
  } as never)
}

/** Runs `act` alone: the client is a function, the caches are lists, time is a number. */
function bench(given: {
  readonly send?: (call: Call) => Promise<JsonObject> | JsonObject
  readonly plans?: readonly PlanView[]
  readonly jobs?: readonly JobView[]
  readonly node?: (name: string) => NodeView
  readonly confirm?: Partial<Confirm>
  readonly leading?: () => boolean
}) {
  const calls: Call[] = []
  const time = { mono: 0 }
  const leaderCache = createLeaderCache()
  let written = 0
  const send = async (call: Call): Promise<JsonObject> => {
    calls.push(call)
    return (
      (await given.send?.(call)) ?? {
        metadata: { name: 'x', uid: 'u', resourceVersion: `w${++written}` },
      }
    )
  }
  const client = {
    mergePatch: (path: string, body: JsonObject) => send({ verb: 'PATCH', path, body }),
    create: (path: string, body: JsonObject) => send({ verb: 'POST', path, body }),
    delete: (path: string, options: Call['options'] & object) =>
      send({ verb: 'DELETE', path, options }),
    list: async (path: string, { query }: { query: JsonObject }) => ({
      items: [await send({ verb: 'LIST', path, body: query })],
    }),
  } as unknown as Client
  const kept: JsonObject[] = []
  const cache = (get: (key: string) => unknown) => ({
    lists: 0,
    wrote: (object: JsonObject) => kept.push(object),
    wroteDelete: () => undefined,
    get,
  })
  const events: string[] = []
  const quiet = { debug() {}, info() {}, warn() {}, error() {} }
  const act = createAct({
    process: {
      clock: { mono: () => time.mono, wall: () => time.mono },
      log: quiet,
      random: () => 0.5,
    },
    client,
    caches: {
      nodes: {
        ...cache((name) => (name.startsWith('n') ? (given.node ?? aNode)(name) : undefined)),
        list: () => [aNode('n1'), aNode('n2')],
      },
      plans: {
        ...cache((key) => given.plans?.find((view) => view.key === key)),
        list: () => given.plans ?? [],
      },
      jobs: cache((key) => given.jobs?.find((job) => `${job.namespace}/${job.name}` === key)),
      pods: cache(() => undefined),
    },
    leaderCache,
    events: { record: ({ reason }: EventDraft) => events.push(reason) },
    metrics: { claimWithdrawn: () => undefined, evicted: () => undefined },
    confirm: given.confirm ?? {},
    leading: given.leading ?? (() => true),
    ended: () => undefined,
  } as unknown as ActOptions)
  const perform = async (...steps: Step[]): Promise<void> => {
    act.start(steps, 1)
    await act.idle()
  }
  return { act, calls, events, kept, leaderCache, time, perform }
}

const claim = (view: PlanView, applying: readonly string[], confirm: readonly string[]): Step => ({
  about: `plan ${view.key}`,
  actions: [
    {
      is: 'writeStatus',
      plan: { namespace: view.namespace, name: view.name, uid: view.uid },
      resourceVersion: view.resourceVersion,
      status: { applying, latestHash: 'h' } as never,
      confirm,
    },
  ],
})
const applyingOf = (call: Call | undefined) =>
  (call?.body?.['status'] as { applying?: string[] } | undefined)?.applying
const busy = new Map([['n1', blocker('ControlPlaneBusy', 'server s1 is in flight')]])

describe('a claim that is refused at its confirmation', () => {
  test('is withdrawn, but claims that another leader made in the meantime stay', async () => {
    const view = aPlan('p')
    const { calls, leaderCache, perform } = bench({
      plans: [view],
      confirm: {
        claims: async () => ({
          blockers: busy,
          read: { resourceVersion: '10', applying: ['n1', 'n2'], conditions: [] },
        }),
      },
    })
    await perform(claim(view, ['n1'], ['n1']))
    expect(calls.map(applyingOf)).toEqual([['n1'], ['n2']])
    expect(leaderCache.writeErrors.get(`claim ${view.key} n1`)).toMatchObject({
      plan: view.key,
      node: 'n1',
      blocker: {
        reason: 'ClaimWithdrawn',
        message:
          'the upgrade was postponed because a final safety check failed: server s1 is in flight (ControlPlaneBusy)',
        endedBy: 'time',
        retryAt: 10_000,
      },
    })
    expect(calls[1]?.body?.['metadata']).toMatchObject({ resourceVersion: '10' })
  })

  test('leaves its first node as next in line if no other node holds a slot', async () => {
    const view = aPlan('p')
    const holds = new Map(
      ['n1', 'n2'].map((name) => [name, blocker('ControlPlaneBusy', 'server s1 is in flight')]),
    )
    const conditions = [{ type: 'Complete', status: 'False' } as const]
    const { calls, perform } = bench({
      plans: [view],
      confirm: {
        claims: async () => ({
          blockers: holds,
          read: { resourceVersion: '10', applying: ['n1', 'n2'], conditions },
        }),
      },
    })
    await perform(claim(view, ['n1', 'n2'], ['n1', 'n2']))
    expect(calls[1]?.body?.['status']).toEqual({
      applying: ['n1'],
      conditions: [
        ...conditions,
        { type: 'Queued', status: 'True', reason: 'NextInLine', message: 'n1' },
      ],
    })
  })

  test('is left to the next leader if the confirmation took so long', async () => {
    const view = aPlan('p')
    let leads = true
    const claims = async () => {
      leads = false
      return { blockers: busy, read: { resourceVersion: '10', applying: ['n1'], conditions: [] } }
    }
    const { calls, leaderCache, perform } = bench({
      plans: [view],
      confirm: { claims },
      leading: () => leads,
    })
    await perform(claim(view, ['n1', 'n2'], ['n1', 'n2']))
    expect(calls.map(applyingOf)).toEqual([['n1', 'n2']])
    expect(leaderCache.confirmed.size).toBe(0)
  })

  test('keeps a node that was in status.applying before', async () => {
    const view = aPlan('p', {}, { status: { applying: ['n1'] } })
    const { calls, leaderCache, perform } = bench({
      plans: [view],
      confirm: {
        claims: async () => ({
          blockers: busy,
          read: { resourceVersion: '10', applying: ['n1', 'n2'], conditions: [] },
        }),
      },
    })
    await perform(claim(view, ['n1', 'n2'], ['n1', 'n2']))
    expect(calls.map(applyingOf)).toEqual([['n1', 'n2']])
    expect([...leaderCache.confirmed]).toEqual([`${view.uid}/h/uid-n2`])
  })

  test('is not withdrawn from a Plan that is deleted or unreadable by then', async () => {
    const view = aPlan('p')
    const { calls, perform } = bench({
      plans: [view],
      confirm: { claims: async () => ({ blockers: busy, read: undefined }) },
    })
    await perform(claim(view, ['n1'], ['n1']))
    expect(calls).toHaveLength(1)
  })
})

test.each(['confirmed', 'withdrawn', 'refused'])(
  'idle() resolves after a claim is %s',
  async (how) => {
    const view = aPlan('p')
    const { act } = bench({
      plans: [view],
      confirm: {
        claims: async () => {
          if (how === 'refused') throw answer(500, 'no')
          return {
            blockers: how === 'confirmed' ? new Map() : busy,
            read: { resourceVersion: '10', applying: ['n1'], conditions: [] },
          }
        },
      },
    })
    act.start([claim(view, ['n1'], ['n1'])], 1)
    const late = new Promise((resolve) => setTimeout(() => resolve('late'), 500).unref())
    expect(await Promise.race([act.idle().then(() => 'idle'), late])).toBe('idle')
  },
)

test.each<[string, ApiError, number]>([
  [
    'after a conflict the node is read, because the watch may be silent',
    answer(409, 'the object has been modified'),
    1,
  ],
  ['after another error it is not', answer(500, 'no'), 0],
])('%s', async (_what, error, reads) => {
  const now = { metadata: { name: 'n1', uid: 'u', resourceVersion: '7' } }
  const { calls, kept, perform } = bench({
    send({ verb }) {
      if (verb === 'PATCH') throw error
      return now
    },
  })
  await perform({
    about: 'n1',
    actions: [{ is: 'labelNode', node: 'n1', uid: 'u', resourceVersion: '1', labels: {} }],
  })
  expect(calls.slice(1)).toEqual(
    Array(reads).fill({
      verb: 'LIST',
      path: '/api/v1/nodes',
      body: { fieldSelector: 'metadata.name=n1' },
    }),
  )
  expect(kept).toEqual(Array(reads).fill(now))
})

describe('Kubernetes taints a node a moment after its cordon', () => {
  const patch = (node: string, resourceVersion: string, more = {}): Step => ({
    about: node,
    actions: [{ is: 'patchNode', node, uid: 'u', resourceVersion, record: {} as never, ...more }],
  })

  /** Node n1 has just been cordoned. `seen` is what the cache shows of every node. */
  async function cordoned() {
    const seen = { unschedulable: true, taints: [{ key: 'example.org/gpu', effect: 'NoSchedule' }] }
    const made = bench({ node: (name) => aNode(name, seen) })
    await made.perform(patch('n1', '1', { unschedulable: true }))
    made.calls.length = 0
    return { ...made, seen }
  }

  test('the next patch of the node waits for the taint, with which it would have a conflict', async () => {
    const { calls, seen, perform } = await cordoned()
    await perform(patch('n1', '2'))
    expect(calls).toEqual([])
    seen.taints.push({ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' })
    await perform(patch('n1', '3'))
    expect(calls.map(({ body }) => body?.['metadata'])).toMatchObject([{ resourceVersion: '3' }])
  })

  test('it waits for five seconds at most, because the controller manager may be down', async () => {
    const { act, calls, time, perform } = await cordoned()
    time.mono = 4999
    expect(act.start([patch('n1', '2')], 2)).toBe(5000)
    expect(calls).toEqual([])
    time.mono = 5000
    await perform(patch('n1', '2'))
    expect(calls).toHaveLength(1)
  })

  test('it does not wait when the node has been uncordoned', async () => {
    const { calls, seen, perform } = await cordoned()
    seen.unschedulable = false
    await perform(patch('n1', '3'))
    expect(calls).toHaveLength(1)
  })

  test('its Job and other nodes do not wait', async () => {
    const { calls, perform } = await cordoned()
    await perform(
      { about: 'n1', actions: [{ is: 'createJob', job: { metadata: { namespace: 'd' } } }] },
      patch('n2', '1'),
    )
    await perform(patch('n2', '2'))
    expect(calls.map(({ path }) => path)).toEqual([
      '/apis/batch/v1/namespaces/d/jobs',
      '/api/v1/nodes/n2',
      '/api/v1/nodes/n2',
    ])
  })
})

describe('a Job that a returning SUC must leave alone', () => {
  const job = { namespace: 'd', name: 'j', uid: 'u' }
  const shield = { 'objectset.rio.cattle.io/applied': expect.stringMatching(/^\{/) }

  test('is shielded by the same patch that starts it', async () => {
    const { calls, perform } = bench({})
    await perform({ about: 'n1', actions: [{ is: 'startJob', job }] })
    expect(calls.map(({ body }) => body)).toEqual([
      // The TTL is removed here and set again when the node's result is known.
      {
        metadata: { uid: 'u', annotations: shield },
        spec: { parallelism: 1, ttlSecondsAfterFinished: null },
      },
    ])
  })

  test('is only shielded when it is adopted', async () => {
    const { calls, perform } = bench({})
    await perform({ about: 'n1', actions: [{ is: 'shieldJob', job }] })
    expect(calls.map(({ body }) => body)).toEqual([
      { metadata: { uid: 'u', annotations: shield }, spec: {} },
    ])
  })
})

describe('an ended Job', () => {
  test("loses SUC's controller label once the node's result is known", async () => {
    const { calls, perform } = bench({})
    await perform({
      about: 'job u',
      actions: [{ is: 'expireJob', job: { namespace: 'd', name: 'j', uid: 'u' }, ttlSeconds: 900 }],
    })
    const labels = { 'upgrade.cattle.io/controller': null }
    expect(calls.map(({ body }) => body)).toEqual([
      { metadata: { uid: 'u', labels }, spec: { ttlSecondsAfterFinished: 900 } },
    ])
  })

  const job = { namespace: 'd', name: 'j', uid: 'u' }

  test('is suspended, and loses its shield only if the node was upgraded', async () => {
    const { calls, perform, time } = bench({})
    await perform({ about: 'n1', actions: [{ is: 'suspendJob', job }] })
    time.mono += 1000
    await perform({ about: 'n1', actions: [{ is: 'suspendJob', job, unshield: true }] })
    expect(calls.map(({ body }) => body)).toEqual([
      { metadata: { uid: 'u' }, spec: { suspend: true } },
      {
        metadata: { uid: 'u', annotations: { 'objectset.rio.cattle.io/applied': null } },
        spec: { suspend: true },
      },
    ])
  })
})

describe('a write that fails', () => {
  const cordon = (resourceVersion: string): Step => ({
    about: 'n1',
    actions: [{ is: 'labelNode', node: 'n1', uid: 'u', resourceVersion, labels: {} }],
  })

  test('with a conflict is repeated after a pause, or at once for another resource version', async () => {
    const { calls, perform, time } = bench({
      send: () => {
        throw answer(409, 'the object has been modified')
      },
    })
    const written = () => calls.filter(({ verb }) => verb === 'PATCH')
    await perform(cordon('7'))
    time.mono += 1000
    await perform(cordon('7'))
    expect(written()).toHaveLength(2)
    time.mono += 100
    await perform(cordon('7'))
    expect(written()).toHaveLength(2)
    await perform(cordon('8'))
    expect(written()).toHaveLength(3)
  })

  test('with another error is repeated only after a pause', async () => {
    const { calls, perform } = bench({
      send: () => {
        throw answer(500, 'no')
      },
    })
    await perform(cordon('7'))
    await perform(cordon('8'))
    expect(calls).toHaveLength(1)
  })
})

describe('removing a Job', () => {
  const remove = (job: JobView): Step => ({
    about: 'j',
    actions: [{ is: 'deleteJob', job: { namespace: job.namespace, name: job.name, uid: job.uid } }],
  })

  test('a paused Job is deleted only at the resource version that was seen, and the deletion is repeated after a conflict', async () => {
    const paused = aJob('j', 'n1', { parallelism: 0, resourceVersion: '7' })
    const { calls, perform, time } = bench({
      jobs: [paused],
      send: () => {
        throw answer(409, 'the resourceVersion differs')
      },
    })
    await perform(remove(paused))
    expect(calls[0]?.options).toMatchObject({ uid: paused.uid, resourceVersion: '7' })
    time.mono += 1000
    await perform(remove(paused))
    expect(calls).toHaveLength(2)
  })

  test('a running Job is deleted at any resource version', async () => {
    const running = aJob('j', 'n1', { parallelism: 1, resourceVersion: '7' })
    const { calls, perform } = bench({ jobs: [running] })
    await perform(remove(running))
    expect(calls[0]?.options?.resourceVersion).toBeUndefined()
  })

  test('a postponed start deletes the Job at the resource version from before the check', async () => {
    const jobs = [aJob('j', 'n1', { parallelism: 0, resourceVersion: '7' })]
    const recheck: Action = {
      is: 'recheck',
      plan: 'system-upgrade/p',
      node: 'n1',
      job: { namespace: jobs[0]!.namespace, name: 'j', uid: jobs[0]!.uid },
      quorum: true,
    }
    const { calls, perform } = bench({
      jobs,
      confirm: {
        start: async () => {
          jobs[0] = { ...jobs[0]!, parallelism: 1, resourceVersion: '8' }
          return blocker('NodeHeld', 'held')
        },
      },
    })
    await perform({ about: 'n1', actions: [recheck] })
    expect(calls[0]?.options?.resourceVersion).toBe('7')
  })
})

test('a blocked eviction is repeated at the same interval, other steps without effect at growing intervals', async () => {
  const { calls, perform, time } = bench({
    send: (call) => {
      if (call.path.endsWith('/eviction')) throw answer(429, 'budget')
      return { metadata: { name: 'x', uid: 'u', resourceVersion: '1' } }
    },
  })
  const pod = { namespace: 'd', name: 'x', uid: 'u' }
  const ttl: Action = { is: 'expireJob', job: pod, ttlSeconds: 1 }
  for (; time.mono < 300_000; time.mono += 5000)
    await perform(
      { about: 'pod u', actions: [{ is: 'evict', pod }] },
      { about: 'job u', actions: [ttl] },
    )
  expect(calls.filter((call) => call.verb === 'POST')).toHaveLength(60)
  expect(calls.filter((call) => call.verb === 'PATCH').length).toBeLessThan(15)
})

describe('a refused eviction', () => {
  const pod = { namespace: 'd', name: 'x', uid: 'u' }
  const lacking =
    'pods "x" is forbidden: User "drover" cannot create resource "pods/eviction" in API group "" in the namespace "d"'
  const webhook = 'admission webhook "guard.example.com" denied the request: the database is busy'
  const policy = `pods "x" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: the database is busy`

  test.each([
    [403, lacking, true],
    // A webhook may use the API server's own wording for missing permissions.
    [403, `admission webhook "guard.example.com" denied the request: ${lacking}`, false],
    [403, webhook, false],
    [403, 'admission webhook "guard.example.com" denied the request without explanation', false],
    [403, policy, false],
    [
      403,
      `pods "x" is forbidden: User "admission webhook "w" denied the request" cannot create resource "pods/eviction"`,
      true,
    ],
    // An unknown response, for example from a proxy, counts as a missing permission.
    [403, '<html>Forbidden</html>', true],
    [400, webhook, false],
    [404, webhook, false],
    [409, webhook, false],
    [429, 'budget', false],
  ])('%s %s: a missing permission is %s', async (status, message, forbidden) => {
    const evictions = bench({
      send: () => {
        throw answer(status, message)
      },
    })
    await evictions.perform({ about: 'pod u', actions: [{ is: 'evict', pod }] })
    expect(evictions.leaderCache.evictions.get('u')).toMatchObject({
      sent: false,
      forbidden,
      message: expect.stringContaining(message),
    })
  })

  test.each([
    [429, 'Too many requests, please try again later.', undefined, true],
    [
      429,
      "Cannot evict pod as it would violate the pod's disruption budget.",
      'DisruptionBudget',
      false,
    ],
    [429, webhook, undefined, false],
    [500, 'etcdserver: request timed out', undefined, true],
    [
      500,
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
      undefined,
      false,
    ],
    [500, 'Internal error occurred: failed calling webhook "guard.example.com"', undefined, false],
    [403, lacking, undefined, false],
  ])(
    '%s %s %s: a server that failed or was busy is %s',
    async (status, message, cause, undecided) => {
      const { leaderCache, perform } = bench({
        send: () => {
          throw answer(status, message, cause)
        },
      })
      await perform({ about: 'pod u', actions: [{ is: 'evict', pod }] })
      expect(leaderCache.evictions.get('u')).toMatchObject({ sent: false, undecided })
    },
  )

  test.each([
    [lacking, true],
    [webhook, false],
    [policy, false],
  ])('also counts if the pod is deleted instead of evicted: 403 %s', async (message, forbidden) => {
    const { leaderCache, perform } = bench({
      send: () => {
        throw answer(403, message)
      },
    })
    await perform({ about: 'pod u', actions: [{ is: 'deletePod', pod }] })
    expect(leaderCache.evictions.get('u')).toMatchObject({ sent: false, forbidden })
  })

  test.each([404, 409])(
    '%s: the pod is gone, or another pod has its name, and no pass asks again',
    async (status) => {
      const { leaderCache, perform } = bench({
        send: () => {
          throw answer(status, 'pods "x" not found')
        },
      })
      await perform({ about: 'pod u', actions: [{ is: 'evict', pod }] })
      expect(leaderCache.evictions.get('u')).toMatchObject({ sent: true })
    },
  )
})

describe('a request that the API server refuses', () => {
  const view = aPlan('p')
  const pull = (name: string): Step => ({
    about: `pull ${name}`,
    actions: [
      {
        is: 'createPod',
        pod: {
          metadata: {
            name,
            namespace: view.namespace,
            labels: { 'drover.io/plan': 'p', 'drover.io/node': 'n2' },
          },
        },
      },
    ],
  })

  test.each([
    [403, true],
    [422, true],
    [400, true],
    [409, false],
    [404, false],
    [429, false],
    [401, false],
    [500, false],
  ])('%d is reported: %s', async (status, kept) => {
    const { leaderCache, perform } = bench({
      plans: [view],
      send: () => {
        throw answer(status, 'violates PodSecurity')
      },
    })
    await perform(pull('x'))
    expect(leaderCache.writeErrors.has('pull x')).toBe(kept)
  })

  test('is reported for the Plan and the node until it succeeds', async () => {
    let open = false
    const { leaderCache, perform, time } = bench({
      plans: [view],
      send: () => {
        if (!open) throw answer(403, 'violates PodSecurity')
        return { metadata: { name: 'x', uid: 'u', resourceVersion: '1' } }
      },
    })
    await perform(pull('x'))
    expect(leaderCache.writeErrors.get('pull x')).toMatchObject({
      plan: view.key,
      node: 'n2',
      blocker: { reason: 'Refused', endedBy: 'person' },
    })
    expect(leaderCache.writeErrors.get('pull x')?.blocker.message).toContain('violates PodSecurity')
    open = true
    time.mono += 5000
    await perform(pull('x'))
    expect(leaderCache.writeErrors.size).toBe(0)
  })

  test("is reported for a write of a node and of a Plan's status", async () => {
    const { leaderCache, perform } = bench({
      plans: [view],
      send: () => {
        throw answer(422, 'no')
      },
    })
    const label: Action = {
      is: 'labelNode',
      node: 'n1',
      uid: 'uid-n1',
      resourceVersion: '1',
      labels: { a: 'bad value!' },
    }
    await perform({ about: 'n1', actions: [label] }, claim(view, [], []))
    expect(leaderCache.writeErrors.get('n1')).toMatchObject({ plan: undefined, node: 'n1' })
    expect(leaderCache.writeErrors.get(`plan ${view.key}`)).toMatchObject({
      plan: view.key,
      node: undefined,
    })
  })
})

const deletion = (name: string): Step => ({
  about: name,
  actions: [{ is: 'deletePod', pod: { namespace: 'x', name, uid: name }, graceSeconds: 0 }],
})

test('a step that can wait starts after the burst of other steps', async () => {
  const { act, calls, time, perform } = bench({})
  const later = { ...deletion('later'), canWait: true }
  await perform(...Array.from({ length: 20 }, (_, index) => deletion(`pod-${index}`)), later)
  expect([calls.length, act.start([later], 2)]).toEqual([20, 4_500])
  time.mono = 4_500
  await perform(later)
  expect(calls.at(-1)?.path).toContain('later')
})

describe('a warning, which only one reconcile decides', () => {
  const warning = (about: string): Step => ({
    about,
    actions: [nodeEvent(aNode('n1'), 'x/p', 'Warning', 'DrainIncomplete', 'a pod is left')],
  })

  test('is recorded while no further step can start', async () => {
    const { calls, events, perform } = bench({})
    const deletions = Array.from({ length: 40 }, (_, index) => deletion(`pod-${index}`))
    await perform(...deletions, warning('proceeds n1'))
    expect([calls.length, events]).toEqual([32, ['DrainIncomplete']])
  })

  test('is recorded while another step has the same subject', async () => {
    const { events, perform } = bench({})
    await perform(deletion('n1'), warning('n1'))
    expect(events).toEqual(['DrainIncomplete'])
  })

  test('is not recorded by a replica that has lost the Lease', async () => {
    const { events, perform } = bench({ leading: () => false })
    await perform(warning('proceeds n1'))
    expect(events).toEqual([])
  })
})
