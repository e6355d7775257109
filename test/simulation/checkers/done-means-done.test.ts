import { describe, expect, test } from '@jest/globals'
import { doneMeansDone } from './done-means-done.ts'
import type { Mirror } from './mirror.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false }
const judge = (mirror: Mirror) => doneMeansDone(mirror, truth)
const DONE = { 'plan.upgrade.cattle.io/p': HASH }

function begun(spec = {}, options = {}) {
  const s = story(judge)
  s.node('a')
  s.plan('p', spec, options)
  s.claim('p', ['a'])
  s.patchNode('a', {
    unschedulable: true,
    record: working('p', { startedAt: 't', jobUID: 'uid-j' }),
  })
  s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
  return s
}

describe('promise 4', () => {
  test('Ready, at the target, changed since the claim, a heartbeat', () => {
    const s = begun()
    s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(1)
  })

  test('a static pod that does not run the new release, unless it was broken before', () => {
    const unfinished = ['kube-proxy']
    const s = story((mirror) =>
      doneMeansDone(mirror, { ...truth, unfinishedPods: () => [...unfinished] }),
    )
    s.node('a')
    s.plan('p', {})
    s.claim('p', ['a'])
    s.patchNode('a', { record: working('p', { startedAt: 't' }) })
    unfinished.push('kube-scheduler')
    s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p: its kube-scheduler does not run the new release',
    ])
  })

  test('a server whose control plane has not come back, unless the Plan disrupts nothing', () => {
    for (const cordon of [true, false]) {
      const s = story((mirror) => doneMeansDone(mirror, { ...truth, stillAway: () => true }))
      s.node('a')
      s.plan(
        'p',
        { cordon, upgrade: { image: 'registry/os-patch' }, version: 'bookworm' },
        { version: 'bookworm' },
      )
      s.job('j', { plan: 'p', node: 'a', end: 'Complete' })
      s.patchNode('a', { labels: DONE })
      expect(s.said).toEqual(
        cordon
          ? ['label of a as done by system-upgrade/p: its control plane has not come back']
          : [],
      )
    }
  })

  test('a newer patch release, if the Plan has never worked on the node', () => {
    const s = story(judge)
    s.node('a', { version: 'v1.33.5+rke2r1' })
    s.node('b', { version: 'v1.34.1+rke2r1' })
    s.plan('p')
    for (const name of ['a', 'b']) s.patchNode(name, { labels: DONE })
    expect(s.said).toEqual([
      'label of b as done by system-upgrade/p: its kubelet is at v1.34.1+rke2r1, not at v1.33.4-rke2r1',
    ])
  })

  test("the Job's word alone is not enough", () => {
    const s = begun()
    s.job('j', { plan: 'p', node: 'a', parallelism: 1, end: 'Complete' })
    s.patchNode('a', { beat: '1' }, 'system:node:a')
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p: its kubelet is at v1.33.3+rke2r1, not at v1.33.4-rke2r1',
    ])
  })

  test('not Ready', () => {
    const s = begun()
    s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
    s.patchNode('a', { ready: 'Unknown' }, 'system:kube-controller-manager')
    s.patchNode('a', { labels: DONE })
    expect(s.said).toContain('label of a as done by system-upgrade/p: the node is not Ready')
  })

  test('a pod of the Job still runs', () => {
    const s = begun()
    s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
    s.pod('j-1', { node: 'a', labels: { 'upgrade.cattle.io/plan': 'p' } })
    s.wait(2000)
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual(['label of a as done by system-upgrade/p: its pod j-1 still runs'])
  })

  test('a controller that leads, too, and has not seen the Job of another one, does not know of its pod', () => {
    for (const [severalLead, by, ms, broken] of [
      [true, 'drover-2', 60_000, 0],
      [true, 'drover-2', 200_000, 1],
      [true, 'drover-1', 60_000, 1],
      [false, 'drover-2', 60_000, 1],
    ] as const) {
      const s = story((mirror) => doneMeansDone(mirror, { ...truth, severalLead }))
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.job('j', { plan: 'p', node: 'a' })
      s.patchNode('a', {
        unschedulable: true,
        record: working('p', { startedAt: 't', jobUID: 'uid-j' }),
      })
      s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
      s.pod('j-1', {
        node: 'a',
        labels: { 'upgrade.cattle.io/plan': 'p' },
        job: { name: 'j', uid: 'uid-j' },
      })
      s.patchNode('a', { version: 'v1.33.4+rke2r1', beat: '1' }, 'system:node:a')
      s.wait(ms)
      s.patchNode('a', { labels: DONE }, by)
      expect([severalLead, by, ms, s.said.length]).toEqual([severalLead, by, ms, broken])
    }
  })

  test('no heartbeat since the work began', () => {
    const s = story(judge)
    s.node('a', { version: 'v1.33.4+rke2r1' })
    s.plan('p')
    s.claim('p', ['a'])
    s.patchNode('a', {
      record: working('p', { from: 'v1.33.4+rke2r1', startedAt: 't', jobUID: 'j' }),
    })
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p: no heartbeat since the work began',
    ])
  })

  test('a version that changed before the claim proves nothing', () => {
    const s = story(judge)
    s.node('a', { version: 'v1.33.4+rke2r1' })
    s.plan('p')
    s.claim('p', ['a'])
    s.patchNode('a', { record: working('p', { startedAt: 't', jobUID: 'j' }) })
    s.patchNode('a', { beat: '1' }, 'system:node:a')
    s.patchNode('a', { labels: DONE })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p: it was not seen to change from v1.33.3+rke2r1 since the claim',
    ])
  })

  test('any other Plan: the Job must have succeeded, even if it is gone by now', () => {
    const script = { upgrade: { image: 'registry/os-patch' }, version: 'bookworm' }
    const bad = begun(script, { version: 'bookworm' })
    bad.patchNode('a', { beat: '1' }, 'system:node:a')
    bad.patchNode('a', { labels: DONE })
    expect(bad.said).toEqual([
      'label of a as done by system-upgrade/p: no Job for that hash succeeded',
    ])
    const good = begun(script, { version: 'bookworm' })
    good.job('j', { plan: 'p', node: 'a', parallelism: 1, end: 'Complete' })
    good.patchNode('a', { beat: '1' }, 'system:node:a')
    good.patchNode('a', { labels: DONE })
    expect(good.said).toEqual([])
  })

  test('a Plan of the same name in a namespace where no controller works says nothing', () => {
    const s = story(judge)
    s.node('a', { version: 'v1.33.4+rke2r1' })
    const elsewhere = {
      metadata: { name: 'p', namespace: 'cattle-system', uid: 'uid' },
      spec: { upgrade: { image: 'rancher/rke2-upgrade' } },
    }
    s.write({
      user: 'admin',
      verb: 'create',
      resource: 'plans',
      name: 'p',
      namespace: 'cattle-system',
      after: elsewhere,
    })
    s.plan('p')
    s.patchNode('a', { labels: DONE })
    s.see({ kind: 'end', mono: 1, stillWriting: false })
    expect(s.said).toEqual([])
  })

  test('a Plan that is deleted when its label is written', () => {
    const s = story(judge)
    for (const name of ['a', 'b'])
      s.node(name, { version: name === 'a' ? 'v1.33.4+rke2r1' : 'v1.33.3+rke2r1' })
    s.plan('p')
    s.deletePlan('p')
    for (const name of ['a', 'b']) s.patchNode(name, { labels: DONE })
    s.see({ kind: 'end', mono: 1, stillWriting: false })
    expect(s.said).toEqual([
      'label of b as done by system-upgrade/p: its kubelet is at v1.33.3+rke2r1, not at v1.33.4-rke2r1',
    ])
  })

  test('a hash that the Plan never had', () => {
    const s = begun()
    s.patchNode('a', { beat: '1', version: 'v1.33.4+rke2r1' }, 'system:node:a')
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'other' } })
    expect(s.said).toEqual([])
    s.see({ kind: 'end', mono: 1, stillWriting: false })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p with hash other, which the Plan never had',
    ])
  })

  test('a hash that the status shows only later is judged then', () => {
    const s = story(judge)
    s.node('a')
    s.plan('p')
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'later' } })
    expect(s.said).toEqual([])
    s.plan('p', {}, { hash: 'later' })
    expect(s.said).toEqual([
      'label of a as done by system-upgrade/p: its kubelet was at v1.33.3+rke2r1, and the hash turned out to be for v1.33.4-rke2r1',
    ])
  })
})
