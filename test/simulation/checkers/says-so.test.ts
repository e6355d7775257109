/**
 * A PodDisruptionBudget that requires all of its pods, and is never changed: who is held by it, and
 * what has to be said.
 */
import { expect, test } from '@jest/globals'
import { itEnds } from './it-ends.ts'
import type { Truth } from './plans.ts'
import { saysSo } from './says-so.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const truth: Truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false }
const NAMES_IT = {
  type: 'Complete',
  status: 'False',
  message: `pod ${NAMESPACE}/web-1 cannot be evicted`,
}

/** The pod of `web` is on node a, and nothing is on node b. */
function begun(make: typeof itEnds | typeof saysSo, { desiredHealthy = 1, spec = {} } = {}) {
  const s = story((mirror) => make(mirror, truth))
  s.node('s', { role: 'server', version: 'v1.33.4+rke2r1' })
  s.patchNode('s', { labels: { 'plan.upgrade.cattle.io/p': HASH } })
  s.node('a')
  s.node('b')
  s.pod('web-1', { node: 'a', labels: { app: 'web' } })
  const budget = {
    metadata: { name: 'web', namespace: NAMESPACE },
    spec: { selector: { matchLabels: { app: 'web' } } },
  }
  const after = { ...budget, status: { desiredHealthy, expectedPods: 1 } }
  s.write({
    user: 'admin',
    verb: 'create',
    resource: 'poddisruptionbudgets',
    name: 'web',
    namespace: NAMESPACE,
    after,
  })
  s.plan('p', { cordon: false, drain: {}, concurrency: 2, ...spec })
  return s
}

function end(s: ReturnType<typeof begun>, conditions: readonly object[] = []) {
  const before = s.mirror.plans.get(`${NAMESPACE}/p`)
  const after = { ...before, status: { ...before?.status, conditions } }
  s.write({
    user: 'drover-1',
    verb: 'patch',
    resource: 'plans',
    subresource: 'status',
    name: 'p',
    namespace: NAMESPACE,
    before,
    after,
  })
  s.see({ kind: 'end', mono: 1e9, stillWriting: false })
  return s.said
}

const undone = (node: string) => `${node} is not done by ${NAMESPACE}/p and nothing holds it`

test('the budget holds the node with its pod, and no other', () => {
  expect(end(begun(itEnds))).toEqual([undone('b')])
})

test('it holds other domains, too, when domains go one after the other', () => {
  for (const domains of ['Any', 'Sequential']) {
    const s = begun(itEnds)
    for (const node of ['a', 'b']) s.patchNode(node, { labels: { zone: node } })
    s.policy('default', { budget: { spread: [{ topologyKey: 'zone', domains }] } })
    expect([domains, end(s)]).toEqual([domains, domains === 'Any' ? [undone('b')] : []])
  }
})

test('a node that is drained without an end holds other domains, too, for a Plan that does not drain', () => {
  for (const domains of ['Any', 'Sequential']) {
    const s = begun(itEnds)
    for (const node of ['a', 'b']) s.patchNode(node, { labels: { zone: node } })
    s.policy('default', { budget: { spread: [{ topologyKey: 'zone', domains }] } })
    s.plan('q', { version: 'x', cordon: true, upgrade: { image: 'os-patch' }, concurrency: 4 })
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    const said = end(s).filter((word) => word.startsWith('b ') && word.includes('/q '))
    expect([domains, said.length]).toEqual([domains, domains === 'Any' ? 1 : 0])
  }
})

test('a node that could not be drained holds the others for good once somebody else has cordoned it', () => {
  for (const unschedulable of [false, true]) {
    const s = begun(itEnds, { desiredHealthy: 0 })
    s.patchNode('a', {
      record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
    })
    s.patchNode('a', { unschedulable }, 'person')
    s.policy('default', { drain: { maxBlockedNodes: 0 } })
    expect([unschedulable, end(s)]).toEqual([
      unschedulable,
      unschedulable ? [] : [undone('a'), undone('b')],
    ])
  }
})

