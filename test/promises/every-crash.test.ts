import { expect, test } from '@jest/globals'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { sampleInQuickTests } from '../support/tiers.ts'
import { crashPoints, crashWorld } from '../simulation/every-crash.ts'
import { type ControllerUnderTest, runScenario } from '../simulation/run.ts'
import type { Scenario } from '../simulation/scenario.ts'

const controller: ControllerUnderTest = (process, env, signal) =>
  runController(process, parseSettings(env, []).settings, signal)
const play = (scenario: Scenario) => runScenario(scenario, { controller })

test('a controller that dies at a write breaks no promise: the first, the last, and some between', async () => {
  const { seeds, wrong } = await crashPoints(play)
  expect(wrong).toEqual([])
  // An odd step, so that all four kinds of crashes come up.
  const step = 2 * Math.floor(seeds.length / 8) + 1
  const some = [...seeds.filter((_, i) => i % step === 0), ...seeds.slice(-1)]
  for (const seed of sampleInQuickTests(some, (_, index) => index === 1)) {
    const { violations, counters } = await play(crashWorld(seed))
    expect([seed, violations]).toEqual([seed, []])
    expect([
      seed,
      (counters['kill crashBefore'] ?? 0) + (counters['kill crashAfter'] ?? 0),
    ]).toEqual([seed, 1])
  }
})

test('there is nothing to crash at when the controller does nothing', async () => {
  const idle: ControllerUnderTest = async (process, _env, signal) => {
    while (!signal.aborted) await process.clock.sleep(60_000, signal)
  }
  const { seeds, wrong } = await crashPoints((scenario) =>
    runScenario(scenario, { controller: idle }),
  )
  expect(seeds).toEqual([])
  expect(wrong).toContain('seed 0 (nobody is killed): never: write cordon')
})
