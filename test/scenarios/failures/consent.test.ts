/** Every stop that waits for drover.io/retry, and what tools do to an earlier value of it. */
import { expect } from '@jest/globals'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { agents, NEW, type Story, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { agentsPolicy, rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { deploymentPath, setBroken, STOP } from '../health/health-kit.ts'
import { anApp, failNewPods, withApps } from '../workloads/kit.ts'

const RETRY = 'drover.io/retry'
const EARLIER = { [RETRY]: 'last-month' }
const MEMBER = 'etcd.rke2.cattle.io/node-name'

const dns = { name: 'dns', namespace: 'kube-system', replicas: 1 }
const twoNodes = { cluster: { servers: 1, agents: 1, workloads: [dns] } }

async function upgradeServer(s: Story) {
  await s.apply(serverPlan())
  await s.apply(agents(agentPlan().spec, EARLIER))
  await s.until('the server is done', () => s.label('server-1', 'server-plan') !== undefined)
}

const STOPS = [
  {
    name: 'a failed node',
    reason: 'NodeFailed',
    options: {},
    async cause(s: Story) {
      s.sandbox.releases.set(NEW, 'crash')
      await s.begin(undefined, PROTECT)
      await s.apply(agents({}, EARLIER))
    },
  },
  {
    name: 'a failed gate',
    reason: 'GateFailed',
    options: {},
    async cause(s: Story) {
      const object = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        namespace: 'default',
        name: 'missing',
        expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
      }
      const gate = { name: 'health', at: ['PlanStart'], object, timeout: '2m', onTimeout: 'Fail' }
      await s.begin()
      await s.apply(agentsPolicy({ gates: [gate] }))
      await s.apply(agents({}, EARLIER))
    },
  },
  {
    name: 'a stalled workload',
    reason: 'WorkloadNotReady',
    options: withApps(anApp('web', 3)),
    async cause(s: Story) {
      failNewPods(s, () => true)
      await s.begin(undefined, PROTECT)
      await s.apply(agents({ drain: {} }, EARLIER))
    },
  },
  {
    name: 'a broken add-on',
    reason: 'ClusterDegraded',
    options: twoNodes,
    async cause(s: Story) {
      await s.begin()
      await s.apply(rolloutPolicy(STOP))
      await upgradeServer(s)
      await setBroken(s, deploymentPath('dns'))
    },
  },
  {
    name: 'a broken pod network',
    reason: 'ClusterDegraded',
    options: twoNodes,
    async cause(s: Story) {
      await s.begin(undefined, PROTECT)
      await upgradeServer(s)
      s.sandbox.machines.get('server-1')!.trouble.network = 'services'
    },
  },
  {
    name: 'a restore',
    reason: 'RestoredState',
    options: twoNodes,
    async cause(s: Story) {
      await s.annotateNode('server-1', { [MEMBER]: 'server-1-aaaaaaaa' })
      await s.begin(undefined, PROTECT)
      await upgradeServer(s)
      await s.annotateNode('server-1', { [MEMBER]: 'server-1-bbbbbbbb' })
    },
  },
]

for (const stop of STOPS)
  story(`after ${stop.name}, only a new value is a retry`, stop.options, async (s) => {
    const isStopped = () => s.condition('agents', 'Stalled').startsWith(`True ${stop.reason}`)
    await stop.cause(s)
    await s.until('it stops', isStopped)

    const continues: boolean[] = []
    for (const value of [null, 'last-month', '', 'now']) {
      await s.annotatePlan('agents', { [RETRY]: value })
      continues.push(await s.sandbox.run(() => !isStopped(), MINUTE))
    }

    expect(continues).toEqual([false, false, false, true])
  })

const pinned = { ...dns, template: { nodeSelector: { 'kubernetes.io/hostname': 'server-1' } } }

story(
  "a retry does not wait for an add-on that the failed node's cordon keeps down",
  { cluster: { ...twoNodes.cluster, workloads: [pinned] } },
  async (s) => {
    s.sandbox.releases.set(NEW, 'crash')
    await s.begin(undefined, PROTECT)
    await s.apply(serverPlan({ drain: {} }))
    await s.until('it fails', () => s.condition('server-plan', 'Stalled').startsWith('True'))
    s.sandbox.releases.delete(NEW)

    await s.annotatePlan('server-plan', { [RETRY]: 'now' })
    await s.wait(4 * MINUTE)

    expect([s.sandbox.machines.get('server-1')?.running, s.cordoned('server-1')]).toEqual([
      NEW,
      false,
    ])
  },
)
