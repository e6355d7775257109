import { expect, test } from '@jest/globals'
import type { WorkloadFault } from '../../../../src/rollout/health/not-returned.ts'
import { NOW } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { away, done, fault, play, type Script } from './play.ts'

const SOAK = { release: { soak: '5m' } }
const web = (more: Partial<WorkloadFault> = {}) =>
  fault({ namespace: 'shop', name: 'web', ...more })
const from =
  (first: number, found = web()) =>
  (minute: number) =>
    minute < first ? [] : [found]
const statusOf = (script: Partial<Script>) =>
  play({ minutes: 2, health: null, policy: SOAK, faults: from(1), ...script }).status
const inProgress = () => [done('a'), away('b', 0)]

test('an application is named, but neither degrades the cluster nor revokes the version', () => {
  const status = statusOf({ minutes: 15, leaderAt: 14 })
  expect(status.workloadsNotReturned).toEqual([{ name: 'Deployment/shop/web', message: 'broken' }])
  expect(status.health?.state).toBe('Healthy')
  expect(status.qualified?.map(({ revoked }) => revoked)).toEqual([undefined])
})

test.each<readonly [boolean, string, Partial<Script>]>([
  [false, 'was broken before', { faults: from(0) }],
  [true, 'has got worse', { faults: (minute) => [web({ available: minute < 1 ? 2 : 0 })] }],
  [false, 'has returned', { faults: (minute) => (minute === 1 ? [web()] : []) }],
  [false, 'is new', { faults: from(1, web({ createdAt: NOW.wall + MINUTE })) }],
  [false, 'is being deployed', { faults: from(1, web({ available: 2, surge: 1 })) }],
  [false, 'is ignored', { policy: { ...SOAK, health: { ignore: ['Deployment/web'] } } }],
  [false, 'is moving', { nodes: inProgress }],
  [true, 'stays away during the rollout', { nodes: inProgress, minutes: 4 }],
  [false, 'fails long after the rollout', { faults: from(30), minutes: 31 }],
])('%s: a workload is named if it %s', (isNamed, _name, script) => {
  expect(statusOf(script).workloadsNotReturned !== undefined).toBe(isNamed)
})
