/** Which notices reach a screen. */
import { expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import {
  aNode,
  aPlan,
  aRecord,
  aWork,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const inSeconds = (seconds: number): string => formatTime(NOW.wall + seconds * 1000)
const latestHash = hashOf(aPlan('p'))
const SUPERVISED = { type: 'Supervised', status: 'True' } as const

const planWith = (status: Partial<PlanStatus> = {}): KnownPlan =>
  aPlan(
    'p',
    {},
    { status: { latestHash, latestVersion: NEW, conditions: [SUPERVISED], ...status } },
  )

function screenOf(plan: KnownPlan, work: Parameters<typeof aWork>[1] = {}): string {
  const nodes = [aNode('a', { record: aRecord('a', { work: aWork(plan, work) }) })]
  const view = viewOf({ settings, plans: [plan], nodes, now: NOW.wall })
  return drawStatus(view, { width: 200, color: false }).join('\n')
}

test.each([
  ['PodDisruptionBudget/shop/web', 'cluster', 29, false],
  ['PodDisruptionBudget/shop/web', 'cluster', 30, true],
  ['PodDisruptionBudget/shop/web', 'person', 1, true],
  ['Pod/shop/web', 'cluster', 1, true],
])('a wait for %s that a %s ends, after %i s: %s', (blockedBy, endedBy, seconds, isShown) => {
  const wait = { reason: 'DrainBlocked', blockedBy, endedBy, since: inSeconds(-seconds) }
  const text = screenOf(planWith({ nodeStatuses: [{ name: 'a', phase: 'Draining', ...wait }] }))
  expect([/so far/.test(text), /! blocked/.test(text)]).toEqual([isShown, isShown])
})

test.each([
  ['Job/helm-install-coredns', 'Unavailable', 590, false],
  ['Job/helm-install-coredns', 'Unavailable', 470, true],
  ['Deployment/coredns', 'Flapping', 590, true],
  ['Node/b', 'Unavailable', 299, true],
])('%s is %s, %i s before its deadline: %s', (name, reason, seconds, isShown) => {
  const fault = {
    name,
    reason,
    state: 'Settling',
    message: 'a fault',
    deadline: inSeconds(seconds),
  }
  const health = { state: 'Healthy', since: inSeconds(-600), components: [fault] }
  expect(screenOf(planWith({ health })).includes('fault')).toBe(isShown)
})

test.each([
  ['ConfigurationChanged', 'False', true],
  ['ConfigurationChanged', 'True', false],
  ['BackupIncomplete', 'True', true],
] as const)('%s with Complete=%s: %s', (reason, status, isShown) => {
  const plan = planWith({ conditions: [SUPERVISED, { type: 'Complete', status }] })
  const supervision = { hash: latestHash, notes: [{ reason, message: 'take care', nodes: ['a'] }] }
  const state = { is: 'Ok', value: { v: 1, supervision } } as KnownPlan['state']
  const text = screenOf({ ...plan, state })
  expect(text.includes('! On a, take care')).toBe(isShown)
  expect(text).not.toMatch(/automatic/i)
})

test.each([{ drainEnded: { suspects: [] } }, { warnings: { DrainIncomplete: 'timed out' } }])(
  'pods that a drain has left running get a line: %j',
  (work) => {
    expect(screenOf(planWith(), work)).toContain('! Some pods keep running on a')
  },
)

test('a soak shows before the status reports it', () => {
  const plan = planWith({ nodeStatuses: [{ name: 'a', phase: 'Verifying', since: inSeconds(-9) }] })
  const work = { startedAt: inSeconds(-30), provenAt: inSeconds(-1), delaySeconds: 60 }
  expect(screenOf(plan, work)).toMatch(/ Soaking$/m)
})
