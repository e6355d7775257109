import { expect, test } from '@jest/globals'
import type { Pod } from '../../../../../src/kube/objects/types.ts'
import { decide } from '../../../../../src/rollout/decide.ts'
import {
  answers,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  elsewhere,
  NOW,
} from '../../../../support/rollout/build.ts'

test('the pods of a drained node are read again only after a minute', () => {
  const view = aPlan('p', { drain: { force: true } }, { status: { applying: ['a'] } })
  const record = aRecord('a', {
    cordon: { at: '2026-03-02T11:59:00Z', plan: view.key },
    work: aWork(view),
  })
  const node = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
  const empty = {
    at: NOW.mono,
    is: 'Ok',
    value: { pods: [], daemonSets: new Set<string>() },
  } as const
  const world = aWorld({
    plans: [view],
    nodes: [node, elsewhere],
    answers: answers('drain', [['a', empty]]),
  })
  expect(decide(world).questions).toContainEqual({ kind: 'drain', about: 'a', maxAgeMs: 60_000 })
})

test('skipWaitForDeleteTimeout counts from when the pod was first seen terminating, not by the clock of the API server', () => {
  const view = aPlan(
    'p',
    { drain: { force: true, skipWaitForDeleteTimeout: 60 } },
    { status: { applying: ['a'] } },
  )
  const record = aRecord('a', {
    cordon: { at: '2026-03-02T11:59:00Z', plan: view.key },
    work: aWork(view),
  })
  const node = aNode('a', { unschedulable: true, cordonOwner: 'drover', record })
  // By the controller's clock it should have been gone ten minutes ago.
  const going: Pod = {
    metadata: {
      name: 'web',
      namespace: 'shop',
      uid: 'web-1',
      deletionTimestamp: new Date(NOW.wall - 600_000).toISOString(),
      deletionGracePeriodSeconds: 30,
    },
    spec: { containers: [] },
  }
  const looked = (afterMs: number): readonly string[] => {
    const now = { wall: NOW.wall + afterMs, mono: NOW.mono + afterMs }
    const seen = answers('drain', [
      ['a', { at: now.mono, is: 'Ok', value: { pods: [going], daemonSets: new Set() } }],
    ])
    const since = new Map([['podTerminating web-1', NOW]])
    const world = aWorld({
      plans: [view],
      nodes: [node, elsewhere],
      answers: seen,
      now,
      timers: since,
    })
    return (
      decide(world)
        .reports.get(view.key)
        ?.nodes.get('a')
        ?.blockers.map(({ message }) => message) ?? []
    )
  }
  expect(looked(0)).toEqual([expect.stringContaining('shop/web')])
  expect(looked(90_000)).toEqual([expect.stringContaining('shop/web')])
  expect(looked(90_001)).not.toContainEqual(expect.stringContaining('shop/web'))
})
