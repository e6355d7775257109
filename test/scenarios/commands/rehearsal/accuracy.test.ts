/** What a rehearsal foretells is what the rollout then does, in 30 random clusters. */
import { expect, test } from '@jest/globals'
import { calmWorlds, compare } from './worlds.ts'

const WORLDS = 30
const MIN_WITHIN = 27

test('order and duration come true', async () => {
  const late: string[] = []
  let worlds = 0
  for (const scenario of calmWorlds()) {
    if (worlds++ === WORLDS) break
    const { foretold, endedMs, order } = await compare(scenario)
    expect([scenario.seed, order.real]).toEqual([scenario.seed, order.foretold])
    const { earliestMs = 0, latestMs = 0 } = foretold.end ?? {}
    const seconds = [earliestMs, endedMs, latestMs].map((at) =>
      Math.round((at - foretold.fromMs) / 1000),
    )
    if (endedMs < earliestMs || endedMs > latestMs)
      late.push(`seed ${scenario.seed}: ${seconds.join(' ≤ ')} s`)
  }
  process.stdout.write(
    `rehearsal: ${WORLDS - late.length} of ${WORLDS} rollouts ended within the foretold spread\n`,
  )
  expect(late.slice(WORLDS - MIN_WITHIN)).toEqual([])
}, 600_000)
