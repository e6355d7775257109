/** How `drover rollback` stops a rollout before a restore. */
import { expect, jest, test } from '@jest/globals'
import { movingPlans, stopPlan } from '../../../../src/commands/rollback/stop.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { OLD } from '../../../support/rollout/build.ts'
import { inventoryOf, ON_CHANNEL, type PlanFacts, planFor, proposalFor } from './kit.ts'

const UNFINISHED = { status: { conditions: [] } }
const ABORT = { 'drover.io/abort': 'aaaaaaaa' }
const PAUSE = { 'drover.io/paused': 'stopped by drover rollback' }

test.each<[string, boolean, PlanFacts]>([
  ['complete', false, {}],
  ['unfinished', true, UNFINISHED],
  ['aborted', false, { ...UNFINISHED, annotations: ABORT }],
  ['paused', false, { ...UNFINISHED, annotations: PAUSE }],
  ['aborted, but on a channel', true, { ...UNFINISHED, annotations: ABORT, spec: ON_CHANNEL }],
])('a Plan that is %s can still change nodes: %s', (_, isMoving, agents) => {
  const names = movingPlans(proposalFor(inventoryOf({ agents }))).map(
    ({ metadata }) => metadata.name,
  )

  expect(names).toEqual(isMoving ? ['agents'] : [])
})

test.each<[string, PlanFacts, object]>([
  ['an upgrade is only aborted', UNFINISHED, ABORT],
  [
    'an upgrade from a channel is also paused',
    { ...UNFINISHED, spec: ON_CHANNEL },
    { ...ABORT, ...PAUSE },
  ],
  ['a rollback is only paused', { ...UNFINISHED, spec: { version: OLD } }, PAUSE],
])('%s', async (_, agents, annotations) => {
  const mergePatch = jest.fn()
  const { plan } = planFor('agent', agents)

  await stopPlan({ mergePatch } as unknown as Client, plan, proposalFor(inventoryOf({ agents })))

  expect(mergePatch.mock.calls).toEqual([
    [expect.stringMatching(/\/plans\/agents$/), { metadata: { uid: 'uid-agents', annotations } }],
  ])
})
