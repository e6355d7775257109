import { expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import type { PolicyStatus } from '../../../../src/api/policy/policy.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { testWebhooks } from '../../../../src/rollout/status/notification-test.ts'
import { actions, aNode, aPlan, aPolicy, aWorld } from '../../../support/rollout/build.ts'

function statusWrites(
  policies: readonly { name: string; spec: object; status?: PolicyStatus; namespace?: string }[],
) {
  const views = policies.flatMap(
    ({ name, spec, status, namespace = 'system-upgrade' }) =>
      decodePolicy({
        metadata: { name, namespace, uid: `uid-${name}`, resourceVersion: '7', generation: 3 },
        spec,
        ...(status === undefined ? {} : { status }),
      } as never) ?? [],
  )
  const world = aWorld({ policies: views, plans: [aPlan('p'), aPlan('q')], nodes: [aNode('a')] })
  return actions(decide(world), 'writePolicyStatus')
}

const at = '2026-03-02T12:00:00Z'

test('names the Plans of a policy, and is written only once', () => {
  const [write, ...more] = statusWrites([{ name: 'default', spec: {} }])
  expect(more).toEqual([])
  const status = {
    observedGeneration: 3,
    plans: ['p', 'q'],
    conditions: [
      { type: 'Ready', status: 'True', reason: 'InForce', message: '', lastTransitionTime: at },
    ],
  }
  expect(write).toEqual({
    is: 'writePolicyStatus',
    policy: { namespace: 'system-upgrade', name: 'default', uid: 'uid-default' },
    resourceVersion: '7',
    status,
  })
  expect(statusWrites([{ name: 'default', spec: {}, status }])).toEqual([])
})

test('reports that a policy has no Plans, is unreadable, or conflicts with another', () => {
  const conditions = (policies: Parameters<typeof statusWrites>[0]) =>
    statusWrites(policies).map(
      ({ policy, status }) =>
        `${policy.name} ${status.conditions[0]?.status} ${status.conditions[0]?.reason} ${status.conditions[0]?.message}`,
    )
  expect(conditions([{ name: 'x', spec: { planNames: ['z'] } }])).toEqual(['x True NoPlans '])
  expect(conditions([{ name: 'x', spec: { planNames: ['p'], soak: 'long' } }])[0]).toMatch(
    /^x False PolicyUnreadable spec\.soak: /,
  )
  expect(
    conditions([
      { name: 'x', spec: { planNames: ['p'], windows: [{ start: 'never', duration: '1h' }] } },
    ])[0],
  ).toMatch(/^x False PolicyUnreadable spec\.windows\[0\]\.start: /)
  const both = conditions([
    { name: 'x', spec: { planNames: ['p'] } },
    { name: 'y', spec: { planNames: ['p', 'q'] } },
  ])
  expect(both).toEqual([
    'x False PolicyConflict another RolloutPolicy with the same priority matches these Plans: p',
    'y False PolicyConflict another RolloutPolicy with the same priority matches these Plans: p',
  ])
})

test('is Stalled when a person has to correct it, so that no tool waits for it', () => {
  const [write] = statusWrites([{ name: 'x', spec: { soak: 'long' } }])
  expect(write?.status.conditions.map(({ type, status }) => `${type} ${status}`)).toEqual([
    'Ready False',
    'Stalled True',
  ])
  const again = statusWrites([
    { name: 'x', spec: {}, ...(write === undefined ? {} : { status: write.status }) },
  ])
  expect(again[0]?.status.conditions.map(({ type, status }) => `${type} ${status}`)).toEqual([
    'Ready True',
  ])
})

test('keeps the time at which the condition changed', () => {
  const before = '2026-01-01T00:00:00Z'
  const status = {
    observedGeneration: 2,
    plans: [],
    conditions: [
      { type: 'Ready', status: 'True', reason: 'NoPlans', message: '', lastTransitionTime: before },
    ],
  }
  expect(
    statusWrites([{ name: 'default', spec: {}, status }])[0]?.status.conditions[0]
      ?.lastTransitionTime,
  ).toBe(before)
})

test('is not written for policies in other namespaces', () => {
  expect(statusWrites([{ name: 'default', spec: {}, namespace: 'elsewhere' }])).toEqual([])
})

test('keeps the result of a test notification whose annotation is gone, and sends no other', () => {
  const notificationTest = { request: '1', webhooks: [] }
  const policy = aPolicy({})
  const view = { ...policy, status: { ...policy.status, notificationTest } }
  const reconcile = createReconcile(aWorld({ policies: [view] }))
  expect(testWebhooks(view, reconcile)).toEqual(notificationTest)
  expect(reconcile.decision().notifications).toEqual([])
})
