/** `release` in a policy: which release a Plan takes from its channel, and when. */
import { describe, expect } from '@jest/globals'
import { formatTime } from '../../../src/base/clock.ts'
import { POLICY, type Releases, releaseStory, v } from '../../support/controller/release-kit.ts'
import { OLD, type Story } from '../../support/controller/story.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const outlook = (r: Releases) =>
  (r.status().upcoming ?? []).map(({ version, reason }) => `${version} ${reason}`)

/** Checks that the server's upgrade begins at that time, and not before. */
async function startsAt(s: Story, time: string | undefined): Promise<void> {
  expect(time).toBeDefined()
  const before = s.cordons('server-1')
  await s.wait(Date.parse(time ?? '') - s.sandbox.clock.wall() - SECOND)
  expect(s.cordons('server-1')).toBe(before)
  await s.until('the server is cordoned', () => s.cordons('server-1') > before, 2 * MINUTE)
}

/** A daily window that opens so many minutes from now. */
function windowIn(s: Story, minutes: number) {
  const opens = Math.floor(s.sandbox.clock.wall() / MINUTE + minutes) * MINUTE
  const at = new Date(opens)
  const start = `${at.getUTCMinutes()} ${at.getUTCHours()} * * *`
  return { opens: formatTime(opens), windows: [{ start, duration: '1h', timeZone: 'UTC' }] }
}

describe('minAge', () => {
  releaseStory(
    'keeps the Plans complete, announces the release, and survives a restart',
    {},
    async (s, r) => {
      await r.follow({ release: { minAge: '20m' } })
      await r.reach(OLD, MINUTE)
      await r.publish(v('33.4'))
      const [coming] = r.status().upcoming ?? []
      expect(coming?.message).toBe(
        `${v('33.4')} first seen ${coming?.firstSeen}; starts ${coming?.startsAt}`,
      )
      expect(Date.parse(coming!.startsAt!) - Date.parse(coming!.firstSeen)).toBe(20 * MINUTE)
      expect(s.condition('agent-plan', 'Ready')).toMatch(/^True/)
      s.crash()
      await r.begin('drover-2')
      const since = s.sandbox.clock.mono()
      await s.wait(10 * MINUTE)
      expect(s.writes({ since })).toEqual([])
      await startsAt(s, coming?.startsAt)
      await r.reach(v('33.4'))
      expect(r.told('ReleaseAnnounced')).toMatchObject([
        { release: v('33.4'), startsAt: coming?.startsAt },
      ])
      expect(r.status().upcoming).toBeUndefined()
    },
  )

  releaseStory('makes a new Plan wait, and counts for each release', {}, async (s, r) => {
    r.channels['stable'] = v('33.4')
    await r.follow({ release: { minAge: '30m' } })
    expect(s.condition('server-plan', 'Complete')).toMatch(/^False ReleasePending/)
    // GitOps tools do not wait for such a Plan.
    expect(s.condition('server-plan', 'Ready')).toBe('')
    await s.wait(20 * MINUTE)
    await r.publish(v('33.5'))
    await startsAt(s, r.status().upcoming?.[0]?.startsAt)
    await r.reach(v('33.4'))
    await r.reach(v('33.5'))
  })

  releaseStory(
    'takes the newest release that is old enough when the window opens',
    {},
    async (s, r) => {
      const { opens, windows } = windowIn(s, 35)
      await r.follow({ release: { minAge: '25m' }, windows })
      await r.publish(v('33.4'))
      await r.publish(v('33.5'))
      await s.wait(12 * MINUTE)
      await r.publish(v('33.6'))
      expect(outlook(r)).toEqual([
        `${v('33.4')} Superseded`,
        `${v('33.5')} ReleasePending`,
        `${v('33.6')} ReleasePending`,
      ])
      expect(r.status().upcoming?.[1]?.startsAt).toBe(opens)
      await startsAt(s, opens)
      await r.reach(v('33.6'), HOUR)
      expect(r.everRun()).toEqual([OLD, v('33.5'), v('33.6')])
    },
  )

  releaseStory(
    'also holds a release that the Plan took before the policy existed',
    {},
    async (s, r) => {
      await r.follow()
      await r.annotate({ 'drover.io/paused': 'true' })
      await r.publish(v('33.4'))
      await r.setPolicy({ release: { minAge: '1h' } })
      await r.annotate({ 'drover.io/paused': null })
      await s.wait(5 * MINUTE)
      expect([r.everRun(), outlook(r)]).toEqual([[OLD], [`${v('33.4')} ReleasePending`]])
    },
  )

  releaseStory(
    'applies to intermediate versions, which age along with the target',
    { cluster: { version: v('31.9') } },
    async (s, r) => {
      Object.assign(r.channels, { 'v1.31': v('31.9'), 'v1.32': v('32.8') })
      await r.follow({ release: { minAge: '20m' }, versionPath: { stepThroughMinors: true } })
      await r.publish(v('33.4'))
      await s.wait(10 * MINUTE)
      r.channels['v1.32'] = v('32.9')
      await startsAt(s, r.status().upcoming?.[0]?.startsAt)
      await r.reach(v('33.4'), HOUR)
      expect(r.everRun()).toEqual([v('31.9'), v('32.8'), v('33.4')])
    },
  )

  releaseStory('gives no start time for a release whose rollout is stopped', {}, async (s, r) => {
    await r.follow({ release: { minAge: '1m' }, windows: windowIn(s, 120).windows })
    await r.publish(v('33.4'))
    await s.wait(2 * MINUTE)
    await s.annotatePlan('server-plan', { 'drover.io/abort': s.hash('server-plan').slice(0, 8) })
    await s.wait(MINUTE)
    expect(outlook(r)).toEqual([`${v('33.4')} Aborted`])
    expect(r.status().upcoming?.[0]?.startsAt).toBeUndefined()
  })

  releaseStory('still holds a release after the policy was deleted', {}, async (s, r) => {
    await r.follow({ release: { minAge: '1h' } })
    await r.publish(v('33.4'))
    await s.remove(POLICY)
    await s.wait(3 * MINUTE)
    expect([r.everRun(), outlook(r)]).toEqual([[OLD], [`${v('33.4')} PolicyGone`]])
    expect(s.events('ReleaseAnnounced').filter(({ type }) => type === 'Warning')).toHaveLength(2)
    expect(s.condition('server-plan', 'Stalled')).toMatch(/^True PolicyGone/)
    await r.annotate({ 'drover.io/policy': 'none' })
    await r.reach(v('33.4'))
  })
})

