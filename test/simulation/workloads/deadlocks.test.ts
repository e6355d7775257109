/** Situations that seeds have found, written out so that they outlast changes of the generator. */
import { expect, test } from '@jest/globals'
import { playWorkloads } from './play.ts'

const GOOD_PATCH = {
  mode: 'Protect',
  plans: 'TwoPools',
  release: 'Good',
  idleMs: 720_000,
  hasApiFaults: false,
} as const

test('the budget of a Deployment that is scaled to zero does not keep its detached pod', async () => {
  const { violations, exercised, transcript } = await playWorkloads({
    ...GOOD_PATCH,
    seed: 670174,
    agents: 5,
    concurrency: 3,
    applications: [
      { name: 'single', replicas: 1 },
      { name: 'half-broken', replicas: 3, trait: 'OnePodCrashes' },
      { name: 'max-unavailable', replicas: 1, maxUnavailable: 1 },
    ],
    disturbances: [
      { kind: 'scale', replicas: 0, after: 'detach', delayMs: 0 },
      { kind: 'crash', after: 'detach', delayMs: 0 },
    ],
  })
  expect(transcript.join('\n')).toContain('scale (max-unavailable)')
  expect(violations).toEqual([])
  expect(exercised).toContain('finished')
})

test('a second broken template does not hold the node of the only pod that works', async () => {
  const { violations, exercised, transcript } = await playWorkloads({
    ...GOOD_PATCH,
    seed: 65,
    agents: 2,
    concurrency: 1,
    applications: [
      { name: 'single', replicas: 1 },
      { name: 'stuck', replicas: 1, trait: 'StuckRollout' },
    ],
    disturbances: [
      { kind: 'deploy', after: 'detach', delayMs: 1808 },
      { kind: 'scale', replicas: 2, after: 'cordon', delayMs: 0 },
    ],
  })
  expect(transcript.join('\n')).toContain('deploy (stuck)')
  expect(violations).toEqual([])
  expect(exercised).toContain('finished')
})

test('a pod whose budget is deleted during a pause is replaced before it is evicted', async () => {
  const { violations, transcript } = await playWorkloads({
    ...GOOD_PATCH,
    seed: 156,
    agents: 5,
    concurrency: 2,
    plans: 'Agents',
    hasApiFaults: true,
    applications: [
      { name: 'host-port', replicas: 3, trait: 'HostPort' },
      { name: 'single', replicas: 1 },
      { name: 'ask-first', replicas: 1, maxUnavailable: 0 },
    ],
    disturbances: [{ kind: 'pause', after: 'eviction', delayMs: 2629 }],
  })
  expect(violations).toEqual([])
  expect(transcript.join('\n')).toMatch(/DrainBlocked.*ask-first.*Paused.*detach ask-first/s)
})

test('a pod whose budget is deleted right after an outage is replaced before it is evicted', async () => {
  const { violations, transcript } = await playWorkloads({
    ...GOOD_PATCH,
    seed: 148,
    agents: 3,
    concurrency: 3,
    plans: 'ServerAndAgents',
    step: 'Minor',
    applications: [
      { name: 'single', replicas: 1 },
      { name: 'ask-first', replicas: 1, minAvailable: '100%' },
    ],
    disturbances: [{ kind: 'outage', after: 'detach', delayMs: 0 }],
  })
  expect(violations).toEqual([])
  expect(transcript.join('\n')).toMatch(/outage.*detach ask-first/s)
})
