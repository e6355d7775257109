/**
 * Cluster: three servers, one agent.
 *
 * `examples/automatic-upgrades.yaml` with shorter times qualifies a release. A bootstrap chart
 * fails on an older server first, and the agent waits for it.
 */
import { expect, test } from '@jest/globals'
import { followChannel } from './automatic.ts'
import { bundleCharts, installedChart } from './charts.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectUpgraded } from './expectations.ts'
import { startObserver } from './observer.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'the recommended policy qualifies a release whose chart fails until the servers are upgraded',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder', 'server', 'server', 'agent'] },
      async (cluster) => {
        await bundleCharts(cluster, [previousPatch, newest])
        await until('the chart is installed', () => installedChart(cluster), 90)
        const observer = startObserver(cluster)

        const { wait } = await followChannel(cluster, newest)

        const { chartPods } = await wait(
          'the agent is claimed',
          ({ agents }) => agents?.nodeCounts?.inFlight === 1,
        )
        expect(await installedChart(cluster)).toBe(newest.version)
        await wait('the release is qualified', ({ servers, agents }) =>
          [servers, agents].every((status) => status?.qualified?.[0]?.version === newest.version),
        )
        await expectUpgraded(cluster, newest)
        expect(await cluster.kubectl('get', 'events', '--namespace=system-upgrade')).not.toContain(
          'ClusterDegraded',
        )
        await observer.expectNoHarm()
        expect(chartPods).toContainEqual(expect.stringMatching(/on server-\d: Running after [1-9]/))
      },
    ),
  SCENARIO_MS,
)
