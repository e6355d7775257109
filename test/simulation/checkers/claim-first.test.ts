import { describe, expect, test } from '@jest/globals'
import { claimFirst } from './claim-first.ts'
import { NAMESPACE, story, working } from './story.ts'

function begun() {
  const s = story((mirror) => claimFirst(mirror))
  s.node('a')
  s.plan('p')
  s.plan('q')
  return s
}

describe('promise 2', () => {
  test('claim, cordon, evict, run', () => {
    const s = begun()
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.pod('app', { node: 'a' })
    s.write({
      user: 'drover-1',
      verb: 'create',
      resource: 'pods',
      subresource: 'eviction',
      name: 'app',
      namespace: NAMESPACE,
    })
    s.job('j', { plan: 'p', node: 'a' })
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(4)
  })

  test('an image pull pod and the label of a node that needs no work touch nothing', () => {
    const s = begun()
    s.pod('pull', { node: 'a', labels: { 'drover.io/role': 'pull' } })
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'h1' } })
    expect(s.said).toEqual([])
    expect(s.checker.checks()).toBe(0)
  })

  test.each([
    [
      'cordon',
      (s: ReturnType<typeof begun>) =>
        s.patchNode('a', { unschedulable: true, record: working('p') }),
    ],
    [
      'prepare',
      (s: ReturnType<typeof begun>) =>
        s.job('prep', { plan: 'p', node: 'a', role: 'prepare', parallelism: 1 }),
    ],
    ['run', (s: ReturnType<typeof begun>) => s.job('j', { plan: 'p', node: 'a', parallelism: 1 })],
    [
      'evict',
      (s: ReturnType<typeof begun>) => {
        s.pod('app', { node: 'a' })
        s.write({
          user: 'drover-1',
          verb: 'create',
          resource: 'pods',
          subresource: 'eviction',
          name: 'app',
          namespace: NAMESPACE,
        })
      },
    ],
  ])('%s without a claim is caught', (what, act) => {
    const s = begun()
    act(s)
    expect(s.said[0]).toMatch(new RegExp(`^${what} of a for`))
  })

  test('while several lead, one may take back what another has just begun, which goes on for a moment', () => {
    for (const severalLead of [false, true]) {
      const s = story((mirror) =>
        claimFirst(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          severalLead,
        }),
      )
      s.node('a')
      s.plan('p')
      s.pod('app', { node: 'a' })
      s.claim('p', ['a'])
      s.patchNode(
        'a',
        { unschedulable: true, record: { ...working('p'), nodeUID: 'uid-a' } },
        'drover-1',
      )
      s.claim('p', [], 'drover-2')
      s.patchNode('a', { unschedulable: false, record: {} }, 'drover-2')
      const evict = (user: string) =>
        s.write({
          user,
          verb: 'create',
          resource: 'pods',
          subresource: 'eviction',
          name: 'app',
          namespace: NAMESPACE,
        })
      evict('drover-1')
      expect([severalLead, s.said.length]).toEqual([severalLead, severalLead ? 0 : 2])
      evict('drover-2')
      expect([severalLead, s.said.length]).toEqual([severalLead, severalLead ? 1 : 3])
    }
  })

  test('pods of a machine that has just registered anew are evicted until the controller hears of it', () => {
    for (const [ago, said] of [
      [100_000, []],
      [200_000, ['evict of a for no Plan']],
    ] as const) {
      const s = begun()
      s.pod('app', { node: 'a' })
      s.claim('p', ['a'])
      s.patchNode('a', { unschedulable: true, record: working('p') })
      s.write({
        user: 'admin',
        verb: 'delete',
        resource: 'nodes',
        name: 'a',
        before: s.mirror.nodes.get('a'),
      })
      s.node('a')
      s.wait(ago)
      s.write({
        user: 'drover-1',
        verb: 'create',
        resource: 'pods',
        subresource: 'eviction',
        name: 'app',
        namespace: NAMESPACE,
      })
      expect(s.said).toEqual(said)
    }
  })

  test.each([
    ['of a node for which another has yet to write the record', false],
    ['before it hears that another has started the upgrade', true],
  ])('while several lead, one may withdraw the slot %s', (_when, isStarted) => {
    for (const [severalLead, by, ago, broken] of [
      [true, 'drover-2', 1000, 0],
      [true, 'drover-2', 200_000, 1],
      [true, 'drover-1', 1000, 1],
      [false, 'drover-2', 1000, 1],
    ] as const) {
      const s = story((mirror) =>
        claimFirst(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          severalLead,
        }),
      )
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'], 'drover-1')
      const record = { ...working('p', isStarted ? { startedAt: 't' } : {}), nodeUID: 'uid-a' }
      if (isStarted) s.patchNode('a', { record }, 'drover-1')
      else s.claim('p', [], by)
      s.wait(ago)
      if (isStarted) s.claim('p', [], by)
      else s.patchNode('a', { record }, 'drover-1')
      expect([severalLead, by, ago, s.said.length]).toEqual([severalLead, by, ago, broken])
    }
  })

  test('while several lead, an upgrade whose start is recorded goes on although another has withdrawn the slot and deleted the Job', () => {
    for (const [severalLead, isStarted, broken] of [
      [true, true, 0],
      [true, false, 1],
      [false, true, 2],
    ] as const) {
      const s = story((mirror) =>
        claimFirst(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          severalLead,
        }),
      )
      s.node('a')
      s.plan('p')
      s.claim('p', ['a'])
      s.patchNode('a', {
        record: {
          ...working('p', isStarted ? { startedAt: 't', jobUID: 'uid-gone' } : {}),
          nodeUID: 'uid-a',
        },
      })
      s.claim('p', [], 'drover-2')
      // The Job may be newer than the watch of Jobs, so it is waited for.
      s.wait(200_000)
      s.patchNode(
        'a',
        { record: working('p', { claimedAt: 'u', attempt: 2, deletions: 1 }) },
        'drover-2',
      )
      expect([severalLead, isStarted, s.said.length]).toEqual([severalLead, isStarted, broken])
    }
  })

  test('while several lead, one may prepare a node that another has just taken for another Plan', () => {
    for (const [severalLead, ago, broken] of [
      [true, 1000, []],
      [true, 200_000, ['prepare of a for system-upgrade/p while system-upgrade/q works on it']],
      [false, 1000, ['prepare of a for system-upgrade/p while system-upgrade/q works on it']],
    ] as const) {
      const s = story((mirror) =>
        claimFirst(mirror, {
          namespace: NAMESPACE,
          well: () => true,
          namespaceHeld: () => false,
          severalLead,
        }),
      )
      s.node('a')
      s.plan('p')
      s.plan('q')
      s.claim('p', ['a'])
      s.patchNode('a', { record: working('p') })
      s.patchNode('a', { record: {} }, 'drover-2')
      s.claim('q', ['a'], 'drover-2')
      s.patchNode('a', { record: working('q', { claimedAt: 'u' }) }, 'drover-2')
      s.wait(ago)
      s.job('prepare', { plan: 'p', node: 'a', role: 'prepare', parallelism: 1 })
      expect([severalLead, ago, s.said]).toEqual([severalLead, ago, broken])
    }
  })

  test.each(['prepare', undefined] as const)(
    'while several lead, one may not have heard of the Job of another Plan (%s)',
    (role) => {
      const word = 'run of a for system-upgrade/q while a Job of system-upgrade/p runs there'
      for (const [severalLead, by, ago, broken] of [
        [true, 'drover-2', 1000, []],
        [true, 'drover-2', 200_000, [word]],
        [true, 'drover-1', 1000, [word]],
        [false, 'drover-2', 1000, [word]],
      ] as const) {
        const s = story((mirror) =>
          claimFirst(mirror, {
            namespace: NAMESPACE,
            well: () => true,
            namespaceHeld: () => false,
            severalLead,
          }),
        )
        s.node('a')
        s.plan('p')
        s.plan('q')
        s.claim('p', ['a'])
        s.claim('q', ['a'])
        s.job('j', {
          plan: 'p',
          node: 'a',
          parallelism: 1,
          ...(role === undefined ? {} : { role }),
        })
        s.wait(ago)
        s.job('apply', { plan: 'q', node: 'a', parallelism: 1, user: by })
        expect([severalLead, by, ago, s.said]).toEqual([severalLead, by, ago, broken])
      }
    },
  )

  test('the prepare Job of a node where work has ended may still run when another Plan takes the node, but no other Job', () => {
    for (const [role, isMadeBefore, isStarted, broken] of [
      ['prepare', true, false, 0],
      // A server is newer than the Plan's version, so `prepare` would never end, and the upgrade
      // goes on without it.
      ['prepare', true, true, 0],
      ['prepare', false, false, 1],
      [undefined, true, false, 1],
    ] as const) {
      const s = begun()
      s.claim('p', ['a'])
      const prepare = () =>
        s.job('j', {
          plan: 'p',
          node: 'a',
          parallelism: 1,
          ...(role === undefined ? {} : { role }),
        })
      s.patchNode('a', { record: working('p') })
      if (isMadeBefore) prepare()
      if (isStarted) s.patchNode('a', { record: working('p', { startedAt: 't' }) })
      s.patchNode('a', { record: {} })
      if (!isMadeBefore) prepare()
      // The controller has ended before it could delete the Job, and the next one waits for the
      // Lease.
      s.wait(100_000)
      s.claim('q', ['a'])
      s.patchNode('a', { record: working('q') })
      expect([role, isMadeBefore, isStarted, s.said.length]).toEqual([
        role,
        isMadeBefore,
        isStarted,
        broken,
      ])
    }
  })

  test('work of a Plan that was deleted may be driven on only past the point of no return', () => {
    const s = begun()
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.patchNode('a', { record: working('p', { startedAt: 't', jobUID: 'uid-j' }) })
    s.deletePlan('p')
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    expect(s.said).toEqual([])
  })

  test('work before the point of no return ends with its Plan', () => {
    const s = begun()
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.deletePlan('p')
    // The controller's watch may not show the deletion yet.
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    expect(s.said).toEqual([])
    s.wait(200_000)
    s.job('j2', { plan: 'p', node: 'a', parallelism: 1 })
    expect(s.said).toHaveLength(1)
  })

  test('for an etcd member the Plan is read anew at the point of no return; it may be deleted between the read and the write', () => {
    for (const [ago, said] of [
      [0, []],
      [31_000, ['begin of s for system-upgrade/p, which does not hold it in status.applying']],
    ] as const) {
      const s = begun()
      s.node('s', { role: 'server' })
      s.claim('p', ['s'])
      s.patchNode('s', { unschedulable: true, record: working('p') })
      s.deletePlan('p')
      s.wait(ago)
      s.patchNode('s', { record: working('p', { startedAt: 't', jobUID: 'j' }) })
      expect(s.said).toEqual(said)
    }
  })

  test('a slot is not given back while the record shows live work', () => {
    const s = begun()
    s.claim('p', ['a'])
    s.patchNode('a', { unschedulable: true, record: { ...working('p'), nodeUID: 'uid-a' } })
    s.claim('p', [])
    expect(s.said).toEqual([
      'system-upgrade/p gives back the slot of a, whose record shows live work',
    ])
  })

  test('a second Plan on a busy node is caught, by record and by Job', () => {
    const s = begun()
    s.claim('p', ['a'])
    s.claim('q', ['a'])
    s.patchNode('a', { unschedulable: true, record: working('p') })
    s.job('j', { plan: 'p', node: 'a', parallelism: 1 })
    s.job('k', { plan: 'q', node: 'a', parallelism: 1 })
    expect(s.said).toEqual([
      'run of a for system-upgrade/q while system-upgrade/p works on it',
      'run of a for system-upgrade/q while a Job of system-upgrade/p runs there',
    ])
  })
})
