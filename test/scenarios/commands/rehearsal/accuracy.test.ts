/** What a rehearsal foretells is what the rollout then does, in 30 random clusters. */
import { expect, test } from '@jest/globals'
import type { Scenario } from '../../../simulation/scenario.ts'
import { oneIn, sampleInGate } from '../../../support/tiers.ts'
import { calmWorlds, compare } from './worlds.ts'

const WORLDS = 30
const MIN_WITHIN = 27

function firstWorlds(): Scenario[] {
  const worlds: Scenario[] = []
  for (const scenario of calmWorlds()) {
    worlds.push(scenario)
    if (worlds.length === WORLDS) break
  }
  return worlds
}

test('order and duration come true', async () => {
  const late: string[] = []
  const worlds = sampleInGate(firstWorlds(), oneIn(5))
  for (const scenario of worlds) {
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
    `rehearsal: ${worlds.length - late.length} of ${worlds.length} rollouts ended within the foretold spread\n`,
  )
  expect(late.slice(WORLDS - MIN_WITHIN)).toEqual([])
}, 600_000)
