/**
 * Cluster: one server, one agent, flannel and CoreDNS. Needs Debian's package `postgresql`.
 *
 * A patch finishes unattended with PostgreSQL on a local volume, clients that cannot start without
 * it, and a pod that is Ready only while it holds a Lease. The data survives, and the leader keeps
 * its Lease.
 */
import { expect, test } from '@jest/globals'
import type { Pod } from '../../../src/kube/objects/types.ts'
import { type ClusterSpec, isReady, type RealCluster, withCluster } from './cluster.ts'
import { expectUpgraded } from './expectations.ts'
import { upgradeTo } from './operator.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import { findReleases } from './releases.ts'
import { applyAll, LOCAL_FOLDER, localVolume, onlyOn } from './traffic/applications.ts'
import { database, leader, pinnedTo, shop, UPLOADS_FOLDER } from './traffic/dependent.ts'
import { traceOf } from './traffic/measure.ts'
import { TRAFFIC_SCENARIO_MS, untilAddOnsRun } from './traffic/serving-cluster.ts'
import { recordTimeline } from './traffic/timeline.ts'
import { note, until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

const SPEC: ClusterSpec = {
  release: previousPatch,
  parts: ['founder', 'agent'],
  supervise: 'NotInstalled',
  networkAddOns: true,
  limitMs: TRAFFIC_SCENARIO_MS,
}

const nameOf = ({ metadata }: Pod) => metadata?.name ?? ''

function untilReady(cluster: RealCluster, app: string, count: number) {
  async function read() {
    const pods = await cluster.list<Pod>('pods', `--selector=app=${app}`)
    if (pods.length === count && pods.every(({ status }) => isReady(status))) return pods
    throw new Error(JSON.stringify(pods.map(({ status }) => status)))
  }
  return until(`the pods of ${app} are Ready`, read, 120)
}

/** Pods with claims leave last. Beside the leader, the database would never be evicted. */
async function deploy(cluster: RealCluster) {
  const server = cluster.machine('server-1')
  await server.on('chmod', '777', LOCAL_FOLDER)
  const clients = await onlyOn(cluster, server.name, async () => {
    await applyAll(cluster, [localVolume(server), ...database(), ...shop()])
    await untilReady(cluster, 'database', 1)
    return untilReady(cluster, 'shop', 2)
  })
  const leaders = await onlyOn(cluster, 'agent-2', async () => {
    // A Pending pod shortens the wait for the leader's replacement.
    await applyAll(cluster, [...leader(), pinnedTo('agent-2')])
    await untilReady(cluster, 'pinned', 1)
    return untilReady(cluster, 'leader', 1)
  })
  return { clients: clients.map(nameOf), leaders: leaders.map(nameOf) }
}

/** Returns the timeline, which is also logged if the upgrade fails. */
async function upgrade(cluster: RealCluster) {
  const stopRecording = recordTimeline(cluster)
  const command = cluster.drover(...upgradeTo(newest))
  await command.finalOutput()
  const timeline = traceOf((await stopRecording()).entries, [])
  note(`timeline:\n${timeline}\n${await cluster.kubectl('get', 'pods', '--output=wide')}`)
  await command.exitsWith(0)
  const plan = ['--namespace=system-upgrade', 'plan/server-plan']
  expect(await cluster.kubectl('get', ...plan, '--output=jsonpath={.status.workloads}')).toBe(
    'Protect',
  )
  return timeline
}

async function rowsReadByNewClients(cluster: RealCluster, oldClients: readonly string[]) {
  await untilReady(cluster, 'database', 1)
  return (await untilReady(cluster, 'shop', 2))
    .filter((pod) => !oldClients.includes(nameOf(pod)))
    .map((pod) =>
      cluster.machine(pod.spec?.nodeName ?? '').read(`${UPLOADS_FOLDER}/${nameOf(pod)}`),
    )
    .flatMap((rows) => rows.trim().split('\n'))
}

test(
  'a patch finishes unattended with a pinned database, its clients, and a pod that needs a Lease',
  () =>
    withCluster(SPEC, async (cluster) => {
      await untilAddOnsRun(cluster, previousPatch)
      await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
      const before = await deploy(cluster)

      const timeline = await upgrade(cluster)

      await expectUpgraded(cluster, newest)
      const outcome = {
        wasDatabaseEvicted: /pod database-\S+ on server-1: evicted/.test(timeline),
        rows: await rowsReadByNewClients(cluster, before.clients),
        wasLeaderDetached: /pod leader-\S+ on agent-2: Ready, detached/.test(timeline),
        leaders: (await untilReady(cluster, 'leader', 1)).map(nameOf),
        holder: await cluster.kubectl(
          'get',
          'lease/leader',
          '--output=jsonpath={.spec.holderIdentity}',
        ),
        detached: await cluster.list('pods', '--all-namespaces', '--selector=drover.io/detached'),
      }
      note(`outcome: ${JSON.stringify(outcome)}`)
      expect(outcome).toEqual({
        wasDatabaseEvicted: true,
        rows: expect.arrayContaining(before.clients),
        wasLeaderDetached: true,
        leaders: before.leaders,
        holder: before.leaders[0],
        detached: [],
      })
    }),
  TRAFFIC_SCENARIO_MS,
)