test('a server that could not be drained holds the others for good once it waits for one whose pod is never evicted', () => {
  for (const desiredHealthy of [1, 0]) {
    const s = begun(itEnds, {
      desiredHealthy,
      spec: { version: 'x', upgrade: { image: 'os-patch' }, concurrency: 4 },
    })
    s.node('s2', { role: 'server' })
    s.node('s3', { role: 'server' })
    s.pod('web-1', { node: 's3', labels: { app: 'web' } })
    s.policy('default', { drain: { maxBlockedNodes: 0 } })
    s.claim('p', ['s3'])
    s.patchNode('s2', {
      record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
    })
    s.patchNode('s3', { unschedulable: true, record: working('p') })
    const agents = end(s).filter((word) => word.startsWith('a ') || word.startsWith('b '))
    expect([desiredHealthy, agents]).toEqual([
      desiredHealthy,
      desiredHealthy === 1 ? [] : [undone('a'), undone('b')],
    ])
  }
})

test('without a policy, or what it says of drains, one node that could not be drained is allowed, and no second one', () => {
  for (const spec of [undefined, {}]) {
    for (const held of [['a'], ['a', 'b']]) {
      const s = begun(itEnds, { desiredHealthy: 0 })
      s.node('c')
      for (const node of held) {
        s.patchNode(node, {
          record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
        })
        s.patchNode(node, { unschedulable: true }, 'person')
      }
      if (spec !== undefined) s.policy('default', spec)
      expect([spec, held, end(s).includes(undone('c'))]).toEqual([spec, held, held.length === 1])
    }
  }
})

test('nodes that are being drained without an end are not among those that could not be drained', () => {
  for (const drain of [{ timeout: '30m', onTimeout: 'Release' }, undefined]) {
    const s = begun(itEnds, { desiredHealthy: 2, spec: { concurrency: 4 } })
    s.node('c')
    s.pod('web-2', { node: 'b', labels: { app: 'web' } })
    const blocked = { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } }
    for (const node of ['a', 'b'])
      s.patchNode(node, { unschedulable: true, record: { ...working('p'), blocked } })
    s.policy('default', drain === undefined ? {} : { drain })
    expect([drain, end(s)]).toEqual([drain, drain === undefined ? [undone('c')] : []])
  }
})

test('a budget of 0 holds every node, also one that has failed', () => {
  for (const maxUnavailable of [0, 1]) {
    const s = begun(itEnds, { desiredHealthy: 0 })
    s.patchNode('a', { record: { past: { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } } } })
    s.policy('default', { budget: { maxUnavailable }, failure: { maxFailures: 2 } })
    const undoneNodes = end(s).map((word) => word.slice(0, 1))
    expect([maxUnavailable, undoneNodes]).toEqual([
      maxUnavailable,
      maxUnavailable === 0 ? [] : ['a', 'b'],
    ])
  }
})

test('pods that are on their way out on a machine that is off make no room for a disruption', () => {
  const s = begun(itEnds)
  const old = {
    name: 'web-0',
    namespace: NAMESPACE,
    uid: 'web-0',
    labels: { app: 'web' },
    deletionTimestamp: '2026-01-01T00:00:00Z',
  }
  s.write({
    user: 'x',
    verb: 'create',
    resource: 'pods',
    name: 'web-0',
    namespace: NAMESPACE,
    after: { metadata: old, spec: { nodeName: 's' } },
  })
  expect(end(s)).toEqual([undone('b')])
})

test('it holds nothing when it allows a disruption, when pods are deleted, and when the drain has an end', () => {
  expect(end(begun(itEnds, { desiredHealthy: 0 }))).toEqual([undone('a'), undone('b')])
  expect(end(begun(itEnds, { spec: { drain: { disableEviction: true } } }))).toEqual([
    undone('a'),
    undone('b'),
  ])
  const s = begun(itEnds)
  s.policy('default', { drain: { timeout: '1m', onTimeout: 'Proceed' } })
  expect(end(s)).toEqual([undone('a'), undone('b')])
})

