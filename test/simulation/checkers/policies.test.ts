import { createHash } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import type { Checker } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { policyAfter } from './policy-after.ts'
import { policyBudget } from './policy-budget.ts'
import { policyFailures } from './policy-failures.ts'
import { policyHooks } from './policy-hooks.ts'
import { policyTime } from './policy-time.ts'
import { policyWaves } from './policy-waves.ts'
import { policyWord } from './policy-word.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const LAG = WATCH_LAG_MS + 1000
const MIDNIGHT = Date.UTC(2026, 0, 1)
const truth = {
  namespace: NAMESPACE,
  well: () => true,
  namespaceHeld: () => false,
  wall: (_: string, mono: number) => MIDNIGHT + mono,
}

/**
 * Nodes a to d, two in each zone, and Plan p over all of them. The policy exists before the
 * controllers start.
 */
function begun(make: (mirror: Mirror) => Checker, spec: object) {
  const s = story(make)
  for (const name of ['a', 'b', 'c', 'd']) {
    s.node(name)
    s.patchNode(name, { labels: { zone: name < 'c' ? 'one' : 'two' } }, 'person')
  }
  s.policy('careful', { planNames: ['p'], ...spec })
  s.plan('p', { concurrency: 4 })
  s.wait(1000)
  s.start()
  return {
    ...s,
    take(name: string, plan = 'p') {
      s.claim(plan, [...(s.mirror.plans.get(`${NAMESPACE}/${plan}`)?.status?.applying ?? []), name])
      const record = working(plan, { claimedAt: name })
      s.patchNode(name, { unschedulable: true, record: { ...record, nodeUID: `uid-${name}` } })
    },
    done(name: string) {
      s.patchNode(name, {
        unschedulable: false,
        record: {},
        labels: { 'plan.upgrade.cattle.io/p': HASH },
      })
    },
  }
}

describe("promise 1 under a policy's word", () => {
  test('paused, contradicted, unreadable: no node is taken once that must be known', () => {
    for (const [change, words] of [
      [{ paused: true }, 'careful is paused'],
      [
        { windows: [{ start: '* * * * *', duration: '1h', timeZone: 'Nowhere/Land' }] },
        'a window of careful cannot be read',
      ],
      [
        { gates: [{ name: 'soaked', at: ['NodeStart', 'WaveEnd'] }] },
        'careful has a gate at the end of waves, but no waves',
      ],
    ] as const) {
      const s = begun(policyWord, {})
      s.take('a')
      s.policy('careful', { planNames: ['p'], ...change })
      s.take('b')
      expect(s.said).toEqual([])
      s.wait(LAG)
      s.take('c')
      expect(s.said).toEqual([`c is taken for ${NAMESPACE}/p: ${words}`])
    }
    const s = begun(policyWord, {})
    s.policy('rival', { planNames: ['p'] })
    s.wait(LAG)
    s.take('a')
    expect(s.said).toEqual([
      `a is taken for ${NAMESPACE}/p: careful and rival contradict each other`,
    ])
  })

  test('what was in force for an earlier hash is forgotten with the next', () => {
    const s = begun(policyWord, {})
    s.take('a')
    s.plan('p', { concurrency: 4 }, { hash: 'h2' })
    s.deletePolicy('careful')
    s.plan('p', { concurrency: 4 })
    s.wait(LAG)
    s.take('b')
    expect(s.said).toEqual([])
  })

  test('a policy that is gone holds the hash that began under it, until people say otherwise', () => {
    for (const [annotations, broken] of [
      [{}, 1],
      [{ 'drover.io/policy': 'none' }, 0],
    ] as const) {
      const s = begun(policyWord, {})
      s.take('a')
      s.deletePolicy('careful')
      s.wait(LAG)
      s.plan('p', { concurrency: 4 }, { annotations })
      s.take('b')
      expect(s.said).toHaveLength(broken)
    }
    const never = begun(policyWord, {})
    never.deletePolicy('careful')
    never.wait(LAG)
    never.take('a')
    expect(never.said).toEqual([])
  })
})

