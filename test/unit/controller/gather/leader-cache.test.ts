import { describe, expect, test } from '@jest/globals'
import { blocker } from '../../../../src/api/reasons/reasons.ts'
import {
  createLeaderCache,
  updateLeaderCache,
} from '../../../../src/controller/gather/leader-cache.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aNode, aPlan, aRecord, aWork, aWorld, NOW } from '../../../support/rollout/build.ts'

const decision = (more: Partial<Decision> = {}): Decision => ({
  steps: [],
  questions: [],
  reports: new Map(),
  timers: new Set(),
  blockedClaims: new Set(),
  notifications: [],
  wakeAt: undefined,
  ...more,
})

describe('a confirmed claim', () => {
  const view = aPlan('p', {}, { status: { applying: ['a'] } })
  const claim = `${view.uid}/h/uid-a`
  const after = (world: ClusterState) => {
    const leaderCache = createLeaderCache()
    leaderCache.confirmed.add(claim)
    updateLeaderCache(leaderCache, decision(), world)
    return [...leaderCache.confirmed]
  }

  test('is kept until its node has work', () => {
    expect(after(aWorld({ plans: [view], nodes: [aNode('a')] }))).toEqual([claim])
    expect(
      after(
        aWorld({
          plans: [view],
          nodes: [aNode('a', { record: aRecord('a', { work: aWork(view) }) })],
        }),
      ),
    ).toEqual([])
  })

  test('is removed with its slot, its node or its Plan', () => {
    expect(after(aWorld({ plans: [aPlan('p')], nodes: [aNode('a')] }))).toEqual([])
    expect(after(aWorld({ plans: [view], nodes: [aNode('a', { uid: 'another' })] }))).toEqual([])
    expect(after(aWorld({ plans: [], nodes: [aNode('a')] }))).toEqual([])
  })
})

test('observations of a node are removed with the node', () => {
  const leaderCache = createLeaderCache()
  leaderCache.rechecks
    .set('a', blocker('NodeHeld', 'held'))
    .set('gone', blocker('NodeHeld', 'held'))
  updateLeaderCache(leaderCache, decision(), aWorld({ nodes: [aNode('a')] }))
  expect([...leaderCache.rechecks.keys()]).toEqual(['a'])
})

test('a setback is reported while its step is wanted, and for another minute', () => {
  const leaderCache = createLeaderCache()
  const world = (mono: number) => aWorld({ now: { wall: NOW.wall, mono } })
  leaderCache.writeErrors.set('a', {
    plan: undefined,
    node: 'a',
    blocker: blocker('Refused', 'no'),
    at: 1000,
  })
  updateLeaderCache(leaderCache, decision(), world(60_000))
  expect(leaderCache.writeErrors.size).toBe(1)
  updateLeaderCache(leaderCache, decision({ steps: [{ about: 'a', actions: [] }] }), world(999_000))
  expect(leaderCache.writeErrors.size).toBe(1)
  updateLeaderCache(leaderCache, decision(), world(999_000))
  expect(leaderCache.writeErrors.size).toBe(0)
})
