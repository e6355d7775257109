/** A node that was lost before its upgrade pod had started is tried again when it is back. */
import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aFailed,
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aWork,
  aWorld,
  NEW,
  NOW,
  OLD,
  pulledAndTried,
} from '../../../support/rollout/build.ts'

const view = aPlan('p', {}, { status: { applying: ['a'] } })
const lost = { jobUID: 'uid-job', from: OLD }

/** The nodes that are claimed, and what ends the hold on the lost node. */
function after(more: Partial<NodeView>, unstarted: boolean | undefined, attempts = 1) {
  const node = { ...aFailed(view, 'a', { reason: 'NodeLost', lost, attempts }), ...more }
  const said = new Map(unstarted === undefined ? [] : [['uid-job', unstarted] as const])
  const decision = decide(
    aWorld({
      plans: [view],
      nodes: [node, aNode('b')],
      observed: { unstarted: said },
      ...pulledAndTried([view], [node, aNode('b')]),
    }),
  )
  const [hold] = decision.reports.get(view.key)?.nodes.get('a')?.blockers ?? []
  return [actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm), hold?.endedBy]
}

test('when its kubelet has confirmed that no container had started', () => {
  expect(after({}, true)).toEqual([['a'], undefined])
  expect(after({ ready: 'Unknown' }, undefined)).toEqual([[], 'cluster'])
})

test('but not if one had started, if nothing is known, if the node has another version, or after four attempts', () => {
  expect(after({}, false)).toEqual([[], 'person'])
  expect(after({}, undefined)).toEqual([[], 'person'])
  expect(after({ kubeletVersion: 'v1.33.2+rke2r1' }, true)).toEqual([[], 'person'])
  expect(after({}, true, 3)).toEqual([['a'], undefined])
  expect(after({}, true, 4)).toEqual([[], 'person'])
})

test('is recorded only if the node was silent and no container was seen to start', () => {
  const work = aWork(view, { startedAt: '2026-03-02T11:00:00Z', jobUID: 'uid-job' })
  const outcome = (ready: NodeView['ready'], ranContainer: boolean, deletions?: number) => {
    const record = aRecord('a', { work: deletions === undefined ? work : { ...work, deletions } })
    const job = aJob('apply', 'a', { uid: 'uid-job', suspend: true, suspended: true })
    const pod = aPulled('apply', 'a', {
      jobUID: 'uid-job',
      phase: 'Pending',
      labels: {},
      ranContainer,
    })
    const world = aWorld({
      plans: [view],
      nodes: [aNode('a', { ready, record })],
      jobs: [job],
      pods: [pod],
    })
    const long = { wall: 0, mono: NOW.mono - 16 * 60_000 }
    const key = 'uid-a uid-job'
    const since = new Map([`silent ${key}`, `jobEnded ${key}`].map((fact) => [fact, long] as const))
    return actions(decide({ ...world, timers: since }), 'patchNode')[0]?.record.past?.[view.key]
  }
  expect(outcome('Unknown', false)).toMatchObject({
    reason: 'NodeLost',
    target: NEW.replace('+', '-'),
    lost,
  })
  expect(outcome('Unknown', true)).toMatchObject({ reason: 'NodeLost' })
  expect(outcome('Unknown', true)?.lost).toBeUndefined()
  expect(outcome('Unknown', false, 1)?.lost).toBeUndefined()
  expect(outcome('False', false)).toMatchObject({ reason: 'NodeNotReady' })
  expect(outcome('False', false)?.lost).toBeUndefined()
})
