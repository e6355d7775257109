/** Runs several scenarios in parallel, because they mostly wait. */
import { afterAll, beforeAll, test } from '@jest/globals'
import pLimit from 'p-limit'

export interface Scenario {
  readonly what: string
  run(): Promise<void>
}

/**
 * Declares each scenario as a test of its own, with its own machines. Up to `lanes` of them run at
 * once, in order. Call it where tests are declared, after the hooks that the scenarios need.
 */
export function sideBySide(lanes: number, limitMs: number, scenarios: readonly Scenario[]): void {
  const outcomes = new Map<Scenario, Promise<void>>()
  beforeAll(() => {
    const lane = pLimit(lanes)
    for (const scenario of scenarios) {
      const outcome = lane(() => scenario.run())
      // The scenario's own test reports the failure, but may not have started yet.
      outcome.catch(() => {})
      outcomes.set(scenario, outcome)
    }
  })
  afterAll(async () => {
    await Promise.allSettled(outcomes.values())
  }, limitMs)
  test.each(scenarios.map((scenario) => [scenario.what, scenario] as const))(
    '%s',
    async (what, scenario) => {
      const outcome = outcomes.get(scenario)
      if (outcome === undefined) throw new Error(`${what} never began`)
      await outcome
    },
    limitMs,
  )
}
