import { describe, expect, test } from '@jest/globals'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { isOrphaned } from '../../../../src/rollout/reconcile/orphan.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { WriteError } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import {
  actions,
  aJob,
  aNode,
  answers,
  aPlan,
  aPulled,
  aWork,
  aWorld,
  hashOf,
  planHolds,
} from '../../../support/rollout/build.ts'

const PLAN = 'system-upgrade/p'
const withdrawn: WriteError = {
  plan: PLAN,
  node: 'a',
  blocker: blocker('ClaimWithdrawn', 'the claim was withdrawn: server s1 is in flight', {
    retryAt: 5,
  }),
}
const passWith = (...setbacks: WriteError[]) =>
  createReconcile(
    aWorld({
      plans: [aPlan('p'), aPlan('q')],
      observed: { writeErrors: new Map(setbacks.map((entry, n) => [String(n), entry])) },
    }),
  )
const holdsOf = (pass: ReturnType<typeof passWith>, plan: string, node: string) => {
  const report = pass.report(plan).nodes.get(node)
  return report === undefined
    ? undefined
    : [report.phase, ...report.blockers.map(({ reason }) => reason)]
}

describe('a withdrawn claim', () => {
  test('is reported for its node, before other reasons', () => {
    const pass = passWith(withdrawn)
    expect(holdsOf(pass, PLAN, 'a')).toEqual(['Pending', 'ClaimWithdrawn'])
    pass.node(PLAN, 'a', 'Pending', blocker('Pulling', 'is being pulled'))
    expect(holdsOf(pass, PLAN, 'a')).toEqual(['Pending', 'ClaimWithdrawn', 'Pulling'])
  })

  test('is not reported for another Plan, for a deleted Plan, or once the node is taken', () => {
    const pass = passWith(withdrawn, { ...withdrawn, plan: 'system-upgrade/gone' })
    pass.node('system-upgrade/q', 'a', 'Pending')
    pass.node(PLAN, 'a', 'Draining')
    expect(holdsOf(pass, 'system-upgrade/q', 'a')).toEqual(['Pending'])
    expect(holdsOf(pass, PLAN, 'a')).toEqual(['Draining'])
    expect([...pass.decision().reports.keys()].sort()).toEqual([PLAN, 'system-upgrade/q'])
  })

  test('is reported in the status', () => {
    const view = aPlan('p')
    const world = aWorld({
      plans: [view],
      nodes: [aNode('a')],
      observed: { writeErrors: new Map([['claim', withdrawn]]) },
    })
    const status = actions(decide(world), 'writeStatus')[0]?.status
    expect(hashOf(view)).not.toBe('')
    expect(status?.nodeStatuses).toEqual([expect.objectContaining({ name: 'a', phase: 'Pending' })])
    expect(status?.nodeStatuses?.[0]?.message).toContain('the claim was withdrawn')
  })
})

describe('a request that the API server refuses', () => {
  const refused: WriteError = {
    plan: undefined,
    node: 'a',
    blocker: blocker('Refused', 'the API server refuses'),
  }

  test('is reported for the node under each Plan that has it, and the node is not Done', () => {
    const pass = passWith(refused)
    expect(holdsOf(pass, PLAN, 'a')).toBeUndefined()
    pass.node(PLAN, 'a', 'Done')
    pass.node('system-upgrade/q', 'a', 'Draining', blocker('Draining', 'pods'))
    pass.node(PLAN, 'b', 'Done')
    expect([
      holdsOf(pass, PLAN, 'a'),
      holdsOf(pass, 'system-upgrade/q', 'a'),
      holdsOf(pass, PLAN, 'b'),
    ]).toEqual([['Verifying', 'Refused'], ['Draining', 'Refused', 'Draining'], ['Done']])
  })

  test('holds the Plan if it was made for a Plan', () => {
    const setbacks = new Map([['plan', { ...refused, plan: PLAN, node: undefined }]])
    expect(
      planHolds(
        decide(
          aWorld({ plans: [aPlan('p')], nodes: [aNode('a')], observed: { writeErrors: setbacks } }),
        ),
        PLAN,
      ),
    ).toContain('Refused')
  })
})

