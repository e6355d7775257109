/** What a node itself has to be like before a Plan takes it. */
import { expect, test } from '@jest/globals'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aJob,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  hashOf,
} from '../../../support/rollout/build.ts'
import { applyJobName } from '../../../../src/suc/names.ts'

const PLAN = 'system-upgrade/p'
const plan = aPlan('p')
const held = (nodes: readonly NodeView[], more: Parameters<typeof aWorld>[0] = {}, view = plan) =>
  allBlockers(aWorld({ plans: [view], nodes, ...more }), PLAN, nodes[0]?.name ?? '')?.map(
    ({ message }) => message,
  )

test.each<[string, Partial<NodeView>, readonly string[]]>([
  ['false', { hold: 'false' }, []],
  [
    'true',
    { hold: 'true' },
    ['upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node'],
  ],
  [
    'empty',
    { hold: '' },
    ['upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node'],
  ],
  [
    'a reason',
    { hold: 'bad disk' },
    [
      'upgrades of node a are on hold (bad disk); to resume, remove annotation drover.io/hold from the node',
    ],
  ],
])('drover.io/hold: %s', (_value, node, expected) => {
  expect(held([aNode('a', node)])).toEqual(expected)
})

test('a hostname is needed, because Jobs are bound to it', () => {
  const missing = ['node a has no kubernetes.io/hostname label, so no Job can be scheduled on it']
  expect([
    held([aNode('a', { hostname: '' })]),
    held([aNode('a', { hostname: undefined })]),
  ]).toEqual([missing, missing])
})

test('a Plan that disrupts nothing also takes nodes that are not Ready', () => {
  const quiet = aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
  const node = aNode('a', { ready: 'False' })
  expect([held([node]), held([node], {}, quiet)]).toEqual([
    ['node a is not Ready (Ready=False)'],
    [],
  ])
})

test('a taint that the Plan does not tolerate is named, with its value', () => {
  const taint = { key: 'gpu', value: 'yes', effect: 'NoSchedule' }
  const text = (what: string) => [`node a has taint ${what}, which the Plan does not tolerate`]
  expect(held([aNode('a', { taints: [taint] })])).toEqual(text('gpu=yes:NoSchedule'))
  expect(held([aNode('a', { taints: [{ key: 'gpu', effect: 'NoExecute' }] })])).toEqual(
    text('gpu:NoExecute'),
  )
})

test('nodes whose names are the same up to the first dot share the name of their Jobs, so they go one after the other', () => {
  const [one, two] = [aNode('w1.example'), aNode('w1.test')]
  const waits = [
    'the Job for node w1.example would have the same name as the Job for node w1.test; waiting for the existing Job to be removed',
  ]
  expect(held([one, two])).toEqual([])
  const taken = aPlan('p', {}, { status: { applying: ['w1.test'] } })
  expect(held([one, two], {}, taken)?.[0]).toBe(waits[0])
  expect(
    held(
      [aNode('w2.example'), two],
      {},
      aPlan('p', { concurrency: 2 }, { status: { applying: ['w1.test'] } }),
    ),
  ).toEqual([])
  const jobs = [aJob(applyJobName('p', 'w1.test', hashOf(plan)), 'w1.test')]
  expect([held([one, two], { jobs }), held([one], { jobs }), held([two, one], { jobs })]).toEqual([
    waits,
    waits,
    [],
  ])
  // Once both are taken, the first to have a Job goes first.
  const both = aPlan('p', { concurrency: 2 }, { status: { applying: ['w1.test', 'w1.example'] } })
  const busy = { ...one, record: aRecord('w1.example', { work: aWork(plan) }) }
  expect(held([busy, two], {}, both)).toEqual([])
})
