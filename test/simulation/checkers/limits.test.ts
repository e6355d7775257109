import { describe, expect, test } from '@jest/globals'
import { limits } from './limits.ts'
import { NAMESPACE, story, working } from './story.ts'

const begun = (maxUnavailable?: string, severalLead = false) =>
  story((mirror) =>
    limits(mirror, {
      namespace: NAMESPACE,
      well: () => true,
      namespaceHeld: () => false,
      severalLead,
      ...(maxUnavailable === undefined ? {} : { maxUnavailable }),
    }),
  )

describe('promise 1', () => {
  test("a Plan that was edited to cordon its nodes after the claim did not ask for the cluster's budget", () => {
    for (const [isBefore, broken] of [
      [false, 0],
      [true, 1],
    ] as const) {
      const s = begun('1')
      for (const name of ['a', 'b']) s.node(name)
      s.patchNode('b', { unschedulable: true }, 'person')
      s.wait(200_000)
      const script = { upgrade: { image: 'registry/script' } }
      s.plan('script', { ...script, cordon: false })
      const edit = () => s.plan('script', { ...script, cordon: true }, { generation: 2 })
      if (isBefore) edit()
      s.claim('script', ['a'])
      if (!isBefore) edit()
      s.patchNode('a', { record: working('script') })
      expect([isBefore, s.said.length]).toEqual([isBefore, broken])
    }
  })

  test('two nodes one after the other at concurrency 1 are fine', () => {
    const s = begun()
    s.node('a')
    s.node('b')
    s.plan('p')
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.patchNode('a', { unschedulable: false, record: {} })
    s.claim('p', ['b'])
    s.patchNode('b', { unschedulable: true, record: working('p') })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(2)
  })

  test('a second node in `applying` at concurrency 1 is caught at its first touch, not at the claim', () => {
    const s = begun()
    s.node('a')
    s.node('b')
    s.plan('p')
    s.claim('p', ['a'])
    s.claim('p', ['a', 'b'], 'drover-2')
    s.patchNode('a', { unschedulable: true, record: working('p') })
    expect(s.said).toEqual([])
    s.patchNode('b', { unschedulable: true, record: working('p') }, 'drover-2')
    expect(s.said).toEqual([
      'cordon of b for system-upgrade/p: 2 nodes in flight (a, b), concurrency 1',
    ])
  })

  test('a node that left `applying` counts while its record holds live work', () => {
    const s = begun()
    s.node('a')
    s.node('b')
    s.plan('p')
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.claim('p', ['b'])
    s.job('j', { plan: 'p', node: 'b', parallelism: 1 })
    expect(s.said).toHaveLength(1)
  })

  test('a concurrency that was lowered after the claim does not make the claim wrong', () => {
    const s = begun()
    s.node('a')
    s.node('b')
    s.plan('p', { concurrency: 2 })
    s.claim('p', ['a', 'b'])
    s.plan('p', { concurrency: 1 })
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.patchNode('b', { unschedulable: true, record: working('p') })
    expect(s.said).toEqual([])
  })

  test('a node that failed keeps its slot from others, but for Plans under a policy', () => {
    for (const [planNames, broken] of [
      [['q'], 1],
      [['p'], 0],
    ] as const) {
      const s = begun()
      s.policy('careful', { planNames })
      s.node('a')
      s.node('b')
      s.plan('p')
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', {
        record: { past: { [`${NAMESPACE}/p`]: { hash: 'h1', result: 'Failed' } } },
      })
      s.claim('p', ['a', 'b'])
      s.patchNode('b', { unschedulable: true, record: working('p') })
      expect(s.said).toHaveLength(broken)
    }
  })

  test("the cluster's budget counts nodes that are down for any cause", () => {
    for (const [budget, broken] of [
      ['2', 0],
      ['1', 1],
      ['50%', 1],
      ['100%', 0],
    ] as const) {
      const s = begun(budget)
      for (const name of ['a', 'b', 'c']) s.node(name)
      s.plan('p', { concurrency: 2 })
      s.patchNode('b', { ready: 'Unknown' }, 'system:kube-controller-manager')
      s.wait(200_000)
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect(s.said).toHaveLength(broken)
    }
  })

  test("a percentage counts nodes that were deleted a moment ago, because the controller's watch may still show them", () => {
    for (const [ago, broken] of [
      [1000, 0],
      [200_000, 1],
    ] as const) {
      const s = begun('50%')
      for (const name of ['a', 'b', 'c', 'd']) s.node(name)
      s.plan('p')
      s.patchNode('b', { unschedulable: true }, 'person')
      s.wait(200_000)
      s.write({
        user: 'person',
        verb: 'delete',
        resource: 'nodes',
        name: 'd',
        before: s.mirror.nodes.get('d'),
      })
      s.wait(ago)
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })

  test('the budget is no matter of Plans that disrupt nothing, nor of a node that is down anyway', () => {
    const s = begun('1')
    for (const name of ['a', 'b']) s.node(name)
    s.plan('script', { cordon: false, upgrade: { image: 'registry/script' } })
    s.plan('p')
    for (const name of ['a', 'b'])
      s.patchNode(name, { ready: 'Unknown' }, 'system:kube-controller-manager')
    s.wait(200_000)
    s.claim('script', ['a'])
    s.patchNode('a', { record: { work: working('script').work as never } })
    s.claim('p', ['b'])
    s.patchNode('b', { unschedulable: true, record: working('p') })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(2)
  })

  test('one controller tries a failed node again while another, which leads too, takes a new one', () => {
    const past = { [`${NAMESPACE}/p`]: { hash: 'h1', result: 'Failed' } }
    for (const [severalLead, before, broken] of [
      [true, { past }, 0],
      [true, {}, 1],
      [false, { past }, 1],
    ] as const) {
      const s = begun(undefined, severalLead)
      s.policy('careful', { planNames: ['p'] })
      s.node('a')
      s.node('b')
      s.plan('p')
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: before })
      s.claim('p', ['a', 'b'], 'drover-2')
      s.patchNode('a', { record: { ...working('p'), ...before } })
      s.said.length = 0
      s.patchNode('b', { unschedulable: true, record: working('p') }, 'drover-2')
      expect([severalLead, before, s.said.length]).toEqual([severalLead, before, broken])
    }
  })

  test('an agent whose slot another controller has withdrawn is given back, and holds nobody up, unless the Job of its upgrade is there', () => {
    const started = (jobUID: string) => ({ startedAt: 't', jobUID })
    for (const [severalLead, role, more, broken] of [
      [true, 'agent', {}, 0],
      [false, 'agent', {}, 1],
      [true, 'server', {}, 1],
      [true, 'agent', started('uid-j'), 1],
      [true, 'agent', started('uid-gone'), 0],
      [false, 'agent', started('uid-gone'), 1],
    ] as const) {
      const s = begun(undefined, severalLead)
      s.node('a', { role })
      s.node('b')
      s.plan('p')
      s.claim('p', ['a'])
      s.claim('p', [], 'drover-2')
      s.patchNode('a', { unschedulable: true, record: working('p', more) })
      s.job('j', { plan: 'p', node: 'a' })
      s.claim('p', ['b'], 'drover-2')
      s.patchNode('b', { unschedulable: true, record: working('p') }, 'drover-2')
      expect([severalLead, role, more, s.said.length]).toEqual([severalLead, role, more, broken])
    }
  })

  test('an agent whose Plan and Job were deleted counts no longer for the Plan that was created again', () => {
    for (const [role, isRecreated, hasJob, broken] of [
      ['agent', true, false, 0],
      ['agent', false, false, 1],
      ['agent', true, true, 1],
      ['server', true, false, 1],
    ] as const) {
      const s = begun()
      s.node('a', { role })
      s.node('b')
      s.plan('p', {}, { uid: 'first' })
      s.claim('p', ['a'])
      if (hasJob) s.job('j', { plan: 'p', node: 'a', uid: 'uid-j' })
      s.patchNode('a', {
        record: working('p', { planUID: 'first', jobUID: 'uid-j', startedAt: 't' }),
      })
      if (isRecreated) {
        s.deletePlan('p')
        s.plan('p', {}, { uid: 'second' })
      }
      s.claim('p', ['b'])
      s.patchNode('b', { record: working('p', { planUID: 'second' }) })
      expect([role, isRecreated, hasJob, s.said.length]).toEqual([
        role,
        isRecreated,
        hasJob,
        broken,
      ])
    }
  })

  test('a cloned machine counts once, also when the Node with its hostname is made again meanwhile', () => {
    for (const concurrency of [2, 1]) {
      for (const slot of ['a', 'clone']) {
        const s = begun()
        for (const name of ['clone', 'b']) s.node(name)
        s.patchNode('clone', { labels: { 'kubernetes.io/hostname': 'a' } }, 'person')
        s.plan('p', { concurrency })
        s.claim('p', ['a'])
        s.patchNode('clone', { record: working('p', { startedAt: 't' }) })
        s.node('a')
        s.claim('p', [slot])
        s.claim('p', [slot, 'b'])
        s.patchNode('b', { record: working('p') })
        expect([concurrency, slot, s.said.length]).toEqual([concurrency, slot, 2 - concurrency])
      }
    }
  })

  test('a node whose upgrade has started is not admitted anew when its slot was withdrawn and put back', () => {
    for (const [startedAt, broken] of [
      ['t', 0],
      [undefined, 1],
    ] as const) {
      const s = begun()
      for (const name of ['a', 'b']) s.node(name)
      s.plan('p', { concurrency: 2 })
      s.claim('p', ['a', 'b'])
      for (const name of ['a', 'b'])
        s.patchNode(name, { record: working('p', startedAt === undefined ? {} : { startedAt }) })
      s.plan('p', { concurrency: 1 })
      s.claim('p', ['b'], 'drover-2')
      s.claim('p', ['a', 'b'])
      // Somebody has deleted its Job.
      s.patchNode('a', { record: working('p', { claimedAt: 'later', attempt: 2 }) })
      s.patchNode('a', { unschedulable: true })
      expect([startedAt, s.said.length]).toEqual([startedAt, broken])
    }
  })

  test('two controllers that lead take a server each when one has withdrawn the slot of the other before its record was written', () => {
    for (const [severalLead, first, by, broken] of [
      [true, 'claim', 'drover-2', 0],
      [true, 'record', 'drover-2', 1],
      [true, 'claim', 'drover-1', 1],
      [false, 'claim', 'drover-2', 1],
    ] as const) {
      for (const budget of [undefined, '1']) {
        const s = begun(budget, severalLead)
        for (const name of ['a', 'b']) s.node(name, { role: 'server' })
        s.plan('p', { concurrency: budget === undefined ? 1 : 2 })
        s.claim('p', ['a'])
        s.claim('p', [], 'drover-2')
        const record = () => s.patchNode('a', { unschedulable: true, record: working('p') })
        if (first === 'record') record()
        s.claim('p', ['b'], 'drover-2')
        if (first === 'claim') record()
        s.patchNode('b', { unschedulable: true, record: working('p') }, by)
        expect([severalLead, first, by, budget, s.said.length]).toEqual([
          severalLead,
          first,
          by,
          budget,
          broken,
        ])
      }
    }
  })

  test('of two nodes that have failed, two controllers that lead try one each again, whatever the cluster allows', () => {
    const past = { [`${NAMESPACE}/p`]: { hash: 'h1', result: 'Failed' } }
    for (const [severalLead, second, broken] of [
      [true, { past }, 0],
      [true, {}, 1],
      [false, { past }, 1],
    ] as const) {
      const s = begun('1', severalLead)
      for (const name of ['a', 'b']) s.node(name)
      s.plan('p', { concurrency: 2 })
      s.claim('p', ['a', 'b'])
      s.patchNode('a', { record: { past } })
      s.patchNode('b', { record: second })
      s.patchNode('a', { unschedulable: true, record: { ...working('p'), past } })
      s.patchNode('b', { unschedulable: true, record: { ...working('p'), ...second } }, 'drover-2')
      expect([severalLead, second, s.said.length]).toEqual([severalLead, second, broken])
    }
  })
})
