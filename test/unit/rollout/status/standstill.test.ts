/** When a rollout without progress counts as stalled. */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aNode,
  aPlan,
  aServer,
  aWorld,
  hashOf,
  NOW,
  pulledAndTried,
  settings,
} from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'

/** The Plan's condition Stalled when the world has been the same for so long. */
function stalled(world: ClusterState, hours: number, plan = 'p'): string {
  const { timers: facts } = decide(world)
  const since = new Map([...facts].map((fact) => [fact, NOW] as const))
  const now = { wall: NOW.wall + hours * HOUR, mono: NOW.mono + hours * HOUR }
  const written = actions(decide({ ...world, timers: since, now }), 'writeStatus').find(
    (action) => action.plan.name === plan,
  )
  const found = written?.status.conditions?.find(({ type }) => type === 'Stalled')
  return `${found?.status} ${found?.reason}: ${found?.message}`
}

const off = aNode('a', { ready: 'Unknown' })
const alone = aWorld({ plans: [aPlan('p')], nodes: [off] })

test('a Plan whose only node is off is stalled after two hours, and the message does not change with the time', () => {
  expect(stalled(alone, 1.9)).toBe('False Progressing: ')
  const says =
    'True NodeNotReady: node a is not Ready (Ready=Unknown); no upgrade has started or finished since 2026-03-02T12:00:00Z'
  expect(stalled(alone, 2)).toBe(says)
  expect(stalled(alone, 9)).toBe(says)
  expect(stalled({ ...alone, settings: { ...settings, stalledAfterMs: 0 } }, 9)).toBe(
    'False Progressing: ',
  )
})

test('the next pass is when the time is over', () => {
  expect(decide(alone).wakeAt).toBe(NOW.mono + 2 * HOUR)
})

describe('a Plan that waits for another', () => {
  const selects = (role: string) => ({ matchLabels: { role } })
  const agents = aPlan('p', {
    prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] },
    nodeSelector: selects('agent'),
  })
  const nodes = [
    aServer('s', { ready: 'Unknown', labels: { role: 'server' } }),
    aNode('a', { labels: { role: 'agent' } }),
  ]
  const given = (role: string) =>
    aWorld({ plans: [aPlan('servers', { nodeSelector: selects(role) }), agents], nodes })

  test('is not stalled while that one is in progress, which is stalled itself', () => {
    expect(stalled(given('server'), 3)).toBe('False Progressing: ')
    expect(stalled(given('server'), 3, 'servers')).toMatch(/^True NodeNotReady/)
  })

  test('is stalled if that one selects no node', () => {
    expect(stalled(given('nobody'), 3)).toMatch(
      /^True WaitingForPlan: waiting for Plan servers, which must complete first but selects no nodes/,
    )
  })
})

test('drains that are given up and begun again are no progress', () => {
  const view = aPlan('p')
  const entry = {
    hash: hashOf(view),
    how: 'Release',
    attempts: 3,
    message: 'left: default/web',
    at: '2026-03-02T23:58:00Z',
  } as const
  const record = {
    v: 1,
    nodeUID: 'uid-a',
    blocked: { [view.key]: { ...entry, retrySeen: '', generation: 1 } },
  } as const
  const node = aNode('a', { record: { is: 'Ok', record } })
  expect(
    stalled(aWorld({ plans: [view], nodes: [node], ...pulledAndTried([view], [node]) }), 2),
  ).toMatch(/^True DrainPutOff/)
})
