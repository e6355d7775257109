/**
 * Replays the scenarios in found/, in which a new seed once broke a promise. They are stored whole,
 * because a seed changes its meaning with the generator.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { runScenario } from './run.ts'

const FOLDER = 'test/simulation/found'

test.each(readdirSync(FOLDER))('%s breaks no promise', async (name) => {
  const scenario = JSON.parse(readFileSync(`${FOLDER}/${name}`, 'utf8'))

  const { violations } = await runScenario(scenario, {
    controller: (process, env, signal) =>
      runController(process, parseSettings(env, []).settings, signal),
  })

  expect(violations).toEqual([])
})