test('the next pass comes at the earliest time that was asked for', () => {
  const pass = createReconcile(aWorld())
  const { now } = pass
  for (const ms of [5000, 3000, 4000]) pass.wakeAtWall(now.wall + ms)
  expect(pass.decision().wakeAt).toBe(now.mono + 3000)
})

test('a Job is known on the node that it was made for, with all its pods', () => {
  const labels = { 'upgrade.cattle.io/plan': 'p', 'upgrade.cattle.io/node': 'a' }
  const pod = (name: string, more: object = {}) =>
    aPulled(name, 'a', { jobUID: 'uid-job', labels, phase: 'Running', ...more })
  const others = [
    pod('ended', { phase: 'Succeeded' }),
    pod('failed', { phase: 'Failed' }),
    pod('other-plan', { labels: { ...labels, 'upgrade.cattle.io/plan': 'q' } }),
    pod('other-node', { labels: { ...labels, 'upgrade.cattle.io/node': 'b' } }),
    pod('pull', { jobUID: undefined, labels: {} }),
  ]
  const pass = createReconcile(
    aWorld({ jobs: [aJob('job', 'a')], pods: [pod('one'), pod('two'), ...others] }),
  )
  expect([
    pass.jobOn(aNode('a'), 'uid-job')?.name,
    pass.jobOn(aNode('b'), 'uid-job'),
    pass.jobOn(aNode('a'), 'none'),
  ]).toEqual(['job', undefined, undefined])
  expect(pass.podsOf('uid-job')).toHaveLength(6)
  expect(pass.podsOn(PLAN, 'a').map(({ name }) => name)).toEqual(['one', 'two'])
})

test('work is orphaned when its Plan is gone; in another namespace only when a read confirms that', () => {
  const theirs = (name: string, applying: string[] = []) => ({
    ...aPlan(name, {}, { status: { applying } }),
    namespace: 'other',
    key: `other/${name}`,
  })
  const orphaned = (plan: string, planUID: string, deleted?: boolean) => {
    const given = answers(
      'planDeleted',
      deleted === undefined ? [] : [[`${plan} ${planUID}`, { at: 0, is: 'Ok', value: deleted }]],
    )
    const pass = createReconcile(
      aWorld({ plans: [aPlan('p'), theirs('idle'), theirs('busy', ['a'])], answers: given }),
    )
    readPlans(pass)
    return isOrphaned(aWork(aPlan('p'), { plan, planUID }), pass)
  }
  expect([orphaned(PLAN, 'uid-p'), orphaned('system-upgrade/gone', 'u')]).toEqual([false, true])
  expect([
    orphaned('other/gone', 'u'),
    orphaned('other/gone', 'u', false),
    orphaned('other/gone', 'u', true),
  ]).toEqual([false, false, true])
  expect([
    orphaned('other/busy', 'uid-busy', false),
    orphaned('other/busy', 'uid-busy', true),
  ]).toEqual([false, true])
  // Both were recreated, but only one has a controller.
  expect([orphaned('other/idle', 'older', true), orphaned('other/busy', 'older', true)]).toEqual([
    true,
    false,
  ])
})

test('a deleted Plan of another namespace has no slots, unless SUC may be upgrading its nodes', () => {
  const slots = (deleted: boolean, noted: boolean) => {
    const view = {
      ...aPlan('q', {}, { status: { applying: ['a'] }, noted }),
      namespace: 'other',
      key: 'other/q',
    }
    const given = answers('planDeleted', [['other/q uid-q', { at: 0, is: 'Ok', value: deleted }]])
    return [...createReconcile(aWorld({ plans: [view], answers: given })).slots(view.key)]
  }
  expect([slots(false, true), slots(true, true), slots(true, false)]).toEqual([['a'], [], ['a']])
})
