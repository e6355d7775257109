/** Releases of a channel, given a Plan's state that a scenario would take long to reach. */
import { describe, expect, test } from '@jest/globals'
import { parsePlanState, type PlanState, type Track } from '../../../../src/api/state/plan-state.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aServer,
  aWorld,
  type KnownPlan,
  NOW,
  planHolds,
} from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'

const BASE = 'https://c.example/channels'
const url = `${BASE}/stable`
const [SERVERS, AGENTS] = ['system-upgrade/servers', 'system-upgrade/agents']
const v = (minorAndPatch: string): string => `v1.${minorAndPatch}-rke2r1`
const seen = (version: string, more = {}) => ({ version: v(version), at: NOW.wall - HOUR, ...more })

function plan(role: 'servers' | 'agents', state: Partial<PlanState>, spec = {}, annotations = {}) {
  return aPlan(
    role,
    { version: '', channel: url, nodeSelector: { matchLabels: { role } }, ...spec },
    {
      annotations: {
        'drover.io/rollout': JSON.stringify({ v: 1, adopt: [], ...state }),
        ...annotations,
      },
    },
  )
}

const nodes = (server: string, agent = server) => [
  aServer('s', { kubeletVersion: `v1.${server}+rke2r1`, labels: { role: 'servers' } }),
  aNode('a', { kubeletVersion: `v1.${agent}+rke2r1`, labels: { role: 'agents' } }),
]

const channels = (given: Record<string, string>) =>
  answers(
    'channel',
    Object.entries(given).map(([name, version]) => [
      `${BASE}/${name}`,
      { at: NOW.mono, is: 'Ok', value: v(version) },
    ]),
  )

/** Decides until the Plans' states have been written. */
function settled(
  plans: readonly KnownPlan[],
  more: Partial<ClusterState>,
  rounds = 5,
): { decision: Decision; plans: readonly KnownPlan[]; states: (PlanState | undefined)[] } {
  const decision = decide(aWorld({ ...more, plans }))
  const writes = actions(decision, 'annotatePlan')
  const states = plans.map(({ state }) => (state.is === 'Ok' ? state.value : undefined))
  if (writes.length === 0) return { decision, plans, states }
  expect(rounds).toBeGreaterThan(0)
  const written = plans.map((view) => {
    const write = writes.find((one) => one.plan.name === view.name)
    return write ? { ...view, state: parsePlanState(JSON.stringify(write.state)) } : view
  })
  return settled(written, more, rounds - 1)
}

const on = (version: string) => ({
  url,
  version: v(version),
  answer: v(version),
  seen: [seen(version)],
})

describe('a damaged state', () => {
  test.each<[string, Partial<PlanState>]>([
    ['silentSince', { silentSince: 1e18 }],
    ['at', { channel: { url, seen: [seen('33.4', { at: -1e18 })] } }],
    ['withdrawnAt', { channel: { url, seen: [seen('33.4', { withdrawnAt: 1e15 })] } }],
    ['qualifiedAt', { qualified: [{ version: v('33.4'), healthySince: 0, qualifiedAt: 1e18 }] }],
    ['healthySince', { soak: { hash: 'h', version: v('33.4'), healthySince: 1e18 } }],
    [
      'since',
      { health: { target: '', activeAt: 0, state: 'Healthy', since: 1e18, retrySeen: '' } },
    ],
  ])('is unreadable if %s is no time', (name, state) => {
    expect(parsePlanState(JSON.stringify({ v: 1, ...state }))).toEqual({
      is: 'Failed',
      error: expect.stringContaining(name),
    })
  })

  test('gives a status that does not change with the time', () => {
    const statusAfter = (ms: number) => {
      const world = aWorld({
        now: { wall: NOW.wall + ms, mono: NOW.mono + ms },
        plans: [plan('servers', {}, {}, { 'drover.io/rollout': '{' })],
        policies: [aPolicy({ release: { minAge: '1h' } })],
        nodes: nodes('33.3'),
        answers: channels({ stable: '33.4' }),
      })
      const { upcoming, conditions } = actions(decide(world), 'writeStatus')[0]!.status
      return [upcoming, conditions?.map(({ message }) => message)]
    }
    expect(statusAfter(5000)).toEqual(statusAfter(0))
  })
})

