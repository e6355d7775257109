/** `versionPath.stepThroughMinors`, and the etcd versions in RKE2 and K3s. */
import { describe, expect, test } from '@jest/globals'
import { includesEtcd36, skippedEtcd } from '../../../../src/api/releases/etcd-version.ts'
import { compareVersionTexts, parseVersion } from '../../../../src/api/releases/version.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { channelOf } from '../../../../src/rollout/plans/ask-channel.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aServer,
  aWorld,
  holdsOn,
  NOW,
  planHolds,
} from '../../../support/rollout/build.ts'
import { DAY } from '../../../support/time.ts'

const RKE2 = 'https://update.rke2.io/v1-release/channels'
const SERVERS = 'system-upgrade/server-plan'
const AGENTS = 'system-upgrade/agent-plan'
const TARGET = 'v1.33.4+rke2r1'

const version = (text: string) => {
  const parsed = parseVersion(text)
  if (parsed === undefined) throw new Error(text)
  return parsed
}

const policy = (spec: object = { versionPath: { stepThroughMinors: true } }) => aPolicy(spec)

const role = (value: 'server' | 'agent') => ({ matchLabels: { role: value } })
const server = (name: string, kubeletVersion: string, more: Partial<NodeView> = {}) =>
  aServer(name, { kubeletVersion, ...more, labels: { role: 'server' } })
const agent = (name: string, kubeletVersion: string) =>
  aNode(name, { kubeletVersion, labels: { role: 'agent' } })

function plan(
  name: 'server-plan' | 'agent-plan',
  spec: object = {},
  planState: Partial<PlanState> = {},
  more: object = {},
) {
  const view = aPlan(
    name,
    { version: TARGET, nodeSelector: role(name === 'server-plan' ? 'server' : 'agent'), ...spec },
    more,
  )
  return {
    ...view,
    state: { is: 'Ok' as const, value: { v: 1 as const, adopt: [], ...planState } },
  }
}

/** Answers of channels, given by their last path element at the default server or by URL. */
const channels = (given: Record<string, string | Error>) =>
  answers(
    'channel',
    Object.entries(given).map(([name, answer]) => [
      name.includes('/') ? name : `${RKE2}/${name}`,
      answer instanceof Error
        ? { at: NOW.mono, is: 'Failed', error: answer.message }
        : { at: NOW.mono, is: 'Ok', value: answer },
    ]),
  )

interface Decided extends Decision {
  /** The decision after the Plan's new state has been written. */
  readonly later: Decision
}

function decided(
  plans: ReturnType<typeof plan>[],
  nodes: NodeView[],
  named: Record<string, string | Error> = {},
  more: { policies?: ReturnType<typeof policy>[] } = {},
): Decided {
  const world = aWorld({ plans, nodes, policies: [policy()], ...more, answers: channels(named) })
  const decision = decide(world)
  const writes = actions(decision, 'annotatePlan')
  const written = plans.map((view) => {
    const planState = writes.find((action) => action.plan.name === view.name)?.state
    return planState === undefined
      ? view
      : { ...view, state: { is: 'Ok' as const, value: planState } }
  })
  return { ...decision, later: decide({ ...world, plans: written }) }
}

const asked = (decision: Decision) =>
  decision.questions.flatMap(({ kind, about }) => (kind === 'channel' ? [about] : []))
const storedState = (decision: Decision) =>
  actions(decision, 'annotatePlan').map(
    (action) => [action.plan.name, action.state.step?.version ?? null] as const,
  )
const versionAndReason = (decision: Decided, name = 'server-plan') =>
  actions(decision.later, 'writeStatus')
    .filter((action) => action.plan.name === name)
    .map(({ status }) => [
      status.latestVersion,
      status.conditions?.find(({ type }) => type === 'Complete')?.reason,
    ])[0]

const at = (step: string): Partial<PlanState> => ({ step: { version: step } })
const three = (kubeletVersion: string) =>
  ['s1', 's2', 's3'].map((name) => server(name, kubeletVersion))

