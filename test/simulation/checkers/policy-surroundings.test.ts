import { describe, expect, test } from '@jest/globals'
import { MINUTE } from '../../support/time.ts'
import type { Checker } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { policyDrain, policyGivenBack } from './policy-drain.ts'
import { policyGates } from './policy-gates.ts'
import { policyHooks } from './policy-hooks.ts'
import { policyKured } from './policy-kured.ts'
import { policySnapshots } from './policy-snapshots.ts'
import { HASH, NAMESPACE, story, working } from './story.ts'

const PLAN = `${NAMESPACE}/p`
const CLAIMED = '2026-01-01T00:00:00Z'
const wall = (_: string, mono: number) => Date.parse(CLAIMED) + mono
const truth = { namespace: NAMESPACE, well: () => true, namespaceHeld: () => false, wall }

/**
 * A server a, agents b and c, and Plan p that drains them all. The policy exists before the
 * controllers start.
 */
function begun(make: (mirror: Mirror) => Checker, spec: object) {
  const s = story(make)
  s.node('a', { role: 'server' })
  s.node('b')
  s.node('c')
  s.policy('careful', { planNames: ['p'], ...spec })
  s.plan('p', { concurrency: 4, drain: {} })
  s.wait(1000)
  s.start()
  const record = (name: string, more: object = {}) => ({
    ...working('p', { claimedAt: CLAIMED, ...more }),
    nodeUID: `uid-${name}`,
  })
  const foreign = (resource: string, name: string, after: object, user = 'person') =>
    s.write({ user, verb: 'patch', resource, name, namespace: 'ops', after })
  return {
    ...s,
    record,
    foreign,
    take(name: string) {
      s.claim('p', [...(s.mirror.plans.get(PLAN)?.status?.applying ?? []), name])
      s.patchNode(name, { record: record(name) })
    },
    cordon: (name: string) => s.patchNode(name, { unschedulable: true, record: record(name) }),
    run: (name: string) => s.patchNode(name, { record: record(name, { startedAt: 't' }) }),
    end: (name: string) =>
      s.patchNode(name, {
        unschedulable: false,
        record: {},
        labels: { 'plan.upgrade.cattle.io/p': HASH },
      }),
    giveBack(name: string, how: string, unschedulable: boolean) {
      s.patchNode(name, {
        unschedulable,
        record: {
          nodeUID: `uid-${name}`,
          cordon: { plan: PLAN },
          blocked: { [PLAN]: { hash: HASH, how, attempts: 1 } },
        },
      })
      s.claim('p', [])
    },
    evict(name: string, status = 201) {
      s.write({
        user: 'drover-1',
        verb: 'create',
        resource: 'pods',
        subresource: 'eviction',
        name,
        namespace: NAMESPACE,
        status,
      })
    },
    state: (value: string) => foreign('configmaps', 'health', { data: { state: value } }),
    lock: (nodeID: string | undefined, user = 'person') =>
      foreign(
        'daemonsets',
        'kured',
        {
          metadata: {
            annotations:
              nodeID === undefined
                ? {}
                : { 'weave.works/kured-node-lock': JSON.stringify({ nodeID }) },
          },
        },
        user,
      ),
  }
}

describe('drains under a policy', () => {
  const make = (mirror: Mirror) => policyDrain(mirror, truth)
  const rules = [
    { podSelector: { matchLabels: { batch: 'true' } }, behavior: 'WaitCompleted', timeout: '1m' },
    { podSelector: { matchLabels: { app: 'log' } }, behavior: 'Skip' },
    { podSelector: { matchLabels: { app: 'db' } }, order: 10 },
  ]
  const draining = (drain: object) => {
    const s = begun(make, { drain: { timeout: '3m', rules, ...drain } })
    for (const [name, labels] of [
      ['batch', { batch: 'true' }],
      ['log', { app: 'log' }],
      ['db', { app: 'db' }],
    ] as const)
      s.pod(name, { node: 'b', labels })
    s.take('b')
    s.cordon('b')
    return s
  }

  test('who is skipped stays, who may end gets the time, and who goes last goes last', () => {
    const s = draining({})
    const words = (name: string, why: string) => `pod ${name} is evicted from b for ${PLAN}: ${why}`
    s.evict('log')
    s.evict('db')
    s.evict('batch')
    expect(s.said).toEqual([
      words('log', 'a rule skips it'),
      words('db', 'batch goes before it'),
      words('batch', 'it may come to its own end'),
    ])
    s.wait(MINUTE)
    s.evict('batch')
    s.pod('batch', { node: 'b', labels: { batch: 'true' }, phase: 'Succeeded' })
    s.evict('db')
    expect(s.said).toHaveLength(3)
  })

  test('nothing begins with pods left, but Proceed with those that refused to the end', () => {
    const s = draining({})
    s.run('b')
    expect(s.said).toEqual([`the upgrade of b by ${PLAN} begins: pod batch is still there`])
    for (const [refusals, broken] of [
      [[], 1],
      [['batch', 'db'], 0],
    ] as const) {
      const proceeding = draining({ onTimeout: 'Proceed' })
      for (const name of refusals) proceeding.evict(name, 429)
      proceeding.wait(3 * MINUTE)
      proceeding.run('b')
      expect(proceeding.said).toHaveLength(broken)
    }
  })
})