describe('a start request', () => {
  const window = { days: ['sunday'], startTime: '06:00', endTime: '07:00' }
  const asked = (state: Partial<PlanState>, value = v('33.4')) =>
    plan('servers', { channel: on('33.4'), ...state }, { window }, { 'drover.io/start': value })
  const after = (ms: number) => ({
    now: { ...NOW, wall: NOW.wall + ms },
    policies: [aPolicy({ release: { minAge: '168h' } })],
    nodes: nodes('33.3'),
    answers: channels({ stable: '33.4' }),
  })

  test('skips the windows for one day, and again when it is repeated', () => {
    const { plans } = settled([asked({})], after(0))
    expect(planHolds(settled(plans, after(23 * HOUR)).decision, SERVERS)).toEqual([])
    const late = settled(plans, after(24 * HOUR))
    expect(planHolds(late.decision, SERVERS)).toEqual(['OutsideWindow'])
    const again = settled([asked(late.states[0]!, `${v('33.4')}@1`)], after(25 * HOUR))
    expect(planHolds(again.decision, SERVERS)).toEqual([])
  })
})

describe('an intermediate version', () => {
  const stepping = { versionPath: { stepThroughMinors: true } }
  const step = { version: v('32.8') }
  const following = (track: Track) => ({
    step,
    channel: { ...on('33.4'), minors: { 'v1.32': track } },
  })
  const withdrawn = {
    answer: v('32.7'),
    seen: [seen('32.7'), seen('32.8', { withdrawnAt: NOW.wall })],
  }

  test('that is blocked between the servers and the agents gives way to its next release', () => {
    const stepsWith = (newest: string) =>
      settled(
        [
          plan('servers', following({ answer: v(newest), seen: [seen(newest)] })),
          plan('agents', { step, channel: on('33.4') }),
        ],
        {
          policies: [aPolicy({ ...stepping, release: { block: ['v1.32.8'] } })],
          nodes: nodes('32.8', '31.9'),
          answers: channels({ stable: '33.4', 'v1.32': newest }),
        },
      )
    const waiting = stepsWith('32.8')
    expect(waiting.states.map((state) => state?.step)).toEqual([step, step])
    expect(planHolds(waiting.decision, AGENTS)).toContain('ReleaseBlocked')
    const { plans, states } = stepsWith('32.9')
    expect(states[0]?.step).toEqual({ version: v('32.9') })
    const upgraded = settled(plans, {
      policies: [aPolicy({ ...stepping, release: { block: ['v1.32.8'] } })],
      nodes: nodes('32.9', '31.9'),
      answers: channels({ stable: '33.4', 'v1.32': '32.9' }),
    })
    expect(upgraded.states.map((state) => state?.step?.version)).toEqual([v('32.9'), v('32.9')])
  })

  test('is not installed for a target that is withdrawn, and the event says so', () => {
    const channel = {
      ...following({ answer: v('32.8'), seen: [seen('32.8')] }).channel,
      answer: v('31.9'),
      seen: [seen('31.9'), seen('33.4', { withdrawnAt: NOW.wall })],
    }
    const decision = decide(
      aWorld({
        plans: [plan('servers', { step, channel }), plan('agents', { step, channel })],
        policies: [aPolicy(stepping)],
        nodes: nodes('32.8', '31.9'),
        answers: channels({ stable: '31.9', 'v1.32': '32.8' }),
      }),
    )
    expect(planHolds(decision, AGENTS)).toContain('ReleaseWithdrawn')
    expect(JSON.stringify(decision.steps)).toContain(
      'withdrawn release v1.33.4+rke2r1; no more upgrades toward it start',
    )
  })

  test('stays withdrawn while the policy is invalid', () => {
    const { states } = settled([plan('servers', following(withdrawn))], {
      policies: [aPolicy({ ...stepping, paused: 'maybe' })],
      nodes: nodes('31.9'),
      answers: channels({ stable: '33.4' }),
    })
    expect(states[0]).toMatchObject(following(withdrawn))
  })

  test.each<[string, Record<string, string>, string[]]>([
    ['does not start before its channel has responded', {}, ['ReleasePending']],
    ['does not start while its channel is going back', { 'v1.32': '32.7' }, ['ReleasePending']],
    ['starts when its channel confirms it', { 'v1.32': '32.8' }, []],
  ])('%s', (_what, answer, expected) => {
    const { decision } = settled(
      [plan('servers', following({ answer: v('32.8'), seen: [seen('32.8')] }))],
      {
        policies: [aPolicy(stepping)],
        nodes: nodes('31.9'),
        answers: channels({ stable: '33.4', ...answer }),
      },
    )
    expect(planHolds(decision, SERVERS)).toEqual(expected)
  })
})

