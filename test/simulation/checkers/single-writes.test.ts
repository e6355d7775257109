/**
 * Writes that the controller makes for good reasons, or before it can know better, next to those
 * that stay wrong.
 */
import { describe, expect, test } from '@jest/globals'
import { MINUTE } from '../../support/time.ts'
import { doneMeansDone } from './done-means-done.ts'
import { policyAfter } from './policy-after.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { policyWaves } from './policy-waves.ts'
import { quorum } from './quorum.ts'
import type { SeenNode } from './seen.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const LAG = WATCH_LAG_MS + 1000
const PLAN = `${NAMESPACE}/p`
const truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false }
const SERVERS = { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } }
const AGENTS = {
  matchExpressions: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'DoesNotExist' }],
}
const DONE = { 'plan.upgrade.cattle.io/p': HASH }

test('`after` does not wait for a Plan whose only server is disabled, once all servers are at the version', () => {
  for (const [version, image, broken] of [
    ['v1.33.4+rke2r1', 'rancher/rke2-upgrade', 0],
    ['v1.33.3+rke2r1', 'rancher/rke2-upgrade', 1],
    ['v1.33.4+rke2r1', 'registry/script', 1],
  ] as const) {
    const s = story(policyAfter)
    s.node('s', { role: 'server', version })
    s.node('a')
    s.patchNode('s', { labels: { 'plan.upgrade.cattle.io/servers': 'disabled' } }, 'person')
    s.policy('careful', { planNames: ['p'], after: ['servers'] })
    s.plan('servers', { nodeSelector: SERVERS })
    s.plan('p', { nodeSelector: AGENTS, upgrade: { image } })
    s.wait(1000)
    s.start()
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    expect([version, image, s.said.length]).toEqual([version, image, broken])
  }
})

const SECOND_POD = {
  name: 'j-2',
  namespace: NAMESPACE,
  uid: 'uid-j-2',
  labels: { 'upgrade.cattle.io/plan': 'p' },
}

/** The node is at the version, and has only to be labelled. */
function upgraded() {
  const s = story((mirror) => doneMeansDone(mirror, truth))
  s.node('a')
  s.plan('p')
  s.claim('p', ['a'])
  s.patchNode('a', {
    unschedulable: true,
    record: working('p', { startedAt: 't', jobUID: 'uid-j' }),
  })
  s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
  return s
}

test('a node is done although a pod is still there that was deleted before it had started', () => {
  for (const [phase, deletionTimestamp, broken] of [
    ['Pending', 't', 0],
    ['Pending', undefined, 1],
    ['Running', 't', 1],
  ] as const) {
    const s = upgraded()
    const after = {
      metadata: {
        ...SECOND_POD,
        ...(deletionTimestamp === undefined ? {} : { deletionTimestamp }),
      },
      spec: { nodeName: 'a' },
      status: { phase },
    }
    s.write({
      user: 'job-controller',
      verb: 'delete',
      resource: 'pods',
      name: 'j-2',
      namespace: NAMESPACE,
      after,
    })
    s.patchNode('a', { labels: DONE })
    expect([phase, deletionTimestamp, s.said.length]).toEqual([phase, deletionTimestamp, broken])
  }
})

test('a pod that the Job controller makes in the last second does not count against a label for done', () => {
  for (const [age, broken] of [
    [10, 0],
    [5000, 1],
  ] as const) {
    const s = upgraded()
    const after = { metadata: SECOND_POD, spec: { nodeName: 'a' }, status: { phase: 'Running' } }
    s.write({
      user: 'job-controller',
      verb: 'create',
      resource: 'pods',
      name: 'j-2',
      namespace: NAMESPACE,
      after,
    })
    s.wait(age)
    s.patchNode('a', { labels: DONE })
    expect([age, s.said.length]).toEqual([age, broken])
  }
})

