/**
 * Cluster: three servers, one agent.
 *
 * A minor upgrade with drains: the servers with the upstream image, the agent with the payload.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import { startObserver } from './observer.ts'
import { payloadUpgradeTo, printedPlan, upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'

const { previousMinor, newest } = findReleases().rke2

test(
  "three servers with upstream's image and an agent with the payload reach the next minor version",
  () =>
    withCluster(
      { release: previousMinor, parts: ['founder', 'server', 'server', 'agent'] },
      async (cluster) => {
        const founder = cluster.machine('server-1')
        await founder.on(founder.binary, 'etcd-snapshot', 'save')
        const observer = startObserver(cluster)
        const serverPlan = await printedPlan(cluster, 'server-plan', upgradeTo(newest))
        const agentPlan = await printedPlan(cluster, 'agent-plan', payloadUpgradeTo(newest))
        await cluster.apply(serverPlan)
        await cluster.apply(agentPlan)

        const upgrade = cluster.drover(...upgradeTo(newest))
        await upgrade.exitsWith(0)

        await expectUpgraded(cluster, newest)
        expect(journalOf(cluster.machine('agent-4')).phase).toBe('done')
        // The pod that dies with containerd is not a failure.
        expect(upgrade.output()).not.toContain('PodsFailing')
        await observer.expectNoHarm()
      },
    ),
  SCENARIO_MS,
)
