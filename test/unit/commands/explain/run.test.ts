import { expect, test } from '@jest/globals'
import { describeObject, subjectOf } from '../../../../src/commands/explain/run.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { PlanView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { explainNode, explainPlan } from '../../../support/cli/explain.ts'
import { aNode, anUnreadablePlan, aPlan, aWorld, hashOf } from '../../../support/rollout/build.ts'

test.each([
  ['Node//server-3', 'node server-3'],
  ['Pod/default/web-0', 'pod default/web-0'],
  ['PodDisruptionBudget/default/web', 'PodDisruptionBudget default/web'],
  ['CephCluster//main', 'CephCluster main'],
])('the blocking object %s is printed as %s', (reference, text) => {
  expect(describeObject(reference)).toBe(text)
})

test.each([
  ['a', 'node'],
  ['node a', 'node'],
  ['nodes a', 'node'],
  ['node/a', 'node'],
  ['plan/a', 'plan'],
  ['plan.upgrade.cattle.io/a', 'plan'],
])('"%s" names a %s', (words, kind) => {
  expect(subjectOf(words.split(' '))).toEqual({ kind, name: 'a' })
})

test.each([
  '',
  'a b',
  'node',
  'node/',
  'pod/a',
  'node/a b',
  'node a b',
  'node plan/a',
  'controller a',
])('"%s" is a usage error', (words) => {
  expect(() => subjectOf(words.split(' '))).toThrow(expect.objectContaining({ code: 'Usage' }))
})

function explained(plan: PlanView, node = aNode('a')) {
  const world = aWorld({ plans: [plan], nodes: [node] })
  const decision = decide(world)
  return { node: explainNode('a', world, decision), plan: explainPlan(plan.key, world, decision) }
}

test('a Plan that cannot be read may select the node, with or without its label', () => {
  const other = aPlan('p', { nodeSelector: { matchLabels: { pool: 'other' } } })
  const labeled = aNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'abc' } })
  expect(explained(other).node?.slice(1)).toEqual(['no Plan selects this node'])
  for (const node of [aNode('a'), labeled])
    expect(explained(anUnreadablePlan('p'), node).node?.slice(1)).toEqual([
      'no readable Plan selects this node',
    ])
})

test('a node is not done when its Plan has changed since the status was written', () => {
  const status = { latestHash: hashOf(aPlan('p')), latestVersion: 'v1.33.4-rke2r1' }
  const edited = aPlan(
    'p',
    { version: 'v1.33.5+rke2r1' },
    { status, annotations: { 'drover.io/paused': 'true' } },
  )
  const { node, plan } = explained(
    edited,
    aNode('a', { labels: { 'plan.upgrade.cattle.io/p': status.latestHash } }),
  )
  expect(node?.[1]).toBe('Plan system-upgrade/p: Pending')
  expect(plan?.[0]).toContain('version v1.33.5+rke2r1')
})

test('the reason for a hold cannot move the cursor', () => {
  const { node } = explained(aPlan('p'), aNode('a', { hold: 'x\u001b[2Jy' }))
  expect(node?.join()).toContain('(x [2Jy)')
})
