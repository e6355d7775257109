/** What a failed restart says about the release that the cluster runs. */
import { expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import type { WorkloadSpec } from '../../../../src/sandbox/standard-cluster.ts'
import { agents, agentsOnly, calm } from '../../../support/controller/story-kit.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type Cluster, idle } from './harness.ts'
import { abort, configure, expectExit, machine, ONLY_AGENTS } from './restart-kit.ts'
import { cordoned, supervisedCluster } from './rollback-kit.ts'

const qualified = (cluster: Cluster) =>
  (cluster.plan('agents')?.status as PlanStatus | undefined)?.qualified?.[0]

const ADD_ON: WorkloadSpec = {
  name: 'coredns',
  namespace: 'kube-system',
  replicas: 1,
  template: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } },
}

test('its node and add-ons revoke no version, but a later outage of that node does', async () => {
  const cluster = await supervisedCluster({
    sandbox: calm,
    cluster: { ...agentsOnly, agents: 1, workloads: [ADD_ON] },
  })
  await cluster.apply(rolloutPolicy({ release: { soak: '2m' } }))
  await cluster.apply(agents())
  expect(await cluster.wait(() => qualified(cluster) !== undefined)).toBe(true)

  configure(cluster, 'Bad')
  await expectExit(cluster, `restart --yes --no-wait ${ONLY_AGENTS}`, 0)
  await idle(cluster, 32)
  expect(qualified(cluster)?.revoked).toBeUndefined()
  expect(cluster.status()).toContain('The restart of agent-1 failed')
  expect(cluster.status()).not.toContain('drover rollback')

  configure(cluster, 'Good')
  await abort(cluster)
  await cluster.wait(() => cordoned(cluster).length === 0)
  machine(cluster, 'agent-1').powerOff()
  await idle(cluster, 9)
  expect(qualified(cluster)?.revoked).toBe('ClusterDegraded')
})
