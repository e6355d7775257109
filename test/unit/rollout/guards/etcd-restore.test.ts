import { expect, test } from '@jest/globals'
import {
  etcdMembersToStore,
  requireNoEtcdReset,
} from '../../../../src/rollout/guards/etcd-restore.ts'
import { reconcileWithPlans } from '../../../../src/rollout/recheck.ts'
import { aPlan, aServer, aWorld, hashOf } from '../../../support/rollout/build.ts'

const recorded = { hash: hashOf(aPlan('p')), retrySeen: '', members: { 'uid-s': 's-1' } }

function seen(
  etcdMemberName: string | undefined,
  etcd: typeof recorded | undefined,
  annotations = {},
) {
  const view = {
    ...aPlan('p', {}, { annotations }),
    state: { is: 'Ok', value: { v: 1, adopt: [] as string[], etcd } },
  } as const
  const pass = reconcileWithPlans(
    aWorld({ plans: [view], nodes: [aServer('s', { etcdMemberName })] }),
  )
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  return [requireNoEtcdReset(rollout, pass)?.reason, etcdMembersToStore(rollout, pass)]
}

test('the names of the etcd members are recorded once for each hash', () => {
  expect(seen('s-1', undefined)).toEqual([undefined, recorded])
  expect(seen('s-1', recorded)).toEqual([undefined, undefined])
})

test('a member with a new name blocks the Plan until it is retried', () => {
  expect(seen('s-2', recorded)).toEqual(['RestoredState', undefined])
  expect(seen('s-2', recorded, { 'drover.io/retry': '1' })).toEqual([
    undefined,
    { ...recorded, retrySeen: '1', members: { 'uid-s': 's-2' } },
  ])
})

test('a member that reports no name is no sign of a reset', () => {
  const [reason] = seen(undefined, recorded)
  expect(reason).toBeUndefined()
})
