/**
 * Cluster: one server and one agent.
 *
 * A release that breaks new pods stops at the first node, with drains and with `--in-place`. In
 * place, the application's container keeps running.
 */
import { expect, test } from '@jest/globals'
import type { Node } from '../../../src/kube/objects/types.ts'
import { type ClusterSpec, SCENARIO_MS, withCluster } from './cluster.ts'
import { breakNewPodsIn } from './faults.ts'
import { upgradeTo } from './operator.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import { findReleases } from './releases.ts'
import { applicationDeployment, onlyOn, untilRolledOut } from './traffic/applications.ts'
import { recordContainers } from './traffic/containers.ts'
import { note } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

/** Without add-ons, only Drover's probe can notice the fault. */
const SPEC: ClusterSpec = {
  release: previousPatch,
  parts: ['founder', 'agent'],
  supervise: 'NotInstalled',
}

test.each([
  { how: 'with drains', flags: [], stoppedContainers: 1 },
  { how: 'in place', flags: ['--in-place'], stoppedContainers: 0 },
])(
  'a release that breaks new pods stops at the first node, $how',
  ({ flags, stoppedContainers }) =>
    withCluster(SPEC, async (cluster) => {
      for (const machine of cluster.machines) await breakNewPodsIn(machine, newest)
      await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
      await onlyOn(cluster, 'server-1', async () => {
        await cluster.apply(applicationDeployment('single', 1))
        await untilRolledOut(cluster, 'default', 'deployments')
      })
      const stopped = await recordContainers(cluster)

      const upgrade = cluster.drover(...upgradeTo(newest), ...flags)
      await upgrade.exitsWith(3)

      const nodes = (await cluster.list<Node>('nodes')).map(({ metadata, spec, status }) => ({
        name: metadata?.name,
        version: status?.nodeInfo?.kubeletVersion,
        cordoned: spec?.unschedulable === true,
      }))
      const outcome = { nodes, stoppedContainers: (await stopped()).length }
      note(`outcome: ${JSON.stringify(outcome)}`)
      expect(outcome).toEqual({
        nodes: [
          { name: 'agent-2', version: previousPatch.version, cordoned: false },
          { name: 'server-1', version: newest.version, cordoned: true },
        ],
        stoppedContainers,
      })
      expect(upgrade.output()).toContain('cannot start')
      await untilRolledOut(cluster, 'default', 'deployments')
    }),
  SCENARIO_MS,
)