describe('a drain without a spare node', () => {
  const LEFT = [`the upgrade of b by ${PLAN} begins: pod web is still there`]
  const cluster = (policy: object = {}) => {
    const s = begun((mirror) => policyDrain(mirror, truth), {
      drain: { timeout: '30m' },
      ...policy,
    })
    s.pod('web', { node: 'b' })
    return {
      ...s,
      cordonOthers() {
        for (const other of ['a', 'c']) s.patchNode(other, { unschedulable: true }, 'admin')
      },
      upgrade(meanwhile = () => {}) {
        s.take('b')
        s.cordon('b')
        meanwhile()
        s.run('b')
        return s.said
      },
    }
  }

  test('may be left out by a Kubernetes upgrade, even if a node is uncordoned after the claim', () => {
    const s = cluster()
    s.cordonOthers()
    const said = s.upgrade(() => {
      s.patchNode('c', { unschedulable: false }, 'admin')
      s.wait(10 * MINUTE)
    })
    expect(said).toEqual([])
  })

  test.each([
    ['another image', { upgrade: { image: 'alpine' } }, {}, {}],
    [
      'a command of its own',
      { upgrade: { image: 'rancher/rke2-upgrade', command: ['sh'] } },
      {},
      {},
    ],
    ['the annotation that it reboots', {}, { 'drover.io/reboots': 'true' }, {}],
    ['a policy that requires a reboot', {}, {}, { verify: { reboot: 'Required' } }],
  ])('is not left out by a Plan with %s', (_, spec, annotations, policy) => {
    const s = cluster(policy)
    s.plan('p', { drain: {}, ...spec }, { annotations })
    s.cordonOthers()
    expect(s.upgrade()).toEqual(LEFT)
  })

  test('is not left out when the other nodes are cordoned after the claim', () => {
    const s = cluster()
    expect(s.upgrade(() => s.cordonOthers())).toEqual(LEFT)
  })

  test.each([201, 429])('is not left out after an eviction with status %i', (status) => {
    const s = cluster()
    s.cordonOthers()
    expect(s.upgrade(() => s.evict('web', status))).toEqual(LEFT)
  })

  test.each([
    ['stallController', []],
    ['apiOutage', []],
    ['compact', LEFT],
  ])('may be left out if %s kept the controller from seeing a spare node', (what, expected) => {
    const s = cluster()
    s.cordonOthers()
    s.patchNode('c', { unschedulable: false }, 'admin')
    s.see({ kind: 'outside', mono: 2000, what: `${what} {"do":"${what}","ms":45000}` })
    s.wait(200_000)
    expect(s.upgrade()).toEqual(expected)
  })
})

test('while several controllers lead, one evicts pods by the time of a drain that another has begun anew', () => {
  for (const [severalLead, ago, broken] of [
    [true, 1000, 0],
    [true, 4 * MINUTE, 1],
    [false, 1000, 1],
  ] as const) {
    const rules = [
      {
        podSelector: { matchLabels: { batch: 'true' } },
        behavior: 'WaitCompleted',
        timeout: '10m',
      },
    ]
    const s = begun((mirror) => policyDrain(mirror, { ...truth, severalLead }), {
      drain: { rules },
    })
    s.pod('batch', { node: 'b', labels: { batch: 'true' } })
    s.take('b')
    s.cordon('b')
    s.wait(11 * MINUTE)
    s.patchNode('b', { unschedulable: false, record: {} }, 'drover-2')
    s.patchNode(
      'b',
      { unschedulable: true, record: s.record('b', { claimedAt: '2026-01-01T00:11:00Z' }) },
      'drover-2',
    )
    s.wait(ago)
    s.evict('batch')
    expect([severalLead, ago, s.said.length]).toEqual([severalLead, ago, broken])
  }
})

test('a pod that is evicted without a grace period is gone at once', () => {
  const s = begun((mirror) => policyDrain(mirror, truth), {})
  s.pod('web', { node: 'b' })
  s.take('b')
  s.cordon('b')
  const before = s.mirror.pods.get(`${NAMESPACE}/web`)
  s.write({
    user: 'drover-1',
    verb: 'create',
    resource: 'pods',
    subresource: 'eviction',
    name: 'web',
    namespace: NAMESPACE,
    before,
  })
  s.run('b')
  expect(s.said).toEqual([])
})

