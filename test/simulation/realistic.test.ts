import { expect, test } from '@jest/globals'
import { decodePlan } from '../../src/api/plan/decode-plan.ts'
import { decodePolicy } from '../../src/api/policy/decode-policy.ts'
import type { Json } from '../../src/base/json.ts'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { faultKinds } from '../../src/sandbox/faults.ts'
import { faultsOf } from '../../src/rollout/policy/rules.ts'
import { objectsIn, read } from '../support/docs/snippets.ts'
import { missing } from './counters.ts'
import { LIKENESS, makeWorld } from './realistic.ts'
import { runScenario } from './run.ts'
import type { Scenario } from './scenario.ts'
import { withSupervisionOfSeed } from './supervision.ts'
import { makeScenario } from './world.ts'

const WORLDS = Array.from({ length: 600 }, (_, seed) => makeWorld(seed))
const of = (kind: string): readonly Scenario[] =>
  WORLDS.filter(({ likeness = [] }) => likeness.includes(kind))

test('every kind has a modest share of the worlds, and half of them stay as they were', () => {
  for (const kind of LIKENESS) {
    expect([kind, of(kind).length / WORLDS.length > 0.03]).toEqual([kind, true])
    expect([kind, of(kind).length / WORLDS.length < 0.25]).toEqual([kind, true])
  }
  const same = WORLDS.filter(({ likeness }) => likeness === undefined)
  expect(same.length).toBeGreaterThan(250)
  for (const world of same) expect(world).toEqual(withSupervisionOfSeed(makeScenario(world.seed)))
})

test('half of the worlds are supervised', () => {
  expect(WORLDS.filter(({ env }) => env['DROVER_SUPERVISE'] === 'Auto')).toHaveLength(
    WORLDS.length / 2,
  )
})

test('Plans and policies decode, and names stay unique and are valid as labels', () => {
  for (const { seed, plans, policies, machines } of WORLDS) {
    for (const plan of plans)
      expect([seed, decodePlan(JSON.parse(JSON.stringify(plan)) as Json)]).toMatchObject([
        seed,
        { is: 'Ok' },
      ])
    for (const policy of policies) {
      const view = decodePolicy(policy as unknown as Json)
      expect([seed, view?.is === 'Ok' ? faultsOf(view.policy) : view]).toEqual([seed, []])
    }
    expect(new Set(machines.map(({ name }) => name)).size).toBe(machines.length)
    for (const { name } of [...machines, ...plans.map(({ metadata }) => metadata)])
      expect(name.length).toBeLessThanOrEqual(63)
  }
})

test('the policies of the manual and of the examples come up as people copy them', () => {
  const specs = of('recommended').flatMap(({ policies }) => policies.map(({ spec }) => spec))
  for (const text of [read('examples/cautious-policy.yaml'), read('examples/rollout-policy.yaml')])
    expect(specs).toContainEqual((objectsIn('', text)[0] as { spec: object }).spec)
})

test('a server is always on, and nothing happens to machines that the world does not have', () => {
  for (const { machines, switchedOff = [], happenings, calmMs } of WORLDS) {
    expect(
      machines.some(
        ({ role }, index) =>
          role === 'server' && switchedOff.every(({ machine }) => machine !== index),
      ),
    ).toBe(true)
    for (const { backAtMs = 0 } of switchedOff) expect(backAtMs).toBeLessThanOrEqual(calmMs)
    for (const { action } of happenings)
      if ('machine' in action) expect(machines[action.machine]).toBeDefined()
  }
})

test('every fault meets a node that is claimed, and one that is being prepared', async () => {
  let unmet: readonly string[] = faultKinds.flatMap((kind) => [
    `fault ${kind} × claimed`,
    `fault ${kind} × preparing`,
  ])
  const smallest = of('early faults').toSorted((a, b) => a.machines.length - b.machines.length)
  for (const world of smallest.slice(0, 6)) {
    const { violations, counters } = await runScenario(
      { ...world, rates: {} },
      {
        controller: (process, env, signal) =>
          runController(process, parseSettings(env, []).settings, signal),
      },
    )
    expect(violations).toEqual([])
    unmet = missing(counters, unmet)
    if (unmet.length === 0) break
  }
  expect(unmet).toEqual([])
})