describe("promise 1 under a policy's budget", () => {
  test('numbers and percentages, over all nodes and within a domain', () => {
    for (const [budget, broken] of [
      [{ maxUnavailable: 2 }, 0],
      [{ maxUnavailable: 1 }, 1],
      [{ maxUnavailable: '25%' }, 1],
      [{ maxUnavailable: '50%' }, 0],
      [{ maxUnavailable: '0%' }, 2],
      [{ spread: [{ topologyKey: 'zone', maxUnavailable: 1 }] }, 1],
      [{ spread: [{ topologyKey: 'rack', maxUnavailable: 3 }] }, 0],
      [{ spread: [{ topologyKey: 'zone', domains: 'Sequential' }] }, 0],
    ] as const) {
      const s = begun((mirror) => policyBudget(mirror, truth), { budget })
      s.take('a')
      s.take('b')
      expect({ budget, said: s.said }).toEqual({ budget, said: s.said.slice(0, broken) })
      expect(s.said).toHaveLength(broken)
    }
  })

  test('nodes of other Plans under it, and nodes that are down, count; sequential domains do not overlap', () => {
    const s = begun((mirror) => policyBudget(mirror, truth), {
      planSelector: {},
      budget: { maxUnavailable: 1 },
    })
    s.plan('q', { nodeSelector: {} })
    s.take('a', 'q')
    s.take('b')
    expect(s.said).toEqual([
      `b is taken for ${NAMESPACE}/p: careful: 2 nodes unavailable (a and this one), 1 allowed`,
    ])
    const down = begun((mirror) => policyBudget(mirror, truth), { budget: { maxUnavailable: 1 } })
    down.patchNode('d', { ready: 'Unknown' }, 'system:kube-controller-manager')
    down.wait(LAG)
    down.take('a')
    expect(down.said).toHaveLength(1)
    const offline = (...nodes: string[]) => ({
      'drover.io/rollout': JSON.stringify({ v: 1, offline: { hash: HASH, nodes } }),
    })
    const off = begun((mirror) => policyBudget(mirror, truth), { budget: { maxUnavailable: 1 } })
    off.patchNode('d', { ready: 'Unknown' }, 'system:kube-controller-manager')
    off.wait(LAG)
    off.annotate('p', offline('d'))
    off.take('a')
    expect(off.said).toEqual([])
    off.annotate('p', offline('d', 'c'))
    expect(off.said).toEqual(['c went offline during the rollout, and is left out of budgets'])
    const overlap = begun((mirror) => policyBudget(mirror, truth), {
      budget: { spread: [{ topologyKey: 'zone', domains: 'Sequential' }] },
    })
    overlap.take('a')
    overlap.take('c')
    expect(overlap.said).toEqual([
      `c is taken for ${NAMESPACE}/p: a of another zone is being worked on`,
    ])
  })

  test('what a Plan that was made again has yet to give back costs nothing before its cordon', () => {
    for (const [uid, broken] of [
      ['another', 0],
      ['uid-p', 1],
    ] as const) {
      const s = begun((mirror) => policyBudget(mirror, truth), { budget: { maxUnavailable: 1 } })
      s.claim('p', ['a'])
      s.patchNode('a', { record: { ...working('p', { planUID: 'uid-p' }), nodeUID: 'uid-a' } })
      if (uid !== 'uid-p') s.deletePlan('p')
      s.plan('p', { concurrency: 4 }, { uid })
      s.claim('p', ['b'])
      s.patchNode('b', {
        unschedulable: true,
        record: { ...working('p', { planUID: uid }), nodeUID: 'uid-b' },
      })
      expect([uid, s.said.length]).toEqual([uid, broken])
    }
  })
})