describe('servers', () => {
  test('more than one minor below get the newest release of the next minor, which is recorded first', () => {
    const decision = decided([plan('server-plan')], three('v1.30.5+rke2r1'), {
      'v1.31': 'v1.31.9-rke2r1',
    })
    expect(asked(decision)).toEqual([`${RKE2}/v1.31`])
    expect(storedState(decision)).toEqual([['server-plan', 'v1.31.9-rke2r1']])
    expect(actions(decision, 'writeStatus')).toEqual([])
  })

  test.each([
    ['one minor below', 'v1.32.3+rke2r1'],
    ['in the same minor', 'v1.33.1+rke2r1'],
    ['there', TARGET],
    ['above', 'v1.34.1+rke2r1'],
  ])('%s go to the target without asking a channel', (_name, kubeletVersion) => {
    const decision = decided([plan('server-plan')], three(kubeletVersion))
    expect([asked(decision), versionAndReason(decision)?.[0]]).toEqual([[], 'v1.33.4-rke2r1'])
  })

  test('without stepThroughMinors are held with SkippedMinor, and a step that had begun is removed from the record', () => {
    const decision = decided(
      [plan('server-plan', {}, at('v1.31.9-rke2r1'))],
      three('v1.30.5+rke2r1'),
      {},
      { policies: [policy({})] },
    )
    expect(asked(decision)).toEqual([])
    expect(storedState(decision)).toEqual([['server-plan', null]])
    const off = decided([plan('server-plan')], three('v1.30.5+rke2r1'), {}, { policies: [] })
    expect(holdsOn(off, SERVERS, 's1')).toEqual(['SkippedMinor'])
  })

  test('stay at the step that has begun, even if its channel names another release', () => {
    const nodes = [
      server('s1', 'v1.31.8+rke2r1'),
      server('s2', 'v1.30.5+rke2r1'),
      server('s3', 'v1.30.5+rke2r1'),
    ]
    const decision = decided([plan('server-plan', {}, at('v1.31.8-rke2r1'))], nodes, {
      'v1.31': 'v1.31.9-rke2r1',
    })
    expect(versionAndReason(decision)).toEqual(['v1.31.8-rke2r1', 'Stepping'])
    expect(asked(decision)).toEqual([])
    expect(holdsOn(decision, SERVERS, 's2')).not.toContain('SkippedMinor')
  })

  test('get the next step when all have taken the last one and none is in progress', () => {
    const answers = { 'v1.32': 'v1.32.9-rke2r1' }
    const before = plan('server-plan', {}, at('v1.31.9-rke2r1'))
    expect(storedState(decided([before], three('v1.31.9+rke2r1'), answers))).toEqual([
      ['server-plan', 'v1.32.9-rke2r1'],
    ])
    const busy = plan('server-plan', {}, at('v1.31.9-rke2r1'), { status: { applying: ['s3'] } })
    const decision = decided([busy], three('v1.31.9+rke2r1'), answers)
    expect([asked(decision), versionAndReason(decision)?.[0]]).toEqual([[], 'v1.31.9-rke2r1'])
    // The last step is the target itself, and removes the step from the record.
    const last = decided([plan('server-plan', {}, at('v1.32.9-rke2r1'))], three('v1.32.9+rke2r1'))
    expect(storedState(last)).toEqual([['server-plan', null]])
  })

  test('wait for agents of other stepping Plans that are a minor behind, and Complete stays False', () => {
    const plans = [plan('server-plan', {}, at('v1.31.9-rke2r1')), plan('agent-plan')]
    const decision = decided(plans, [...three('v1.31.9+rke2r1'), agent('a1', 'v1.30.5+rke2r1')], {
      'v1.32': 'v1.32.9-rke2r1',
    })
    expect(planHolds(decision, SERVERS)).toEqual(['Stepping'])
    expect(decision.reports.get(SERVERS)?.blockers[0]?.message).toBe(
      'reached intermediate version v1.31.9-rke2r1 (target v1.33.4-rke2r1); waiting for node a1 of Plan agent-plan to finish its step',
    )
    expect(versionAndReason(decision)).toEqual(['v1.31.9-rke2r1', 'Stepping'])
    // Before the first step servers do not wait for agents.
    expect(
      storedState(
        decided(
          [plan('server-plan'), plan('agent-plan')],
          [...three('v1.31.9+rke2r1'), agent('a1', 'v1.30.5+rke2r1')],
          {
            'v1.32': 'v1.32.9-rke2r1',
          },
        ),
      )[0],
    ).toEqual(['server-plan', 'v1.32.9-rke2r1'])
  })

  test.each([
    ['v1.27.16+rke2r1', true],
    ['v1.28.15+rke2r1', false],
    ['v1.27.16+k3s1', true],
  ])(
    'wait while a kubelet would be more than three minors behind: with one at %s: %s',
    (kubeletVersion, waits) => {
      const nodes = [...three('v1.30.5+rke2r1'), agent('a1', kubeletVersion)]
      const decision = decided([plan('server-plan', {}, at('v1.31.9-rke2r1'))], nodes)
      expect(holdsOn(decision, SERVERS, 's1').includes('VersionSkew')).toBe(waits)
    },
  )

  test.each([
    [6, 'v1.31.9-rke2r1'],
    [8, 'v1.32.9-rke2r1'],
  ])('with a server or an agent that has been offline for %i days are at step %s', (days, step) => {
    const offline = { ready: 'Unknown' as const, silentSince: NOW.wall - days * 86_400_000 }
    const plans = [plan('server-plan', {}, at('v1.31.9-rke2r1')), plan('agent-plan')]
    for (const node of [server('s4', 'v1.30.5+rke2r1'), agent('a1', 'v1.30.5+rke2r1')]) {
      const decision = decided(plans, [...three('v1.31.9+rke2r1'), { ...node, ...offline }], {
        'v1.32': 'v1.32.9-rke2r1',
      })
      expect(versionAndReason(decision)?.[0]).toBe(step)
    }
  })

  test.each([
    ['rke2r1', [], 'v1.35.9-rke2r1'],
    ['k3s1', [], 'v1.35.6-k3s1'],
    ['k3s1', ['v1.35.6'], 'v1.35.5-k3s1'],
  ])('on the way to v1.36.2+%s, with %j blocked, get %s', (suffix, block, step) => {
    const distribution = suffix === 'k3s1' ? 'k3s' : 'rke2'
    const decision = decided(
      [plan('server-plan', { version: `v1.36.2+${suffix}` })],
      three(`v1.34.5+${suffix}`),
      { [`${RKE2.replace('rke2', distribution)}/v1.35`]: `v1.35.9-${suffix}` },
      { policies: [policy({ versionPath: { stepThroughMinors: true }, release: { block } })] },
    )
    expect(storedState(decision)).toEqual([['server-plan', step]])
  })

  test('get the version that another server of the next minor has', () => {
    const nodes = [server('s1', 'v1.31.9+rke2r1'), server('s2', 'v1.30.5+rke2r1')]
    expect(
      storedState(decided([plan('server-plan')], nodes, { 'v1.31': 'v1.31.8-rke2r1' })),
    ).toEqual([['server-plan', 'v1.31.9-rke2r1']])
  })

  test.each([
    ['does not answer', {}, 'waiting for the channel server to return the latest v1.31 release'],
    [
      'fails',
      { 'v1.31': new Error('404 Not Found') },
      `cannot resolve channel ${RKE2}/v1.31 for intermediate version v1.31: 404 Not Found`,
    ],
    [
      'names another minor',
      { 'v1.31': 'v1.32.1-rke2r1' },
      `cannot resolve channel ${RKE2}/v1.31 for intermediate version v1.31: it returned v1.32.1-rke2r1`,
    ],
    [
      'names K3s',
      { 'v1.31': 'v1.31.1-k3s1' },
      `cannot resolve channel ${RKE2}/v1.31 for intermediate version v1.31: it returned v1.31.1-k3s1`,
    ],
  ] as [string, Record<string, string | Error>, string][])(
    'are held before the first step if its channel %s',
    (_name, answers, message) => {
      const decision = decided([plan('server-plan')], three('v1.30.5+rke2r1'), answers)
      expect(decision.reports.get(SERVERS)?.blockers).toMatchObject([
        { reason: 'VersionUnresolved', message },
      ])
      expect(actions(decision, 'createPod')).toEqual([])
    },
  )

  test('stay at the last step if the channel of the next one fails', () => {
    const before = plan('server-plan', {}, at('v1.31.9-rke2r1'))
    const decision = decided([before], three('v1.31.9+rke2r1'), {
      'v1.32': new Error('502 Bad Gateway'),
    })
    expect(decision.reports.get(SERVERS)?.blockers).toMatchObject([
      {
        reason: 'Stepping',
        message: `reached intermediate version v1.31.9-rke2r1 (target v1.33.4-rke2r1); cannot resolve channel ${RKE2}/v1.32 for intermediate version v1.32: 502 Bad Gateway`,
      },
    ])
    expect(versionAndReason(decision)).toEqual(['v1.31.9-rke2r1', 'Stepping'])
  })

  test('keep their step and are held if the policy is deleted or unreadable', () => {
    const stepping = plan('server-plan', {}, at('v1.31.9-rke2r1'))
    const nodes = three('v1.30.5+rke2r1')
    const broken = decided([stepping], nodes, {}, { policies: [policy({ soak: 'long' })] })
    expect(planHolds(broken, SERVERS)).toEqual(['PolicyUnreadable'])
    expect(versionAndReason(broken)?.[0]).toBe('v1.31.9-rke2r1')
    expect(versionAndReason(decided([stepping], nodes, {}, { policies: [] }))?.[0]).toBe(
      'v1.31.9-rke2r1',
    )
    const none = plan('server-plan', {}, at('v1.31.9-rke2r1'), {
      annotations: { 'drover.io/policy': 'none' },
    })
    expect(storedState(decided([none], nodes, {}, { policies: [] }))).toEqual([
      ['server-plan', null],
    ])
  })

  test('with versions that cannot be compared are held with VersionUnknown', () => {
    const decision = decided(
      [plan('server-plan')],
      [server('s1', 'v1.30.5+k3s1'), server('s2', 'v1.30.5+rke2r1')],
    )
    expect(asked(decision)).toEqual([])
    expect(holdsOn(decision, SERVERS, 's1')).toEqual(['VersionUnknown'])
  })
})

