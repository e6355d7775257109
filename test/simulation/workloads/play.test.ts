import { expect, test } from '@jest/globals'
import { playWorkloads } from './play.ts'

test.each([
  ['Report', ['last Ready pod', 'pace']],
  ['Protect', []],
] as const)('drains under %s break %j', async (mode, expected) => {
  const { violations } = await playWorkloads({
    seed: 1,
    mode,
    agents: 2,
    concurrency: 2,
    plans: 'Agents',
    release: 'Good',
    idleMs: 90_000,
    hasApiFaults: false,
    applications: [
      { name: 'single', replicas: 1 },
      { name: 'several', replicas: 3 },
    ],
    disturbances: [],
  })
  expect(new Set(violations.map(({ invariant }) => invariant))).toEqual(new Set(expected))
})