test('the Plan has to be Stalled and to name the pod, once it has tried', () => {
  const what = `${NAMESPACE}/p cannot evict ${NAMESPACE}/web-1`
  const tried = () => {
    const s = begun(saysSo)
    s.patchNode('a', { unschedulable: true, record: working('p') })
    return s
  }
  expect(end(begun(saysSo))).toEqual([])
  expect(end(tried())).toEqual([`${what}, and is not Stalled`, `${what}, and does not say so`])
  expect(end(tried(), [{ type: 'Stalled', status: 'True', message: 'nothing goes on' }])).toEqual([
    `${what}, and does not say so`,
  ])
  expect(end(tried(), [{ type: 'Stalled', status: 'True' }, NAMES_IT])).toEqual([])
})

test('one of several pods that cannot be evicted is enough', () => {
  const s = begun(saysSo, { desiredHealthy: 2 })
  s.pod('web-2', { node: 'a', labels: { app: 'web' } })
  s.patchNode('a', { unschedulable: true, record: working('p') })
  expect(
    end(s, [
      { type: 'Stalled', status: 'True', message: `pod ${NAMESPACE}/web-2 cannot be evicted` },
    ]),
  ).toEqual([])
})

test('a node that was given back waits for the budget, not for its pod, when others are down', () => {
  for (const unschedulable of [false, true]) {
    const s = begun(saysSo)
    s.policy('default', {
      budget: { maxUnavailable: 1 },
      drain: { timeout: '30m', onTimeout: 'Release' },
    })
    s.patchNode('a', {
      record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
    })
    s.patchNode('b', { unschedulable }, 'person')
    expect([unschedulable, end(s).length]).toEqual([unschedulable, unschedulable ? 0 : 2])
  }
})

test('a node that was given back waits for the next window, not for its pod, when this one is about to close', () => {
  const END = Date.UTC(1970, 0, 12, 13, 46)
  for (const duration of ['8h', '12h']) {
    const s = begun(((mirror) =>
      saysSo(mirror, { ...truth, wall: (_, mono) => mono })) satisfies typeof saysSo)
    s.policy('default', {
      windows: [{ start: '0 6 * * *', duration }],
      drain: { timeout: '30m', onTimeout: 'Release' },
    })
    s.patchNode('a', {
      record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
    })
    s.see({ kind: 'end', mono: END, stillWriting: false })
    expect([duration, s.said.length]).toEqual([duration, duration === '8h' ? 0 : 2])
  }
})

test('a node that is tried again waits for its hooks, not for its pod, until it is cordoned', () => {
  const blocked = { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } }
  for (const unschedulable of [false, true]) {
    const s = begun(saysSo)
    s.policy('default', { hooks: { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] } })
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable, record: { ...working('p'), blocked } })
    expect([unschedulable, end(s).length]).toEqual([unschedulable, unschedulable ? 2 : 0])
  }
})

test('a node that was taken before the budget was used up waits for the budget, not for its pod, until it is cordoned', () => {
  for (const unschedulable of [false, true]) {
    const s = begun(saysSo)
    s.policy('default', { budget: { maxUnavailable: 1 } })
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable, record: working('p') })
    s.patchNode('b', { unschedulable: true }, 'person')
    expect([unschedulable, end(s).length]).toEqual([unschedulable, unschedulable ? 2 : 0])
  }
})

test('a node that could not be drained waits for the servers, not for its pod, when its Plan has got a version that they do not have', () => {
  for (const version of ['v1.33.3+rke2r1', 'v1.33.4+rke2r1']) {
    const s = begun(saysSo)
    s.patchNode('s', { version }, 'system:node:s')
    s.patchNode('a', { record: { past: { [`${NAMESPACE}/p`]: { hash: 'h0', result: 'Failed' } } } })
    expect([version, end(s).length]).toEqual([version, version === 'v1.33.3+rke2r1' ? 0 : 2])
  }
})
