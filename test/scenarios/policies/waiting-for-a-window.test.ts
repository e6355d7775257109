/** A Plan that waits for its maintenance window, and the tools that deploy it. */
import { expect } from '@jest/globals'
import { agents, calm, story, type Story } from '../../support/controller/story.ts'
import { fleetOf, kstatusOf, type Waited } from '../../support/rollout/kstatus.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

/** The Plan as tools read it. */
const waited = (s: Story, plan = 'agents'): Waited => {
  const { metadata, status } = s.plan(plan) as unknown as {
    metadata: { generation: number }
    status: Waited['status']
  }
  return { generation: metadata.generation, status }
}
const types = (s: Story): readonly string[] =>
  (waited(s).status.conditions ?? []).map(({ type }) => type).sort()

story(
  'a Plan that waits for its window does not keep tools waiting that deploy it',
  { sandbox: calm },
  async (s) => {
    const at = (ms: number) => new Date(s.sandbox.clock.wall() + ms).toISOString().slice(11, 16)
    const days = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun']
    await s.begin()
    await s.apply(
      agents({
        window: { days, startTime: at(20 * MINUTE), endTime: at(2 * HOUR), timeZone: 'UTC' },
      }),
    )
    await s.wait(MINUTE)
    expect(s.condition('agents', 'Complete')).toMatch(/^False Waiting/)
    expect([kstatusOf(waited(s)), fleetOf(waited(s))]).toEqual(['Current', 'ready'])
    expect(types(s)).toEqual(['Complete', 'LatestResolved', 'Validated'])
    await s.until('a node is taken', () => s.slots().length > 0, 3 * HOUR)
    expect(kstatusOf(waited(s))).toBe('InProgress')
    await s.until('all is done', () => s.complete('agents'), HOUR)
    expect(s.condition('agents', 'Ready')).toMatch(/^True/)
  },
)

story(
  'a Plan that waits for such a Plan begins to count as in progress with it',
  { sandbox: calm },
  async (s) => {
    const at = (ms: number) => new Date(s.sandbox.clock.wall() + ms).toISOString().slice(11, 16)
    const days = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun']
    const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'first'] }
    const seen = () => [kstatusOf(waited(s, 'first')), kstatusOf(waited(s))]
    await s.begin()
    await s.apply(
      agents(
        { window: { days, startTime: at(HOUR), endTime: at(3 * HOUR), timeZone: 'UTC' } },
        {},
        'first',
      ),
    )
    await s.apply(agents({ prepare }))
    await s.wait(MINUTE)
    expect(seen()).toEqual(['Current', 'Current'])
    await s.until('the first has a node', () => s.slots('first').length > 0, 2 * HOUR)
    await s.wait(MINUTE / 12)
    expect(seen()).toEqual(['InProgress', 'InProgress'])
    await s.until('all is done', () => s.complete('first') && s.complete('agents'), HOUR)
    expect(seen()).toEqual(['Current', 'Current'])
  },
)
