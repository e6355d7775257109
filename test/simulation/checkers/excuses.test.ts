/** What a controller rightly does or leaves, and a judge must not call broken. */
import { describe, expect, test } from '@jest/globals'
import { MINUTE } from '../../support/time.ts'
import { itEnds } from './it-ends.ts'
import type { Mirror } from './mirror.ts'
import { nothingLeft } from './nothing-left.ts'
import type { Truth } from './plans.ts'
import { policyGivenBack } from './policy-drain.ts'
import { policyKured } from './policy-kured.ts'
import { quorum } from './quorum.ts'
import type { SeenRecord } from './seen.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const ZONE = 'topology.kubernetes.io/zone'
const truth: Truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false }
/** No upgrade of Kubernetes, so that no version holds a node. */
const SCRIPT = { version: 'x', cordon: true, upgrade: { image: 'os-patch' } }
const only = (name: string) => ({
  nodeSelector: { matchLabels: { 'kubernetes.io/hostname': name } },
})
const failed = (plan: string, more: SeenRecord = {}): SeenRecord => ({
  ...more,
  past: { [`${NAMESPACE}/${plan}`]: { hash: HASH, result: 'Failed' } },
})

function world(
  make: (mirror: Mirror) => ReturnType<typeof itEnds> = (mirror) => itEnds(mirror, truth),
) {
  const s = story(make)
  return { ...s, end: () => s.see({ kind: 'end', mono: 1e9, stillWriting: false }) }
}