describe('nodes that are given back', () => {
  const make = (mirror: Mirror) => policyGivenBack(mirror, truth)
  const given = (
    how: string,
    { onTimeout = how, after = 2 * MINUTE, unschedulable = how === 'Quarantine' } = {},
  ) => {
    const s = begun(make, {
      drain: { timeout: '2m', onTimeout, maxBlockedNodes: 0 },
      failure: { backoff: { base: '1m', cap: '1m' } },
    })
    s.take('b')
    s.cordon('b')
    s.wait(after)
    s.giveBack('b', how, unschedulable)
    return s
  }

  test('as the policy says, not too early, and with or without the cordon', () => {
    expect(given('Release').said).toEqual([])
    expect(given('Quarantine').said).toEqual([])
    expect(given('Release', { unschedulable: true }).said).toEqual([
      `b is released by ${PLAN} and stays cordoned`,
    ])
    expect(given('Quarantine', { unschedulable: false }).said).toContain(
      `b is put in quarantine by ${PLAN} and uncordoned`,
    )
    expect(given('Release', { onTimeout: 'Quarantine' }).said).toEqual([
      `b is given back by ${PLAN} (Release): the policy says Quarantine`,
    ])
    expect(given('Release', { after: MINUTE }).said).toEqual([
      `b is given back by ${PLAN} (Release): its time is not over`,
    ])
  })

  test('released: tried again after the backoff; quarantined: only when somebody says so', () => {
    const released = given('Release')
    released.take('b')
    expect(released.said).toEqual([
      `b is taken for ${PLAN}: its drain is to be tried again 60 s after it was given back`,
    ])
    const later = given('Release')
    later.wait(MINUTE)
    later.take('b')
    expect(later.said).toEqual([])
    const kept = given('Quarantine')
    kept.wait(60 * MINUTE)
    kept.take('b')
    kept.patchNode('b', { unschedulable: false })
    expect(kept.said).toEqual([
      `b is taken for ${PLAN}: Plan ${PLAN} keeps it in quarantine`,
      `b is uncordoned though ${PLAN} keeps it in quarantine`,
    ])
    const asked = given('Quarantine')
    asked.plan('p', { concurrency: 4, drain: {} }, { annotations: { 'drover.io/retry': '1' } })
    asked.take('b')
    expect(asked.said).toEqual([])
  })

  test('quarantined for a new hash: a controller that leads, too, and knows only the old one ends that and takes the node', () => {
    for (const [severalLead, by, ago, broken] of [
      [true, 'drover-2', 0, 0],
      [true, 'drover-2', 2 * MINUTE, 2],
      [true, 'drover-1', 0, 2],
      [false, 'drover-2', 0, 2],
    ] as const) {
      const drain = { timeout: '2m', onTimeout: 'Quarantine' }
      const s = begun((mirror) => policyGivenBack(mirror, { ...truth, severalLead }), { drain })
      s.wait(10 * MINUTE)
      s.plan('p', { concurrency: 4, drain: {} }, { generation: 2 })
      s.take('b')
      s.cordon('b')
      s.wait(2 * MINUTE)
      s.giveBack('b', 'Quarantine', true)
      s.wait(ago)
      s.patchNode('b', { unschedulable: false, record: {} }, by)
      s.take('b')
      expect([severalLead, by, ago, s.said.length]).toEqual([severalLead, by, ago, broken])
    }
  })

  test('quarantined: when a person has uncordoned the node, another Plan may cordon and uncordon it', () => {
    const s = given('Quarantine')
    s.patchNode('b', { unschedulable: false }, 'person')
    s.patchNode('b', { unschedulable: true })
    s.patchNode('b', { unschedulable: false })
    expect(s.said).toEqual([])
    s.take('b')
    expect(s.said).toEqual([`b is taken for ${PLAN}: Plan ${PLAN} keeps it in quarantine`])
  })

  test('quarantined: a node may be uncordoned when the channel has moved, also if a controller hears of that minutes later', () => {
    const channel = 'https://example.org/stable'
    for (const [movedAt, source, broken] of [
      [MINUTE, { channel }, 1],
      [9 * MINUTE, { channel }, 0],
      [9 * MINUTE, {}, 1],
      [60 * MINUTE, { channel }, 0],
    ] as const) {
      const s = given('Quarantine', { after: 12 * MINUTE })
      s.plan('p', { concurrency: 4, drain: {}, ...source })
      s.see({ kind: 'outside', mono: movedAt, what: 'moveChannel {}' })
      s.patchNode('b', { unschedulable: false })
      expect([movedAt, source, s.said.length]).toEqual([movedAt, source, broken])
    }
  })

  test('quarantined: a node may be uncordoned when a rollback is requested', () => {
    const s = given('Quarantine', { after: 12 * MINUTE })
    const spec = { concurrency: 4, drain: {}, channel: 'https://example.org/stable' }
    s.plan('p', spec, { annotations: { 'drover.io/rollback': 'v1.33.4+k3s1>v1.33.3+k3s1' } })
    s.patchNode('b', { unschedulable: false })
    expect(s.said).toEqual([])
  })

  test('quarantined: a node may be uncordoned while a release waits to become the version', () => {
    const s = given('Quarantine')
    s.plan('p', { channel: 'https://example.org/stable' }, { upcoming: [{ version: 'v1.33.5' }] })
    s.patchNode('b', { unschedulable: false })
    expect(s.said).toEqual([])
  })

  test('quarantined: another Plan may take the node when the channel has moved, before the status says so', () => {
    for (const [movedAt, broken] of [
      [9 * MINUTE, 0],
      [MINUTE, 2],
    ] as const) {
      const s = begun(make, {
        planNames: ['p', 'q'],
        drain: { timeout: '2m', onTimeout: 'Quarantine' },
      })
      s.plan('p', { concurrency: 4, drain: {}, channel: 'https://example.org/stable' })
      s.plan('q')
      s.take('b')
      s.cordon('b')
      s.wait(12 * MINUTE)
      s.giveBack('b', 'Quarantine', true)
      s.see({ kind: 'outside', mono: movedAt, what: 'moveChannel {}' })
      s.patchNode('b', { unschedulable: false, record: {} })
      s.claim('q', ['b'])
      s.patchNode('b', { record: working('q') })
      expect([movedAt, s.said.length]).toEqual([movedAt, broken])
    }
  })

  test('quarantined: an operator who asked during the drain has asked for another try', () => {
    const s = begun(make, { drain: { timeout: '2m', onTimeout: 'Quarantine' } })
    const ask = (value: string) =>
      s.plan('p', { concurrency: 4, drain: {} }, { annotations: { 'drover.io/retry': value } })
    ask('before')
    s.take('b')
    s.cordon('b')
    s.wait(2 * MINUTE)
    s.giveBack('b', 'Quarantine', true)
    s.take('b')
    expect(s.said).toEqual([`b is taken for ${PLAN}: Plan ${PLAN} keeps it in quarantine`])
    ask('during')
    s.wait(2 * MINUTE)
    s.giveBack('b', 'Quarantine', true)
    s.take('b')
    expect(s.said).toHaveLength(1)
  })

  test('an operator who asked between the claim and the record may have asked for another try', () => {
    for (const how of ['Release', 'Quarantine'])
      for (const isBefore of [false, true]) {
        const s = begun(make, { drain: { timeout: '2m', onTimeout: how } })
        const ask = () =>
          s.plan('p', { concurrency: 4, drain: {} }, { annotations: { 'drover.io/retry': '1' } })
        if (isBefore) ask()
        s.claim('p', ['b'])
        if (!isBefore) ask()
        s.cordon('b')
        s.wait(2 * MINUTE)
        s.giveBack('b', how, how === 'Quarantine')
        s.take('b')
        expect([how, isBefore, s.said.length]).toEqual([how, isBefore, isBefore ? 1 : 0])
      }
  })

  test('with more of them than allowed no other node is taken', () => {
    const s = given('Release')
    s.wait(4 * MINUTE)
    s.take('c')
    expect(s.said).toEqual([`c is taken for ${PLAN}: 1 nodes could not be drained, 0 allowed`])
  })

  test('a share of the nodes is one of those that the controller knows', () => {
    for (const [ago, broken] of [
      [0, 0],
      [4 * MINUTE, 1],
    ] as const) {
      const s = begun(make, {
        drain: { timeout: '2m', onTimeout: 'Release', maxBlockedNodes: '50%' },
      })
      s.node('d')
      s.node('e')
      for (const name of ['b', 'c']) {
        s.take(name)
        s.cordon(name)
        s.wait(2 * MINUTE)
        s.giveBack(name, 'Release', false)
      }
      s.wait(4 * MINUTE)
      s.write({
        user: 'admin',
        verb: 'delete',
        resource: 'nodes',
        name: 'a',
        before: s.mirror.nodes.get('a'),
      })
      s.write({
        user: 'admin',
        verb: 'delete',
        resource: 'nodes',
        name: 'e',
        before: s.mirror.nodes.get('e'),
      })
      s.wait(ago)
      s.take('d')
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })

  test('a released node that was tried again counts anew when it is given back for another reason', () => {
    for (const [minutes, broken] of [
      [0, 0],
      [4, 1],
    ] as const) {
      const s = given('Release')
      const blocked = { [PLAN]: { hash: HASH, how: 'Release', attempts: 1 } }
      s.wait(4 * MINUTE)
      s.patchNode('b', { record: { ...s.record('b'), blocked } })
      s.claim('p', ['b', 'c'])
      s.patchNode('b', { record: { nodeUID: 'uid-b', blocked } })
      s.wait(minutes * MINUTE)
      s.patchNode('c', { record: s.record('c') })
      expect([minutes, s.said.length]).toEqual([minutes, broken])
    }
  })

  test('released agents wait for servers that are older, so those do not wait for them', () => {
    for (const [how, broken] of [
      ['Release', 0],
      ['Quarantine', 1],
    ] as const) {
      const s = given(how)
      s.wait(4 * MINUTE)
      s.take('a')
      expect([how, s.said.length]).toEqual([how, broken])
    }
  })

  test('a node that was tried again and failed counts among the failures', () => {
    const s = given('Release')
    const blocked = { [PLAN]: { hash: HASH, how: 'Release', attempts: 1 } }
    s.wait(4 * MINUTE)
    s.patchNode('b', { unschedulable: true, record: { ...s.record('b'), blocked } })
    s.patchNode('b', {
      record: { nodeUID: 'uid-b', past: { [PLAN]: { hash: HASH, result: 'Failed' } } },
    })
    s.wait(4 * MINUTE)
    s.take('c')
    expect(s.said).toEqual([])
  })

  test('a node that the Plan did not select for a while begins anew', () => {
    const s = given('Quarantine')
    const label = (value: string) =>
      s.patchNode('b', { labels: { 'plan.upgrade.cattle.io/p': value } }, 'person')
    label('disabled')
    s.patchNode('b', { unschedulable: false, record: {} })
    label('')
    s.take('b')
    expect(s.said).toEqual([])
  })

  test('an abort ends all that, also when it is taken back', () => {
    const s = given('Release')
    const abort = (annotations: Record<string, string>) =>
      s.plan('p', { concurrency: 4, drain: {} }, { annotations })
    abort({ 'drover.io/abort': HASH.slice(0, 8) })
    abort({})
    s.wait(4 * MINUTE)
    s.take('a')
    expect(s.said).toEqual([])
  })

  test('an abort also ends a quarantine that began before the controller heard of it', () => {
    for (const [ago, broken] of [
      [MINUTE, 0],
      [4 * MINUTE, 1],
    ] as const) {
      const s = begun(make, { drain: { timeout: '2m', onTimeout: 'Quarantine' } })
      s.take('b')
      s.cordon('b')
      s.wait(2 * MINUTE)
      s.plan(
        'p',
        { concurrency: 4, drain: {} },
        { annotations: { 'drover.io/abort': HASH.slice(0, 8) } },
      )
      s.wait(ago)
      // Its write of the Plan's status fails until then.
      const blocked = { [PLAN]: { hash: HASH, how: 'Quarantine', attempts: 1 } }
      s.patchNode('b', { record: { nodeUID: 'uid-b', cordon: { plan: PLAN }, blocked } })
      s.patchNode('b', { unschedulable: false, record: {} })
      expect([ago, s.said.length]).toEqual([ago, broken])
    }
  })
})

describe('gates', () => {
  test('one that was met at the claim is not asked again, even if another controller has withdrawn the slot before the record was written', () => {
    for (const [first, broken] of [
      ['claim', 0],
      ['red', 1],
    ] as const) {
      const object = { namespace: 'ops', name: 'health', expect: [{ values: ['green'] }] }
      const s = begun((mirror) => policyGates(mirror), {
        gates: [{ name: 'health', at: ['NodeStart'], object }],
      })
      s.state('green')
      s.wait(MINUTE)
      if (first === 'red') s.state('red')
      if (first === 'red') s.wait(MINUTE)
      s.claim('p', ['b'])
      s.state('red')
      s.claim('p', [], 'drover-2')
      s.wait(MINUTE)
      s.patchNode('b', { record: s.record('b') })
      expect([first, s.said.length]).toEqual([first, broken])
    }
  })

  const gate = (at: string, more: object = {}) => ({
    gates: [
      {
        name: 'health',
        at: [at],
        object: { namespace: 'ops', name: 'health', expect: [{ values: ['green'] }] },
        ...more,
      },
    ],
    ...(at === 'WaveEnd' ? { waves: [{ name: 'canary', size: 1 }] } : {}),
  })
  const looking = (at: string, more?: object) => {
    const s = begun((mirror) => policyGates(mirror), gate(at, more))
    s.state('green')
    return s
  }

  test.each(['PlanStart', 'NodeStart'])(
    '%s: nobody is taken once it must be known that the object is red',
    (at) => {
      const s = looking(at)
      s.wait(5 * MINUTE)
      s.state('red')
      s.wait(30_000)
      s.take('a')
      expect(s.said).toEqual([])
      const late = looking(at)
      late.state('red')
      late.wait(MINUTE)
      late.take('a')
      expect(late.said).toEqual([`a is taken for ${PLAN}: gate health has not been met for 60 s`])
    },
  )

  test('PlanStart: a node that keeps its slot may be the first of the next hash, and was claimed when nobody asked the gate', () => {
    const failure = { past: { [PLAN]: { hash: HASH, result: 'Failed' } } }
    for (const [state, left, broken] of [
      ['green', failure, 0],
      ['red', failure, 1],
      // Given back when the Plan was edited, and claimed again before anybody else.
      ['green', {}, 0],
      ['red', {}, 1],
    ] as const) {
      const s = looking('PlanStart')
      s.take('b')
      s.end('b')
      s.state('red')
      s.wait(2 * MINUTE)
      s.claim('p', ['a'])
      s.patchNode('a', { record: s.record('a') })
      s.patchNode('a', { record: { nodeUID: 'uid-a', ...left } })
      s.state(state)
      s.plan('p', { concurrency: 4, drain: {} }, { hash: 'h2' })
      s.wait(5 * MINUTE)
      s.claim('p', ['a'])
      s.patchNode('a', { record: { ...s.record('a', { hash: 'h2' }), ...left } })
      expect([state, left, s.said.length]).toEqual([state, left, broken])
    }
  })

  test('PlanStart: a Plan at which SUC was at work has begun', () => {
    for (const [user, broken] of [
      ['suc', 0],
      ['drover-1', 1],
    ] as const) {
      const s = looking('PlanStart')
      s.state('red')
      s.wait(5 * MINUTE)
      s.claim('p', ['a'], user)
      s.wait(1000)
      s.claim('p', ['a'])
      s.patchNode('a', { record: s.record('a') })
      expect([user, s.said.length]).toEqual([user, broken])
    }
  })

  test('PlanStart: a node that was claimed after another one is not the first, even if that slot has been withdrawn since', () => {
    for (const [slots, hash, broken] of [
      [['b'], HASH, 0],
      [[], HASH, 1],
      [['b'], 'h2', 1],
    ] as const) {
      const s = looking('PlanStart')
      s.claim('p', slots)
      s.state('red')
      s.wait(2 * MINUTE)
      s.claim('p', [...slots, 'c'])
      s.claim('p', ['c'], 'drover-2')
      if (hash !== HASH) s.plan('p', { concurrency: 4, drain: {} }, { hash })
      if (hash !== HASH) s.claim('p', ['c'])
      s.patchNode('c', { record: s.record('c', { hash }) })
      expect([slots, hash, s.said.length]).toEqual([slots, hash, broken])
    }
  })

  test('PlanStart: the only node that was done may have gone a moment before the first one is taken', () => {
    for (const [ms, broken] of [
      [0, 0],
      [4 * MINUTE, 1],
    ] as const) {
      const s = looking('PlanStart')
      s.patchNode('b', { labels: { 'plan.upgrade.cattle.io/p': HASH } })
      s.state('red')
      s.wait(4 * MINUTE)
      s.write({
        user: 'person',
        verb: 'delete',
        resource: 'nodes',
        name: 'b',
        before: s.mirror.nodes.get('b'),
      })
      s.wait(ms)
      s.take('a')
      expect([ms, s.said.length]).toEqual([ms, broken])
    }
  })

  test('PlanStart: a node that takes the place of one that is given back is not the first', () => {
    for (const [slots, broken] of [
      [['b'], 0],
      [[], 1],
    ] as const) {
      const s = looking('PlanStart')
      s.claim('p', slots)
      s.state('red')
      s.wait(2 * MINUTE)
      s.claim('p', ['c'])
      s.patchNode('c', { record: s.record('c') })
      expect([slots, s.said.length]).toEqual([slots, broken])
    }
  })

  test('stableFor counts from when it is green again, and Continue passes over', () => {
    const s = looking('NodeStart', { stableFor: '1m' })
    s.state('red')
    s.wait(2 * MINUTE)
    s.state('green')
    s.wait(30_000)
    s.take('a')
    expect(s.said).toEqual([`a is taken for ${PLAN}: gate health has been met for less than 1m`])
    const passed = looking('NodeStart', { timeout: '3m', onTimeout: 'Continue' })
    passed.state('red')
    passed.wait(4 * MINUTE)
    passed.take('a')
    expect(passed.said).toEqual([])
  })

  test('a gate that was met only between two looks of the controller goes on to its timeout', () => {
    for (const [greenMs, broken] of [
      [10_000, 0],
      [2 * MINUTE, 1],
    ] as const) {
      const s = looking('NodeStart', { timeout: '3m', onTimeout: 'Continue' })
      s.state('red')
      s.wait(2 * MINUTE)
      s.state('green')
      s.wait(greenMs)
      s.state('red')
      s.wait(2 * MINUTE)
      s.take('a')
      expect([greenMs, s.said.length]).toEqual([greenMs, broken])
    }
  })

  test('a gate that was met before the controller looked, but not for long since, goes on to its timeout', () => {
    for (const [timeout, broken] of [
      ['5m', 0],
      ['9m', 1],
    ] as const) {
      const s = looking('NodeStart', { stableFor: '1m', timeout, onTimeout: 'Continue' })
      s.wait(7 * MINUTE)
      s.state('red')
      s.wait(3 * MINUTE)
      s.take('a')
      expect([timeout, s.said.length]).toEqual([timeout, broken])
    }
  })

  test('a gate that was met, but whose object could not always be read, goes on to its timeout before stableFor is over', () => {
    for (const [greenMs, broken] of [
      [2 * MINUTE, 0],
      [5 * MINUTE, 1],
    ] as const) {
      const s = looking('NodeStart', { stableFor: '1m', timeout: '6m', onTimeout: 'Continue' })
      s.state('red')
      s.wait(3 * MINUTE)
      s.state('green')
      s.wait(greenMs)
      s.state('red')
      s.wait(MINUTE)
      s.take('a')
      expect([greenMs, s.said.length]).toEqual([greenMs, broken])
    }
  })

  test('NodeEnd: a proven node waits', () => {
    const s = looking('NodeEnd')
    s.state('red')
    s.take('a')
    s.run('a')
    s.wait(2 * MINUTE)
    s.end('a')
    expect(s.said).toEqual([`a is ended for ${PLAN}: gate health has not been met for 120 s`])
  })

  test('WaveEnd: whoever comes after the wave waits until it was met once', () => {
    const wave = {
      'drover.io/rollout': JSON.stringify({
        waves: { hash: HASH, of: [{ name: 'canary', members: ['a'], doneAt: 't' }] },
      }),
    }
    for (const [green, broken] of [
      [false, 1],
      [true, 0],
    ] as const) {
      const s = looking('WaveEnd')
      s.state('red')
      s.wait(2 * MINUTE)
      s.annotate('p', wave)
      if (green) s.state('green')
      if (green) s.state('red')
      s.wait(MINUTE)
      s.take('b')
      expect(s.said).toHaveLength(broken)
    }
  })

  test('WaveEnd: a server that was taken before the wave was done does not wait for its gate', () => {
    const wave = (more: object) => ({
      'drover.io/rollout': JSON.stringify({
        waves: { hash: HASH, of: [{ name: 'canary', members: ['b'], ...more }] },
      }),
    })
    for (const [first, broken] of [
      ['claim', 0],
      ['wave', 1],
    ] as const) {
      const s = looking('WaveEnd')
      s.state('red')
      s.annotate('p', wave({}))
      s.wait(2 * MINUTE)
      if (first === 'wave') s.annotate('p', wave({ doneAt: 't' }))
      s.claim('p', ['a'])
      s.annotate('p', wave({ doneAt: 't' }))
      s.patchNode('a', { record: s.record('a') })
      expect([first, s.said.length]).toEqual([first, broken])
    }
  })
})

test('hooks: nothing is done to a node before just this attempt is acknowledged, nor is it ended', () => {
  const s = begun((mirror) => policyHooks(mirror), {
    hooks: {
      before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }],
      after: [{ name: 'smoke', ackAnnotation: 'x/passed' }],
    },
  })
  s.take('a')
  s.patchNode('a', { annotations: { 'x/ready': 'before/h1/2/20260101T000000Z' } }, 'person')
  s.cordon('a')
  expect(s.said).toEqual([
    'a: cordon, and hook cmdb has not acknowledged before/h1/1/20260101T000000Z',
  ])
  s.patchNode('a', { annotations: { 'x/ready': 'before/h1/1/20260101T000000Z' } }, 'person')
  s.run('a')
  expect(s.said).toHaveLength(1)
  s.end('a')
  expect(s.said.slice(1)).toEqual([
    'a is ended, and hook smoke has not acknowledged after/h1/1/20260101T000000Z',
  ])
})

