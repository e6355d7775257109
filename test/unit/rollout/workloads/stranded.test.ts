import { expect, test } from '@jest/globals'
import { FIELD_MANAGER } from '../../../../src/api/names.ts'
import { endedWaits } from '../../../../src/rollout/stages/drain/waits.ts'
import { isReadingStrandedPods } from '../../../../src/rollout/workloads/stranded.ts'
import { aNode, answers, aPlan, NOW } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { claimed, inReconcile, justRead, type Setup, TIME } from '../one-reconcile.ts'
import { aReplica, aWorkload, DB, STARTING, WEB, workloadReads } from './build.ts'

const drained = aNode('a', {
  unschedulable: true,
  cordonOwner: FIELD_MANAGER,
  ...claimed(
    'a',
    { moved: { at: NOW.wall, ready: { [DB]: 1 } } },
    { cordon: { plan: aPlan('p').key, at: TIME } },
  ),
})

test.each<[string, boolean, Setup]>([
  ['for less than five minutes', true, { lastedMs: 5 * MINUTE - 1 }],
  ['after five minutes', false, { lastedMs: 5 * MINUTE }],
  ['once they are read', false, { answers: answers('unschedulablePods', [['', justRead([])]]) }],
  ['without a drain', false, { nodes: [aNode('a')] }],
])('the unschedulable pods are awaited %s: %s', (_name, isAwaited, setup) => {
  const { result } = inReconcile({ nodes: [drained], ...setup }, (_, reconcile) =>
    isReadingStrandedPods(reconcile),
  )
  expect(result).toBe(isAwaited)
})

test.each([
  ['Proceed', 2],
  ['Release', 4],
])(
  'with onTimeout: %s, a stranded pod ends the wait for a slow one after %d minutes',
  (onTimeout, minutes) => {
    const stranded = { namespace: 'default', name: 'db-1', owner: DB, createdAt: NOW.wall }
    const slow = aWorkload([aReplica('b1', STARTING)], {
      probeMs: 4 * MINUTE,
      startMs: 10 * MINUTE,
    })
    const setup = {
      plan: aPlan('p', { version: 'v1.34.1+rke2r1' }),
      policy: { drain: { timeout: '1h', onTimeout } },
      nodes: [drained],
      answers: new Map([
        ...workloadReads({ [WEB]: slow }),
        ...answers('unschedulablePods', [['', justRead([stranded])]]),
      ]),
    }
    const endedAfter = (lastedMs: number) =>
      inReconcile({ ...setup, lastedMs }, (rollout, reconcile, node) =>
        endedWaits({ rollout, node }, [{ id: WEB, pods: [], isFutile: false }], reconcile),
      ).result
    expect(endedAfter(minutes * MINUTE - 1)).toEqual([])
    expect(endedAfter(minutes * MINUTE)).toMatchObject([{ id: WEB, stranded }])
  },
)