test('a pod that was made for a Job on its way out counts against a label for done once the watch must have shown it', () => {
  for (const [isDeleted, age, broken] of [
    [true, 5000, 0],
    [true, 200_000, 1],
    [false, 5000, 1],
  ] as const) {
    const s = story((mirror) => doneMeansDone(mirror, truth))
    s.node('a')
    s.plan('p')
    s.claim('p', ['a'])
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    s.patchNode('a', {
      unschedulable: true,
      record: working('p', { startedAt: 't', jobUID: 'uid-j' }),
    })
    s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
    const job = { name: 'j', namespace: NAMESPACE }
    if (isDeleted)
      s.write({
        user: 'drover-1',
        verb: 'delete',
        resource: 'jobs',
        ...job,
        before: s.mirror.jobs.get(`${NAMESPACE}/j`),
      })
    const ownerReferences = [{ kind: 'Job', name: 'j', uid: 'uid-j' }]
    const metadata = {
      name: 'j-2',
      namespace: NAMESPACE,
      uid: 'uid-j-2',
      labels: { 'upgrade.cattle.io/plan': 'p' },
      ownerReferences,
    }
    const after = { metadata, spec: { nodeName: 'a' }, status: { phase: 'Running' } }
    s.write({
      user: 'job-controller',
      verb: 'create',
      resource: 'pods',
      name: 'j-2',
      namespace: NAMESPACE,
      after,
    })
    s.wait(age)
    s.patchNode('a', { labels: DONE })
    expect([isDeleted, age, s.said.length]).toEqual([isDeleted, age, broken])
  }
})

test('of two servers that have failed, one is tried again while the other is cordoned and healthy', () => {
  const past = { [PLAN]: { hash: HASH, result: 'Failed' } }
  for (const [before, ready, broken] of [
    [past, 'True', 0],
    [undefined, 'True', 1],
    [past, 'False', 1],
  ] as const) {
    const s = story(quorum)
    for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
    s.plan('p', { concurrency: 2 })
    s.claim('p', ['s1', 's2'])
    s.patchNode('s1', { unschedulable: true, record: working('p') })
    s.patchNode('s1', { record: { cordon: { plan: PLAN }, past } })
    if (before !== undefined) s.patchNode('s2', { record: { past: before } })
    s.patchNode('s1', { ready }, 'system:node:s1')
    s.wait(LAG)
    s.patchNode('s2', {
      unschedulable: true,
      record: { ...working('p'), ...(before === undefined ? {} : { past: before }) },
    })
    expect([before, ready, s.said.length]).toEqual([before, ready, broken])
  }
})

test('of two servers that have failed, two controllers that lead cordon one each, and start only one', () => {
  const past = { [PLAN]: { hash: HASH, result: 'Failed' } }
  for (const [severalLead, by, what, broken] of [
    [true, 'drover-2', 'cordon', 0],
    [true, 'drover-1', 'cordon', 1],
    [false, 'drover-2', 'cordon', 1],
    [true, 'drover-2', 'begin', 1],
  ] as const) {
    const s = story((mirror) => quorum(mirror, { ...truth, severalLead }))
    for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
    s.plan('p', { concurrency: 2 })
    s.claim('p', ['s1', 's2'])
    for (const name of ['s1', 's2']) s.patchNode(name, { record: { past } })
    s.patchNode('s1', { unschedulable: true, record: { ...working('p'), past } })
    s.patchNode('s2', { unschedulable: true, record: { ...working('p'), past } }, by)
    if (what === 'begin')
      s.patchNode('s2', { record: { ...working('p', { startedAt: 't' }), past } }, by)
    expect([severalLead, by, what, s.said.length]).toEqual([severalLead, by, what, broken])
  }
})

test('two controllers that lead cordon a server each when one has withdrawn the slot of the other, and start only one', () => {
  for (const [severalLead, late, what, broken] of [
    [true, 's1', 'cordon', 0],
    [true, 's2', 'cordon', 0],
    [false, 's1', 'cordon', 1],
    [false, 's2', 'cordon', 1],
    [true, 's2', 'begin', 1],
  ] as const) {
    const s = story((mirror) => quorum(mirror, { ...truth, severalLead }))
    for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
    s.plan('p')
    s.claim('p', ['s1'])
    s.claim('p', [], 'drover-2')
    s.claim('p', ['s2'], 'drover-2')
    const cordon = (name: string) =>
      s.patchNode(
        name,
        { unschedulable: true, record: working('p') },
        name === 's1' ? 'drover-1' : 'drover-2',
      )
    cordon(late === 's1' ? 's2' : 's1')
    cordon(late)
    if (what === 'begin')
      s.patchNode('s2', { record: working('p', { startedAt: 't' }) }, 'drover-2')
    expect([severalLead, late, what, s.said.length]).toEqual([severalLead, late, what, broken])
  }
})

