/** The cluster's health during and after rollouts, and the soak that qualifies a version. */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { agentPlan, CONTROLLER, serverPlan } from '../../support/controller/harness.ts'
import { calm, NEW, OLD, type Story, story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const NEXT = 'v1.33.5+rke2r1'
const inSystem = (name: string) => ({ name, namespace: 'kube-system', replicas: 1 })
const cluster = { servers: 1, agents: 1, workloads: [inSystem('dns'), inSystem('old')] }
const small = { cluster, sandbox: calm }

const status = (s: Story, plan = 'server-plan') =>
  (s.plan(plan)?.status ?? {}) as unknown as PlanStatus
const health = (s: Story, plan?: string) => status(s, plan).health?.state
const versionOf = (s: Story, node: string) => s.node(node).status.nodeInfo.kubeletVersion
const count = (s: Story, reason: string, plan = 'server-plan') =>
  s.events(reason).reduce((sum, one) => sum + (one.on === `Plan/${plan}` ? one.count : 0), 0)
const setBroken = (s: Story, name: string, broken: boolean) =>
  s.patch(`/apis/apps/v1/namespaces/kube-system/deployments/${name}`, {
    spec: { template: { spec: { nodeSelector: broken ? { none: 'such' } : null } } },
  })

/** The upgrade of the server breaks the Deployment `dns`. */
async function breakWithServer(s: Story): Promise<void> {
  await s.apply(serverPlan())
  await s.apply(agentPlan())
  await s.until('the server runs it', () => versionOf(s, 'server-1') === NEW)
  await setBroken(s, 'dns', true)
}

let lists = 0
const counting = {
  ...calm,
  allow(user: string, { resource }: { resource: string }) {
    if (user === CONTROLLER && resource === 'statefulsets') lists++
    return true
  },
}

story(
  'without a policy, damage is reported, and the watch ends',
  { cluster, sandbox: counting },
  async (s) => {
    await s.begin()
    await setBroken(s, 'old', true)
    await s.wait(MINUTE)
    await breakWithServer(s)
    await s.until('both are complete', () => s.complete('server-plan') && s.complete('agent-plan'))
    expect(health(s)).toBe('Healthy')

    await s.until(
      'it is degraded',
      () => health(s) === 'Degraded' && health(s, 'agent-plan') === 'Degraded',
    )
    expect(status(s, 'agent-plan').health?.message).toBe(
      'Deployment kube-system/dns has 0 of 1 pod available',
    )
    expect(s.condition('server-plan', 'Ready')).toMatch(/^True/)

    await setBroken(s, 'dns', false)
    await s.until('it recovers', () => health(s) === 'Healthy')
    expect(status(s).health).not.toHaveProperty('message')
    await s.wait(MINUTE)
    expect([count(s, 'ClusterDegraded'), count(s, 'ClusterRecovered')]).toEqual([1, 1])

    await s.until('the watch ends', () => !health(s) && !health(s, 'agent-plan'), HOUR)
    const before = lists
    await s.wait(15 * MINUTE)
    expect([before > 0, lists]).toEqual([true, before])
  },
)

story('Stop keeps the agents back until a retry', small, async (s) => {
  await s.begin()
  await s.apply(rolloutPolicy({ health: { onDegraded: 'Stop' }, soak: '1m' }))
  await breakWithServer(s)
  await s.until('it stops', () =>
    s.condition('agent-plan', 'Stalled').startsWith('True ClusterDegraded'),
  )
  expect([s.cordons('agent-1'), versionOf(s, 'agent-1')]).toEqual([0, OLD])

  await s.annotatePlan('agent-plan', { 'drover.io/retry': '1' })
  await s.until('it is complete', () => s.complete('agent-plan'))
  expect(health(s, 'agent-plan')).toBe('Degraded')
})

story(
  'a later release starts despite the damage, and qualifies only without it',
  small,
  async (s) => {
    await s.begin()
    await s.apply(rolloutPolicy({ health: { onDegraded: 'Stop' }, release: { soak: '15m' } }))
    await breakWithServer(s)
    await s.until('it is degraded', () =>
      s.condition('server-plan', 'Ready').startsWith('False ClusterDegraded'),
    )

    await s.patchPlan('server-plan', { version: NEXT })
    await s.patchPlan('agent-plan', { version: NEXT })
    await s.until('it arrives', () => versionOf(s, 'agent-1') === NEXT)
    await s.wait(20 * MINUTE)
    expect([health(s), status(s).qualified]).toEqual(['Degraded', undefined])

    await setBroken(s, 'dns', false)
    await s.until('it is Ready', () => s.condition('server-plan', 'Ready').startsWith('True'))
    expect(status(s).qualified).toMatchObject([{ version: NEXT, from: NEW }])
  },
)

story('a soak outlasts a leader and a new node, but not a node that fails', small, async (s) => {
  await s.begin()
  await s.apply(rolloutPolicy({ release: { soak: '40m' } }))
  await s.apply(serverPlan())
  await s.apply(agentPlan())
  const end = () => status(s, 'agent-plan').health?.qualifiesAt
  await s.until('it soaks', () => end() !== undefined)
  const first = end()
  expect(s.condition('agent-plan', 'Ready')).toMatch(/^False ReleaseSoaking/)
  expect(s.complete('agent-plan')).toBe(true)

  s.crash()
  await s.begin('drover-2')
  s.sandbox.machine({ name: 'agent-2', role: 'agent', version: OLD })
  await s.until('it joins', () => !s.complete('agent-plan'))
  await s.until(
    'it is upgraded',
    () => s.label('agent-2', 'agent-plan') !== undefined && s.complete('agent-plan'),
  )
  expect(end()).toBe(first)

  s.sandbox.machines.get('agent-2')?.powerOff()
  await s.until('it is degraded', () => health(s, 'agent-plan') === 'Degraded')
  expect(end()).toBeUndefined()
  s.sandbox.machines.get('agent-2')?.powerOn()
  await s.until('it soaks again', () => end() !== undefined)
  const second = Date.parse(end() ?? '')
  expect(second).toBeGreaterThan(Date.parse(first ?? '') + 5 * MINUTE)

  s.crash()
  await s.wait(15 * MINUTE)
  await s.begin('drover-3')
  await s.until('it is Ready', () => s.condition('agent-plan', 'Ready').startsWith('True'), HOUR)
  const [qualified] = status(s, 'agent-plan').qualified ?? []
  expect(qualified).toMatchObject({ version: NEW, from: OLD })
  expect(Date.parse(qualified?.qualifiedAt ?? '')).toBeGreaterThanOrEqual(second + 15 * MINUTE)
  await s.wait(MINUTE)
  expect(count(s, 'ReleaseQualified', 'agent-plan')).toBe(1)
})

const refusing = {
  ...calm,
  allow: (user: string, { resource }: { resource: string }) =>
    user !== CONTROLLER || resource !== 'statefulsets',
}

story(
  'without the permission it says so once, and qualifies on the gates',
  { cluster, sandbox: refusing },
  async (s) => {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      namespace: 'default',
      name: 'ok',
      expect: [{ path: '.data.ok', operator: 'in', values: ['yes'] }],
    }
    await s.begin()
    await s.apply(
      rolloutPolicy({ release: { soak: '2m' }, gates: [{ name: 'ok', at: ['PlanEnd'], object }] }),
    )
    await s.apply(serverPlan())
    await s.until('it is complete', () => s.complete('server-plan'))
    expect(status(s).health).toMatchObject({
      state: 'Unknown',
      message: expect.stringContaining('statefulsets'),
    })
    s.crash()
    await s.begin('drover-2')
    await s.until('the gate is overdue', () => health(s) === 'Degraded')
    expect([status(s).health?.message, status(s).qualified]).toEqual([
      expect.stringContaining('gate "ok"'),
      undefined,
    ])

    await s.apply({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'ok', namespace: 'default' },
      data: { ok: 'yes' },
    })
    await s.until('it is qualified', () => count(s, 'ReleaseQualified') === 1)
    expect(s.events('ReleaseQualified')[0]?.message).toContain('workloads are not checked')
    expect(count(s, 'HealthNotChecked')).toBe(1)
  },
)
