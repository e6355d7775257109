import { describe, expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import type { Plan } from '../../../../src/api/plan/plan.ts'
import type { PolicyView } from '../../../../src/api/policy/policy.ts'
import { rulesFor } from '../../../../src/rollout/policy/rules.ts'
import { selectPolicy } from '../../../../src/rollout/policy/select.ts'
import { aPlan, settings } from '../../../support/rollout/build.ts'

function policy(name: string, spec: object = {}, namespace = 'system-upgrade'): PolicyView {
  const view = decodePolicy({ metadata: { name, namespace, uid: `uid-${name}` }, spec } as never)
  if (view === undefined) throw new Error('no policy')
  return view
}

const { plan } = aPlan('server-plan')
const labelled: Plan = { ...plan, metadata: { ...plan.metadata, labels: { team: 'a' } } }

function chosen(policies: readonly PolicyView[], of: Plan = labelled): string | undefined {
  const selected = selectPolicy(of, policies)
  return selected.is === 'Ok'
    ? selected.policy?.metadata.name
    : `${selected.blocker.reason}: ${selected.blocker.message}`
}

const byName = policy('by-name', { planNames: ['server-plan'] })
const bySelector = policy('by-selector', { planSelector: { matchLabels: { team: 'a' } } })
const fallback = policy('default')

describe('which policy applies', () => {
  test('a policy that names the Plan applies before one that selects it, and that before the one named default', () => {
    expect(chosen([fallback, bySelector, byName])).toBe('by-name')
    expect(chosen([fallback, bySelector])).toBe('by-selector')
    expect(chosen([fallback])).toBe('default')
    expect(chosen([])).toBeUndefined()
  })

  test('a policy for other Plans does not apply', () => {
    expect(
      chosen([
        policy('x', { planNames: ['agent-plan'] }),
        policy('y', { planSelector: { matchLabels: { team: 'b' } } }),
      ]),
    ).toBeUndefined()
    expect(chosen([policy('z')])).toBeUndefined()
    expect(chosen([policy('default', {}, 'elsewhere')])).toBeUndefined()
  })

  test('an empty selector selects every Plan, a missing one selects none', () => {
    expect(chosen([policy('all', { planSelector: {} })])).toBe('all')
    expect(chosen([policy('none', {})])).toBeUndefined()
  })

  test('two policies with equal precedence hold the Plan and are named', () => {
    expect(chosen([byName, policy('also', { planNames: ['server-plan'] })])).toMatch(
      /^PolicyConflict: RolloutPolicies also and by-name /,
    )
    expect(chosen([bySelector, policy('also', { planSelector: {} })])).toMatch(
      /^PolicyConflict: RolloutPolicies also and by-selector /,
    )
    // A policy with higher precedence decides.
    expect(chosen([byName, bySelector, policy('also', { planSelector: {} })])).toBe('by-name')
  })

  test('an unreadable policy holds only the Plans that it applies to', () => {
    expect(chosen([policy('broken', { planNames: ['server-plan'], soak: 'long' })])).toMatch(
      /^PolicyUnreadable: RolloutPolicy broken .*spec\.soak/,
    )
    expect(chosen([policy('broken', { planNames: ['agent-plan'], soak: 'long' })])).toBeUndefined()
    expect(chosen([policy('default', { soak: 'long' })])).toMatch(/^PolicyUnreadable/)
    expect(chosen([policy('broken', { planNames: 7 }), bySelector])).toMatch(/^PolicyUnreadable/)
    expect(
      chosen([
        policy('broken', {
          planSelector: { matchExpressions: [{ key: 'a', operator: 'Is' }] },
          soak: 'long',
        }),
      ]),
    ).toMatch(/^PolicyUnreadable/)
  })
})

describe('rules', () => {
  test('without a policy are the settings of the controller', () => {
    const rules = rulesFor(plan, [], settings)
    expect(rules).toMatchObject({
      policy: undefined,
      problem: undefined,
      minReadyMs: 10_000,
      timeoutMs: 900_000,
    })
    expect(rules.soakMs).toBeUndefined()
  })

  test('are the fields of the policy, and otherwise the settings of the controller', () => {
    const rules = rulesFor(
      plan,
      [policy('default', { verify: { minReadySeconds: 30 }, soak: '5m' })],
      settings,
    )
    expect(rules).toMatchObject({
      policy: { name: 'default', uid: 'uid-default' },
      minReadyMs: 30_000,
      timeoutMs: 900_000,
      soakMs: 300_000,
    })
    expect(rules.problem).toBeUndefined()
  })

  test.each([
    [{ windows: [{ start: '0 25 * * *', duration: '1h' }] }, 'spec.windows[0].start'],
    [
      { windows: [{ start: '0 22 * * *', duration: '1h', timeZone: 'Mars' }] },
      'spec.windows[0].timeZone',
    ],
    [{ failure: { maxFailures: 0 } }, 'spec.failure.maxFailures: must be at least 1'],
    [{ failure: { maxFailures: '0%' } }, 'spec.failure.maxFailures: must be at least 1'],
    [{ planSelector: { matchExpressions: [{ key: 'a', operator: 'Is' }] } }, 'spec.planSelector: '],
  ])('report the invalid field of %j', (spec, error) => {
    expect(rulesFor(plan, [policy('default', spec)], settings).problem).toMatchObject({
      reason: 'PolicyUnreadable',
      endedBy: 'person',
      message: expect.stringContaining(error),
    })
  })

  test('hold every Plan if policies cannot be listed', () => {
    expect(rulesFor(plan, undefined, settings).problem?.reason).toBe('PolicyUnreadable')
  })
})
