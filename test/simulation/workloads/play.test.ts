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

test('a stuck update that is scaled up during a drain does not stop the rollout', async () => {
  const { violations } = await playWorkloads({
    seed: 660204,
    mode: 'Protect',
    agents: 2,
    concurrency: 3,
    plans: 'TwoPools',
    release: 'Good',
    idleMs: 720_000,
    hasApiFaults: false,
    applications: [
      { name: 'single', replicas: 1 },
      { name: 'stuck', replicas: 2, trait: 'StuckRollout' },
    ],
    disturbances: [
      { kind: 'scale', after: 'eviction', delayMs: 0 },
      { kind: 'delete application', after: 'detach', delayMs: 0 },
    ],
  })
  expect(violations).toEqual([])
})
