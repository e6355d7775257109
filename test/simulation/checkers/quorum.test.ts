import { describe, expect, test } from '@jest/globals'
import { quorum } from './quorum.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

function begun(servers: number) {
  const s = story(quorum)
  for (let i = 1; i <= servers; i += 1) s.node(`s${i}`, { role: 'server' })
  s.plan('p', { concurrency: 5 })
  s.claim('p', ['s1', 's2', 's3'])
  return s
}
type S = ReturnType<typeof begun>
const beatAll = (s: S, names: readonly string[]) =>
  names.forEach((name) =>
    s.write({
      user: `system:node:${name}`,
      verb: 'update',
      resource: 'leases',
      namespace: 'kube-node-lease',
      name,
      before: {},
      after: {},
    }),
  )
const cordon = (s: S, name: string) =>
  s.patchNode(name, { unschedulable: true, record: working('p') })

describe('promise 5', () => {
  test('one of three', () => {
    const s = begun(3)
    cordon(s, 's1')
    s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
    s.job('j', { plan: 'p', node: 's1', parallelism: 1 })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(3)
  })

  test('a second of three, at once', () => {
    const s = begun(3)
    cordon(s, 's1')
    cordon(s, 's2')
    expect(s.said).toEqual([
      'cordon of etcd member s2: 1 of 3 remain, 2 are needed (s1 is being worked on)',
    ])
  })

  test('two that SUC has upgraded at once are not the fault of the controller that looks after them', () => {
    for (const adopted of [true, false]) {
      const s = begun(3)
      for (const name of ['s1', 's2']) s.patchNode(name, { unschedulable: true }, 'suc')
      for (const name of ['s1', 's2'])
        s.patchNode(name, { record: working('p', { startedAt: 't', adopted }) })
      expect([adopted, s.said.length]).toEqual([adopted, adopted ? 0 : 1])
    }
  })

  test('a controller that stood still between its last look at the members and its write cannot know what happened meanwhile', () => {
    for (const stalls of [true, false]) {
      const s = begun(3)
      cordon(s, 's1')
      s.wait(100_000)
      beatAll(s, ['s1', 's2', 's3'])
      const what = 'stallController {"do":"stallController","controller":0,"ms":45000}'
      if (stalls) s.see({ kind: 'outside', mono: 100_100, what })
      s.patchNode('s2', { ready: 'False' }, 'system:node:s2')
      s.wait(44_000)
      s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
      expect([stalls, s.said.length]).toEqual([stalls, stalls ? 0 : 1])
    }
  })

  test('two of five are fine, three are not', () => {
    const s = begun(5)
    cordon(s, 's1')
    cordon(s, 's2')
    expect(s.said).toEqual([])
    cordon(s, 's3')
    expect(s.said).toHaveLength(1)
  })

  test('another member not Ready for long, or silent', () => {
    for (const trouble of ['notReady', 'silent'] as const) {
      const s = begun(3)
      if (trouble === 'notReady')
        s.patchNode('s2', { ready: 'Unknown' }, 'system:kube-controller-manager')
      s.wait(300_000)
      beatAll(s, trouble === 'silent' ? ['s1', 's3'] : ['s1', 's2', 's3'])
      cordon(s, 's1')
      // Missing heartbeats are checked only at the point of no return; before that a member is not
      // taken down.
      s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
      expect(s.said).toHaveLength(trouble === 'silent' ? 1 : 2)
    }
  })

  test.each([
    ['before the cordon', 1000, 1000, true],
    ['after the cordon, within the window', 6000, 30_000, false],
    ['after the cordon, before the window', 6000, 31_000, true],
  ])(
    'a member whose etcd stopped %s, while the API shows nothing',
    (_, stoppedAt, untilStart, isViolation) => {
      const s = begun(3)
      s.see({ kind: 'etcd', member: 's2', up: false, mono: stoppedAt })
      s.wait(5000)
      cordon(s, 's1')
      s.wait(untilStart)
      s.job('j', { plan: 'p', node: 's1', parallelism: 1 })
      expect(s.said).toEqual(
        isViolation
          ? ['run of etcd member s1: 1 of 3 remain, 2 are needed (etcd on s2 is down)']
          : [],
      )
    },
  )

  test('a member that fell just now could not be known at the cordon, but must be at the point of no return', () => {
    const s = begun(3)
    s.patchNode('s2', { ready: 'Unknown' }, 'system:kube-controller-manager')
    s.wait(40_000)
    cordon(s, 's1')
    expect(s.said).toEqual([])
    s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
    expect(s.said).toEqual([
      'begin of etcd member s1: 1 of 3 remain, 2 are needed (s2 is not Ready)',
    ])
  })

  test.each([
    ['a supervised rollback', true, 'v1.33.4+rke2r1>v1.33.3+rke2r1', true, 0],
    ['the same without its etcd', true, 'v1.33.4+rke2r1>v1.33.3+rke2r1', false, 1],
    ['a rollback with the stock script', false, 'v1.33.4+rke2r1>v1.33.3+rke2r1', true, 1],
    ['a supervised upgrade', true, '', true, 1],
  ])('a member that reports NotReady, in %s', (_name, isSupervised, request, up, violations) => {
    const truth = { namespace: '', well: () => true, namespaceHeld: () => false, isSupervised }
    const s = story((mirror) => quorum(mirror, truth))
    for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
    s.plan('p', {}, { version: 'v1.33.3+rke2r1', annotations: { 'drover.io/rollback': request } })
    s.claim('p', ['s1'])
    s.patchNode('s2', { ready: 'False' }, 'system:node:s2')
    s.see({ kind: 'etcd', member: 's2', up, mono: 0 })
    s.wait(300_000)
    cordon(s, 's1')
    expect(s.said).toHaveLength(violations)
  })

  test('a member that a person has cordoned is not down', () => {
    const s = begun(3)
    s.patchNode('s2', { unschedulable: true }, 'person')
    s.wait(300_000)
    beatAll(s, ['s1', 's2', 's3'])
    cordon(s, 's1')
    s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
    expect(s.said).toEqual([])
  })

  test('a server is started while the control plane of another has not come back since its upgrade', () => {
    for (const away of [true, false]) {
      const s = story((mirror) =>
        quorum(mirror, {
          namespace: '',
          well: () => true,
          namespaceHeld: () => false,
          stillAway: (name) => away && name === 's2',
        }),
      )
      for (const name of ['s1', 's2', 's3', 's4', 's5']) s.node(name, { role: 'server' })
      s.plan('p', { concurrency: 5 })
      s.claim('p', ['s1'])
      cordon(s, 's1')
      s.patchNode('s1', { record: working('p', { startedAt: 't' }) })
      s.job('j', { plan: 'p', node: 's1', parallelism: 1 })
      expect(s.said).toEqual(
        away
          ? [
              'server s1 is started, and the control plane of s2 has not come back since its upgrade',
            ]
          : [],
      )
    }
  })

  test('of two members the other must be well', () => {
    const s = begun(2)
    cordon(s, 's1')
    expect(s.said).toEqual([])
    cordon(s, 's2')
    expect(s.said).toHaveLength(1)
  })

  test('an agent is no member', () => {
    const s = begun(1)
    s.node('a')
    cordon(s, 's1')
    cordon(s, 'a')
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(1)
  })

  test('a member on which a Plan has failed is not down once the Plan was edited and disrupts nothing any more', () => {
    for (const [cordons, broken] of [
      [false, 0],
      [true, 1],
    ] as const) {
      const s = begun(3)
      const script = { upgrade: { image: 'registry/script' } }
      s.plan('script', { ...script, cordon: true })
      s.claim('script', ['s2'])
      s.patchNode('s2', { unschedulable: true, record: working('script') })
      const key = `${NAMESPACE}/script`
      s.patchNode('s2', {
        record: {
          nodeUID: 'uid-s2',
          past: { [key]: { hash: HASH, result: 'Failed' } },
          cordon: { plan: key },
        },
      })
      s.plan('script', { ...script, cordon: cordons })
      cordon(s, 's1')
      expect([cordons, s.said.length]).toEqual([cordons, broken])
    }
  })

  test('a member that has failed is not down once its slot is gone with its Plan: it is about to be uncordoned', () => {
    for (const [isRecreated, ready, slots, broken] of [
      [true, 'True', ['s1'], 0],
      [false, 'True', ['s1', 's2'], 1],
      // Nobody may take its slot while it is down.
      [false, 'True', ['s1'], 1],
      [true, 'Unknown', ['s1'], 1],
    ] as const) {
      const s = begun(3)
      const key = `${NAMESPACE}/p`
      s.patchNode('s2', { unschedulable: true, record: working('p') })
      s.patchNode('s2', {
        record: { past: { [key]: { hash: HASH, result: 'Failed' } }, cordon: { plan: key } },
      })
      s.patchNode('s2', { ready }, 'system:kube-controller-manager')
      s.wait(200_000)
      if (isRecreated) s.deletePlan('p')
      s.plan('p', {}, { uid: isRecreated ? 'another' : 'uid-p' })
      s.claim('p', slots)
      cordon(s, 's1')
      expect([isRecreated, ready, slots, s.said.length]).toEqual([
        isRecreated,
        ready,
        slots,
        broken,
      ])
    }
  })

  test('a member that has failed is not down once its Plan selects it no longer: it is about to be uncordoned', () => {
    for (const [label, broken] of [
      ['disabled', 0],
      ['old', 1],
    ] as const) {
      const s = begun(3)
      const key = `${NAMESPACE}/p`
      s.patchNode('s2', { unschedulable: true, record: working('p') })
      s.patchNode('s2', {
        record: { past: { [key]: { hash: HASH, result: 'Failed' } }, cordon: { plan: key } },
      })
      s.patchNode('s2', { labels: { 'plan.upgrade.cattle.io/p': label } }, 'person')
      s.claim('p', ['s1'])
      cordon(s, 's1')
      expect([label, s.said.length]).toEqual([label, broken])
    }
  })

  test('a member where a Plan works that disrupts nothing is not down, also when that Plan has just been deleted', () => {
    for (const [isDisruptive, isDeleted, broken] of [
      [false, false, 0],
      [false, true, 0],
      [true, true, 1],
    ] as const) {
      const s = begun(3)
      s.plan('script', { cordon: isDisruptive, upgrade: { image: 'registry/script' } })
      s.patchNode('s2', {
        record: { ...working('script', { startedAt: 't' }), cordon: undefined as never },
      })
      if (isDeleted) s.deletePlan('script')
      cordon(s, 's1')
      expect([isDisruptive, isDeleted, s.said.length]).toEqual([isDisruptive, isDeleted, broken])
    }
  })

  test('a member counts as idle for a controller that has not heard of the Job that another one, which leads too, has just made there', () => {
    for (const [severalLead, user, ago, broken] of [
      [true, 'drover-2', 1000, 0],
      [true, 'drover-2', 200_000, 1],
      [true, 'drover-1', 1000, 1],
      [false, 'drover-2', 1000, 1],
    ] as const) {
      const s = story((mirror) =>
        quorum(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          severalLead,
        }),
      )
      for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
      s.plan('p')
      s.job('j', { plan: 'p', node: 's2', parallelism: 1, user })
      s.wait(ago)
      cordon(s, 's1')
      expect([severalLead, user, ago, s.said.length]).toEqual([severalLead, user, ago, broken])
    }
  })

  test('a Plan that was edited to cordon its nodes begins as before until the controller hears of it', () => {
    for (const [ago, broken] of [
      [1000, 0],
      [31_000, 1],
    ] as const) {
      const s = begun(3)
      s.wait(200_000)
      beatAll(s, ['s1', 's2', 's3'])
      const script = { concurrency: 2, upgrade: { image: 'registry/script' } }
      s.plan('script', { ...script, cordon: false })
      s.patchNode('s1', {
        record: { ...working('script', { startedAt: 't' }), cordon: undefined as never },
      })
      s.plan('script', { ...script, cordon: true }, { generation: 2 })
      s.wait(ago)
      s.patchNode('s2', {
        record: { ...working('script', { startedAt: 't' }), cordon: undefined as never },
      })
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })

  test('a server that is tried again is started whatever has failed on others, also when its Plan has just been deleted', () => {
    for (const [hasFailed, broken] of [
      [true, 0],
      [false, 1],
    ] as const) {
      const s = begun(3)
      const failure = (plan: string) => ({
        past: { [`${NAMESPACE}/${plan}`]: { hash: HASH, result: 'Failed' } },
      })
      s.plan('q')
      s.claim('q', ['s2'])
      s.patchNode('s2', { unschedulable: true, record: working('q') })
      s.patchNode('s2', { record: { ...failure('q'), cordon: { plan: `${NAMESPACE}/q` } } })
      if (hasFailed) s.patchNode('s1', { record: failure('p') })
      s.deletePlan('p')
      s.patchNode('s1', {
        record: { ...(hasFailed ? failure('p') : {}), ...working('p', { startedAt: 't' }) },
      })
      expect([hasFailed, s.said.length]).toEqual([hasFailed, broken])
    }
  })
})