test('hooks: a late answer to an earlier attempt does not take back the one to this attempt', () => {
  const s = begun((mirror) => policyHooks(mirror), {
    hooks: { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] },
  })
  s.take('a')
  s.patchNode('a', { annotations: { 'x/ready': 'before/h1/1/20260101T000000Z' } }, 'person')
  s.patchNode('a', { annotations: { 'x/ready': 'before/h1/1/20251231T235900Z' } }, 'person')
  s.cordon('a')
  expect(s.said).toEqual([])
})

test('hooks: while several controllers lead, one evicts pods for an attempt that was allowed, and of whose end it has not heard', () => {
  for (const [severalLead, first, by, broken] of [
    [true, 'before/h1/1/20260101T000000Z', 'drover-2', 0],
    [true, undefined, 'drover-2', 1],
    [true, 'before/h1/1/20260101T000000Z', 'drover-1', 1],
    [false, 'before/h1/1/20260101T000000Z', 'drover-2', 1],
  ] as const) {
    const hooks = { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] }
    const s = begun((mirror) => policyHooks(mirror, undefined, { ...truth, severalLead }), {
      hooks,
    })
    s.pod('web', { node: 'b' })
    s.take('b')
    if (first !== undefined) s.patchNode('b', { annotations: { 'x/ready': first } }, 'person')
    s.patchNode('b', { record: {} }, by)
    s.patchNode('b', { record: s.record('b', { claimedAt: '2026-01-01T00:11:00Z' }) }, by)
    s.evict('web')
    expect([severalLead, first, by, s.said.length]).toEqual([severalLead, first, by, broken])
  }
})

