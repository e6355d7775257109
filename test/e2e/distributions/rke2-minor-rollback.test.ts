/**
 * Cluster: three servers.
 *
 * The first rolls back a minor release whose API server rejects a flag.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { serverPlanWith } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousMinor, newest } = findReleases().rke2

test(
  'the first of three servers rolls back a minor release whose API server rejects a flag',
  () =>
    withCluster(
      { release: previousMinor, parts: ['founder', 'server', 'server'], supervise: 'Auto' },
      async (cluster) => {
        const { servers } = cluster
        for (const server of servers) await rejectFlagIn(server, newest, 'kube-apiserver')
        const invocations = () => Promise.all(servers.map((server) => server.invocation()))
        const before = await invocations()
        const observer = startObserver(cluster)

        const timeout = { name: 'DROVER_PAYLOAD_TIMEOUT', value: '90s' }
        await cluster.apply(await serverPlanWith(cluster, newest, timeout))
        await untilNodesAre(cluster, 'failed', 1)

        const after = await invocations()
        const restarted = servers.filter((_, index) => after[index] !== before[index])
        expect(restarted.map((server) => journalOf(server).tried)).toMatchObject([
          [{ reason: 'RolledBack', why: expect.stringContaining(REJECTED_FLAG) }],
        ])
        await untilNodesRun(cluster, previousMinor)
        for (const server of servers) {
          cluster.useServer(server)
          await until(`${server.name} is whole`, () =>
            expectRunning(cluster, server, previousMinor),
          )
          expect(await cluster.kubectl('get', '--raw=/readyz/etcd')).toBe('ok')
        }
        expect(await cluster.drover('status').finalOutput()).toMatch(SHOWN_ROLLED_BACK)
        await observer.expectNoHarm()
      },
    ),
  SCENARIO_MS,
)