describe('a version that minorsBehind drops does not return as a new release', () => {
  const channel = { ...on('34.1'), seen: [seen('33.4'), seen('34.1')] }
  const after = (release: object, plans: readonly KnownPlan[], known = channels({})) =>
    settled(plans, {
      policies: [aPolicy({ release: { minorsBehind: 1, ...release } })],
      nodes: nodes('33.3'),
      answers: new Map([...channels({ stable: '34.1', 'v1.33': '33.4' }), ...known]),
    })
  const dropped = { version: v('33.4'), seen: [seen('33.4')] }

  test("while the cluster's ID is being read", () => {
    const { plans } = after({ stagger: '1s' }, [plan('servers', { channel })])
    const id = answers('clusterID', [['', { at: NOW.mono, is: 'Ok', value: 'id' }]])
    expect(after({ stagger: '1s' }, plans, id).states[0]?.channel).toMatchObject(dropped)
  })

  test('when the release below it is blocked', () => {
    const { states } = after({ block: [v('33.4')] }, [plan('servers', { channel })])
    expect(states[0]?.channel).toMatchObject(dropped)
  })
})

describe('a channel that names a release as withdrawn', () => {
  const saying = (version: string | undefined, withdrawn = [v('33.4')]) =>
    answers('channel', [[url, { at: NOW.mono, is: 'Ok', value: { version, withdrawn } }]])
  const halfway = nodes('33.4', '33.3')
  const following = () => [plan('agents', { channel: on('33.4') })]

  test.each([undefined, v('33.5')])('stops it at once, with %s in its place', (version) => {
    const { decision } = settled(following(), { nodes: halfway, answers: saying(version) })
    expect(planHolds(decision, AGENTS)).toContain('ReleaseWithdrawn')
  })

  test('is announced only once its time is stored, because the time is part of the ID', () => {
    const given = {
      nodes: halfway,
      answers: saying(undefined),
      policies: [aPolicy({ notify: [{ url: 'https://hooks.example.com/x' }] })],
    }
    const ids = ({ notifications }: Decision) =>
      notifications.map(({ message }) => message.id).filter((id) => id.includes('Withdrawn'))

    expect(ids(decide(aWorld({ ...given, plans: following() })))).toEqual([])
    expect(ids(settled(following(), given).decision)).toEqual([
      `uid-agents/plan/ReleaseWithdrawn/${v('33.4')}/${NOW.wall}`,
    ])
  })

  test.each([
    ['v1.33.4', true],
    ['v1.33.40', false],
  ])('may leave out the suffix, as in %s', (name, stops) => {
    const { decision } = settled(following(), {
      nodes: halfway,
      answers: saying(undefined, [name]),
    })
    expect(planHolds(decision, AGENTS).includes('ReleaseWithdrawn')).toBe(stops)
  })

  test('can offer it again, which needs the usual confirmation', () => {
    let { plans } = settled(following(), { nodes: halfway, answers: saying(undefined) })
    const stopped = [0, 59_000, 61_000].map((ms) => {
      const now = { wall: NOW.wall + ms, mono: NOW.mono + ms }
      const again = answers('channel', [[url, { at: now.mono, is: 'Ok', value: v('33.4') }]])
      const result = settled(plans, { now, nodes: halfway, answers: again })
      plans = result.plans
      return planHolds(result.decision, AGENTS).includes('ReleaseWithdrawn')
    })
    expect(stopped).toEqual([true, true, false])
  })
})