describe('several controllers lead', () => {
  const several = { ...truth, severalLead: true }
  const past = { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } }

  test('each tries another failed node again, and for neither the other one is in flight', () => {
    for (const [first, second, by, ms, broken] of [
      ['failed', 'failed', 'drover-2', 0, 0],
      ['failed', 'new', 'drover-2', 0, 1],
      ['new', 'failed', 'drover-2', 0, 1],
      ['new', 'new', 'drover-2', 0, 1],
      ['failed', 'failed', 'drover-1', 0, 1],
      ['failed', 'failed', 'drover-2', LAG, 1],
    ] as const) {
      for (const [budget, unschedulable] of [
        [{ maxUnavailable: 1 }, false],
        [{ spread: [{ topologyKey: 'zone', domains: 'Sequential' }] }, true],
      ] as const) {
        const s = begun((mirror) => policyBudget(mirror, several), { budget })
        s.claim('p', ['a', 'c'])
        const before = { a: first === 'new' ? {} : { past }, c: second === 'new' ? {} : { past } }
        for (const name of ['a', 'c'] as const)
          s.patchNode(name, { unschedulable, record: { nodeUID: `uid-${name}`, ...before[name] } })
        s.patchNode('a', {
          unschedulable: true,
          record: { ...working('p'), ...before.a, nodeUID: 'uid-a' },
        })
        s.wait(ms)
        s.patchNode(
          'c',
          { unschedulable: true, record: { ...working('p'), ...before.c, nodeUID: 'uid-c' } },
          by,
        )
        expect([first, second, by, ms, budget, s.said.length]).toEqual([
          first,
          second,
          by,
          ms,
          budget,
          broken,
        ])
      }
    }
  })

  test('one withdraws a slot and takes another node, and then the other writes the record of the first', () => {
    for (const [severalLead, late, broken] of [
      [true, 'a', 0],
      [true, 'c', 0],
      [false, 'a', 1],
      [false, 'c', 1],
    ] as const) {
      for (const budget of [
        { maxUnavailable: 1 },
        { spread: [{ topologyKey: 'zone', domains: 'Sequential' }] },
      ]) {
        const s = begun((mirror) => policyBudget(mirror, { ...truth, severalLead }), { budget })
        s.claim('p', ['a'])
        s.claim('p', [], 'drover-2')
        s.claim('p', ['c'], 'drover-2')
        const take = (name: string) =>
          s.patchNode(
            name,
            { unschedulable: true, record: { ...working('p'), nodeUID: `uid-${name}` } },
            name === 'a' ? 'drover-1' : 'drover-2',
          )
        take(late === 'a' ? 'c' : 'a')
        take(late)
        expect([severalLead, late, budget, s.said.length]).toEqual([
          severalLead,
          late,
          budget,
          broken,
        ])
      }
    }
  })

  test('one withdraws the slot of an agent for which the other has yet to write the record: it costs nothing before its cordon', () => {
    for (const [slots, unschedulable, startedAt, severalLead, broken] of [
      [[], false, undefined, true, 0],
      [['a'], false, undefined, true, 1],
      [[], true, undefined, true, 1],
      [[], false, 't', true, 1],
      [[], false, undefined, false, 1],
    ] as const) {
      const s = begun((mirror) => policyBudget(mirror, { ...truth, severalLead }), {
        budget: { maxUnavailable: 1 },
      })
      s.claim('p', ['a'])
      s.claim('p', slots, 'drover-2')
      const more = startedAt === undefined ? {} : { startedAt, jobUID: 'uid-j' }
      s.job('j', { plan: 'p', node: 'a' })
      s.patchNode('a', { unschedulable, record: { ...working('p', more), nodeUID: 'uid-a' } })
      s.claim('p', [...slots, 'b'], 'drover-2')
      s.patchNode(
        'b',
        { unschedulable: true, record: { ...working('p'), nodeUID: 'uid-b' } },
        'drover-2',
      )
      expect([slots, unschedulable, startedAt, severalLead, s.said.length]).toEqual([
        slots,
        unschedulable,
        startedAt,
        severalLead,
        broken,
      ])
    }
  })
})