describe('agents', () => {
  test('get the version that all servers have, without asking a channel', () => {
    const nodes = [...three('v1.31.9+rke2r1'), agent('a1', 'v1.30.5+rke2r1')]
    const decision = decided([plan('agent-plan')], nodes)
    expect([asked(decision), storedState(decision)]).toEqual([
      [],
      [['agent-plan', 'v1.31.9-rke2r1']],
    ])
  })

  test('wait for the servers before the first step and after each step', () => {
    const first = decided(
      [plan('agent-plan')],
      [...three('v1.30.5+rke2r1'), agent('a1', 'v1.30.4+rke2r1')],
    )
    expect(holdsOn(first, AGENTS, 'a1')).toEqual(['AheadOfServers'])
    const nodes = [
      server('s1', 'v1.32.1+rke2r1'),
      server('s2', 'v1.31.9+rke2r1'),
      agent('a1', 'v1.31.9+rke2r1'),
    ]
    const later = decided([plan('agent-plan', {}, at('v1.31.9-rke2r1'))], nodes)
    expect(versionAndReason(later, 'agent-plan')).toEqual(['v1.31.9-rke2r1', 'Stepping'])
    expect(later.reports.get(AGENTS)?.blockers[0]?.message).toContain(
      'waiting for the servers, which run v1.31.9+rke2r1, to be upgraded first',
    )
  })

  test('get the target when all servers have it', () => {
    const nodes = [...three(TARGET), agent('a1', 'v1.32.9+rke2r1')]
    expect(storedState(decided([plan('agent-plan', {}, at('v1.32.9-rke2r1'))], nodes))).toEqual([
      ['agent-plan', null],
    ])
  })
})

