import { expect, test } from '@jest/globals'
import { type Application, OPERATED_DATABASE } from './applications.ts'
import { playWorkloads } from './play.ts'
import type { WorkloadScenario } from './scenario.ts'

const GOOD_PATCH = {
  seed: 2,
  mode: 'Protect',
  agents: 2,
  concurrency: 1,
  plans: 'Agents',
  release: 'Good',
  idleMs: 720_000,
  hasApiFaults: false,
  disturbances: [],
} as const
const LEADER: Application = { name: 'leader', replicas: 1, trait: 'ReadyAsLeader' }
const CLIENT: Application = {
  name: 'client',
  replicas: 6,
  needs: { application: 'operated', when: 'AtStart', otherwise: 'NotReady' },
}

test.each<[string, Partial<WorkloadScenario>, string]>([
  ['a patch with a leader lock', {}, 'reattach'],
  ['a minor step with a leader lock', { step: 'Minor' }, 'retry'],
  ['a patch with a pinned database', { applications: [OPERATED_DATABASE, CLIENT] }, 'eviction'],
  [
    'a paused patch',
    { disturbances: [{ kind: 'pause', after: 'detach', delayMs: 0, pauseMs: 60_000 }] },
    'pause',
  ],
])('%s finishes', async (_name, scenario, event) => {
  const { violations, exercised } = await playWorkloads({
    ...GOOD_PATCH,
    applications: [LEADER],
    ...scenario,
  })
  expect(violations).toEqual([])
  expect(exercised).toEqual(expect.arrayContaining([event, 'finished']))
})
