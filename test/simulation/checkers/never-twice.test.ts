import { describe, expect, test } from '@jest/globals'
import { neverTwice } from './never-twice.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { NAMESPACE, story, working } from './story.ts'

const LAG = WATCH_LAG_MS + 1000

function begun() {
  const s = story((mirror) => neverTwice(mirror))
  s.node('a')
  s.plan('p')
  s.claim('p', ['a'])
  s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid: '1' })
  s.pod('j-1', { node: 'a', job: { name: 'j', uid: '1' } })
  return s
}

const truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false }

describe('promise 9', () => {
  test('a second pod of the same Job is the same disruption', () => {
    const s = begun()
    s.pod('j-1', { node: 'a', phase: 'Failed', job: { name: 'j', uid: '1' } })
    s.pod('j-2', { node: 'a', job: { name: 'j', uid: '1' } })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(1)
  })

  test('a second Job that runs a pod is caught', () => {
    const s = begun()
    s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid: '2' })
    s.pod('j-2', { node: 'a', job: { name: 'j', uid: '2' } })
    expect(s.said).toHaveLength(1)
    expect(s.said[0]).toMatch(/^a runs a second Job of system-upgrade\/p for hash h1/)
  })

  test('a second Job after a retry is asked for', () => {
    const s = begun()
    s.plan('p', {}, { annotations: { 'drover.io/retry': '1' } })
    s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid: '2' })
    s.pod('j-2', { node: 'a', job: { name: 'j', uid: '2' } })
    expect(s.said).toEqual([])
  })

  test('a second Job is asked for when the controller had not seen the retry before the first', () => {
    for (const seen of ['1', '2']) {
      const s = story((mirror) => neverTwice(mirror))
      s.node('a')
      s.plan('p', {}, { annotations: { 'drover.io/retry': '2' } })
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p', { retry: seen }) })
      for (const uid of ['1', '2']) {
        s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid })
        s.pod(`j-${uid}`, { node: 'a', job: { name: 'j', uid } })
      }
      expect([seen, s.said.length]).toEqual([seen, seen === '1' ? 0 : 1])
    }
  })

  test('a second Job after a person deleted the first is no fault', () => {
    for (const user of ['person', 'drover-1']) {
      const s = begun()
      s.write({
        user,
        verb: 'delete',
        resource: 'jobs',
        name: 'j',
        namespace: NAMESPACE,
        before: s.mirror.jobs.get(`${NAMESPACE}/j`),
      })
      s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid: '2' })
      s.pod('j-2', { node: 'a', job: { name: 'j', uid: '2' } })
      expect(s.said).toHaveLength(user === 'person' ? 0 : 1)
    }
  })

  test("a second Job after a person took the node's label away is asked for", () => {
    const s = begun()
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'h1' } })
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': '' } }, 'person')
    s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid: '2' })
    s.pod('j-2', { node: 'a', job: { name: 'j', uid: '2' } })
    expect(s.said).toEqual([])
  })

  test('a second cordon needs a cause outside', () => {
    const s = begun()
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.patchNode('a', { unschedulable: false, record: {} })
    s.see({ kind: 'outside', mono: 1, what: 'paused', plan: 'p' })
    s.wait(LAG)
    s.patchNode('a', { unschedulable: true, record: working('p') })
    expect(s.said).toEqual([])
    s.patchNode('a', { unschedulable: false, record: {} })
    s.patchNode('a', { unschedulable: true, record: working('p') })
    expect(s.said).toHaveLength(1)
  })

  test('a node is cordoned again when a person uncordons it, also long after the request was sent', () => {
    for (const [user, broken] of [
      ['person', 0],
      ['drover-1', 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror))
      s.node('a')
      s.plan('p')
      s.see({ kind: 'outside', mono: 1, what: 'uncordon', node: 'a' })
      s.wait(LAG)
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false }, user)
      s.patchNode('a', { unschedulable: true })
      expect([user, s.said.length]).toEqual([user, broken])
    }
  })

  test('a node that was taken before the controller heard of a change is given back, and cordoned again in its turn', () => {
    for (const [ago, broken] of [
      [1000, 0],
      [LAG, 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror))
      s.node('a')
      s.plan('p')
      s.see({ kind: 'outside', mono: 1, what: 'editPolicy' })
      s.wait(ago)
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false, record: {} })
      s.wait(LAG)
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })

  test('a second Job is asked for when the controller had not seen the last edit of the Plan before the first', () => {
    for (const [seen, broken] of [
      [1, 0],
      [2, 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.plan('p', { concurrency: 2 }, { generation: 2 })
      s.patchNode('a', { record: working('p', { generation: seen }) })
      for (const uid of ['1', '2']) {
        s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid })
        s.pod(`j-${uid}`, { node: 'a', job: { name: 'j', uid } })
      }
      expect([seen, s.said.length]).toEqual([seen, broken])
    }
  })

  test('while several controllers lead, a node that another one gave back is cordoned again', () => {
    for (const [severalLead, user, broken] of [
      [true, 'drover-1', 1],
      [false, 'drover-2', 1],
      [true, 'drover-2', 0],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, { ...truth, severalLead }))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') }, 'drover-1')
      s.patchNode('a', { unschedulable: false, record: {} }, user)
      s.patchNode('a', { unschedulable: true, record: working('p') }, 'drover-1')
      expect([severalLead, user, s.said.length]).toEqual([severalLead, user, broken])
    }
  })

  test('while several controllers lead, one gives back its own node when another has withdrawn the slot, and cordons it in its turn', () => {
    for (const [severalLead, by, broken] of [
      [true, 'drover-2', 0],
      [true, 'drover-1', 1],
      [false, 'drover-2', 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, { ...truth, severalLead }))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.claim('p', [], by)
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false, record: {} })
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect([severalLead, by, s.said.length]).toEqual([severalLead, by, broken])
    }
  })

  test('while several controllers lead, one withdraws the slot of another and deletes its Job, gives the node back, and cordons it in its turn', () => {
    for (const [severalLead, taker, broken] of [
      [true, 'drover-1', 0],
      [true, 'drover-2', 1],
      [false, 'drover-1', 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, { ...truth, severalLead }))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'], taker)
      s.patchNode('a', { unschedulable: true, record: working('p') }, taker)
      s.claim('p', [], 'drover-2')
      s.patchNode('a', { record: working('p', { startedAt: 't', jobUID: 'uid-gone' }) }, taker)
      s.patchNode(
        'a',
        { record: working('p', { claimedAt: 'u', attempt: 2, deletions: 1 }) },
        'drover-2',
      )
      s.patchNode('a', { unschedulable: false, record: {} }, 'drover-2')
      s.claim('p', ['a'], 'drover-2')
      s.patchNode('a', { unschedulable: true, record: working('p') }, 'drover-2')
      expect([severalLead, taker, s.said.length]).toEqual([severalLead, taker, broken])
    }
  })

  test('while several controllers lead, one gives back its own server when another has taken one, too, and cordons it in its turn', () => {
    for (const [severalLead, role, by, broken] of [
      [true, 'server', 'drover-2', 0],
      [true, 'server', 'drover-1', 1],
      [true, 'agent', 'drover-2', 1],
      [false, 'server', 'drover-2', 1],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, { ...truth, severalLead }))
      for (const name of ['a', 'b']) s.node(name, { role })
      s.plan('p', { concurrency: 2 })
      s.claim('p', ['a', 'b'])
      s.patchNode('b', { unschedulable: true, record: working('p') }, by)
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false, record: {} })
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect([severalLead, role, by, s.said.length]).toEqual([severalLead, role, by, broken])
    }
  })

  test('while several controllers lead, a Job that another one took for outdated and deleted is made again', () => {
    for (const [severalLead, maker, user, broken] of [
      [true, 'drover-1', 'drover-1', 1],
      [false, 'drover-1', 'drover-2', 1],
      [true, 'drover-1', 'drover-2', 0],
      // It has made the Job, and not heard that the other one has started it.
      [true, 'drover-2', 'drover-2', 0],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, { ...truth, severalLead }))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      for (const uid of ['1', '2']) {
        s.job('j', { plan: 'p', node: 'a', uid, user: maker })
        s.job('j', { plan: 'p', node: 'a', parallelism: 1, uid })
        s.pod(`j-${uid}`, { node: 'a', job: { name: 'j', uid } })
        if (uid === '2') continue
        const before = s.mirror.jobs.get(`${NAMESPACE}/j`)
        s.write({ user, verb: 'delete', resource: 'jobs', namespace: NAMESPACE, name: 'j', before })
      }
      expect([severalLead, maker, user, s.said.length]).toEqual([severalLead, maker, user, broken])
    }
  })

  test("a node given back because its window is closed by the new leader's clock is cordoned again when it opens", () => {
    const MIDNIGHT = Date.UTC(2026, 0, 1)
    const clocks = (behind: number) => ({
      namespace: NAMESPACE,
      well: () => true,
      namespaceHeld: () => false,
      wall: (user: string, mono: number) => MIDNIGHT + mono - (user === 'drover-2' ? behind : 0),
    })
    for (const [behind, broken] of [
      [0, 1],
      [180_000, 0],
    ] as const) {
      const s = story((mirror) => neverTwice(mirror, clocks(behind)))
      s.node('a')
      s.policy('default', { windows: [{ start: '0 1 * * *', duration: '22h' }] })
      s.plan('p')
      s.wait(3_600_000)
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false, record: {} }, 'drover-2')
      s.wait(behind)
      s.patchNode('a', { unschedulable: true, record: working('p') }, 'drover-2')
      expect(s.said).toHaveLength(broken)
    }
  })
  test('a node given back at the end of a window is cordoned again in the next', () => {
    for (const [endTime, broken] of [
      ['23:59', 0],
      ['24:00', 1],
    ] as const) {
      const wall = (_: string, mono: number) => Date.UTC(2026, 0, 1, 23, 59) + mono
      const s = story((mirror) =>
        neverTwice(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          wall,
        }),
      )
      s.node('a')
      s.plan('p', { window: { startTime: '00:31', endTime } })
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.patchNode('a', { unschedulable: false, record: {} })
      s.patchNode('a', { unschedulable: true, record: working('p') })
      expect([endTime, s.said.length]).toEqual([endTime, broken])
    }
  })
})
