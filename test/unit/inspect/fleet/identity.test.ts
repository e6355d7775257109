/** Which contexts count as one cluster. */
import { expect, test } from '@jest/globals'
import { plansPath } from '../../../../src/api/names.ts'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Request } from '../../../../src/base/process.ts'
import { pollClusters } from '../../../../src/inspect/fleet/identity.ts'
import { type Member, plansReader } from '../../../../src/inspect/fleet/members.ts'
import { ringOf } from '../../../../src/inspect/fleet/ring.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'
import { fleetWith, inCluster, planWith, v } from '../../../support/fleet/kit.ts'

interface Cluster {
  plans: readonly object[]
  revision: number
  /** Nothing is written between the requests. */
  readonly isIdle?: boolean
  /** Of kube-system. Without it, the role may only list Plans. */
  readonly uid?: string
}

const clusterWith = (id: string, more: Partial<Cluster> = {}): Cluster => ({
  plans: inCluster(id, [planWith({ qualified: ['33.4'] })]),
  revision: 100,
  uid: id,
  ...more,
})

function respond(cluster: Cluster, { path }: Request) {
  if (path === '/api/v1/namespaces/kube-system')
    return cluster.uid === undefined
      ? { status: 403, body: {} }
      : { status: 200, body: { metadata: { uid: cluster.uid } } }
  // Leases are renewed all the time.
  if (!cluster.isIdle) cluster.revision += 1
  const metadata = { resourceVersion: `${cluster.revision}` }
  return { status: 200, body: { metadata, items: cluster.plans } }
}

/** `contexts` may be changed later. */
async function follow(contexts: Record<string, Cluster | 'down'>, endpoints = {}) {
  const clock = virtualClock()
  const { fleet } = fleetWith(Object.fromEntries(Object.keys(contexts).map((n) => [n, []])), clock)
  const members = fleet.members.map((member): Member => {
    const { name } = member
    const send = async (request: Request) => {
      const cluster = contexts[name]!
      if (cluster === 'down') throw new TransportError('ConnectionFailed', 'refused')
      return respond(cluster, request) as never
    }
    const connect = async () => {
      const process = await member.connect()
      return { ...process, transport: { ...process.transport, send } }
    }
    return { name, connect, endpointOf: (endpoints as Record<string, string>)[name] }
  })
  const own = { ...fleet, members, namespace: 'system-upgrade' }
  const polling = pollClusters(own, plansReader(own), new AbortController().signal)
  /** Each cluster's contexts, with the one that is used first, or `!` if none works. */
  const clusters = async () => {
    await clock.run({ limitMs: 30_000 })
    return polling
      .readings()
      .map(({ name, contexts: all = [name], failure }) => `${failure ? '!' : name}:${all.join()}`)
  }
  return { clusters, polling, ring: () => ringOf(polling.readings(), 0) }
}

test.each<[string, Partial<Cluster>]>([
  ['with every permission', {}],
  ['with a role that may only list Plans', { uid: undefined as never }],
  ['without Plans', { plans: [] }],
])('the contexts of one cluster count once, %s', async (_, facts) => {
  const [one, two] = [clusterWith('one', facts), clusterWith('two', facts)]
  const { clusters } = await follow({ a: one, b: two, c: one, d: one })
  expect(await clusters()).toEqual(['a:a,c,d', 'b:b'])
})

test('clusters that were cloned from one snapshot stay apart', async () => {
  const clones = [100, 5_000, 90].map((revision) => clusterWith('same', { revision }))
  const { clusters } = await follow({ a: clones[0]!, b: clones[1]!, c: clones[2]! })
  expect(await clusters()).toEqual(['a:a', 'b:b', 'c:c'])
})

test('clusters that show no UID at all stay apart', async () => {
  const blank: Cluster = { plans: [], revision: 100, isIdle: true }
  const { clusters } = await follow({ a: blank, b: { ...blank } })
  expect(await clusters()).toEqual(['a:a', 'b:b'])
})

test('a single context is not asked for its identity', async () => {
  const { fleet, requests } = fleetWith({ a: [] }, virtualClock())
  const read = plansReader({ ...fleet, namespace: 'system-upgrade' })
  await pollClusters(fleet, read, new AbortController().signal, { once: true }).tried
  expect(requests.map(({ path }) => path)).toEqual([plansPath('system-upgrade')])
})

test('a cluster is reachable for as long as one of its contexts is', async () => {
  const one = clusterWith('one')
  const contexts: Record<string, Cluster | 'down'> = { a: one, b: one }
  const { clusters, ring } = await follow(contexts)
  await clusters()

  contexts['a'] = 'down'
  expect(await clusters()).toEqual(['b:a,b'])
  expect(ring()).toMatchObject({ size: 1, unreachable: [], qualified: [v('33.4')] })
  contexts['b'] = 'down'
  expect(await clusters()).toEqual(['!:a,b'])
})

test('a context that comes to lead elsewhere is a cluster of its own again', async () => {
  const one = clusterWith('one')
  const contexts = { a: one, b: one }
  const { clusters } = await follow(contexts)
  await clusters()

  contexts.b = clusterWith('two')
  expect(await clusters()).toEqual(['a:a', 'b:b'])
})

test('only the kubeconfig can excuse a context that has never responded', async () => {
  const contexts = { a: 'down', 'a-1': clusterWith('one'), 'a-2': 'down', b: 'down' } as const
  const { clusters } = await follow(contexts, { 'a-1': 'a', 'a-2': 'a' })
  expect(await clusters()).toEqual(['a-1:a,a-1,a-2', '!:b'])
})

test('contexts that respond are never merged because of the kubeconfig', async () => {
  const contexts = { a: clusterWith('one'), 'a-1': clusterWith('two') }
  const { clusters } = await follow(contexts, { 'a-1': 'a' })
  expect(await clusters()).toEqual(['a:a', 'a-1:a-1'])
})

test.each<[string, Partial<Cluster>, string[]]>([
  ['nothing differs', {}, ['a:a,b']],
  ['kube-system differs', { uid: 'other' }, ['a:a', 'b:b']],
  ['a Plan differs', { plans: inCluster('same', [planWith()]) }, ['a:a', 'b:b']],
])('idle clusters with the same revision are compared by content: %s', async (_, facts, found) => {
  const a = clusterWith('same', { isIdle: true })
  const { clusters } = await follow({ a, b: { ...a, ...facts } })
  expect(await clusters()).toEqual(found)
})

test('contexts are listed only for a cluster that has several', async () => {
  const one = clusterWith('one')
  const { clusters, polling } = await follow({ a: one, b: one, c: clusterWith('two') })
  await clusters()
  expect(polling.readings().map(({ contexts }) => contexts)).toEqual([['a', 'b'], undefined])
})
