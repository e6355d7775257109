/** What an earlier release or an older role did not watch is not blamed on the version. */
import { describe, expect, test } from '@jest/globals'
import { storedRecord } from '../../../../src/rollout/health/record.ts'
import { unwatchedAndDown } from '../../../../src/rollout/health/unwatched.ts'
import type { Unread } from '../../../../src/rollout/reconcile/add-ons.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { Rollout } from '../../../../src/rollout/reconcile/rollout.ts'
import { aServer, aWorld, NOW, staticPodsOf } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { componentsOf, done, fault, off, type Script, WATCH } from './play.ts'

const TYPHA = fault({ namespace: 'calico-system', name: 'typha', origin: 'Release' })
const EXCUSED = ['Deployment/calico-system/typha AlreadyDown']
const DOWN = ['Deployment/calico-system/typha Down Unavailable']
const REFUSED: Unread = { kind: 'Deployment', cause: 'Refused', why: '', except: ['kube-system'] }

const OF_CBAB0BD6 = { ...WATCH, baseline: {} }
const OF_EB3E889A = { ...OF_CBAB0BD6, round: 1, revision: 1, phase: 'Active', beganAt: NOW.wall }

const downFrom = (start: number): Script => ({
  minutes: 20,
  faults: (minute) => (minute >= start ? [TYPHA] : []),
})

describe.each([
  ['cbab0bd6', OF_CBAB0BD6],
  ['eb3e889a with older roles', { ...OF_EB3E889A, refused: true }],
])('after %s', (_, health) => {
  test('a workload outside kube-system that is already down is excused', () => {
    expect(componentsOf({ ...downFrom(0), health })).toEqual(EXCUSED)
  })

  test('so is one that comes into view when the roles are updated', () => {
    const report = (minute: number) => ({ unread: minute < 3 ? [REFUSED] : [] })
    expect(componentsOf({ ...downFrom(3), health, report, leaderAt: 2 })).toEqual(EXCUSED)
  })

  test('one that fails later is damage, also where the lists are too large', () => {
    const tooLarge: Unread = { ...REFUSED, cause: 'TooLarge', except: ['calico-system'] }
    const report = () => ({ unread: [tooLarge] })
    expect(componentsOf({ ...downFrom(3), health, report, leaderAt: 4 })).toEqual(DOWN)
  })

  test('one in kube-system is damage', () => {
    expect(componentsOf({ minutes: 20, health, faults: () => [fault()] })).toEqual([
      'Deployment/dns Down Unavailable',
    ])
  })
})

test('a whole baseline of eb3e889a is not taken again', () => {
  expect(componentsOf({ ...downFrom(0), health: OF_EB3E889A })).toEqual(DOWN)
})

test('a node that was silent before cbab0bd6 began to watch does not count', () => {
  const nodes = () => [
    done('a'),
    off('b', { silentSince: NOW.wall - MINUTE }),
    off('c', { silentSince: NOW.wall }),
  ]
  expect(componentsOf({ minutes: 6, health: OF_CBAB0BD6, nodes })).toEqual([
    'Node/c Down Unavailable',
  ])
})

test('cbab0bd6 watched neither kube-proxy nor the agents of a Plan without a soak', () => {
  const [server, soaked] = [aServer('s'), off('soaked')]
  const core = staticPodsOf(server).map((pod) => ({ ...pod, ready: false }))
  const staticPods = [...core, { ...core[0]!, component: 'kube-proxy' as const }]
  const reconcile = createReconcile(aWorld({ nodes: [server, soaked, off('other')], staticPods }))
  const soaking = { state: { soak: {} }, selected: new Map([['soaked', soaked]]) }

  expect(unwatchedAndDown([soaking as unknown as Rollout], reconcile)).toEqual([
    'Pod/kube-proxy-s',
    'Node/other',
  ])
  expect(storedRecord(reconcile).offline).toBeUndefined()
})