releaseStory(
  'stagger delays both Plans by the same share, which differs between releases',
  {},
  async (s, r) => {
    await r.follow({ release: { minAge: '100h', stagger: '100h' } })
    await r.publish(v('33.4'))
    await r.publish(v('33.5'))
    await r.setPolicy({ release: { minAge: '100h', stagger: '100h', block: [v('33.5')] } })
    const waitOf = async () => {
      await s.wait(MINUTE)
      const [server, agent] = ['server-plan', 'agent-plan'].map((plan) =>
        r.status(plan).upcoming?.find(({ startsAt: at }) => at !== undefined),
      )
      expect(agent).toEqual(server)
      return (Date.parse(server!.startsAt!) - Date.parse(server!.firstSeen)) / HOUR
    }
    const first = await waitOf()
    await r.setPolicy({ release: { minAge: '100h', stagger: '100h', block: [v('33.4')] } })
    const second = await waitOf()
    expect(Math.min(first, second)).toBeGreaterThan(100)
    expect(Math.max(first, second)).toBeLessThan(200)
    expect(Math.abs(first - second)).toBeGreaterThan(0.1)
  },
)

describe('minorsBehind', () => {
  releaseStory(
    'follows the earlier minor version, and moves on with the channel',
    { cluster: { version: v('31.8') } },
    async (_s, r) => {
      Object.assign(r.channels, { stable: v('32.4'), 'v1.31': v('31.9'), 'v1.32': v('32.5') })
      await r.follow({ release: { minorsBehind: 1 } })
      await r.reach(v('31.9'))
      await r.publish(v('33.1'))
      await r.reach(v('32.5'))
    },
  )

  releaseStory(
    "keeps to the patches of a cluster that already runs the channel's minor version",
    {},
    async (s, r) => {
      r.channels['v1.32'] = v('32.9')
      await r.follow({ release: { minorsBehind: 1 } })
      await r.publish(v('33.4'))
      await r.reach(v('33.4'))
      expect(s.events('ReleaseWithdrawn')).toEqual([])
    },
  )

  releaseStory('drops a waiting minor version without calling it withdrawn', {}, async (s, r) => {
    r.channels['v1.33'] = v('33.4')
    await r.follow({ paused: true })
    await r.publish(v('34.1'))
    await r.setPolicy({ paused: false, release: { minorsBehind: 1 } })
    await r.reach(v('33.4'))
    expect([r.everRun(), s.events('ReleaseWithdrawn')]).toEqual([[OLD, v('33.4')], []])
  })
})