describe('waves', () => {
  const waves = [
    {
      name: 'canary',
      nodeSelector: { matchLabels: { zone: 'one' } },
      soak: '1m',
      approval: 'Manual',
    },
  ]
  const laidOut = (members: readonly string[], more: object = {}) => ({
    'drover.io/rollout': JSON.stringify({
      v: 1,
      waves: { hash: HASH, of: [{ name: 'canary', members, ...more }] },
    }),
  })
  const begin = () => {
    const s = begun((mirror) => policyWaves(mirror, truth), { waves })
    s.annotate('p', laidOut(['a', 'b']))
    return s
  }

  test('whoever is in none comes after the wave is done, has soaked and is approved', () => {
    const s = begin()
    s.take('a')
    expect(s.said).toEqual([])
    s.done('a')
    s.take('c')
    expect(s.said).toEqual([`c is taken for ${NAMESPACE}/p: wave canary is not done: b`])
    s.done('b')
    s.annotate('p', laidOut(['a', 'b'], { doneAt: 'now' }))
    s.wait(30_000)
    s.take('d')
    expect(s.said.at(-1)).toBe(`d is taken for ${NAMESPACE}/p: wave canary still soaks`)
    s.wait(31_000)
    s.take('d')
    s.patchNode('d', { record: {} })
    s.take('d')
    expect(s.said.at(-1)).toBe(`d is taken for ${NAMESPACE}/p: wave canary is not approved`)
    const before = s.said.length
    s.annotate('p', {
      ...laidOut(['a', 'b'], { doneAt: 'now' }),
      'drover.io/approve': `${HASH.slice(0, 8)}/canary`,
    })
    s.patchNode('d', { record: {} })
    s.take('d')
    expect(s.said).toHaveLength(before)
  })

  test('a node on which the Plan has failed does not wait for earlier waves', () => {
    for (const [plan, broken] of [
      ['p', 0],
      ['q', 1],
    ] as const) {
      const s = begin()
      const past = { [`${NAMESPACE}/${plan}`]: { hash: 'older', result: 'Failed' } }
      s.patchNode('c', { record: { past } })
      s.patchNode('c', { record: { ...working('p'), past } })
      expect([plan, s.said.length]).toEqual([plan, broken])
    }
  })

  test('a node may be taken for a hash whose waves have just made room for those of the next', () => {
    for (const [first, broken] of [
      ['claim', 0],
      ['next hash', 1],
    ] as const) {
      const s = begin()
      const next = () =>
        s.annotate('p', { 'drover.io/rollout': JSON.stringify({ waves: { hash: 'h2', of: [] } }) })
      if (first === 'next hash') next()
      s.claim('p', ['a'])
      if (first === 'claim') next()
      s.patchNode('a', { record: working('p') })
      expect([first, s.said.filter((word) => word.includes('laid out')).length]).toEqual([
        first,
        broken,
      ])
    }
  })

  test('a wave may end without a machine that was off for an hour, and is back since a moment ago', () => {
    for (const [minutes, broken] of [
      [61, 0],
      [20, 1],
    ] as const) {
      const s = begin()
      s.done('a')
      s.patchNode('b', { ready: 'Unknown' }, 'system:kube-controller-manager')
      s.wait(minutes * 60_000)
      s.patchNode('b', { ready: 'True' }, 'system:node:b')
      s.annotate('p', { ...laidOut(['a', 'b'], { doneAt: 'now' }), 'drover.io/approve': HASH })
      s.wait(63_000)
      s.take('c')
      expect([minutes, s.said.length]).toEqual([minutes, broken])
    }
  })

  test('a server does not wait for an agent in quarantine that is to be tried again after drover.io/retry', () => {
    for (const [retry, broken] of [
      [{ 'drover.io/retry': '1' }, 0],
      [{ 'drover.io/retry': 'before' }, 1],
      [{}, 1],
    ] as const) {
      const s = begin()
      s.node('s', { role: 'server' })
      s.done('a')
      const entry = {
        hash: HASH,
        how: 'Quarantine',
        attempts: 1,
        retrySeen: 'before',
        generation: 1,
      }
      s.patchNode('b', { unschedulable: true, record: { blocked: { [`${NAMESPACE}/p`]: entry } } })
      s.annotate('p', { ...laidOut(['a', 'b']), ...retry })
      s.take('s')
      expect([retry, s.said.length]).toEqual([retry, broken])
    }
  })

  test('a server that was taken while only agents were left in a wave does not wait for its end when the Plan is edited to select no agents', () => {
    for (const [first, broken] of [
      ['claim', 0],
      ['edit', 1],
    ] as const) {
      const s = begun((mirror) => policyWaves(mirror, truth), { waves })
      s.node('s', { role: 'server' })
      s.wait(LAG)
      const servers = {
        nodeSelector: { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } },
      }
      const edit = () =>
        s.plan(
          'p',
          { concurrency: 4, ...servers },
          { generation: 2, annotations: laidOut(['a', 'b']) },
        )
      s.annotate('p', laidOut(['a', 'b']))
      if (first === 'edit') edit()
      s.claim('p', ['s'])
      if (first === 'claim') edit()
      s.patchNode('s', { record: working('p') })
      expect([first, s.said.length]).toEqual([first, broken])
    }
  })

  test('a server does not wait for a wave whose nodes are done, and which ends after the agents of the one before it', () => {
    for (const [done, broken] of [
      [['s1', 's2'], 0],
      [['s1'], 1],
      // Here the first wave is about to end, and the second one after it.
      [['s1', 's2', 'a'], 1],
    ] as const) {
      const s = begun((mirror) => policyWaves(mirror, truth), { waves })
      for (const name of ['s1', 's2', 's3']) s.node(name, { role: 'server' })
      s.wait(LAG)
      for (const name of done) s.done(name)
      const of = [
        { name: 'canary', members: ['s1', 'a'] },
        { name: 'more', members: ['s2'] },
      ]
      s.annotate('p', { 'drover.io/rollout': JSON.stringify({ waves: { hash: HASH, of } }) })
      const before = s.said.length
      s.take('s3')
      expect([done, s.said.length - before]).toEqual([done, broken])
    }
  })

  test('a server does not wait for one that has the version, and that waits for the agents of an earlier wave', () => {
    for (const [version, first, broken] of [
      ['v1.33.4+rke2r1', ['s1', 'a'], 0],
      ['v1.33.3+rke2r1', ['s1', 'a'], 1],
      ['v1.33.4+rke2r1', ['s1'], 1],
    ] as const) {
      const s = begun((mirror) => policyWaves(mirror, truth), { waves })
      for (const name of ['s1', 's2', 's3'])
        s.node(name, { role: 'server', ...(name === 's2' ? { version } : {}) })
      s.wait(LAG)
      s.done('s1')
      const of = [
        { name: 'canary', members: first },
        { name: 'more', members: ['s2'] },
      ]
      s.annotate('p', { 'drover.io/rollout': JSON.stringify({ waves: { hash: HASH, of } }) })
      const before = s.said.length
      s.take('s3')
      expect([version, first, s.said.length - before]).toEqual([version, first, broken])
    }
  })

  test('servers that need the next version come first, also while the status shows the version that they have', () => {
    const s = story((mirror) => policyWaves(mirror, truth))
    for (const name of ['a', 'b', 'c', 'd', 'e', 'f', 'g'])
      s.node(name, { role: name === 'g' ? 'server' : 'agent' })
    s.policy('careful', { planNames: ['p'], waves: [{ name: 'canary', size: 1 }] })
    s.plan('p', {}, { version: 'v1.33.3+rke2r1' })
    s.wait(LAG)
    s.annotate('p', {
      'drover.io/rollout': JSON.stringify({
        waves: { hash: 'h2', of: [{ name: 'canary', members: ['g'] }] },
      }),
    })
    expect(s.said).toEqual([])
  })

  test('a server that was upgraded a moment ago may count among those that go first', () => {
    for (const [ago, broken] of [
      [1000, 0],
      [LAG, 1],
    ] as const) {
      const s = story((mirror) => policyWaves(mirror, truth))
      const names = ['a', 'b', 'c', 'd']
      for (const name of names) s.node(name, { role: 'server' })
      s.policy('careful', { planNames: ['p'], waves: [{ name: 'canary', size: 1 }] })
      s.plan('p')
      // In the order in which the Plan takes nodes.
      const place = (name: string) =>
        createHash('sha256').update(`uid-${name}uid-p${HASH}`).digest('hex')
      const [first = '', second = ''] = names.toSorted((one, other) =>
        place(one) < place(other) ? -1 : 1,
      )
      s.patchNode(first, { version: 'v1.33.4+rke2r1' }, `system:node:${first}`)
      s.wait(LAG)
      s.patchNode(second, { version: 'v1.33.4+rke2r1' }, `system:node:${second}`)
      s.wait(ago)
      s.annotate('p', {
        'drover.io/rollout': JSON.stringify({
          waves: { hash: HASH, of: [{ name: 'canary', members: [second] }] },
        }),
      })
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })

  test('members are whom the policy means, and stay', () => {
    const s = begun((mirror) => policyWaves(mirror, truth), { waves })
    s.annotate('p', laidOut(['a', 'c']))
    expect(s.said).toHaveLength(1)
    s.annotate('p', laidOut(['a', 'b']))
    expect(s.said.at(-1)).toBe('c of p lost its place in its wave')
    s.patchNode('b', { ready: 'Unknown' }, 'system:kube-controller-manager')
    s.wait(600_000)
    s.annotate('p', laidOut(['a', 'd']))
    expect(s.said).toHaveLength(2)
  })
})

