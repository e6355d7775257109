import { describe, expect, test } from '@jest/globals'
import { NOTIFY_EVENTS } from '../../../../src/api/policy/notify.ts'
import type { PolicyView } from '../../../../src/api/policy/policy.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type {
  ClusterState,
  Moment,
  NodeView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import {
  actions,
  aFailed,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'

const PLAN = 'system-upgrade/p'
const HASH = hashOf(aPlan('p'))
const SHORT = HASH.slice(0, 8)
const WEBHOOK = { url: 'https://hooks.example.com/x' }
const done = (name: string): NodeView =>
  aNode(name, { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': HASH } })

const failed = (name: string, more: Parameters<typeof aFailed>[2] = {}): NodeView =>
  aFailed(aPlan('p'), name, {
    message: 'Job failed on node <a> & more',
    at: '2026-03-02T11:00:00Z',
    ...more,
  })
const working = (name: string): NodeView =>
  aNode(name, { unschedulable: true, record: aRecord(name, { work: aWork(aPlan('p')) }) })

interface Given {
  readonly nodes: readonly NodeView[]
  readonly notify?: readonly object[]
  /** Undefined if the rollout is not tracked yet. */
  readonly told?: PlanState['told']
  readonly notified?: readonly string[]
  readonly spec?: object
  readonly applying?: readonly string[]
  readonly waves?: PlanState['waves']
  readonly health?: Pick<PlanState, 'health' | 'qualified'>
  readonly annotations?: Record<string, string>
  readonly since?: ReadonlyMap<string, Moment>
}

const FOLLOWED = { hash: HASH, keys: [], stalls: 0 }

function world({
  nodes,
  notify = [WEBHOOK],
  told,
  notified = [],
  spec = {},
  applying = [],
  waves,
  health,
  annotations = {},
  since,
}: Given): ClusterState {
  const policy = aPolicy({ planNames: ['p'], notify, ...spec }, 'careful')
  if (policy.is === 'Failed') throw new Error(policy.error)
  const planState: PlanState = {
    v: 1,
    adopt: [],
    policy: { name: 'careful', uid: 'uid-careful', hash: HASH },
    ...(told && { told }),
    ...(waves && { waves }),
    ...health,
  }
  return aWorld({
    plans: [
      {
        ...aPlan('p', {}, { status: { applying: [...applying] }, annotations }),
        state: { is: 'Ok', value: planState },
      },
    ],
    policies: [policy],
    nodes: [...nodes],
    observed: { notified: new Set(notified) },
    ...(since === undefined ? {} : { timers: since }),
  })
}

/** Decides twice, `ms` apart, so that conditions that must last for some time have lasted. */
function later(given: Given, ms: number): Decision {
  const first = world(given)
  const since = new Map([...decide(first).timers].map((fact) => [fact, first.now]))
  return decide({
    ...world(given),
    timers: since,
    now: { wall: NOW.wall + ms, mono: NOW.mono + ms },
  })
}

const seen = new Set<string>()
const messages = (decision: Decision) =>
  decision.notifications.map(({ message }) => {
    seen.add(message.event)
    return message
  })
const events = (decision: Decision) => messages(decision).map(({ event }) => event)
const storedState = (decision: Decision) =>
  actions(decision, 'annotatePlan').map(({ state: planState }) => planState.told)

test("the cluster's health is announced with an ID for each occurrence", () => {
  const [version, at] = ['v1.33.4-rke2r1', NOW.wall]
  const health = { target: version, activeAt: at, since: at, degradedAt: 7, retrySeen: '' }
  const sent = (state: NonNullable<Given['health']>) =>
    messages(decide(world({ nodes: [done('a')], health: state }))).map(({ id, release }) => [
      id,
      release,
    ])
  expect(sent({ health: { ...health, state: 'Degraded', message: 'dns is down' } })).toEqual([
    ['uid-p/plan/ClusterDegraded/7', NEW],
  ])
  const qualified = [{ version, healthySince: 8, qualifiedAt: 9 }]
  expect(sent({ health: { ...health, state: 'Healthy' }, qualified })).toEqual([
    ['uid-p/plan/ClusterRecovered/7', NEW],
    [`uid-p/plan/ReleaseQualified/${version}/9`, NEW],
  ])
})

describe('a rollout is tracked', () => {
  test('as soon as there is work, and this is recorded before the first message', () => {
    const decision = decide(world({ nodes: [working('a'), aNode('b')], applying: ['a'] }))
    expect(storedState(decision)).toEqual([FOLLOWED])
    expect(decision.notifications).toEqual([])
  })

  test('but not if the Plan is found complete, selects no node, or has no webhook', () => {
    for (const given of [
      { nodes: [done('a'), done('b')] },
      { nodes: [] },
      { nodes: [working('a')], applying: ['a'], notify: [] },
    ] satisfies Given[]) {
      const decision = decide(world(given))
      expect(storedState(decision)).toEqual([])
      expect(decision.notifications).toEqual([])
    }
  })

  test('from the beginning for another hash', () => {
    const told = {
      hash: 'old',
      keys: ['RolloutStarted', 'RolloutComplete'],
      stalls: 3,
      stall: 'Paused',
    }
    expect(storedState(decide(world({ nodes: [working('a')], applying: ['a'], told })))).toEqual([
      FOLLOWED,
    ])
  })

  test('and an unreadable state holds the Plan and sends no message', () => {
    const given = world({ nodes: [working('a')], applying: ['a'] })
    const [view] = given.plans
    const decision = decide({
      ...given,
      plans: [{ ...view, state: { is: 'Failed', error: 'not JSON' } } as never],
    })
    expect(decision.notifications).toEqual([])
    expect(decision.reports.get(PLAN)?.blockers.map(({ reason }) => reason)).toEqual([
      'MemoryUnreadable',
    ])
  })
})

describe('a message is sent', () => {
  test('for the start, with all its fields', () => {
    const [notice, ...more] = decide(
      world({ nodes: [working('a'), done('b'), aNode('c')], applying: ['a'], told: FOLLOWED }),
    ).notifications
    expect(more).toEqual([])
    expect(notice).toEqual({
      message: {
        id: `uid-p/${SHORT}/RolloutStarted`,
        event: 'RolloutStarted',
        cluster: '',
        text: `Plan ${PLAN}: rollout of v1.33.4-rke2r1 started, 1 of 3 nodes upgraded`,
        at: '2026-03-02T12:00:00Z',
        plan: { namespace: 'system-upgrade', name: 'p', uid: 'uid-p' },
        policy: 'careful',
        version: 'v1.33.4-rke2r1',
        hash: HASH,
        nodes: { selected: 3, done: 1, inFlight: 1, failed: 0, held: expect.any(Number) },
      },
      summary: { lines: [notice?.message.text] },
      policy: { namespace: 'system-upgrade', name: 'careful', uid: 'uid-careful' },
      to: [
        {
          is: 'url',
          url: 'https://hooks.example.com/x',
          format: 'Generic',
          field: 'spec.notify[0]',
        },
      ],
    })
  })

  test('for each failed attempt, with a text in which markup is escaped', () => {
    const decision = decide(
      world({
        nodes: [failed('a')],
        applying: ['a'],
        told: { ...FOLLOWED, keys: ['RolloutStarted'] },
      }),
    )
    expect(messages(decision)).toMatchObject([
      {
        id: `uid-p/${SHORT}/NodeFailed/a/2026-03-02T11:00:00Z`,
        text: `The upgrade of a failed, and the node runs ${OLD}: Job failed on node &lt;a&gt; &amp; more
Plan ${PLAN}: attempt 1 ended with JobFailed, 0 of 1 nodes upgraded
Fix the node, then retry: \`kubectl drover retry p\``,
        node: 'a',
        reason: 'JobFailed',
        message: 'Job failed on node <a> & more',
        advice: {
          text: 'The upgrade of a failed',
          run: ['Fix the node, then retry', 'kubectl drover retry p'],
        },
      },
    ])
  })

  test('for a failure that is tried again, with the time and without a command', () => {
    const spec = { failure: { retries: 1, backoff: { base: '2h' } } }
    const decision = decide(
      world({
        nodes: [failed('a')],
        applying: ['a'],
        told: { ...FOLLOWED, keys: ['RolloutStarted'] },
        spec,
      }),
    )
    const text = 'The upgrade of a failed; waiting until 2026-03-02T13:00:00Z to retry'
    expect(messages(decision).map(({ advice }) => advice)).toEqual([{ text }])
  })

  test('with its command in full, however long the message and the names are', () => {
    const node = 'n'.repeat(253)
    const message = 'x'.repeat(5_000)
    const decision = decide(
      world({
        nodes: [failed(node, { message })],
        applying: [node],
        told: { ...FOLLOWED, keys: ['RolloutStarted'] },
      }),
    )
    const [{ text, message: sent } = { text: '' }] = messages(decision)
    const [first, second, third] = text.split('\n')
    expect([first, second, third]).toEqual([
      expect.stringContaining(`The upgrade of ${node} failed, and the node runs ${OLD}: x`),
      `Plan ${PLAN}: attempt 1 ended with JobFailed, 0 of 1 nodes upgraded`,
      'Fix the node, then retry: `kubectl drover retry p`',
    ])
    expect(sent).toHaveLength(1_000)
  })

  test('for no failure at another hash, and for at most 100 failures', () => {
    const nodes = Array.from({ length: 120 }, (_, index) => failed(`n${index}`))
    const old = failed('old', { hash: 'other' })
    const decision = decide(
      world({ nodes: [old, ...nodes], told: { ...FOLLOWED, keys: ['RolloutStarted'] } }),
    )
    const failures = messages(decision).filter(({ event }) => event === 'NodeFailed')
    expect(failures).toHaveLength(100)
    expect(failures.some(({ node }) => node === 'old')).toBe(false)
  })

  test('for the end, after that for the start if it is still missing', () => {
    const decision = decide(world({ nodes: [done('a'), done('b')], told: FOLLOWED }))
    expect(events(decision)).toEqual(['RolloutStarted', 'RolloutComplete'])
    expect(messages(decision)[1]).toMatchObject({
      text: `Plan ${PLAN}: rollout of v1.33.4-rke2r1 is complete, 2 of 2 nodes upgraded`,
    })
  })

  test("with the cluster's name and totals, if the Plan has only some of its nodes", () => {
    const other = aServer('s', { labels: { 'plan.upgrade.cattle.io/p': 'disabled' } })
    expect(messages(decide(world({ nodes: [done('a'), other], told: FOLLOWED })))[1]).toMatchObject(
      {
        text: `[cluster of s] Plan ${PLAN}: rollout of v1.33.4-rke2r1 is complete, 1 of 1 nodes upgraded (whole cluster: 1 of 2 on v1.33.4-rke2r1)`,
        nodes: { selected: 1, done: 1 },
      },
    )
  })

  test.each([1, 5])('with the cause of a failure once, under maxFailures %i', (maxFailures) => {
    const told = { ...FOLLOWED, keys: ['RolloutStarted'] }
    const given = {
      nodes: [failed('a', { message: 'disk full' })],
      applying: ['a'],
      told,
      spec: { failure: { maxFailures } },
    }
    expect(
      messages(later(given, 60_000)).map(({ event, text }) => [
        event,
        text.match(/disk full/g)?.length,
      ]),
    ).toEqual([
      ['NodeFailed', 1],
      ['RolloutStalled', 1],
    ])
  })

  test('for no end at a step on the way to another minor version', () => {
    const goal = 'v1.35.0+rke2r1'
    const spec = { versionPath: { stepThroughMinors: true } }
    const server = aServer('a', {
      kubeletVersion: NEW,
      labels: { 'plan.upgrade.cattle.io/p': HASH },
    })
    const first = world({ nodes: [server], spec })
    const [view] = first.plans
    if (view?.plan === undefined) throw new Error('no Plan')
    const plan = { ...view.plan, spec: { ...view.plan.spec, version: goal } }
    const policy = { name: 'careful', uid: 'uid-careful', hash: HASH }
    const planState = {
      v: 1,
      adopt: [],
      policy,
      step: { version: 'v1.33.4-rke2r1' },
      told: FOLLOWED,
    }
    const decision = decide({
      ...first,
      plans: [{ ...view, plan, state: { is: 'Ok', value: planState } } as never],
    })
    expect(messages(decision).map(({ event, version, text }) => [event, version, text])).toEqual([
      [
        'RolloutStarted',
        'v1.33.4-rke2r1',
        `[cluster of a] Plan ${PLAN}: rollout of v1.33.4-rke2r1 (an intermediate version, target v1.35.0-rke2r1) started, 1 of 1 nodes upgraded`,
      ],
    ])
  })

  test('for each wave that is done, and for one that waits until it is approved', () => {
    const given: Given = {
      nodes: [done('a'), aNode('b')],
      spec: { waves: [{ name: 'canary', size: 1, approval: 'Manual' }] },
      waves: {
        hash: HASH,
        of: [{ name: 'canary', members: ['a'], doneAt: '2026-03-02T11:00:00Z' }],
      },
      told: { ...FOLLOWED, keys: ['RolloutStarted'] },
    }
    const wave = `set annotation drover.io/approve=${SHORT}/canary on the Plan to continue`
    expect(messages(decide(world(given)))).toMatchObject([
      {
        event: 'WaveDone',
        wave: 'canary',
        text: `Plan ${PLAN}: wave "canary" is complete, 1 of 2 nodes upgraded`,
      },
      {
        event: 'ApprovalNeeded',
        wave: 'canary',
        message: expect.stringContaining(wave),
        advice: { run: ['Approve', 'kubectl drover approve p'] },
      },
    ])
    // Waiting for approval is not reported as a stall, too.
    expect(events(later(given, 120_000))).toEqual(['WaveDone', 'ApprovalNeeded'])
    expect(
      events(decide(world({ ...given, annotations: { 'drover.io/approve': `${SHORT}/canary` } }))),
    ).toEqual(['WaveDone'])
  })

  test('for no wave without nodes', () => {
    const waves = {
      hash: HASH,
      of: [{ name: 'nobody', members: [], doneAt: '2026-03-02T11:00:00Z' }],
    }
    const given = {
      nodes: [aNode('a')],
      spec: { waves: [{ name: 'nobody', size: 1 }] },
      waves,
      told: FOLLOWED,
    }
    expect(events(decide(world(given)))).toEqual([])
  })
})

describe('a stall', () => {
  const paused: Given = {
    nodes: [done('a'), aNode('b')],
    spec: { paused: true },
    told: { ...FOLLOWED, keys: ['RolloutStarted'] },
  }

  test('is reported after it has lasted for a minute', () => {
    expect(events(decide(world(paused)))).toEqual([])
    expect(decide(world(paused)).wakeAt).toBeLessThanOrEqual(NOW.mono + 60_000)
    expect(events(later(paused, 59_999))).toEqual([])
    expect(messages(later(paused, 60_000))).toMatchObject([
      {
        id: `uid-p/${SHORT}/RolloutStalled/1`,
        reason: 'Paused',
        text: expect.stringContaining('rollout is stalled with 1 of 2 nodes upgraded: Paused: '),
      },
    ])
  })

  test.each([
    [done('b'), /: PreviousFailure$/m],
    [aNode('b'), /: MaxFailuresExceeded: .*1 node failed/],
  ])("adds the blocker's message unless it repeats the failure (%#)", (other, expected) => {
    const given = { ...paused, nodes: [failed('a'), other], applying: ['a'], spec: {} }
    const stall = messages(later(given, 60_000)).find(({ event }) => event === 'RolloutStalled')
    expect(stall?.text).toMatch(expected)
  })

  test('names the node that has to be helped', () => {
    const nodes = [done('a'), aNode('b', { hold: 'disk' })]
    expect(
      messages(later({ nodes, told: { ...FOLLOWED, keys: ['RolloutStarted'] } }, 60_000)),
    ).toMatchObject([
      {
        reason: 'NodeHeld',
        advice: {
          text: 'Upgrades of b are on hold',
          run: ['Release the node', 'kubectl drover release b'],
        },
      },
    ])
  })

  test('is not reported again while it lasts, and has a new id when it returns', () => {
    const id = `uid-p/${SHORT}/RolloutStalled/1`
    const after = { ...FOLLOWED, keys: ['RolloutStarted'], stalls: 1 }
    expect(storedState(later({ ...paused, notified: [id] }, 60_000))).toEqual([
      { ...after, stall: 'Paused' },
    ])
    expect(events(later({ ...paused, told: { ...after, stall: 'Paused' } }, 60_000))).toEqual([])
    const goesOn = { ...paused, spec: {}, told: { ...after, stall: 'Paused' } }
    expect(storedState(later(goesOn, 59_999))).toEqual([])
    expect(storedState(later(goesOn, 60_000))).toEqual([after])
    expect(messages(later({ ...paused, told: after }, 60_000))).toMatchObject([
      { id: `uid-p/${SHORT}/RolloutStalled/2` },
    ])
  })

  test('is reported again when its reason changes', () => {
    const told = { ...FOLLOWED, keys: ['RolloutStarted'], stalls: 1, stall: 'NodeHeld' }
    expect(messages(later({ ...paused, told }, 60_000))).toMatchObject([
      { id: `uid-p/${SHORT}/RolloutStalled/2`, reason: 'Paused' },
    ])
  })

  test('is not reported again when a rollout that stands still waits for something else that may end by itself', () => {
    const off = { ...paused, spec: {}, nodes: [done('a'), aNode('b', { ready: 'Unknown' })] }
    const told = { ...FOLLOWED, keys: ['RolloutStarted'], stalls: 1 }
    const before = { wall: NOW.wall - 2 * HOUR, mono: NOW.mono - 2 * HOUR }
    const since = new Map([...decide(world(off)).timers].map((fact) => [fact, before]))
    const standing = (stall: Partial<PlanState['told']>) =>
      later({ ...off, since, told: { ...told, ...stall } }, 2 * HOUR)
    expect(messages(standing({}))).toMatchObject([{ reason: 'NodeNotReady' }])
    expect(events(standing({ stall: 'DrainBlocked' }))).toEqual([])
  })

  test('is not reported for a Plan without work left', () => {
    expect(events(later({ ...paused, nodes: [done('a'), done('b')] }, 120_000))).toEqual([
      'RolloutComplete',
    ])
    expect(storedState(later({ nodes: [done('a')], spec: { paused: true } }, 120_000))).toEqual([])
    expect(storedState(later({ nodes: [], spec: { paused: true } }, 120_000))).toEqual([])
  })

  test('is tracked even before there is a hash', () => {
    const given = world({ nodes: [aNode('a')] })
    const [view] = given.plans
    const { plan } = aPlan('p', { secrets: [{ name: 'gone' }] as never })
    const missing = answers('secret', [['gone', { at: NOW.mono, is: 'Ok', value: null }]])
    const invalid = { ...given, answers: missing, plans: [{ ...view, plan } as never] }
    const first = decide(invalid)
    expect(storedState(first).filter((told) => told !== undefined)).toEqual([])
    const since = new Map([...first.timers].map((fact) => [fact, NOW]))
    const then = decide({
      ...invalid,
      timers: since,
      now: { wall: NOW.wall + 60_000, mono: NOW.mono + 60_000 },
    })
    expect(storedState(then)).toEqual([{ hash: '', keys: [], stalls: 0 }])
  })
})

describe('a sent message', () => {
  const started = `uid-p/${SHORT}/RolloutStarted`
  const given: Given = { nodes: [working('a')], applying: ['a'], told: FOLLOWED }

  test('is offered until it is delivered, then recorded, then no longer offered', () => {
    expect(events(decide(world(given)))).toEqual(['RolloutStarted'])
    const closed = decide(world({ ...given, notified: [started] }))
    // It stays until the record is visible, because a missing notice means that the message was
    // withdrawn.
    expect(events(closed)).toEqual(['RolloutStarted'])
    expect(storedState(closed)).toEqual([{ ...FOLLOWED, keys: ['RolloutStarted'] }])
    const noted = decide(
      world({ ...given, told: { ...FOLLOWED, keys: ['RolloutStarted'] }, notified: [started] }),
    )
    expect(noted.notifications).toEqual([])
    expect(storedState(noted)).toEqual([])
  })

  test('is removed from the record if its failure is gone', () => {
    const keys = [
      'RolloutStarted',
      'NodeFailed/a/2026-03-02T11:00:00Z',
      'NodeFailed/b/2026-03-02T11:00:00Z',
    ]
    const nodes = [failed('a'), done('b'), done('c')]
    const complete = {
      ...given,
      nodes: [done('a'), done('b')],
      told: { ...FOLLOWED, keys },
      notified: [`uid-p/${SHORT}/RolloutComplete`],
    }
    expect(storedState(decide(world(complete)))).toEqual([
      { ...FOLLOWED, keys: ['RolloutStarted', 'RolloutComplete'] },
    ])
    const stalled = {
      ...complete,
      nodes,
      notified: [`uid-p/${SHORT}/RolloutStalled/1`],
      applying: ['a'],
    }
    expect(storedState(later(stalled, 60_000))).toMatchObject([
      { keys: keys.slice(0, 2), stalls: 1 },
    ])
  })

  test('delays the status for less than 2 s while it is being recorded', () => {
    const wants = { ...given, notified: [started] }
    expect(actions(decide(world(wants)), 'writeStatus')).toEqual([])
    expect(actions(later(wants, 2_000), 'writeStatus')).toHaveLength(1)
    // If there is nothing to record, the status is written at once.
    expect(actions(decide(world(given)), 'writeStatus')).toHaveLength(1)
  })
})

describe('webhooks', () => {
  const given: Given = { nodes: [done('a')], told: FOLLOWED }
  const targets = (notify: readonly object[]) =>
    decide(world({ ...given, notify })).notifications.map(({ message, to }) => [
      message.event,
      to.map(({ field }) => field),
    ])

  test('get the events that they name, or all if they name none', () => {
    const secret = { secretRef: { name: 's', key: 'k' } }
    expect(targets([{ ...WEBHOOK, events: ['RolloutComplete'] }])).toEqual([
      ['RolloutComplete', ['spec.notify[0]']],
    ])
    expect(
      targets([
        { ...WEBHOOK, events: [] },
        { ...secret, events: ['RolloutComplete', 'NodeFailed'] },
      ]),
    ).toEqual([
      ['RolloutStarted', ['spec.notify[0]']],
      ['RolloutComplete', ['spec.notify[0]', 'spec.notify[1]']],
    ])
    expect(targets([{ ...WEBHOOK, events: ['NodeFailed'] }])).toEqual([])
  })

  test('from a Secret are given by its name, without its value', () => {
    const [notice] = decide(
      world({ ...given, notify: [{ secretRef: { name: 's', key: 'k' }, format: 'Teams' }] }),
    ).notifications
    expect(notice?.to).toEqual([
      { is: 'secret', name: 's', key: 'k', format: 'Teams', field: 'spec.notify[0]' },
    ])
  })
})

describe('policies in conflict', () => {
  const policy = (name: string, spec: object = {}): PolicyView =>
    aPolicy({ planNames: ['p'], notify: [WEBHOOK], ...spec }, name)
  /** Decides after the conflict has lasted for a minute. */
  function contested(
    given: Given,
    policies: readonly PolicyView[],
    change: Partial<ClusterState> = {},
  ): Decision {
    const first = { ...world(given), policies, ...change }
    const since = new Map([...decide(first).timers].map((fact) => [fact, first.now]))
    return decide({
      ...first,
      timers: since,
      now: { wall: NOW.wall + 60_000, mono: NOW.mono + 60_000 },
    })
  }
  const both = [policy('careful'), policy('other')]
  const given: Given = {
    nodes: [done('a'), working('b')],
    applying: ['b'],
    told: { ...FOLLOWED, keys: ['NodeFailed/c/x'] },
  }
  const id = (name: string): string => `uid-p/${SHORT}/RolloutStalled/1/${name}`

  test('report to the webhooks of each policy that the Plan is stalled, and nothing else', () => {
    const { notifications: notices } = contested(given, both)
    expect(
      notices.map(({ message, policy: of }) => [
        message.event,
        message.reason,
        message.policy,
        message.id,
        of.uid,
      ]),
    ).toEqual([
      ['RolloutStalled', 'PolicyConflict', 'careful', id('careful'), 'uid-careful'],
      ['RolloutStalled', 'PolicyConflict', 'other', id('other'), 'uid-other'],
    ])
    expect(decide({ ...world(given), policies: both }).notifications).toEqual([])
  })

  test('report it once, record it when all have delivered it, and keep the earlier record', () => {
    const one = contested({ ...given, notified: [id('careful')] }, both)
    expect([one.notifications.length, storedState(one)]).toEqual([2, []])
    const all = contested({ ...given, notified: [id('careful'), id('other')] }, both)
    const told = { hash: HASH, keys: ['NodeFailed/c/x'], stalls: 1, stall: 'PolicyConflict' }
    expect(storedState(all)).toEqual([told])
    const after = contested({ ...given, told }, both)
    expect([after.notifications, storedState(after)]).toEqual([[], []])
    // The Plan may have another hash, because it is resolved as without a policy.
    const other = contested(
      { ...given, told: { ...told, hash: 'of a step', stall: 'Paused' }, notified: [] },
      both,
    )
    expect(other.notifications.map(({ message }) => message.id)).toEqual([
      `uid-p/${SHORT}/RolloutStalled/2/careful`,
      `uid-p/${SHORT}/RolloutStalled/2/other`,
    ])
  })

  test('report nothing if they do not want the event, have no webhook, or are unreadable', () => {
    const who = (...policies: PolicyView[]) =>
      contested(given, policies).notifications.map(({ message }) => message.policy)
    const unreadable = policy('broken', { budget: { maxUnavailable: 'many' } })
    expect(unreadable.is).toBe('Failed')
    const deaf = policy('deaf', { notify: [{ ...WEBHOOK, events: ['RolloutComplete'] }] })
    expect(who(policy('careful'), policy('silent', { notify: [] }))).toEqual(['careful'])
    expect(who(policy('careful'), unreadable)).toEqual(['careful'])
    expect(who(policy('careful'), deaf)).toEqual(['careful'])
    expect(who(deaf, policy('silent', { notify: [] }))).toEqual([])
    expect(who(unreadable)).toEqual([])
  })

  test('are tracked before the first message', () => {
    const { told: _, ...fresh } = given
    expect(storedState(contested(fresh, both))).toEqual([FOLLOWED])
    expect(contested(fresh, both).notifications).toEqual([])
  })

  test('report nothing for a complete Plan', () => {
    expect(
      contested({ ...given, nodes: [done('a'), done('b')], applying: [] }, both).notifications,
    ).toEqual([])
  })
})

// Announcements, which outlast a rollout, are tested in scenarios.
test('every event about a rollout was sent in a test above', () => {
  const ofRollouts = Object.keys(NOTIFY_EVENTS).filter((e) => !/^(Release|Channel|Cluster)/.test(e))
  expect(ofRollouts.filter((event) => !seen.has(event))).toEqual([])
})