describe('block', () => {
  releaseStory('skips a release of the channel', {}, async (s, r) => {
    await r.follow({ release: { block: [v('33.4')] } })
    await r.publish(v('33.4'))
    expect(outlook(r)).toEqual([`${v('33.4')} ReleaseBlocked`])
    expect(s.condition('agent-plan', 'Ready')).toMatch(/^True/)
    await r.publish(v('33.5'))
    await r.reach(v('33.5'))
    expect(r.everRun()).toEqual([OLD, v('33.5')])
  })

  releaseStory('stops a pinned version in the middle of its rollout', {}, async (s, r) => {
    await r.follow({ soak: '5m' }, { version: v('33.4') })
    await s.until('the server starts', () => s.runs('server-1') > 0)
    await r.setPolicy({ release: { block: ['v1.33.4-rke2r1'] } })
    await s.wait(10 * MINUTE)
    expect(r.versions()).toEqual([OLD, OLD, v('33.4')])
    expect(s.condition('agent-plan', 'Stalled')).toMatch(/^True ReleaseBlocked/)
  })

  releaseStory(
    'waits for the next release of a blocked intermediate version',
    { cluster: { version: v('31.9') } },
    async (s, r) => {
      r.channels['v1.32'] = v('32.8')
      await r.follow({ release: { block: ['1.32.8'] }, versionPath: { stepThroughMinors: true } })
      await r.publish(v('33.4'))
      expect(s.condition('server-plan', 'Stalled')).toMatch(/^True ReleaseBlocked/)
      r.channels['v1.32'] = v('32.9')
      await r.reach(v('33.4'), HOUR)
      expect(r.everRun()).toEqual([v('31.9'), v('32.9'), v('33.4')])
    },
  )
})

describe('drover.io/start', () => {
  releaseStory(
    'takes the intermediate versions along, whatever their age and the windows',
    { cluster: { version: v('31.9'), agents: 1 } },
    async (s, r) => {
      Object.assign(r.channels, { 'v1.31': v('31.9'), 'v1.32': v('32.8') })
      const { windows } = windowIn(s, 600)
      const versionPath = { stepThroughMinors: true }
      await r.follow({ release: { minAge: '100h' }, versionPath, windows })
      await r.publish(v('33.4'))
      await r.annotate({ 'drover.io/start': v('33.4') })
      await r.reach(v('33.4'), HOUR)
      expect(r.everRun()).toEqual([v('31.9'), v('32.8'), v('33.4')])
    },
  )

  releaseStory('skips a running soak', { cluster: { agents: 1 } }, async (_s, r) => {
    await r.follow({ release: { soak: '100h' } })
    await r.publish(v('33.4'))
    expect(outlook(r)).toEqual([`${v('33.4')} ReleaseSoaking`])
    await r.annotate({ 'drover.io/start': v('33.4') })
    await r.reach(v('33.4'))
  })
})
