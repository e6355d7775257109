import { beforeAll, describe, expect, test } from '@jest/globals'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { sampleInQuickTests } from '../support/tiers.ts'
import { crashPoints, crashWorld, UNDISTURBED } from '../simulation/every-crash.ts'
import { type ControllerUnderTest, runScenario } from '../simulation/run.ts'
import type { Scenario } from '../simulation/scenario.ts'

const controller: ControllerUnderTest = (process, env, signal) =>
  runController(process, parseSettings(env, []).settings, signal)
const play = (scenario: Scenario) => runScenario(scenario, { controller })

/** `npm test` plays each kind of rollout once. */
const ROLLOUTS = sampleInQuickTests([...UNDISTURBED.entries()], ([index]) =>
  [1, 2, 4].includes(index),
)
const WITH_CRASH = sampleInQuickTests(UNDISTURBED, (_, index) => index === 1)

/**
 * The first rollout is killed before its first write, and the last after its last. Restarts and
 * failovers each come up before and after a write.
 */
const CRASHES = [
  { progress: 0, isAfter: false },
  { progress: 0.25, isAfter: true },
  { progress: 0.5, isAfter: true },
  { progress: 0.75, isAfter: false },
  { progress: 1, isAfter: true },
]

/** Each write has two seeds in a row: before and after it. */
function crashOf(index: number, seeds: readonly number[]): number {
  const { progress, isAfter } = CRASHES[index]!
  const write = Math.round(progress * (seeds.length / 2 - 1))
  return seeds[2 * write + Number(isAfter)]!
}

// The time limit applies to each hook and test, so each plays only one rollout.
for (const [index, rollout] of ROLLOUTS)
  describe(`the rollout of seed ${rollout.first}`, () => {
    let points: Awaited<ReturnType<typeof crashPoints>>
    beforeAll(async () => {
      points = await crashPoints(play, [rollout])
    })

    test('has every step, and breaks no promise if nobody is killed', () => {
      expect(points.wrong).toEqual([])
    })

    if (!WITH_CRASH.includes(rollout)) return
    test('breaks no promise if the controller dies at a write', async () => {
      const seed = crashOf(index, points.seeds)
      const { violations, counters } = await play(crashWorld(seed))
      const kills = (counters['kill crashBefore'] ?? 0) + (counters['kill crashAfter'] ?? 0)
      expect({ seed, violations, kills }).toEqual({ seed, violations: [], kills: 1 })
    })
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