test('a server whose failure is long over does not pass one that has failed', () => {
  const past = { [PLAN]: { hash: 'of-last-month', result: 'Failed' } }
  const s = story(quorum)
  for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
  s.patchNode('s2', { record: { past } }, 'admin')
  s.plan('p', { concurrency: 2 })
  s.claim('p', ['s1'])
  s.patchNode('s1', { unschedulable: true, record: working('p') })
  s.patchNode('s1', {
    record: { cordon: { plan: PLAN }, past: { [PLAN]: { hash: HASH, result: 'Failed' } } },
  })
  s.claim('p', ['s1', 's2'])
  s.patchNode('s2', { unschedulable: true, record: { ...working('p'), past } })
  expect(s.said).toEqual([
    'cordon of etcd member s2: 1 of 3 remain, 2 are needed (s1 is being worked on)',
  ])
})

describe('waves', () => {
  const laidOut = (first: readonly string[]) => ({
    'drover.io/rollout': JSON.stringify({
      v: 1,
      waves: { hash: HASH, of: [{ name: 'canary', members: first }] },
    }),
  })
  const begun = (waves: object) => {
    const s = story((mirror) => policyWaves(mirror, truth))
    s.node('s', { role: 'server' })
    for (const name of ['a', 'b']) s.node(name)
    s.policy('careful', { planNames: ['p'], waves: [{ name: 'canary', ...waves }] })
    s.plan('p', { concurrency: 4 })
    s.annotate('p', laidOut(['a']))
    s.said.length = 0
    s.wait(1000)
    s.start()
    s.wait(LAG)
    const take = (name: string) => {
      s.claim('p', [name])
      s.patchNode(name, {
        unschedulable: true,
        record: { ...working('p'), nodeUID: `uid-${name}` },
      })
    }
    const remove = (name: string) =>
      s.write({
        user: 'person',
        verb: 'delete',
        resource: 'nodes',
        name,
        before: s.mirror.nodes.get(name),
      })
    return { ...s, take, remove }
  }

  test('a server passes one of agents, of which the last has just gone or has been off for an hour', () => {
    for (const [name, what, broken] of [
      ['s', 'gone', 0],
      ['s', 'long gone', 1],
      ['s', 'off', 0],
      ['s', 'done', 1],
      ['b', 'gone', 1],
      ['b', 'off', 1],
    ] as const) {
      const s = begun({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'a' } } })
      if (what === 'off') s.patchNode('a', { ready: 'Unknown' }, 'system:kube-controller-manager')
      else if (what === 'done') s.patchNode('a', { labels: DONE })
      else s.remove('a')
      s.wait(what === 'gone' ? 1000 : 61 * MINUTE)
      s.take(name)
      expect([name, what, s.said.length]).toEqual([name, what, broken])
    }
  })

  test('a machine that was off for long, or was made anew, loses its place although it is back since a moment ago', () => {
    for (const [how, offMs, backMs, broken] of [
      ['off', 11 * MINUTE, 1000, 0],
      ['off', 11 * MINUTE, LAG, 1],
      ['off', 5 * MINUTE, 1000, 1],
      ['made anew', 1000, 1000, 0],
      ['made anew', 1000, LAG, 1],
    ] as const) {
      const s = begun({ size: 1 })
      if (how === 'off') s.patchNode('a', { ready: 'Unknown' }, 'system:kube-controller-manager')
      const before = s.mirror.nodes.get('a') as SeenNode
      if (how === 'made anew') s.remove('a')
      s.wait(offMs)
      if (how === 'off') s.patchNode('a', { ready: 'True' }, 'system:node:a')
      else {
        const after = { ...before, metadata: { ...before.metadata, uid: 'uid-2' } }
        s.write({ user: 'system:node:a', verb: 'create', resource: 'nodes', name: 'a', after })
      }
      s.wait(backMs)
      s.annotate('p', laidOut(['b']))
      expect([how, offMs, backMs, s.said.length]).toEqual([how, offMs, backMs, broken])
    }
  })

  test('a machine that was back for so short that nobody saw it loses its place as if it had been off all the time', () => {
    for (const [backMs, offMs, broken] of [
      [2000, 5 * MINUTE, 0],
      [2000, 4 * MINUTE, 1],
      [LAG, 5 * MINUTE, 1],
    ] as const) {
      const s = begun({ size: 1 })
      const ready = (value: 'True' | 'Unknown') =>
        s.patchNode('a', { ready: value }, 'system:kube-controller-manager')
      ready('Unknown')
      s.wait(5 * MINUTE)
      ready('True')
      s.wait(backMs)
      ready('Unknown')
      s.wait(offMs)
      s.annotate('p', laidOut(['b']))
      expect([backMs, offMs, s.said.length]).toEqual([backMs, offMs, broken])
    }
  })
})