test.each([
  ['https://update.rke2.io/v1-release/channels/stable', `${RKE2}/v1.31`],
  [
    'https://channels.example.com/rke2/latest/?x=1#y',
    'https://channels.example.com/rke2/v1.31?x=1',
  ],
  [
    'https://rancher.example.com/v1-rke2-release/channels/default',
    'https://rancher.example.com/v1-rke2-release/channels/v1.31',
  ],
  ['https://channels.example.com', `${RKE2}/v1.31`],
  ['https://channels.example.com/', `${RKE2}/v1.31`],
  ['', `${RKE2}/v1.31`],
  [undefined, `${RKE2}/v1.31`],
])('the channel of a minor version next to %j is %s', (channel, expected) => {
  expect(
    channelOf(
      { spec: { upgrade: { image: 'x' }, ...(channel === undefined ? {} : { channel }) } },
      'v1.31',
      'rke2',
    ),
  ).toBe(expected)
})

test('the channel of a minor version of K3s is on its own server', () => {
  expect(channelOf({ spec: { upgrade: { image: 'x' } } }, 'v1.31', 'k3s')).toBe(
    'https://update.k3s.io/v1-release/channels/v1.31',
  )
})

describe('etcd 3.6', () => {
  test.each([
    ['v1.31.14+rke2r1', false, false],
    ['v1.32.11+rke2r1', false, false],
    ['v1.32.11+rke2r3', false, true],
    ['v1.32.12+rke2r1', false, true],
    ['v1.33.7+rke2r1', false, false],
    ['v1.33.7+rke2r3', false, true],
    ['v1.33.10+rke2r1', false, true],
    ['v1.33.11+rke2r1', true, true],
    ['v1.34.0+rke2r1', true, true],
    ['v1.32.11+k3s1', false, false],
    ['v1.32.11+k3s3', false, true],
    ['v1.33.7+k3s1', false, false],
    ['v1.33.7+k3s3', false, true],
    ['v1.33.10+k3s1', false, true],
    ['v1.33.11+k3s1', true, true],
    ['v1.34.1+k3s1', true, true],
  ])('%s has it: %s, can be upgraded to it: %s', (text, brings, ready) => {
    const target = version(text.replace(/^v1\.\d+/, 'v1.35'))
    expect([
      includesEtcd36(version(text)),
      skippedEtcd(version(text), target) === undefined,
    ]).toEqual([brings, ready])
  })

  const to = (
    target: string,
    nodes: NodeView[],
    spec: object = {},
    planState: Partial<PlanState> = {},
    named: Record<string, string | Error> = {},
  ) =>
    decided([plan('server-plan', { version: target }, planState)], nodes, named, {
      policies: [policy(spec)],
    })

  test('holds every server while one member has an etcd older than 3.5.26, with or without a policy', () => {
    const nodes = [
      server('s1', 'v1.33.9+rke2r1'),
      server('s2', 'v1.33.5+rke2r1'),
      server('s3', 'v1.34.1+rke2r1'),
    ]
    const decision = to('v1.34.1+rke2r1', nodes)
    expect(['s1', 's2'].map((name) => holdsOn(decision, SERVERS, name))).toEqual([
      ['EtcdTooOld'],
      ['EtcdTooOld'],
    ])
    expect(decision.reports.get(SERVERS)?.nodes.get('s1')?.blockers[0]).toMatchObject({
      endedBy: 'person',
      blockedBy: 'Node//s2',
    })
    const bare = decided(
      [plan('server-plan', { version: 'v1.34.1+rke2r1' })],
      nodes,
      {},
      { policies: [] },
    )
    expect(holdsOn(bare, SERVERS, 's1')).toEqual(['EtcdTooOld'])
  })

  test('holds a single member only if another node shows that it has replaced one', () => {
    const worker = (createdAt: number) =>
      aNode('a1', { kubeletVersion: 'v1.33.5+rke2r1', labels: { role: 'agent' }, createdAt })
    const only = server('s1', 'v1.33.5+rke2r1', { createdAt: 10 * DAY })
    const first = to('v1.34.1+rke2r1', [only, worker(10 * DAY - 60_000)])
    expect(holdsOn(first, SERVERS, 's1')).not.toContain('EtcdTooOld')
    expect(holdsOn(to('v1.34.1+rke2r1', [only, worker(9 * DAY)]), SERVERS, 's1')).toEqual([
      'EtcdTooOld',
    ])
  })

  test('holds no node for another target, if every member is ready, without etcd, or for an allowed step', () => {
    expect(holdsOn(to('v1.33.9+rke2r1', three('v1.33.5+rke2r1')), SERVERS, 's1')).not.toContain(
      'EtcdTooOld',
    )
    expect(holdsOn(to('v1.34.1+rke2r1', three('v1.33.7+rke2r3')), SERVERS, 's1')).not.toContain(
      'EtcdTooOld',
    )
    const external = ['s1', 's2'].map((name) => server(name, 'v1.33.5+rke2r1', { etcd: false }))
    expect(holdsOn(to('v1.34.1+rke2r1', external), SERVERS, 's1')).not.toContain('EtcdTooOld')
    const allow = { versionPath: { allow: ['v1.33.5+rke2r1>v1.34.1+rke2r1'] } }
    expect(
      holdsOn(to('v1.34.1+rke2r1', three('v1.33.5+rke2r1'), allow), SERVERS, 's1'),
    ).not.toContain('EtcdTooOld')
  })

  const steps = { versionPath: { stepThroughMinors: true } }

  test('needs a step to the newest release of the current minor, if that has 3.5.26', () => {
    const answers = { 'v1.32': 'v1.32.13-rke2r1', 'v1.33': 'v1.33.12-rke2r1' }
    const first = to('v1.34.8+rke2r1', three('v1.32.5+rke2r1'), steps, {}, answers)
    expect(storedState(first)).toEqual([['server-plan', 'v1.32.13-rke2r1']])
    const second = to(
      'v1.34.8+rke2r1',
      three('v1.32.13+rke2r1'),
      steps,
      at('v1.32.13-rke2r1'),
      answers,
    )
    expect(storedState(second)).toEqual([['server-plan', 'v1.33.12-rke2r1']])
    // A single minor version is a step here, too.
    expect(storedState(to('v1.33.12+rke2r1', three('v1.32.5+rke2r1'), steps, {}, answers))).toEqual(
      [['server-plan', 'v1.32.13-rke2r1']],
    )
  })

  // Every version that was ever `stable` is among these.
  const NEWEST: Record<string, string> = Object.fromEntries(
    Array.from({ length: 13 }, (_, index) => [`v1.${25 + index}`, `v1.${25 + index}.16-rke2r1`]),
  )
  test.each(Object.keys(NEWEST).slice(0, -1))('has a valid next step from all of %s', (minor) => {
    for (let patch = 0; patch <= 16; patch++) {
      const from = `${minor}.${patch}+rke2r1`
      const decision = to('v1.37.16+rke2r1', three(from), steps, {}, NEWEST)
      const step = storedState(decision)[0]?.[1] ?? 'v1.37.16-rke2r1'
      const next = to('v1.37.16+rke2r1', three(from), steps, at(step), NEWEST)
      const manual = ['s1', 's2', 's3'].flatMap((name) =>
        next.reports
          .get(SERVERS)
          ?.nodes.get(name)
          ?.blockers.filter((one) => one.endedBy === 'person'),
      )
      expect([from, compareVersionTexts(step, from), manual]).toEqual([from, 1, []])
    }
  })
})