describe('at the end', () => {
  test('another Plan has failed on the node, keeps it cordoned, and waits for a Plan that is gone', () => {
    for (const waits of [true, false]) {
      const s = world()
      s.node('a')
      s.plan('agents', {
        ...SCRIPT,
        ...(waits ? { prepare: { image: 'i', args: ['prepare', 'servers'] } } : {}),
      })
      s.plan('patch', SCRIPT)
      s.claim('agents', ['a'])
      s.patchNode('a', {
        unschedulable: true,
        record: failed('agents', { cordon: { plan: `${NAMESPACE}/agents` } }),
      })
      s.end()
      expect(s.said.length === 0).toBe(waits)
    }
  })

  test('others that cannot be drained are no excuse, however many', () => {
    for (const others of [20, 35]) {
      const s = world()
      s.plan('p', { ...SCRIPT, drain: { ignoreDaemonSets: false } })
      s.node('a')
      for (let index = 1; index <= others; index++) {
        s.node(`b${index}`)
        const metadata = {
          name: `ds-${index}`,
          namespace: NAMESPACE,
          uid: `ds-${index}`,
          ownerReferences: [{ kind: 'DaemonSet', uid: 'ds' }],
        }
        const after = { metadata, spec: { nodeName: `b${index}` } }
        s.write({
          user: 'admin',
          verb: 'create',
          resource: 'pods',
          name: metadata.name,
          namespace: NAMESPACE,
          after,
        })
      }
      s.end()
      expect([others, s.said.length]).toEqual([others, 1])
    }
  })

  test('another Plan cannot drain the node, and keeps it in quarantine', () => {
    for (const desiredHealthy of [1, 0]) {
      const s = world()
      s.node('a')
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
      s.policy('default', { drain: { timeout: '1m', onTimeout: 'Quarantine' } })
      s.plan('patch', { ...SCRIPT, drain: {} })
      s.plan('p', SCRIPT)
      const key = `${NAMESPACE}/patch`
      const record = {
        cordon: { plan: key },
        blocked: { [key]: { hash: HASH, how: 'Quarantine', attempts: 1 } },
      }
      s.patchNode('a', { unschedulable: true, record })
      s.end()
      expect([
        desiredHealthy,
        s.said.some((word) => word.includes('/p and nothing holds it')),
      ]).toEqual([desiredHealthy, desiredHealthy === 0])
    }
  })

  test('another Plan keeps the node in quarantine, and works on others for good with all of its slots', () => {
    for (const concurrency of [1, 2]) {
      const s = world()
      s.node('a')
      s.node('b', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      s.policy('default', { hooks: { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] } })
      s.plan('agents', { ...SCRIPT, concurrency })
      s.plan('patch', { ...SCRIPT, ...only('a') })
      s.claim('agents', ['b'])
      s.patchNode('b', { record: working('agents') })
      const key = `${NAMESPACE}/agents`
      const record = {
        cordon: { plan: key },
        blocked: { [key]: { hash: HASH, how: 'Quarantine', attempts: 1 } },
      }
      s.patchNode('a', { unschedulable: true, record })
      s.end()
      const said = s.said.filter((word) => word.includes('/patch'))
      expect([concurrency, said.length]).toEqual([concurrency, concurrency - 1])
    }
  })

  test('another Plan has failed on the node and keeps it cordoned, until its node in another domain is no longer in flight', () => {
    for (const before of [[{ name: 'cmdb', ackAnnotation: 'x/ready' }], []]) {
      const s = world()
      s.node('a')
      s.node('b', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      for (const name of ['a', 'b']) s.patchNode(name, { labels: { [ZONE]: name } }, 'person')
      const budget = { spread: [{ topologyKey: ZONE, domains: 'Sequential' }] }
      s.policy('careful', {
        planNames: ['agents'],
        hooks: { before },
        failure: { maxFailures: 3 },
        budget,
      })
      s.plan('agents', { ...SCRIPT, concurrency: 3 })
      s.plan('patch', { ...SCRIPT, ...only('a') })
      s.claim('agents', ['a', 'b'])
      s.patchNode('a', {
        unschedulable: true,
        record: failed('agents', { cordon: { plan: `${NAMESPACE}/agents` } }),
      })
      s.patchNode('b', { record: working('agents') })
      s.end()
      const said = s.said.filter((word) => word.includes('/patch'))
      expect([before.length, said.length]).toEqual([before.length, 1 - before.length])
    }
  })

  test('domains go one after the other, and a server in flight that somebody has cordoned stays there while the policy has hooks', () => {
    for (const before of [[{ name: 'cmdb', ackAnnotation: 'x/ready' }], []]) {
      const s = world()
      s.node('s', { role: 'server' })
      s.node('a')
      s.patchNode('s', { labels: { [ZONE]: 'one' } }, 'person')
      s.patchNode('a', { labels: { [ZONE]: 'two' } }, 'person')
      s.policy('default', {
        hooks: { before },
        budget: { spread: [{ topologyKey: ZONE, domains: 'Sequential' }] },
      })
      s.plan('p', { ...SCRIPT, ...only('s') })
      s.plan('q', { ...SCRIPT, ...only('a') })
      s.claim('p', ['s'])
      s.patchNode('s', { record: working('p') })
      s.patchNode('s', { unschedulable: true }, 'person')
      s.end()
      expect([before.length, s.said.length]).toEqual([before.length, before.length === 1 ? 0 : 1])
    }
  })

  test('the names of Jobs are shared, and a failed node that is held keeps its Job', () => {
    for (const [one, other, said] of [
      ['node.a', 'node.b', 0],
      ['node-a', 'node-b', 1],
    ] as const) {
      const s = world()
      s.node(one)
      s.node(other, { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.claim('p', [other])
      s.patchNode(other, { record: failed('p') })
      s.end()
      expect(s.said).toHaveLength(said)
    }
  })

  test('a node in flight that somebody has tainted keeps its slot while the policy has hooks', () => {
    for (const before of [[{ name: 'cmdb', ackAnnotation: 'x/ready' }], []]) {
      const s = world()
      s.node('a', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      s.node('b')
      s.policy('default', { hooks: { before } })
      s.plan('p', SCRIPT)
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      s.end()
      expect([before.length, s.said.length]).toEqual([before.length, before.length === 1 ? 0 : 1])
    }
  })

  /**
   * Nodes a and b are in one zone, c in another, which has a budget of one each. Somebody has
   * cordoned b.
   */
  function full(spec: object, concurrency: number, cordoned: boolean) {
    const s = world()
    for (const name of ['a', 'b', 'c']) s.node(name, { role: name === 'b' ? 'agent' : 'server' })
    for (const name of ['a', 'b', 'c'])
      s.patchNode(name, { labels: { [ZONE]: name === 'c' ? 'two' : 'one' } }, 'person')
    s.policy('default', { ...spec, budget: { spread: [{ topologyKey: ZONE, maxUnavailable: 1 }] } })
    s.plan('p', { ...SCRIPT, concurrency })
    s.patchNode(
      'b',
      cordoned ? { unschedulable: true } : { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } },
      'person',
    )
    return s
  }

  test("somebody's cordon uses up the budget of a zone: a node of it that was taken before may not keep its slot", () => {
    for (const cordoned of [true, false]) {
      const s = full({}, 1, cordoned)
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      s.end()
      expect(s.said).not.toEqual([])
    }
  })

  test("somebody's cordon uses up the budget of a zone: a server of it that keeps its slot is no excuse for other servers", () => {
    for (const cordoned of [true, false]) {
      const s = full({}, 3, cordoned)
      s.node('f', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      s.plan('patch', { ...SCRIPT, ...only('c') })
      s.claim('p', ['a', 'f'])
      s.patchNode('a', { record: working('p') })
      s.patchNode('f', { record: failed('p') })
      s.end()
      expect([cordoned, s.said.map((word) => word.slice(0, 2))]).toEqual([cordoned, ['c ']])
    }
  })

  test("somebody's cordon uses up the budget of a zone: a server of it that has failed keeps the other servers waiting", () => {
    for (const cordoned of [true, false]) {
      const s = full({ failure: { maxFailures: 3 } }, 3, cordoned)
      s.claim('p', ['a'])
      s.patchNode('a', { record: failed('p') })
      s.end()
      expect(s.said.length === 0).toBe(cordoned)
    }
  })

  test("somebody's cordon uses up the budget of a zone: a node of it that could not be drained is not tried again", () => {
    for (const cordoned of [true, false]) {
      const s = full({ drain: { onTimeout: 'Release', maxBlockedNodes: 0 } }, 3, cordoned)
      s.patchNode('a', {
        record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
      })
      s.end()
      expect(s.said.length === 0).toBe(cordoned)
    }
  })

  test("somebody's cordon uses up the budget of a zone: a node of it that was taken before is no excuse for other zones", () => {
    for (const domains of ['Sequential', 'Any']) {
      const s = world()
      for (const name of ['a', 'b', 'c']) s.node(name)
      for (const name of ['a', 'b', 'c'])
        s.patchNode(name, { labels: { [ZONE]: name === 'c' ? 'two' : 'one' } }, 'person')
      s.policy('default', {
        budget: { spread: [{ topologyKey: ZONE, maxUnavailable: 1, domains }] },
      })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      s.patchNode('b', { unschedulable: true }, 'person')
      s.end()
      expect([domains, s.said.map((word) => word.slice(0, 1))]).toEqual([domains, ['c']])
    }
  })

  test('a node that could not be drained is not tried again while somebody holds it, so the others wait for good', () => {
    const given: readonly [string, object, number][] = [
      ['tainted', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] }, 0],
      ['held', {}, 0],
      ['free', {}, 2],
    ]
    for (const [how, options, said] of given) {
      const s = world()
      s.node('a', options)
      s.node('b')
      s.policy('default', { drain: { onTimeout: 'Release', maxBlockedNodes: 0 } })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.patchNode('a', {
        record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
      })
      if (how === 'held') s.patchNode('a', { annotations: { 'drover.io/hold': 'true' } }, 'person')
      s.end()
      expect([how, s.said.length]).toEqual([how, said])
    }
  })

  test('a node that could not be drained is not tried again while another Plan keeps it, so the others wait for good', () => {
    const q = `${NAMESPACE}/q`
    for (const [kept, record, said] of [
      [true, working('q'), []],
      [true, failed('q', { cordon: { plan: q } }), []],
      [
        true,
        { cordon: { plan: q }, blocked: { [q]: { hash: HASH, how: 'Quarantine', attempts: 1 } } },
        [],
      ],
      [false, working('p'), ['a', 'b']],
      [false, {}, ['a', 'b']],
    ] as const) {
      const s = world()
      for (const name of ['a', 'b']) s.node(name)
      s.policy('careful', { planNames: ['p'], drain: { onTimeout: 'Release', maxBlockedNodes: 0 } })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.plan('q', { ...SCRIPT, ...only('b'), prepare: { image: 'i', args: ['prepare', 'gone'] } })
      s.claim('q', ['b'])
      const blocked = {
        ...('blocked' in record ? record.blocked : {}),
        [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 },
      }
      s.patchNode('b', { unschedulable: kept, record: { ...record, blocked } })
      s.end()
      expect([record, s.said.map((word) => word.slice(0, 1))]).toEqual([record, said])
    }
  })

  test('a server that could not be drained waits for one that has failed and that somebody holds, so the agents wait for good', () => {
    for (const held of [true, false]) {
      const s = world()
      for (const name of ['s1', 's2']) s.node(name, { role: 'server' })
      s.node('a')
      s.policy('default', { drain: { onTimeout: 'Release', maxBlockedNodes: 0 } })
      s.plan('patch', { ...SCRIPT, ...only('s1') })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.patchNode('s2', {
        record: { blocked: { [`${NAMESPACE}/p`]: { hash: HASH, how: 'Release', attempts: 1 } } },
      })
      if (held) s.claim('patch', ['s1'])
      if (held) s.patchNode('s1', { record: failed('patch') })
      s.patchNode('s1', { unschedulable: true }, 'person')
      s.end()
      expect([held, s.said.map((word) => word.slice(0, 2))]).toEqual([
        held,
        held ? [] : ['s2', 'a '],
      ])
    }
  })

  test('a server that has failed keeps its slot, and waits for a server that cannot be drained', () => {
    for (const [desiredHealthy, record] of [
      [1, working('p')],
      [1, failed('p')],
      [0, working('p')],
      [0, failed('p')],
    ] as const) {
      const s = world()
      for (const name of ['s1', 's2', 's3', 's4']) s.node(name, { role: 'server' })
      s.node('a')
      s.pod('web-1', { node: 's2', labels: { app: 'web' } })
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
      s.plan('patch', SCRIPT)
      s.plan('p', { ...SCRIPT, ...only('s2'), drain: {} })
      s.claim('patch', ['s1'])
      s.patchNode('s1', { record: failed('patch') })
      s.claim('p', ['s2'])
      s.patchNode('s2', { unschedulable: true, record })
      s.end()
      const said = s.said.filter((word) => word.startsWith('a '))
      expect([desiredHealthy, record, said.length]).toEqual([
        desiredHealthy,
        record,
        1 - desiredHealthy,
      ])
    }
  })

  test("somebody's cordon uses up the budget of a policy: a node that was taken before is no excuse under the cluster's budget", () => {
    for (const taken of [true, false]) {
      const s = world((mirror) => itEnds(mirror, { ...truth, maxUnavailable: '2' }))
      for (const name of ['a', 'b', 'c']) s.node(name)
      s.policy('careful', { planNames: ['p'], budget: { maxUnavailable: 1 } })
      s.plan('p', {
        ...SCRIPT,
        nodeSelector: {
          matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['a', 'b'] }],
        },
      })
      s.plan('q', { ...SCRIPT, ...only('c') })
      if (taken) s.claim('p', ['a'])
      if (taken) s.patchNode('a', { record: working('p') })
      s.patchNode('b', { unschedulable: true }, 'person')
      s.end()
      expect([taken, s.said.map((word) => word.slice(0, 1))]).toEqual([taken, ['c']])
    }
  })

  test("somebody's cordon uses up the cluster's budget: a node that was taken before may not keep its slot from one in quarantine", () => {
    for (const concurrency of [1, 2]) {
      const s = world((mirror) => itEnds(mirror, { ...truth, maxUnavailable: '2' }))
      for (const name of ['a', 'b', 'c']) s.node(name)
      s.policy('default', { drain: { onTimeout: 'Quarantine' } })
      s.plan('p', { ...SCRIPT, concurrency })
      const key = `${NAMESPACE}/p`
      const record = {
        cordon: { plan: key },
        blocked: { [key]: { hash: HASH, how: 'Quarantine', attempts: 1 } },
      }
      s.patchNode('b', { unschedulable: true, record })
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      s.patchNode('c', { unschedulable: true }, 'person')
      s.end()
      const said = [`b is not done by ${key} and nothing holds it`, 'b still carries our cordon']
      expect([concurrency, s.said]).toEqual([concurrency, said])
    }
  })

  test('a node that has failed counts for maxFailures while another Plan works on it, and that may be for good', () => {
    for (const maxFailures of [1, 2]) {
      const s = world()
      s.node('a', { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] })
      s.node('b')
      s.policy('default', {
        failure: { maxFailures },
        hooks: { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] },
      })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.plan('patch', { ...SCRIPT, ...only('a') })
      s.claim('p', ['a'])
      s.claim('patch', ['a'])
      s.patchNode('a', { record: { ...working('patch'), ...failed('p') } })
      s.end()
      expect([maxFailures, s.said.length]).toEqual([maxFailures, maxFailures - 1])
    }
  })

  test('nodes that have failed do not wait for each other: one is tried again first', () => {
    for (const tainted of [true, false]) {
      const s = world()
      s.node('a')
      s.node('b', { taints: tainted ? [{ key: 'maintenance', effect: 'NoSchedule' }] : [] })
      s.policy('default', { failure: { maxFailures: 3 }, budget: { maxUnavailable: 1 } })
      s.plan('p', { ...SCRIPT, concurrency: 3 })
      s.claim('p', ['a', 'b'])
      for (const name of ['a', 'b']) s.patchNode(name, { record: failed('p') })
      s.end()
      expect(s.said).toHaveLength(tainted ? 0 : 2)
    }
  })

  test('a server that waits for etcd members that are too old, because the policy that allowed its step is gone, must not hold the others', () => {
    const s = world()
    for (const name of ['a', 'b']) s.node(name, { role: 'server' })
    s.plan('p', only('a'), { version: 'v1.34.1-rke2r1' })
    s.plan('patch', SCRIPT)
    s.claim('p', ['a'])
    s.patchNode('a', { record: working('p') })
    s.end()
    expect(s.said).toEqual([`b is not done by ${NAMESPACE}/patch and nothing holds it`])
  })

  test('a cloned machine has registered first: the slot is that of the node with the name', () => {
    const s = world((mirror) => nothingLeft(mirror, truth))
    s.node('clone')
    s.patchNode('clone', { labels: { 'kubernetes.io/hostname': 'a' } }, 'person')
    s.node('a')
    s.plan('p', SCRIPT)
    s.claim('p', ['a'])
    s.patchNode('a', { record: failed('p') })
    s.end()
    expect(s.said).toEqual([])
  })

  test('a cloned machine was taken while the Node with the name was gone, and has failed: its slot is that of its own name', () => {
    for (const record of [failed('p'), {}]) {
      const begun = (make: (mirror: Mirror) => ReturnType<typeof itEnds>) => {
        const s = world(make)
        for (const name of ['a', 'clone', 'c']) s.node(name)
        s.patchNode('clone', { labels: { 'kubernetes.io/hostname': 'a' } }, 'person')
        s.plan('p', { ...SCRIPT, concurrency: 3 })
        s.claim('p', ['clone'])
        s.patchNode('clone', { record })
        s.end()
        return s.said.length
      }
      const left = begun((mirror) => nothingLeft(mirror, truth))
      const undone = begun((mirror) => itEnds(mirror, { ...truth, maxUnavailable: '1' }))
      expect([record, left, undone]).toEqual([record, ...('past' in record ? [0, 0] : [1, 1])])
    }
  })

  test("kured's lock is kept for a node that has failed before and is at work again", () => {
    for (const again of [true, false]) {
      const s = world((mirror) => policyKured(mirror))
      s.node('a')
      s.policy('default', { coordinate: { kured: true } })
      s.plan('p', SCRIPT)
      s.claim('p', ['a'])
      const annotations = { 'weave.works/kured-node-lock': '{"nodeID":"drover/x"}' }
      s.write({
        user: 'drover-1',
        verb: 'patch',
        resource: 'daemonsets',
        name: 'kured',
        after: { metadata: { annotations } },
      })
      s.patchNode('a', { record: again ? { ...working('p'), ...failed('p') } : failed('p') })
      s.end()
      expect(s.said).toHaveLength(again ? 0 : 1)
    }
  })
})