test('hooks: one that was renamed after the old one had agreed is not asked for this attempt, but for its end', () => {
  const asking = (when: string, ackAnnotation: string) => ({
    planNames: ['p'],
    hooks: { [when]: [{ name: 'cmdb', ackAnnotation }] },
  })
  for (const [when, isAgreed, broken] of [
    ['before', true, 0],
    ['before', false, 1],
    ['after', true, 1],
  ] as const) {
    const s = begun((mirror) => policyHooks(mirror), asking(when, 'x/ready'))
    s.take('a')
    if (when === 'after') s.run('a')
    if (isAgreed)
      s.patchNode('a', { annotations: { 'x/ready': `${when}/h1/1/20260101T000000Z` } }, 'person')
    if (when === 'before') s.patchNode('a', { record: s.record('a', { hookedAt: 't' }) })
    s.policy('careful', asking(when, 'y/ready'))
    s.wait(4 * MINUTE)
    if (when === 'before') s.patchNode('a', { unschedulable: true })
    else s.end('a')
    expect([when, isAgreed, s.said.length]).toEqual([when, isAgreed, broken])
  }
})

test('hooks: nobody is asked again when the Job was deleted under way', () => {
  for (const deletions of [undefined, 1]) {
    const s = begun((mirror) => policyHooks(mirror), {
      hooks: { before: [{ name: 'cmdb', ackAnnotation: 'x/ready' }] },
    })
    s.take('a')
    s.patchNode('a', {
      record: s.record('a', {
        startedAt: 't',
        attempt: 2,
        ...(deletions === undefined ? {} : { deletions }),
      }),
    })
    expect([deletions, s.said.length > 0]).toEqual([deletions, deletions === undefined])
  }
})

