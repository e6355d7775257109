/**
 * Cluster: three servers, one agent.
 *
 * A joined server rolls back a minor release whose API server rejects a flag. After the repair,
 * both joined servers are upgraded. The printed restore then leaves one cluster with its
 * workload, and the release is not installed again.
 */
import { expect, test } from '@jest/globals'
import { type RealCluster, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { upgradeTo } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { restoreAsPrinted, startWorkload } from './restore.ts'
import { until } from './until.ts'

const { previousMinor, newest } = findReleases().rke2
/** A failed attempt, two upgrades and a restore. */
const LIMIT_MS = 30 * 60_000

async function rollBackOneServer(cluster: RealCluster): Promise<void> {
  const { servers } = cluster
  const repairs = await Promise.all(
    servers.map((server) => rejectFlagIn(server, newest, 'kube-apiserver')),
  )
  const invocations = () => Promise.all(servers.map((server) => server.invocation()))
  const before = await invocations()
  const observer = startObserver(cluster)

  await cluster.drover(...upgradeTo(newest), '--no-wait', '--ignore-check-errors').exitsWith(0)
  await untilNodesAre(cluster, 'failed', 1)

  const after = await invocations()
  const restarted = servers.filter((_, index) => after[index] !== before[index])
  expect(restarted.map((server) => journalOf(server).tried)).toMatchObject([
    [{ reason: 'RolledBack', why: expect.stringContaining(REJECTED_FLAG) }],
  ])
  await untilNodesRun(cluster, previousMinor)
  for (const server of servers) {
    cluster.useServer(server)
    await until(`${server.name} is whole`, () => expectRunning(cluster, server, previousMinor))
    expect(await cluster.kubectl('get', '--raw=/readyz/etcd')).toBe('ok')
  }
  cluster.useServer(cluster.machine('server-1'))
  expect(await cluster.drover('status').finalOutput()).toMatch(SHOWN_ROLLED_BACK)
  await observer.expectNoHarm()
  for (const repair of repairs) repair()
}

test(
  'a server rolls a minor release back, and after a retry, the printed steps restore three servers',
  () =>
    withCluster(
      {
        release: previousMinor,
        parts: ['founder', 'server', 'server', 'agent'],
        supervise: 'Auto',
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        await startWorkload(cluster)
        // The founder has no script of Drover, and the other joining server has one.
        await cluster.drover('hold', 'server-1', '--yes').exitsWith(0)
        await rollBackOneServer(cluster)
        await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
        await untilNodesAre(cluster, 'done', 2)

        const text = await restoreAsPrinted(cluster, previousMinor)

        expect(text.replaceAll(/\s+/g, ' ')).toMatch(
          /It restores etcd snapshot drover-\S+, on server-[23]\./,
        )
      },
    ),
  LIMIT_MS,
)
