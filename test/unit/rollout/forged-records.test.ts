/**
 * A kubelet may write any record on its own Node. The records here claim work for a Plan that does
 * not select the node.
 */
import { expect, test } from '@jest/globals'
import { parseRecord, type Work } from '../../../src/api/state/record.ts'
import { decide } from '../../../src/rollout/decide.ts'
import {
  actions,
  aJob,
  aNode,
  aPlan,
  aServer,
  aWork,
  aWorld,
  pulledAndTried,
} from '../../support/rollout/build.ts'

const SELECTOR = { matchLabels: { role: 'server' } }
const WINDOW = { days: ['monday'], startTime: '11:00', endTime: '14:00', timeZone: 'UTC' }
const plan = aPlan('p', { concurrency: 1, nodeSelector: SELECTOR, window: WINDOW })

/**
 * Decides about a server that waits, and a worker whose kubelet says that Plan p has upgraded it.
 */
function decided(forged: Partial<Work>) {
  const work = {
    ...aWork(plan),
    kubernetes: false,
    disruptive: false,
    startedAt: '2026-03-02T11:59:00Z',
    jobUID: 'none',
    ...forged,
  }
  const text = JSON.stringify({ v: 1, nodeUID: 'uid-worker', work })
  const nodes = [
    aServer('server', { labels: { role: 'server' } }),
    aNode('worker', { record: parseRecord(text, 'uid-worker') }),
  ]
  const labels = { 'upgrade.cattle.io/node': 'worker', 'upgrade.cattle.io/plan': 'other' }
  const jobs = [aJob('of-another-plan', 'worker', { labels })]
  const decision = decide(aWorld({ plans: [plan], nodes, jobs, ...pulledAndTried([plan], nodes) }))
  return { decision, claimed: actions(decision, 'writeStatus').flatMap((action) => action.confirm) }
}

test.each([
  ['a soak without end', { provenAt: '2026-03-02T11:59:00Z', delaySeconds: 1e9 }],
  [
    'the Job of another Plan',
    { provenAt: '2026-03-02T11:59:00Z', delaySeconds: 1e9, jobUID: 'uid-of-another-plan' },
  ],
  ['an impossible delay', { provenAt: '2026-03-02T11:59:00Z', delaySeconds: 1e300 }],
  ['an impossible time', { provenAt: '+275760-09-13T00:00:00Z', delaySeconds: 1 }],
])('with %s takes no slot, and the server is upgraded', (_, forged) => {
  expect(decided(forged).claimed).toHaveLength(1)
})

test('that began long ago does not lengthen the time that is kept free before the end of a window', () => {
  const { decision, claimed } = decided({
    claimedAt: '1970-01-02T00:00:00Z',
    provenAt: '2026-03-02T11:59:00Z',
  })
  expect(
    actions(decision, 'annotatePlan').map(({ state: planState }) => planState.durations),
  ).not.toContainEqual(expect.anything())
  expect(claimed).toHaveLength(1)
})