test('kured: nobody is taken while it holds its lock, which is never taken from it, and ours is given back', () => {
  const s = begun((mirror) => policyKured(mirror), { coordinate: { kured: true } })
  s.lock('b')
  s.wait(MINUTE)
  s.take('a')
  s.lock('drover/x', 'drover-1')
  expect(s.said).toEqual([
    `a: work for ${PLAN} while kured holds its lock for b`,
    "kured's lock is taken from it, though it held it for b",
  ])
  s.end('a')
  s.claim('p', [])
  s.see({ kind: 'end', mono: 1e6, stillWriting: false })
  expect(s.said.slice(2)).toEqual(["kured's lock is still held though nothing is worked on"])
})

test('kured: a Plan that was edited to cordon its nodes asks for no lock until the controller hears of it', () => {
  for (const [ago, isKnown] of [
    [MINUTE, false],
    [200_000, true],
  ] as const) {
    const s = begun((mirror) => policyKured(mirror), {
      planNames: ['script'],
      coordinate: { kured: true },
    })
    const script = { upgrade: { image: 'registry/script' } }
    s.plan('script', { ...script, cordon: false })
    s.lock('c')
    s.claim('script', ['b'])
    s.wait(200_000)
    s.plan('script', { ...script, cordon: true }, { generation: 2 })
    s.wait(ago)
    s.patchNode('b', { record: working('script', { startedAt: 't' }) })
    expect([ago, s.said.length > 0]).toEqual([ago, isKnown])
  }
})

