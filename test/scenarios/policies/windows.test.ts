/** Maintenance windows: an upgrade that fits is begun, any other waits for the next window. */
import { expect } from '@jest/globals'
import { formatTime } from '../../../src/base/clock.ts'
import { agents, calm, story, type Story } from '../../support/controller/story.ts'
import { agentsPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const NODES = ['agent-1', 'agent-2', 'agent-3']

const done = (s: Story) => NODES.filter((node) => s.label(node) === s.hash()).length
const planState = (s: Story) =>
  JSON.parse(
    (s.plan('agents') as unknown as { metadata: { annotations: Record<string, string> } }).metadata
      .annotations['drover.io/rollout'] ?? '{}',
  ) as {
    durations?: { longestSeconds: number }
  }

/** Lets time pass until this many seconds past a full hour. */
async function untilHour(s: Story, secondsPast: number): Promise<void> {
  const past = s.sandbox.clock.wall() % HOUR
  await s.wait(((secondsPast * SECOND - past + HOUR - 1) % HOUR) + 1)
}

story(
  'lead Auto: the duration of a node is recorded, and none is started that would not fit, even after a crash',
  { sandbox: calm },
  async (s) => {
    await s.begin()
    await s.apply(agentsPolicy({ windows: [{ start: '0 * * * *', duration: '75s' }] }))
    await untilHour(s, 50 * 60)
    await s.apply(agents({ concurrency: 1 }))
    await s.until(
      'it is reported',
      () =>
        s
          .condition('agents', 'Complete')
          .includes('the current time is outside the maintenance windows of RolloutPolicy careful'),
      MINUTE,
    )
    await s.until('one is done', () => done(s) === 1, 20 * MINUTE)
    await s.until('stored', () => (planState(s).durations?.longestSeconds ?? 0) >= 60, 10 * SECOND)
    await s.until(
      'too short',
      () => s.condition('agents', 'Complete').startsWith('False WindowTooShort'),
      2 * MINUTE,
    )
    const next = formatTime(Math.ceil(s.sandbox.clock.wall() / HOUR) * HOUR)
    expect(s.condition('agents', 'Complete')).toMatch(
      new RegExp(` \\(the slowest node upgrade so far took .*; the next window opens at ${next}$`),
    )
    expect(s.condition('agents', 'Reconciling')).toBe('')
    const before = s.writes({ resource: 'plans' }).length
    await s.wait(20 * SECOND)
    expect(s.writes({ resource: 'plans' }).length).toBe(before)
    s.crash()
    await s.begin('drover-2')
    await untilHour(s, 60 * 60 - 10)
    expect(done(s)).toBe(1)
    // The duration of an upgrade is known by now, so the window has room for only one.
    await untilHour(s, 59 * 60)
    expect(done(s)).toBe(2)
    await s.until('complete', () => s.complete('agents'), HOUR)
    expect(NODES.map((node) => s.cordons(node))).toEqual([1, 1, 1])
  },
)

const NEVER: readonly (readonly [
  what: string,
  plan: object,
  rules: object | undefined,
  says: string,
])[] = [
  [
    'a window without days',
    { window: { startTime: '01:00', endTime: '05:00' } },
    undefined,
    "the Plan's maintenance window (spec.window) never opens: spec.window.days is empty",
  ],
  [
    'a day that no month has',
    {},
    { windows: [{ start: '0 0 31 2 *', duration: '6h' }] },
    'the current time is outside the maintenance windows of RolloutPolicy careful; no future maintenance window was found',
  ],
]

for (const [what, plan, rules, says] of NEVER)
  story(`${what}: the Plan is Stalled and needs an operator`, {}, async (s) => {
    await s.begin()
    if (rules !== undefined) await s.apply(agentsPolicy(rules))
    await s.apply(agents(plan))
    await s.wait(MINUTE)
    expect(s.condition('agents', 'Complete')).toBe(`False Waiting: ${says}`)
    expect(s.condition('agents', 'Stalled')).toBe(`True OutsideWindow: ${says}`)
    expect(s.plan('agents')).toMatchObject({
      status: { leadingHold: { reason: 'OutsideWindow', endedBy: 'person' } },
    })
  })

story('without a window no duration is recorded', {}, async (s) => {
  await s.begin()
  await s.apply(agentsPolicy({}))
  await s.apply(agents({ concurrency: 3 }))
  await s.until('complete', () => s.complete('agents'))
  expect(planState(s).durations).toBeUndefined()
})

story('a lead longer than every window is reported as an error of the policy', {}, async (s) => {
  await s.begin()
  await s.apply(agentsPolicy({ windows: [{ start: '0 * * * *', duration: '30m' }], lead: '1h' }))
  await s.apply(agents())
  await s.until(
    'it is reported',
    () => s.condition('agents', 'Stalled').startsWith('True PolicyUnreadable'),
    MINUTE,
  )
  expect(s.condition('agents', 'Stalled')).toMatch(
    /spec\.lead: must not be longer than the longest window in spec\.windows$/,
  )
  expect(
    s.sandbox.server.peek('rolloutpolicies.drover.io', 'careful', 'system-upgrade'),
  ).toMatchObject({
    status: {
      conditions: [
        {
          type: 'Ready',
          status: 'False',
          message: 'spec.lead: must not be longer than the longest window in spec.windows',
        },
        { type: 'Stalled', status: 'True' },
      ],
    },
  })
})

story(
  'the meaning of an overnight window is explained once, and again only after a change of the Plan',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agents({ window: { days: ['sat'], startTime: '22:00', endTime: '06:00' } }))
    await s.until('it is reported', () => s.events('OvernightWindow').length > 0, MINUTE)
    await s.wait(10 * MINUTE)
    expect(s.events('OvernightWindow')).toEqual([
      {
        on: 'Plan/agents',
        type: 'Warning',
        reason: 'OvernightWindow',
        message:
          'spec.window spans midnight: as in SUC, on saturday it is open from midnight to 06:00 and from 22:00 to midnight, and it closes at midnight unless the next day is listed too',
        count: 1,
      },
    ])
    await s.patchPlan('agents', { window: { days: ['sat', 'sun'] } })
    await s.until('it is reported again', () => s.events('OvernightWindow').length > 1, MINUTE)
    expect(s.events('OvernightWindow')[1]?.message).toContain('on sunday, saturday it is open')
  },
)
