/** Harmful releases neither qualify nor pass Stop, and what users do is not blamed on a release. */
import { expect } from '@jest/globals'
import { agentPlan, CONTROLLER, serverPlan } from '../../support/controller/harness.ts'
import { PLAN_NAMES, releaseStory, v } from '../../support/controller/release-kit.ts'
import { calm, NEW, OLD, type Story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'
import {
  deploymentPath,
  healthOfPlans,
  setBroken,
  STOP,
  unfinishedChart,
  untilQualified,
  upgradeWith,
} from './health-kit.ts'

const workloads = [
  { name: 'coredns', namespace: 'kube-system', replicas: 1 },
  { name: 'calico-typha', namespace: 'calico-system', replicas: 1 },
]
const small = { cluster: { agents: 1, workloads } }
const SOAK = { release: { soak: '6m' } }
const DEGRADED = ['Degraded', 'Degraded']

const HARM: Record<string, (s: Story) => unknown> = {
  'Deployment/calico-system/calico-typha': (s) =>
    setBroken(s, deploymentPath('calico-typha', 'calico-system')),
  'Deployment/coredns': (s) => s.remove(deploymentPath('coredns')),
  'Pod/kube-proxy-agent-1': (s) => {
    s.sandbox.releases.set(NEW, 'kube-proxy')
    s.sandbox.machines.get('agent-1')?.reboot()
  },
  'Node/agent-1': (s) => s.sandbox.machines.get('agent-1')?.flap({ times: 9, everyMs: 2 * MINUTE }),
}

for (const [name, harm] of Object.entries(HARM))
  releaseStory(`a release after which ${name} fails is not qualified`, small, async (s, r) => {
    await upgradeWith(s, r, { release: { soak: '8m' } })
    await r.reach(NEW)
    await harm(s)
    await s.wait(13 * MINUTE)
    expect(healthOfPlans(r)).toEqual(DEGRADED)
    expect(r.status().health?.components).toContainEqual(
      expect.objectContaining({ name, state: 'Down' }),
    )
    expect(PLAN_NAMES.flatMap((plan) => r.status(plan).qualified ?? [])).toEqual([])
  })

for (const node of ['server', 'agent'])
  releaseStory(
    `Stop starts no more agents after an upgraded ${node} has died`,
    { cluster: { servers: node === 'server' ? 3 : 1, agents: 3 } },
    async (s, r) => {
      await upgradeWith(s, r, { ...STOP, soak: '3m' })
      const upgraded = () =>
        ['agent-1', 'agent-2', 'agent-3'].filter((name) => s.label(name, 'agent-plan'))
      await s.until('an agent is done', () => upgraded().length > 0)
      s.sandbox.machines.get(node === 'server' ? 'server-2' : (upgraded()[0] ?? ''))?.powerOff()
      await s.wait(10 * MINUTE)
      // The second had started before Kubernetes noticed.
      expect([upgraded().length, healthOfPlans(r)]).toEqual([2, DEGRADED])
      expect(s.condition('agent-plan', 'Stalled')).toMatch(/^True ClusterDegraded/)
    },
  )

releaseStory("a user's own chart revokes nothing", small, async (s, r) => {
  await upgradeWith(s, r, SOAK)
  await untilQualified(s, r, NEW)
  await s.apply(unfinishedChart('my-shop'))
  await s.wait(13 * MINUTE)
  expect(r.status().qualified?.map(({ revoked }) => revoked)).toEqual([undefined])
})

for (const version of [v('33.5'), NEW, OLD])
  releaseStory(
    `a withdrawn release stays revoked after a pin to ${version}`,
    small,
    async (s, r) => {
      await r.follow({ release: { soak: '1m' } })
      await r.publish(NEW)
      await untilQualified(s, r, NEW)
      await r.publish(OLD)
      for (const plan of PLAN_NAMES) await s.patchPlan(plan, { version })
      await s.wait(3 * MINUTE)
      expect(r.status().qualified).toContainEqual(
        expect.objectContaining({ version: NEW, revoked: 'ReleaseWithdrawn' }),
      )
    },
  )

releaseStory(
  'a release that is withdrawn during its soak qualifies only when it returns',
  small,
  async (s, r) => {
    await r.follow()
    await r.publish(NEW)
    await r.reach(NEW)
    await r.setPolicy(SOAK)
    await r.publish(OLD)
    for (const plan of PLAN_NAMES) await s.patchPlan(plan, { version: NEW })
    await s.wait(6 * MINUTE)
    expect([r.status().qualified, s.condition('server-plan', 'Ready')]).toEqual([
      undefined,
      expect.stringMatching(/^False ReleaseWithdrawn/),
    ])

    await r.publish(NEW)
    for (const plan of PLAN_NAMES) await s.patchPlan(plan, { version: null })
    await untilQualified(s, r, NEW)
  },
)

for (const rbac of ['current', 'older']) {
  const times: number[] = []
  let now = (): number => 0
  let isRecordingCrds = false
  const allow = (
    user: string,
    {
      verb,
      resource,
      namespace,
    }: { verb: string; resource: string; namespace?: string | undefined },
  ) => {
    const isWorkload = ['deployments', 'daemonsets', 'statefulsets'].includes(resource)
    if (user !== CONTROLLER) return true
    // The record of the bundled CRDs lists the charts' Jobs once too, which is no health check.
    const isChartJobs = resource === 'jobs' && namespace === 'kube-system'
    if (verb === 'list' && resource === 'customresourcedefinitions') isRecordingCrds = true
    else if (isChartJobs && isRecordingCrds) isRecordingCrds = false
    else if (isWorkload || isChartJobs) times.push(now())
    return rbac === 'current' || !isWorkload || namespace === 'kube-system'
  }
  releaseStory(
    `six Plans with the ${rbac} RBAC see damage with 12 requests a minute`,
    { ...small, sandbox: { ...calm, allow } },
    async (s, r) => {
      await r.begin()
      await r.setPolicy({ ...STOP, ...SOAK })
      await s.wait(MINUTE)
      times.length = 0
      now = () => s.sandbox.clock.mono()
      await s.apply(serverPlan())
      for (const name of ['agent-plan', 'b', 'c', 'd', 'e'])
        await s.apply({ ...agentPlan(), metadata: { name, namespace: 'system-upgrade' } })
      await r.reach(NEW)
      const upgradedAt = now()
      await s.wait(MINUTE)
      expect(r.status().health?.message).toEqual(
        rbac === 'older' ? expect.stringContaining('workloads outside kube-system') : undefined,
      )

      await setBroken(s, deploymentPath('coredns'))
      await s.until('it is degraded', () => r.status('e').health?.state === 'Degraded')
      const perMinute = times.map(
        (from) => times.filter((at) => at >= from && at < from + MINUTE - 100).length,
      )
      expect(Math.max(...perMinute)).toBe(rbac === 'older' ? 12 : 8)
      // `drover upgrade` relies on this for its last check.
      const pauses = times
        .filter((at) => at > upgradedAt)
        .map((at, index, later) => at - (later[index - 1] ?? upgradedAt))
      expect(Math.max(...pauses)).toBeLessThan(35_000)
    },
  )
}