test('kured: a node that is in flight when its Job is deleted is not taken anew', () => {
  const s = begun((mirror) => policyKured(mirror), { coordinate: { kured: true } })
  s.take('a')
  s.run('a')
  s.lock('b')
  s.wait(MINUTE)
  s.patchNode('a', { record: s.record('a', { attempt: 2, deletions: 1, claimedAt: 'later' }) })
  expect(s.said).toEqual([])
  s.patchNode('a', {
    record: s.record('a', { attempt: 2, deletions: 1, claimedAt: 'later', startedAt: 't' }),
  })
  expect(s.said).toEqual([`a: begin for ${PLAN} while kured holds its lock for b`])
})

test('etcd snapshots: no server is taken without one that is young and could be restored', () => {
  const made = (readyToUse: boolean, age: number, name = 'a') => {
    const s = begun((mirror) => policySnapshots(mirror, truth), {
      etcdSnapshot: { policy: 'Require', maxAge: '1h' },
    })
    s.foreign('etcdsnapshotfiles', 'one', {
      status: {
        readyToUse,
        size: '1',
        creationTime: new Date(Date.parse(CLAIMED) - age).toISOString(),
      },
    })
    s.take(name)
    return s.said
  }
  expect(made(true, 30 * MINUTE)).toEqual([])
  expect(made(false, 0, 'b')).toEqual([])
  const none = [`a is taken for ${PLAN}: no etcd snapshot is younger than 1h`]
  expect([made(true, 90 * MINUTE), made(false, 0)]).toEqual([none, none])
})

