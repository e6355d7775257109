/** What a rollout's record takes from the nodes. */
import { expect, test } from '@jest/globals'
import type { RolloutRecord } from '../../../../src/api/state/history.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import { beginRecord, hasBegun } from '../../../../src/rollout/history/begin.ts'
import { withNodesObserved } from '../../../../src/rollout/history/observe.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import {
  aNode,
  aPlan,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NEW,
  NOW,
  OLD,
} from '../../../support/rollout/build.ts'

const at = formatTime(NOW.wall)
const SUPERVISED = { supervision: { state: 'Supervised', at, image: 'drover:1' } } as const

function passWith(node: NodeView) {
  const plan = aPlan('p', {}, { status: { applying: [node.name] } })
  const reconcile = createReconcile(aWorld({ plans: [plan], nodes: [node] }))
  readPlans(reconcile)
  return { reconcile, rollout: reconcile.rollouts.get('system-upgrade/p')! }
}

const upgrading = (work: Partial<Work> = {}) => ({
  record: aRecord('a', { work: aWork(aPlan('p'), { startedAt: at, ...work }) }),
})

/** One reconcile for each state of the node. */
function recordAfter(...states: readonly NodeView[]) {
  let record: RolloutRecord | undefined
  for (const pass of states.map(passWith)) {
    record ??= beginRecord(pass.rollout, undefined, pass.reconcile)
    record = withNodesObserved({ ...pass, record })
  }
  return record
}

test('a rollout begins with a claim, and comes from the version of its servers', () => {
  const [idle, claimed] = [aServer('a'), aServer('a', upgrading())]
  const begun = [idle, claimed]
    .map(passWith)
    .map(({ rollout, reconcile }) => hasBegun(rollout, undefined, reconcile))

  expect(begun).toEqual([false, true])
  expect(recordAfter(claimed)).toMatchObject({ kind: 'Upgrade', from: [OLD], target: NEW })
})

test('a server keeps its result when its label is removed', () => {
  const { label, hash } = passWith(aServer('a')).rollout
  const unlabeled = aServer('a', { kubeletVersion: NEW })
  const done = { ...unlabeled, labels: { ...unlabeled.labels, [label]: hash } }

  const record = recordAfter(aServer('a', upgrading(SUPERVISED)), done, unlabeled)

  expect(record?.details?.servers).toMatchObject([
    { from: OLD, state: 'Done', runs: NEW, supervised: true, doneAt: at },
  ])
})

test.each([
  ['second', {}],
  ['first', { deletions: 1 }],
])('the %s backup is the way back after another Job with %j', (backup, work) => {
  const record = recordAfter(
    aServer('a', upgrading({ snapshot: 'first' })),
    aServer('a', upgrading({ snapshot: 'second', ...work })),
  )
  expect(record?.details?.servers).toMatchObject([{ backup }])
})

test.each([
  ['All', [SUPERVISED]],
  ['None', [{}]],
  ['Some', [SUPERVISED, {}]],
])('the supervision of agents is %s after %j', (supervised, attempts) => {
  const record = recordAfter(...attempts.map((work) => aNode('a', upgrading(work))))
  expect(record?.details?.agents.supervised).toBe(supervised)
})
