/**
 * Which lists of a node's pods are consistent, and which are served from the API server's watch
 * cache.
 */
import { expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Request, Response } from '../../../../src/base/process.ts'
import { drainReader } from '../../../../src/controller/gather/drain.ts'
import type { Sources } from '../../../../src/controller/gather/reader.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { scriptedTransport, testProcess } from '../../../support/kube/process.ts'

const pod = (resourceVersion: string, metadata: object = {}) => ({
  metadata: { name: `p${resourceVersion}`, resourceVersion, ...metadata },
})
const list = (items: readonly object[], metadata: object = {}) =>
  ({
    status: 200,
    body: { metadata: { resourceVersion: '5000', ...metadata }, items },
  }) as unknown as Response

const CONSISTENT = { fieldSelector: 'spec.nodeName=a', limit: '500' }
const CACHED = {
  fieldSelector: 'spec.nodeName=a',
  resourceVersion: '1000',
  resourceVersionMatch: 'NotOlderThan',
}
const isCached = ({ query }: Request): boolean => query?.['resourceVersion'] !== undefined

/**
 * Returns a function that reads the pods of a node at a time, and returns them with the queries
 * that it sent.
 */
function reader(
  answer: (request: Request) => Response | Error = () => list([pod('999'), pod('1000'), pod('98')]),
) {
  const transport = scriptedTransport(answer)
  const clock = { now: 0, mono: () => clock.now }
  const process = testProcess({ transport })
  const { read } = drainReader({
    client: createClient(process),
    process: { ...process, clock },
  } as unknown as Sources)
  return async (at: number, maxAgeMs = 2000, about = 'a') => {
    clock.now = at
    const view = await read({ kind: 'drain', about, maxAgeMs })
    return { ...view, queries: transport.requests.splice(0).map(({ query }) => query) }
  }
}

test('for a minute after a consistent list, the cache is asked for a state that includes its newest pod', async () => {
  const read = reader()
  const first = await read(1000)
  expect([first.queries, first.consistentAt]).toEqual([[CONSISTENT], undefined])
  expect(await read(3000)).toMatchObject({
    queries: [CACHED],
    consistentAt: 1000,
    pods: first.pods,
  })
  expect((await read(60_999)).queries).toEqual([CACHED])
  expect((await read(61_000)).queries).toEqual([CONSISTENT])
  expect((await read(62_000, 2000, 'b')).queries).toEqual([
    { ...CONSISTENT, fieldSelector: 'spec.nodeName=b' },
  ])
})

test('a question that accepts no age gets a consistent list', async () => {
  const read = reader()
  await read(0)
  expect((await read(1000, 0)).queries).toEqual([CONSISTENT])
  expect(await read(2000)).toMatchObject({ queries: [CACHED], consistentAt: 1000 })
})

test.each<[string, Response | Error]>([
  [
    'is behind',
    { status: 504, body: { kind: 'Status', reason: 'Timeout' } } as unknown as Response,
  ],
  ['returns too much', new TransportError('TooLong', 'too long')],
  ['returns no list', { status: 200, body: {} } as unknown as Response],
])('the list is consistent when the cache %s', async (_, failure) => {
  const read = reader((request) => (isCached(request) ? failure : list([pod('1000')])))
  await read(0)
  const { queries, pods, consistentAt } = await read(2000)
  expect([queries, pods.length, consistentAt]).toEqual([[CACHED, CONSISTENT], 1, undefined])
})

test.each<[string, (request: Request) => Response]>([
  ['has no pods', () => list([])],
  ['has a version that is not a number', () => list([pod('1000'), pod('abc')])],
  [
    'has several pages',
    ({ query }) =>
      query?.['continue'] === undefined ? list([pod('1000')], { continue: 'x' }) : list([pod('7')]),
  ],
])('the cache is not used after a list that %s', async (_, answer) => {
  const read = reader(answer)
  await read(0)
  expect((await read(2000)).queries[0]).toEqual(CONSISTENT)
})

test('a DaemonSet of another API group is not looked up', async () => {
  const ownerReferences = [
    { apiVersion: 'apps.kruise.io/v1alpha1', kind: 'DaemonSet', name: 'agent', controller: true },
  ]
  expect((await reader(() => list([pod('1', { ownerReferences })]))(0)).queries).toStrictEqual([
    CONSISTENT,
  ])
})

test('only the first four finalizers of a pod are kept', async () => {
  const { pods } = await reader(() => list([pod('1', { finalizers: ['a', 'b', 'c', 'd', 'e'] })]))(
    0,
  )
  expect(pods[0]?.metadata?.finalizers).toEqual(['a', 'b', 'c', 'd'])
})