test('a Plan that was edited to cordon its nodes after the claim needed no snapshot, and could take a node that is in quarantine', () => {
  const blocked = { [PLAN]: { hash: HASH, how: 'Quarantine', attempts: 1 } }
  for (const [make, spec] of [
    [(mirror: Mirror) => policySnapshots(mirror, truth), { etcdSnapshot: { policy: 'Require' } }],
    [
      (mirror: Mirror) => policyGivenBack(mirror, truth),
      { drain: { timeout: '2m', onTimeout: 'Quarantine' } },
    ],
  ] as const)
    for (const isBefore of [false, true]) {
      const s = begun(make, { planNames: ['p', 'script'], ...spec })
      s.take('a')
      s.cordon('a')
      s.wait(3 * MINUTE)
      s.patchNode('a', { record: { nodeUID: 'uid-a', cordon: { plan: PLAN }, blocked } })
      const before = s.said.length
      const script = { upgrade: { image: 'registry/script' } }
      s.plan('script', { ...script, cordon: false })
      const edit = () => s.plan('script', { ...script, cordon: true }, { generation: 2 })
      if (isBefore) edit()
      s.claim('script', ['a'])
      if (!isBefore) edit()
      s.patchNode('a', { record: { ...working('script'), blocked } })
      expect([spec, isBefore, s.said.length - before]).toEqual([spec, isBefore, isBefore ? 1 : 0])
    }
})
