/**
 * Cluster: one server, one agent.
 *
 * Without a channel, one command takes a patch step and a minor step, and the controller is killed
 * between them. A revision that the registry lacks gives way to the next lower one.
 */
import { expect, test } from '@jest/globals'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf, untilAllRun } from './expectations.ts'
import { startObserver } from './observer.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'

const {
  olderPreviousMinor: from,
  previousMinor: step,
  previousPatch: target,
  newest,
} = findReleases().rke2
const LIMIT_MS = 30 * 60_000
const NAMESPACE = '--namespace=system-upgrade'

async function killControllers(cluster: RealCluster): Promise<void> {
  const server = cluster.machine('server-1')
  const pods = await cluster.list<Pod>('pods', NAMESPACE, '--field-selector=status.phase=Running')
  const containers = pods
    .filter(({ metadata }) => metadata?.ownerReferences?.[0]?.kind === 'ReplicaSet')
    .flatMap(({ status }) => status?.containerStatuses?.[0]?.containerID?.split('//')[1] ?? [])
  expect(containers).not.toEqual([])
  const ctr = [
    `${server.dataDir}/bin/ctr`,
    '--address=/run/k3s/containerd/containerd.sock',
    '--namespace=k8s.io',
  ] as const
  for (const id of containers) await server.on(...ctr, 'tasks', 'kill', '--signal=SIGKILL', id)
}

test(
  'without a channel, one command takes a patch step and a minor step, although the controller is killed between them',
  () =>
    withCluster(
      { release: from, parts: ['founder', 'agent'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        const server = cluster.machine('server-1')
        const observer = startObserver(cluster)

        const upgrade = cluster.drover(...upgradeTo(target), `--via=${step.version}`)
        await untilAllRun(cluster, step.version)
        await killControllers(cluster)
        expect(await server.on(server.binary, '--version')).toContain(step.version)
        await upgrade.exitsWith(0)

        await expectUpgraded(cluster, target)
        for (const machine of cluster.machines)
          expect(journalOf(machine)).toMatchObject({
            phase: 'done',
            from: { version: step.version },
          })

        // What the command writes if a channel names a revision that the registry lacks.
        const missing = newest.version.replace(/\d+$/, (revision) => String(Number(revision) + 1))
        const patch = JSON.stringify({
          metadata: { annotations: { 'upgrade.drover.io/path': `${missing}/or-lower` } },
          spec: { version: missing },
        })
        for (const plan of ['agent-plan', 'server-plan'])
          await cluster.kubectl('patch', 'plan', plan, NAMESPACE, '--type=merge', '--patch', patch)
        await untilAllRun(cluster, newest.version)

        await expectUpgraded(cluster, newest)
        await observer.expectNoHarm()
      },
    ),
  LIMIT_MS,
)
