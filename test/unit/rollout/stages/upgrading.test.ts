/** An apply Job whose result is decided while its pod is still terminating. */
import { expect, test } from '@jest/globals'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { JobView, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { requireUpgraded } from '../../../../src/rollout/stages/upgrading.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aWork,
  aWorld,
  NOW,
} from '../../../support/rollout/build.ts'

const FAILED = {
  complete: false,
  failed: { reason: 'BackoffLimitExceeded', message: 'no more tries' },
}
const SUCCEEDED = { complete: true, failed: undefined }
const TIMEOUT_MS = 900_000

/**
 * Returns the wait's message or the failure's reason, `ms` after the result was first seen. The
 * Job's deadline is a day away.
 */
function after(ms: number, ending: JobView['ending'], ready: NodeView['ready']) {
  const plan = aPlan('p')
  const work = {
    ...aWork(plan, { kubernetes: false }),
    startedAt: '2026-03-02T11:00:00Z',
    jobUID: 'uid-job',
  }
  const node = aNode('a', { ready, record: aRecord('a', { work }) })
  const job = aJob('job', 'a', { ending, deadlineSeconds: 86_400, failedPods: 1 })
  const pods = [
    aPulled('pod', 'a', { jobUID: job.uid, phase: 'Running', deleting: true, ranContainer: true }),
  ]
  const since = new Map([['jobEnding key', { wall: NOW.wall - ms, mono: NOW.mono - ms }]])
  const pass = createReconcile(
    aWorld({ plans: [plan], nodes: [node], jobs: [job], pods, timers: since }),
  )
  const standing = requireUpgraded(
    { rollout: undefined, node, work, job, pods, key: 'key', since: 0 },
    pass,
  )
  const patch = pass
    .decision()
    .steps.flatMap(({ actions }) => actions.filter((action) => action.is === 'patchNode'))[0]
  return patch?.record.past?.[plan.key]?.reason ?? standing?.blockers[0]?.message
}

test.each<[JobView['ending'], NodeView['ready'], string, string]>([
  [
    FAILED,
    'True',
    'has failed (BackoffLimitExceeded: no more tries), but its pod is still terminating',
    'JobFailed',
  ],
  [
    FAILED,
    'Unknown',
    'has failed (BackoffLimitExceeded: no more tries), but node a has stopped reporting its status',
    'NodeLost',
  ],
  [SUCCEEDED, 'True', 'has succeeded, but its pod is still terminating', 'JobFailed'],
])(
  '%j on a node with Ready %s is waited for until verify.timeout',
  (ending, ready, message, reason) => {
    expect(after(TIMEOUT_MS - 1, ending, ready)).toBe(`the upgrade Job job ${message}`)
    expect(after(TIMEOUT_MS, ending, ready)).toBe(reason)
  },
)

test('after a success, a machine may stay away until the deadline of the Job', () => {
  expect(after(TIMEOUT_MS, SUCCEEDED, 'Unknown')).toBe(
    'the upgrade Job job has succeeded, but node a has stopped reporting its status',
  )
})
