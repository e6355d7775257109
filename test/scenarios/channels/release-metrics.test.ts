/** What the metrics say about a release, from its announcement to its withdrawal. */
import { expect } from '@jest/globals'
import { channelStory } from '../../support/controller/channel-story.ts'
import { NEW, OLD } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const PLAN = 'plan="system-upgrade/agents"'
const RELEASE = `${PLAN},version="${NEW}"`

channelStory('a release waits and soaks without a stall, and is withdrawn later', async (s) => {
  await s.lead()
  s.answer = NEW
  await s.follow({ minAge: '10m', soak: '10m' })
  // Longer than DROVER_STALLED_AFTER.
  await s.wait(7 * MINUTE)
  const startsAt = Date.parse(s.status().upcoming?.[0]?.startsAt ?? '') / 1000
  expect(await s.series('drover_release')).toEqual([
    `drover_release_start_timestamp_seconds{${RELEASE}} ${startsAt}`,
  ])
  expect(await s.series('drover_stalled')).toEqual([])

  await s.until('complete', () => s.complete('agents'))
  await s.wait(7 * MINUTE)
  expect(await s.series('drover_release')).toEqual([
    `drover_release_soak{${RELEASE},state="Soaking"} 1`,
  ])
  expect(await s.series('drover_cluster')).toEqual([
    `drover_cluster_health{${PLAN},state="Healthy"} 1`,
  ])
  expect(await s.series('drover_stalled')).toEqual([])

  await s.until('qualified', () => s.status().qualified !== undefined)
  s.answer = OLD
  await s.lead()
  expect(await s.series('drover_release')).toEqual([
    `drover_release_withdrawn{${RELEASE}} 1`,
    `drover_release_soak{${RELEASE},state="Qualified"} 1`,
  ])
})

channelStory('a node that goes down interrupts the soak', async (s) => {
  await s.lead()
  s.answer = NEW
  await s.follow({ soak: '1h' })
  await s.until('complete', () => s.complete('agents'))
  await s.wait(MINUTE)
  s.sandbox.machines.get('agent-1')?.powerOff()
  await s.until('degraded', () => s.status().health?.state === 'Degraded')
  await s.wait(MINUTE)
  expect([...(await s.series('drover_cluster')), ...(await s.series('drover_release'))]).toEqual([
    `drover_cluster_health{${PLAN},state="Degraded"} 1`,
    `drover_release_soak{${RELEASE},state="Interrupted"} 1`,
  ])
})
