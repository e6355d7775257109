/** Before a node is taken: its image is pulled, and the API server has tried the apply pod. */
import { describe, expect, test } from '@jest/globals'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Fresh, NodeView, PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { pullPodName } from '../../../../src/rollout/stages/jobs/pull-pod.ts'
import { requireImageOnNode, isPodAccepted } from '../../../../src/rollout/stages/image-pull.ts'
import {
  aNode,
  answers,
  aPlan,
  aPulled,
  aWorld,
  hashOf,
  NEW,
  NOW,
} from '../../../support/rollout/build.ts'
import { inReconcile, rollbackPlan } from '../one-reconcile.ts'

const plan = aPlan('p')
const HASH = hashOf(plan)
const NAME = pullPodName('p', 'a', HASH)

interface Given {
  readonly pod?: Partial<PodView>
  readonly node?: Partial<NodeView>
  readonly others?: readonly NodeView[]
  /** How long the facts have been true, in milliseconds. */
  readonly facts?: Readonly<Record<string, number>>
  readonly slow?: number
  readonly failed?: number
}

function pull({ pod, node: more = {}, others = [], facts = {}, slow = 0, failed = 0 }: Given) {
  const node = aNode('a', more)
  const since = new Map(
    Object.entries(facts).map(([fact, ms]) => [fact, { wall: NOW.wall - ms, mono: NOW.mono - ms }]),
  )
  const pods =
    pod === undefined ? [] : [aPulled(NAME, 'a', { pulled: false, phase: 'Pending', ...pod })]
  const pass = createReconcile(
    aWorld({ plans: [plan], nodes: [node, ...others], pods, timers: since }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(plan.key)
  if (rollout === undefined) throw new Error('no rollout')
  const pulls = { left: 1, ahead: 0, slow, failed }
  const found = requireImageOnNode(rollout, node, pulls, pass)
  return {
    says: found?.message,
    kept: pass.wantedPods.has(NAME),
    made: pass.decision().steps.length === 1,
    left: pulls.left,
    failed: pulls.failed,
  }
}

describe('the pod that pulls the image', () => {
  const waits = `waiting for pod ${NAME} to pull the upgrade image on node a`
  const slowAfter = { [`pulling uid-${NAME}`]: 120_000 }

  test('is made, and waited for', () => {
    expect(pull({})).toEqual({ says: waits, kept: true, made: true, left: 0, failed: 0 })
    expect(pull({ pod: {} })).toEqual({ says: waits, kept: true, made: false, left: 0, failed: 0 })
    expect(pull({ pod: { waiting: { reason: 'ContainerCreating', message: 'x' } } }).says).toBe(
      `${waits}: ContainerCreating x`,
    )
    expect(pull({ pod: { pulled: true } })).toEqual({
      says: undefined,
      kept: true,
      made: false,
      left: 0,
      failed: 0,
    })
    expect(pull({ pod: { deleting: true } }).made).toBe(true)
  })

  test('has a name of its own also on nodes whose Jobs share one, and is a valid name', () => {
    const nodes = [
      'node.a.example',
      'node.b.example',
      `${'n'.repeat(49)}.x.example`,
      `${'n'.repeat(50)}.x.example`,
    ]
    const names = nodes.map((node) => pullPodName('p', node, HASH))
    expect(new Set(names).size).toBe(4)
    for (const name of names) expect(name).toMatch(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])$/)
  })

  test('does not keep others from pulling when it hangs, unless many do', () => {
    expect([
      pull({ pod: {}, facts: slowAfter }).left,
      pull({ pod: {}, facts: slowAfter, slow: 19 }).left,
    ]).toEqual([1, 1])
    expect(pull({ pod: {}, facts: slowAfter, slow: 20 }).left).toBe(0)
    expect(pull({ pod: {}, facts: { [`pulling uid-${NAME}`]: 119_999 } }).left).toBe(0)
  })

  test('never keeps others from pulling when it cannot even begin, and is not made for a silent node', () => {
    expect(pull({ pod: {}, node: { ready: 'Unknown' }, slow: 20 }).left).toBe(1)
    expect(
      pull({ pod: { waiting: { reason: 'Unschedulable', message: '' } }, slow: 20 }).left,
    ).toBe(1)
    expect(pull({ node: { ready: 'Unknown' } })).toMatchObject({
      says: 'node a has stopped reporting its status',
      made: false,
      left: 1,
    })
  })

  test('stays while the image is missing, and is made anew half a minute after it ended without it', () => {
    const failing = pull({
      pod: { cannotPull: true, waiting: { reason: 'ImagePullBackOff', message: 'not found' } },
    })
    expect(failing).toMatchObject({
      says: 'node a cannot pull rancher/rke2-upgrade:v1.33.4-rke2r1: ImagePullBackOff: not found',
      kept: true,
      failed: 1,
    })
    const ended = (phase: string, ms: number) =>
      pull({ pod: { phase }, facts: { [`pullPodEnded uid-${NAME}`]: ms } })
    expect(ended('Failed', 29_999)).toMatchObject({
      says: expect.stringContaining('the image pull pod ended (Failed)'),
      kept: true,
      failed: 1,
    })
    expect([ended('Failed', 30_000).kept, ended('Succeeded', 30_000).kept]).toEqual([false, false])
  })

  test('is not made any more after five failures, until a node has the image; after 200 not even then', () => {
    const tries = (failed: number, others: readonly NodeView[] = []) =>
      pull({ failed, others }).made
    expect([tries(4), tries(5)]).toEqual([true, false])
    expect(pull({ failed: 5 }).says).toBe(
      '5 nodes cannot pull rancher/rke2-upgrade:v1.33.4-rke2r1; pulls on other nodes are postponed until one of these nodes succeeds',
    )
    const done = [aNode('b', { labels: { 'plan.upgrade.cattle.io/p': HASH } })]
    expect([tries(5, done), tries(199, done), tries(200, done)]).toEqual([true, true, false])
  })

  test('of another machine is made anew, and one of a node whose name begins alike is waited for', () => {
    expect(pull({ pod: {}, node: { createdAt: NOW.wall + 1 } })).toMatchObject({
      says: 'recreating the image pull pod on node a because the pod was created before the current Node object',
      kept: false,
    })
    expect(
      pull({ pod: { labels: { 'drover.io/role': 'pull', 'drover.io/node': 'b' } } }).says,
    ).toMatch(/would have the same name as the Job for node b/)
  })
})