describe('windows, after, failures', () => {
  test('outside the windows and within exclusions', () => {
    for (const [spec, broken] of [
      [{ windows: [{ start: '*/20 0 * * *', duration: '12m' }] }, [0, 0, 1]],
      [
        { windows: [{ start: '*/20 1 * * *', duration: '12m', timeZone: 'Europe/Berlin' }] },
        [0, 0, 1],
      ],
      [{ exclusions: [{ from: '2026-01-01T00:02:00Z', to: '2026-01-01T01:00:00Z' }] }, [0, 1, 2]],
    ] as const) {
      const s = begun((mirror) => policyTime(mirror, truth), spec)
      for (const [index, name] of ['a', 'b', 'c'].entries()) {
        s.take(name)
        expect({ spec, name, said: s.said.length }).toEqual({ spec, name, said: broken[index] })
        s.wait(8 * 60_000)
      }
    }
  })

  test('Plans that go before', () => {
    const s = begun(policyAfter, { after: ['p', 'servers'] })
    s.take('a')
    expect(s.said).toEqual([
      `a is taken for ${NAMESPACE}/p: Plan servers is not complete for its version`,
    ])
    s.plan('servers')
    s.take('b')
    for (const name of ['a', 'b', 'c', 'd'])
      s.patchNode(name, { labels: { 'plan.upgrade.cattle.io/servers': HASH } })
    s.take('c')
    expect(s.said).toHaveLength(2)
  })

  test('a Plan that goes before was complete until another controller gave it the next version or hash', () => {
    for (const [version, ms, broken] of [
      ['v1.33.5-rke2r1', 0, 0],
      ['v1.33.5-rke2r1', LAG, 1],
      ['v1.33.4-rke2r1', 0, 0],
      ['v1.33.4-rke2r1', LAG, 1],
    ] as const) {
      const s = begun(policyAfter, { after: ['servers'] })
      s.plan('servers')
      for (const name of ['a', 'b', 'c', 'd'])
        s.patchNode(name, { labels: { 'plan.upgrade.cattle.io/servers': HASH } })
      s.plan('servers', {}, { hash: 'h2', version })
      s.wait(ms)
      s.take('a')
      expect([version, ms, s.said.length]).toEqual([version, ms, broken])
    }
  })

  test('a Plan that goes before may have found all its nodes done before its status shows the hash', () => {
    for (const [version, labelled, broken] of [
      ['v1.33.4+rke2r1', ['a', 'b', 'c', 'd'], 0],
      ['v1.33.5+rke2r1', ['a', 'b', 'c', 'd'], 1],
      ['v1.33.4+rke2r1', ['a', 'b', 'c'], 1],
    ] as const) {
      const s = begun(policyAfter, { after: ['servers'] })
      s.plan('servers', { version }, { hash: '', version: '' })
      for (const name of labelled)
        s.patchNode(name, { labels: { 'plan.upgrade.cattle.io/servers': 'h0' } })
      s.take('a')
      expect([version, labelled, s.said.length]).toEqual([version, labelled, broken])
    }
  })

  test('a Plan that goes before was complete until somebody edited it to select more nodes', () => {
    for (const [ms, broken] of [
      [0, 0],
      [LAG, 1],
    ] as const) {
      const s = begun(policyAfter, { after: ['servers'] })
      s.plan('servers', { nodeSelector: { matchLabels: { zone: 'one' } } })
      for (const name of ['a', 'b'])
        s.patchNode(name, { labels: { 'plan.upgrade.cattle.io/servers': HASH } })
      s.wait(LAG)
      s.plan('servers', { nodeSelector: {} }, { generation: 2 })
      s.wait(ms)
      s.take('c')
      expect([ms, s.said.length]).toEqual([ms, broken])
    }
  })

  test('a Plan that goes before was deleted and made again: it is complete before its status says so', () => {
    for (const [spec, labelled, broken] of [
      [{}, ['a', 'b', 'c', 'd'], 0],
      [{ version: 'v1.33.5+rke2r1' }, ['a', 'b', 'c', 'd'], 1],
      [{}, ['a', 'b', 'c'], 1],
    ] as const) {
      const s = begun(policyAfter, { after: ['servers'] })
      s.plan('servers')
      for (const name of labelled)
        s.patchNode(name, { labels: { 'plan.upgrade.cattle.io/servers': HASH } })
      s.deletePlan('servers')
      s.wait(LAG)
      s.plan('servers', spec, { uid: 'another', hash: '', version: '' })
      s.take('a')
      expect([spec, labelled, s.said.length]).toEqual([spec, labelled, broken])
    }
  })

  test('from maxFailures on only what has failed is taken', () => {
    for (const [failure, broken] of [
      [undefined, 1],
      [{ maxFailures: 2 }, 0],
    ] as const) {
      const s = begun(policyFailures, { failure })
      s.take('a')
      s.patchNode('a', {
        record: { past: { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } } },
      })
      s.wait(LAG)
      s.take('b')
      expect(s.said).toHaveLength(broken)
      s.patchNode('b', { record: {} })
      const before = s.said.length
      s.patchNode('a', {
        record: { ...working('p'), past: { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } } },
      })
      expect(s.said).toHaveLength(before)
    }
  })

  test('from maxFailures on: a failed node that was tried again counts anew when it is given back', () => {
    for (const [ms, broken] of [
      [0, 0],
      [LAG, 1],
    ] as const) {
      const s = begun(policyFailures, {})
      const past = { [`${NAMESPACE}/p`]: { hash: HASH, result: 'Failed' } }
      s.claim('p', ['a'])
      s.patchNode('a', { record: { past } })
      s.wait(LAG)
      s.patchNode('a', { record: { ...working('p'), past } })
      s.claim('p', ['a', 'b'])
      s.patchNode('a', { record: { past } })
      s.wait(ms)
      s.patchNode('b', { record: working('p') })
      expect([ms, s.said.length]).toEqual([ms, broken])
    }
  })
})

describe('hooks', () => {
  const hooks = { after: [{ name: 'smoke-test', ackAnnotation: 'ack' }] }

  test('after the upgrade, unless the Plan that took the node is gone: one of the same name may not be known yet', () => {
    for (const again of [false, true]) {
      const s = begun(policyHooks, { hooks })
      s.take('a')
      s.patchNode('a', { record: working('p', { claimedAt: 'a', startedAt: 't' }) })
      if (again) {
        s.deletePlan('p')
        s.plan('p', { concurrency: 4 }, { uid: 'another' })
      }
      s.done('a')
      expect([again, s.said.length]).toEqual([again, again ? 0 : 1])
    }
  })
})
