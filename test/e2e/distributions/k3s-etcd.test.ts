/**
 * Cluster: three servers.
 *
 * The controller waits when a member stops during the drain, and the payload when one stops later.
 * `rollback.txt` restores all three as one cluster.
 */
import { setTimeout } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { TOOLS_IMAGE } from '../nodes/layout.ts'
import { type RealCluster, SCENARIO_MS, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { startObserver } from './observer.ts'
import { followRollbackInstructions, payloadUpgradeTo, upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().k3s
/** Two heartbeats, and less than Kubernetes needs to notice a dead node. */
const HOLD_MS = 25_000

/** Starts a pod that holds up the drain until it is deleted by force. */
async function startSlowPod(cluster: RealCluster, { name }: RealMachine) {
  const containers = [{ name: 'slow', image: TOOLS_IMAGE, command: ['sleep', '100000'] }]
  const spec = { nodeName: name, terminationGracePeriodSeconds: 300, containers }
  await cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'slow' }, spec })
  await until('the slow pod runs', () =>
    cluster.kubectl('wait', 'pod/slow', '--for=condition=Ready', '--timeout=15s'),
  )
}

async function upgradePods(cluster: RealCluster) {
  const pods = await cluster.list<Pod>('pods', '--namespace=system-upgrade')
  return pods.flatMap(({ metadata }) => (metadata?.name?.startsWith('apply-') ? metadata.name : []))
}

async function upgradeLog(cluster: RealCluster) {
  const [pod = ''] = await upgradePods(cluster)
  return cluster.kubectl('logs', '--namespace=system-upgrade', pod)
}

async function leaderNode(cluster: RealCluster) {
  const holder = await cluster.kubectl(
    'get',
    'leases',
    '--namespace=system-upgrade',
    '--output=jsonpath={.items[*].spec.holderIdentity}',
  )
  const pods = await cluster.list<Pod>('pods', '--namespace=system-upgrade')
  const leader = pods.find(({ metadata, spec }) =>
    [metadata?.name, spec?.nodeName].some((name) => name !== undefined && holder.includes(name)),
  )
  return cluster.machine(leader?.spec?.nodeName ?? holder)
}

test(
  'three servers keep their quorum when a member stops, and are restored as one cluster',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder', 'server', 'server'] },
      async (cluster) => {
        // Drover's leader is left alone, so that only the check of quorum can hold the upgrade back. The
        // first server is not the founder, which must then rejoin after the restore.
        const leader = await until('Drover has a leader', () => leaderNode(cluster))
        const [stopped, first] = cluster.servers.filter((server) => server !== leader) as [
          RealMachine,
          RealMachine,
        ]
        const later = [leader.name, stopped.name]
        cluster.useServer(leader)
        await cluster.drover('hold', ...later, '--yes').exitsWith(0)
        await startSlowPod(cluster, first)
        await cluster.kubectl('create', 'namespace', 'before-the-snapshot')
        const invocation = await first.invocation()
        const observer = startObserver(cluster)

        // A member stops during the drain: the controller waits.
        await cluster
          .drover(...payloadUpgradeTo(newest), '--no-wait', '--ignore-check-errors')
          .exitsWith(0)
        await until('the drain has begun', async () =>
          (await cluster.kubectl('get', 'pod/slow')).includes('Terminating'),
        )
        // The controller must first have the chance to see a heartbeat that it could mistake as valid.
        await setTimeout(HOLD_MS)
        await stopped.stopService()
        await until('the drain has ended', () =>
          cluster.kubectl('delete', 'pod/slow', '--force', '--ignore-not-found'),
        )
        await setTimeout(HOLD_MS)
        expect(await upgradePods(cluster)).toEqual([])
        expect(await cluster.drover('explain', 'node', first.name).finalOutput()).toMatch(
          /ConfirmingQuorum|HeartbeatMissing/,
        )

        // It stops again after the Job has started: the payload waits. Its lock makes the time for that.
        await first.on('mkdir', '--parents', '--mode=700', '/var/lib/drover')
        await first.on(
          'systemd-run',
          '--unit=lock',
          'flock',
          '/var/lib/drover/lock',
          'sleep',
          'infinity',
        )
        await stopped.startService()
        await until('the payload waits for its lock', async () =>
          (await upgradeLog(cluster)).includes('another upgrade'),
        )
        await stopped.stopService()
        await first.on('systemctl', 'stop', 'lock')
        await until(
          'the payload waits for quorum',
          async () => (await upgradeLog(cluster)).includes('would break etcd quorum'),
          60,
        )
        expect(await first.invocation()).toBe(invocation)
        await expectRunning(cluster, first, previousPatch)

        await stopped.startService()
        await cluster.drover('release', ...later, '--yes').exitsWith(0)
        await cluster.drover(...upgradeTo(newest), '--ignore-check-errors').exitsWith(0)
        await expectUpgraded(cluster, newest)
        await observer.expectNoHarm()

        await cluster.kubectl('create', 'namespace', 'after-the-snapshot')
        await followRollbackInstructions(cluster, first)
        await cluster.kubectl('create', 'namespace', 'after-the-restore')
        for (const server of cluster.servers) {
          cluster.useServer(server)
          await untilNodesRun(cluster, previousPatch)
          await expectRunning(cluster, server, previousPatch)
          const namespaces = await cluster.kubectl('get', 'namespaces')
          expect(namespaces).toContain('before-the-snapshot')
          expect(namespaces).toContain('after-the-restore')
          expect(namespaces).not.toContain('after-the-snapshot')
        }
      },
    ),
  SCENARIO_MS,
)