test('quorum: a server whose control plane never came back is not waited for when its Node is not Ready', () => {
  for (const ready of ['Unknown', 'True'] as const) {
    const s = story((mirror) => quorum(mirror, { ...truth, stillAway: (name) => name === 'e' }))
    for (const name of ['a', 'b', 'c', 'd', 'e']) s.node(name, { role: 'server' })
    s.plan('p')
    s.claim('p', ['a'])
    s.patchNode('e', { ready }, 'system:node:e')
    s.wait(600_000)
    for (const name of ['b', 'c', 'd', 'e']) s.patchNode(name, { beat: '1' }, `system:node:${name}`)
    s.job('j', { plan: 'p', node: 'a' })
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    expect(s.said).toHaveLength(ready === 'True' ? 1 : 0)
  }
})

describe('more nodes could not be drained than allowed', () => {
  const key = `${NAMESPACE}/p`
  const entry = { hash: HASH, how: 'Quarantine', attempts: 1 }

  function begun() {
    const s = story((mirror) => policyGivenBack(mirror, { ...truth, wall: (_, mono) => mono }))
    for (const name of ['a', 'b', 'c']) s.node(name)
    s.policy('default', { drain: { timeout: '1m', onTimeout: 'Quarantine', maxBlockedNodes: 0 } })
    s.plan('p', { concurrency: 3, drain: {} })
    s.wait(1000)
    s.start()
    let claims = 0
    const record = (name: string, more: SeenRecord): SeenRecord => ({
      nodeUID: `uid-${name}`,
      ...more,
    })
    return {
      ...s,
      record,
      take(name: string, more: SeenRecord = {}) {
        s.patchNode(name, {
          unschedulable: true,
          record: record(name, { ...more, ...working('p', { claimedAt: `t${(claims += 1)}` }) }),
        })
      },
      giveBack: (name: string) =>
        s.patchNode(name, {
          record: record(name, { cordon: { plan: key }, blocked: { [key]: entry } }),
        }),
    }
  }

  test('a node that has failed is tried again all the same, and no other one', () => {
    const s = begun()
    s.take('a')
    s.take('b')
    s.wait(MINUTE)
    s.giveBack('a')
    s.patchNode('b', { record: s.record('b', failed('p')) })
    s.wait(10 * MINUTE)
    s.take('b', failed('p'))
    expect(s.said).toEqual([])
    s.take('c')
    expect(s.said).toEqual([`c is taken for ${key}: 1 nodes could not be drained, 0 allowed`])
  })

  test('another Plan takes a node in quarantine only if it disrupts nothing', () => {
    for (const cordon of [false, true]) {
      const s = begun()
      s.plan('script', { ...SCRIPT, cordon })
      s.wait(MINUTE)
      s.take('a')
      s.wait(MINUTE)
      s.giveBack('a')
      s.wait(10 * MINUTE)
      const quarantined = { cordon: { plan: key }, blocked: { [key]: entry } }
      s.patchNode('a', {
        record: s.record('a', { ...working('script', { claimedAt: 'later' }), ...quarantined }),
      })
      expect([cordon, s.said]).toEqual([
        cordon,
        cordon ? [`a is taken for ${NAMESPACE}/script: Plan ${key} keeps it in quarantine`] : [],
      ])
    }
  })

  test('after drover.io/retry each of them is tried again, although the first cannot be drained again', () => {
    const s = begun()
    s.take('a')
    s.take('b')
    s.wait(MINUTE)
    s.giveBack('a')
    s.giveBack('b')
    s.plan('p', { concurrency: 3, drain: {} }, { annotations: { 'drover.io/retry': '1' } })
    s.take('a', { blocked: { [key]: entry } })
    s.wait(MINUTE)
    s.patchNode('a', {
      record: s.record('a', {
        cordon: { plan: key },
        blocked: { [key]: { ...entry, attempts: 2 } },
      }),
    })
    s.wait(10 * MINUTE)
    s.take('b', { blocked: { [key]: entry } })
    expect(s.said).toEqual([])
  })
})
