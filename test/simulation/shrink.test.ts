import { expect, test } from '@jest/globals'
import type { Action, Scenario } from './scenario.ts'
import { shrink } from './shrink.ts'
import { makeScenario } from './world.ts'

const happening = (atMs: number, action: Action) => ({ atMs, action })

test('leaves only what a failure needs: one machine, and what happens to it', async () => {
  const world = makeScenario(7063)
  const machine = world.machines.length - 2
  const name = world.machines[machine]?.name
  const scenario: Scenario = {
    ...world,
    happenings: [
      ...world.happenings,
      happening(1, { do: 'reboot', machine }),
      happening(2, { do: 'reboot', machine: 0 }),
    ],
    rates: { conflict: 0.1, throttled: 0.1 },
  }
  let tries = 0
  const smallest = await shrink(scenario, {
    goOn: () => tries < 1000,
    async fails({ machines, happenings, plans, rates }) {
      tries += 1
      const reboots = happenings.some(
        ({ action }) => action.do === 'reboot' && machines[action.machine]?.name === name,
      )
      return reboots && plans.length > 0 && rates.throttled === 0.1
    },
  })
  expect(smallest.machines.map((left) => left.name)).toEqual([name])
  expect(smallest.happenings).toEqual([happening(1, { do: 'reboot', machine: 0 })])
  expect(smallest.plans).toHaveLength(1)
  expect([smallest.policies, smallest.workloads, smallest.rates]).toEqual([
    [],
    [],
    { conflict: 0, throttled: 0.1 },
  ])
  expect(tries).toBeLessThan(200)
})

test('keeps the last world that failed when time is over', async () => {
  const scenario = makeScenario(7063)
  expect(await shrink(scenario, { goOn: () => false, fails: () => Promise.resolve(true) })).toBe(
    scenario,
  )
})
