/** Waits for a release, and the silence of a channel, keep their length whatever the clocks do. */
import { expect } from '@jest/globals'
import { decideOnce } from '../../../src/controller/decide-once.ts'
import { type ChannelStory, channelStory } from '../../support/controller/channel-story.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { NEW, OLD } from '../../support/controller/story.ts'
import { DAY, HOUR, MINUTE } from '../../support/time.ts'

const MIN_AGE = 12 * MINUTE

/** Returns the monotonic time at which the cluster first saw the new release. */
async function publish(s: ChannelStory, minAge = '12m'): Promise<number> {
  await s.follow({ minAge })
  s.answer = NEW
  await s.until('the release is seen', () => s.status().upcoming?.at(-1)?.version === NEW)
  return s.sandbox.clock.mono()
}

/** Also checks that the status has given the right time, by the API server's clock. */
async function expectStart(s: ChannelStory, atMono: number): Promise<void> {
  const { clock } = s.sandbox
  await s.wait(2 * MINUTE)
  const [since, announced] = [clock.mono(), s.status().upcoming?.at(-1)?.startsAt]
  await s.wait(atMono - MINUTE - since)
  expect(s.writes({ resource: 'plans', since })).toEqual([])
  await s.until('the node is cordoned', () => s.cordons('agent-1') > 0, 2 * MINUTE)
  expect(Math.abs(Date.parse(announced ?? '') - clock.wall())).toBeLessThan(MINUTE)
  expect(s.messages.filter(({ event }) => event === 'ReleaseAnnounced')).toHaveLength(1)
}

for (const days of [3, -3]) {
  channelStory(
    `leaders whose clocks are off by ${days} and ${-days} days take turns`,
    async (s) => {
      await s.lead(days * DAY)
      const seen = await publish(s)
      await s.lead(-days * DAY)
      await expectStart(s, seen + MIN_AGE)
    },
  )

  for (const whose of ['leader', 'cluster'] as const)
    channelStory(`the clock of the ${whose} is set by ${days} days`, async (s) => {
      // Pods and Jobs count only if they were created after their Node.
      s.setClock('cluster', 4 * DAY)
      await s.lead()
      const seen = await publish(s)
      s.setClock(whose, days * DAY)
      await s.wait(2 * MINUTE)
      await s.lead()
      await expectStart(s, seen + MIN_AGE)
    })
}

channelStory('a controller that boots in 1970 goes by the API server', async (s) => {
  await s.lead()
  const seen = await publish(s)
  await s.lead(-s.sandbox.clock.wall())
  await expectStart(s, seen + MIN_AGE)
})

for (const isRunning of [true, false])
  channelStory(
    `a cluster boots in 1970 and gets the time ${isRunning ? 'with' : 'without'} a leader: the wait starts again`,
    async (s) => {
      await s.lead()
      await publish(s)
      const lost = s.sandbox.clock.wall()
      s.crash()
      s.setClock('cluster', -lost)
      await s.lead()
      if (!isRunning) s.crash()
      s.setClock('cluster', lost)
      if (!isRunning) await s.lead()
      // A new leader waits for the Lease of the last one, which takes half of `lead`.
      await expectStart(s, s.sandbox.clock.mono() - 1.5 * MINUTE + MIN_AGE)
    },
  )

channelStory('three days of downtime count toward the age of a release', async (s) => {
  await s.lead()
  const seen = await publish(s, '72h12m')
  s.crash()
  s.setClock('cluster', 3 * DAY)
  await s.lead()
  await expectStart(s, seen + MIN_AGE)
})

channelStory('a leader whose clock is ahead does not skip the confirmation', async (s) => {
  await s.lead()
  await s.follow({ minAge: '30m' })
  s.answer = NEW
  const state = () => JSON.stringify(s.plan('agents'))
  await s.until('the channel has changed', () => state().includes('candidateSince'))
  s.setClock('leader', DAY)
  await s.wait(MINUTE / 2)
  expect(s.status().upcoming).toBeUndefined()
})

channelStory("a command on a machine with a wrong clock goes by the API server's", async (s) => {
  await s.lead()
  let skew: number | undefined
  const { done } = s.sandbox.spawn(
    async (process) => {
      skew = (await decideOnce(process, settingsFor())).cluster.now.skew
    },
    { name: 'laptop', skewMs: 3 * DAY },
  )
  expect(await s.sandbox.finish(done)).toBe('finished')
  expect((skew ?? 0) / DAY).toBeCloseTo(-3, 4)
})

const silences = (s: ChannelStory) => s.messages.filter(({ event }) => event === 'ChannelSilent')
const silenceEvents = (s: ChannelStory) =>
  s.events('ChannelSilent').reduce((sum, { count }) => sum + count, 0)

/** Lets time pass without simulating it: the whole cluster is off meanwhile. */
async function skip(s: ChannelStory, ms: number): Promise<void> {
  s.crash()
  s.setClock('cluster', ms)
  await s.lead()
}

channelStory('each silence of a day is announced once, and a shorter one is not', async (s) => {
  await s.lead()
  await s.follow({ minAge: '30m' })
  for (const [hours, total] of [
    [23, 0],
    [23.8, 1],
    [23.8, 2],
  ] as const) {
    s.answer = undefined
    // A shorter outage is not stored.
    await s.wait(7 * MINUTE)
    await skip(s, hours * HOUR)
    expect(silences(s)).toHaveLength(Math.max(0, total - 1))
    await s.wait(6 * MINUTE)
    await s.lead()
    expect([silences(s).length, silenceEvents(s)]).toEqual([total, total])
    const [seconds] = await s.series('drover_channel_silent_seconds')
    expect(Number(seconds?.split(' ')[1]) / 3600).toBeCloseTo(hours + 0.3, 1)
    s.answer = OLD
    await s.wait(6 * MINUTE)
    expect(await s.series('drover_channel_silent_seconds')).toEqual([])
  }
  expect(new Set(silences(s).map(({ id }) => id)).size).toBe(2)
})

channelStory('a clock that is set neither causes nor repeats ChannelSilent', async (s) => {
  await s.lead()
  await s.follow({ minAge: '30m' })
  s.answer = undefined
  await s.wait(7 * MINUTE)
  s.setClock('cluster', 3 * DAY)
  await s.wait(3 * MINUTE)
  expect(silences(s)).toEqual([])
  await skip(s, DAY)
  s.setClock('cluster', -3 * DAY)
  await s.wait(3 * MINUTE)
  expect([silences(s).length, silenceEvents(s)]).toEqual([1, 1])
})
