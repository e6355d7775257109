/** RolloutPolicies that an operator applies, changes and removes during rollouts. */
import { expect } from '@jest/globals'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { agents, story } from '../../support/controller/story.ts'
import { PLANS } from '../../support/names.ts'
import { agentsPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const POLICIES = '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies'
const NODES = ['agent-1', 'agent-2', 'agent-3']

story(
  'a budget of 1 limits a Plan with more concurrency, and a node is done only after the soak time',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agentsPolicy({ budget: { maxUnavailable: 1 }, soak: '2m' }))
    await s.apply(agents({ concurrency: 3 }))
    const cordoned = () => NODES.filter((node) => s.cordoned(node)).length
    let most = 0
    await s.until('all done', () => {
      most = Math.max(most, cordoned())
      return s.condition('agents', 'Complete').startsWith('True')
    })
    expect(most).toBe(1)
    for (const node of NODES) expect(s.record(node).past).toBeUndefined()
    expect(
      s.sandbox.server.peek('rolloutpolicies.drover.io', 'careful', 'system-upgrade'),
    ).toMatchObject({
      status: {
        plans: ['agents'],
        conditions: [{ type: 'Ready', status: 'True', reason: 'InForce' }],
      },
    })
  },
)

story(
  'a deleted policy holds the Plan until an operator sets drover.io/policy: none',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agentsPolicy({ paused: true }))
    await s.apply(agents())
    await s.until('paused', () => s.condition('agents', 'Complete').includes('Paused'))
    expect(s.condition('agents', 'Complete')).toBe(
      'False Paused: the Plan is paused because RolloutPolicy careful sets spec.paused',
    )
    await s.remove(`${POLICIES}/careful`)
    await s.until(
      'held',
      () => s.condition('agents', 'Complete').includes('PolicyGone'),
      30 * SECOND,
    )
    await s.wait(HOUR)
    expect(NODES.map((node) => s.runs(node))).toEqual([0, 0, 0])
    await s.annotatePlan('agents', { 'drover.io/policy': 'none' })
    await s.until('complete', () => s.condition('agents', 'Complete').startsWith('True'))
  },
)

story(
  'an unreadable policy holds its Plan, with the reason on both, until it is corrected',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agentsPolicy({ windows: [{ start: '0 22 * * Saturdays', duration: '6h' }] }))
    await s.apply(agents())
    await s.until(
      'it is reported',
      () => s.condition('agents', 'Complete').includes('PolicyUnreadable'),
      30 * SECOND,
    )
    expect(s.condition('agents', 'Stalled')).toMatch(
      /^True PolicyUnreadable: RolloutPolicy careful is invalid: spec\.windows\[0\]\.start: /,
    )
    expect(
      s.sandbox.server.peek('rolloutpolicies.drover.io', 'careful', 'system-upgrade'),
    ).toMatchObject({
      status: {
        conditions: [
          { type: 'Ready', status: 'False', reason: 'PolicyUnreadable' },
          { type: 'Stalled', status: 'True', reason: 'PolicyUnreadable' },
        ],
      },
    })
    await s.patch(`${POLICIES}/careful`, { spec: { windows: null } })
    await s.until('complete', () => s.condition('agents', 'Complete').startsWith('True'))
    expect(
      s.sandbox.server.peek('rolloutpolicies.drover.io', 'careful', 'system-upgrade'),
    ).toMatchObject({
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    })
  },
)

story(
  'waves are laid out by the corrected policy, not by the one that could not be read',
  {},
  async (s) => {
    const wave = (values: readonly string[]) => ({
      name: 'canary',
      nodeSelector: {
        matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }],
      },
      soak: '1h',
    })
    await s.begin()
    await s.apply(agentsPolicy({ waves: [wave([])] }))
    await s.apply(agents())
    await s.until(
      'it is reported',
      () => s.condition('agents', 'Complete').includes('PolicyUnreadable'),
      30 * SECOND,
    )
    await s.patch(`${POLICIES}/careful`, { spec: { waves: [wave(['agent-2'])] } })
    await s.until('the canary is done', () => s.label('agent-2') === s.hash())
    await s.wait(30 * MINUTE)
    expect(NODES.map((node) => s.runs(node) > 0)).toEqual([false, true, false])
  },
)

story(
  'with maxFailures: 2 the first failure releases its slot, the second stops the Plan, and retries are last',
  {},
  async (s) => {
    await s.begin()
    const broken = (times: number) => {
      for (const node of NODES)
        (s.sandbox.machines.get(node) as Machine).trouble.programFailures = times
    }
    broken(100)
    await s.apply(
      agentsPolicy({ failure: { maxFailures: 2, retries: 1, backoff: { base: '2h' } } }),
    )
    await s.apply(agents({ concurrency: 1 }))
    await s.until(
      'stopped',
      () =>
        s
          .condition('agents', 'Stalled')
          .startsWith('True MaxFailuresExceeded: the rollout has stopped because 2 nodes failed'),
      HOUR,
    )
    await s.wait(30 * MINUTE)
    expect(NODES.filter((node) => s.runs(node) === 0)).toHaveLength(1)
    broken(0)
    await s.until('complete', () => s.condition('agents', 'Complete').startsWith('True'), 4 * HOUR)
    expect(s.slots()).toEqual([])
    expect(NODES.some((node) => s.cordoned(node))).toBe(false)
  },
)

story('an edit of a policy during a rollout applies from the next node on', {}, async (s) => {
  await s.begin()
  await s.apply(agentsPolicy({}))
  await s.apply(agents({ concurrency: 1 }))
  await s.until('one done', () => NODES.filter((node) => s.label(node) === s.hash()).length === 1)
  await s.patch(`${POLICIES}/careful`, {
    spec: {
      exclusions: [{ from: '2000-01-01T00:00:00Z', to: '2100-01-01T00:00:00Z', reason: 'freeze' }],
    },
  })
  await s.until(
    'excluded',
    () => s.condition('agents', 'Complete').includes('Excluded'),
    10 * MINUTE,
  )
  await s.wait(HOUR)
  const done = NODES.filter((node) => s.label(node) === s.hash()).length
  expect(done).toBeLessThan(3)
  expect(NODES.some((node) => s.cordoned(node))).toBe(false)
  await s.remove(`${PLANS}/agents`)
})