test('in a rollback, a node that is not Ready has two minutes to start its pull pod', () => {
  const rollback = rollbackPlan()
  const name = pullPodName('p', 'a', hashOf(rollback))
  const setup = {
    plan: rollback,
    nodes: [aNode('a', { ready: 'False', kubeletVersion: NEW })],
    pods: [aPulled(name, 'a', { pulled: false, phase: 'Pending' })],
  }
  const reasonAfter = (lastedMs: number) =>
    inReconcile({ ...setup, lastedMs }, (rollout, reconcile, node) =>
      requireImageOnNode(rollout, node, { left: 1, ahead: 0, slow: 0, failed: 0 }, reconcile),
    ).result?.reason
  expect(reasonAfter(119_999)).toBe('Pulling')
  expect(reasonAfter(120_000)).toBe('NodeNotReady')
})

test('one dry run of the apply pod counts for all nodes; it is repeated before its answer is forgotten, and soon after a refusal', () => {
  const tried = (seen?: Fresh<true>) => {
    const given = answers('dryRun', seen === undefined ? [] : [[`${plan.key}/${HASH}/1`, seen]])
    const pass = createReconcile(aWorld({ plans: [plan], nodes: [aNode('a')], answers: given }))
    readPlans(pass)
    const rollout = pass.rollouts.get(plan.key)
    const accepted = rollout !== undefined && isPodAccepted(rollout, aNode('a'), pass)
    return [
      accepted,
      pass.decision().questions.map(({ maxAgeMs }) => maxAgeMs)[0],
      pass.report(plan.key).blockers[0]?.message,
    ]
  }
  const at = NOW.mono
  expect(tried()).toEqual([false, Number.POSITIVE_INFINITY, undefined])
  expect(tried({ at, is: 'Ok', value: true })).toEqual([true, undefined, undefined])
  expect(tried({ at: at - 2_700_000, is: 'Ok', value: true })).toEqual([true, 2_700_000, undefined])
  expect(tried({ at, is: 'Failed', error: 'no' })).toEqual([
    false,
    60_000,
    'cannot check the upgrade pod with a dry run: no',
  ])
  expect(tried({ at, is: 'Failed', error: 'no', refused: true })).toEqual([
    false,
    60_000,
    'the API server rejects the upgrade pod: no',
  ])
})
