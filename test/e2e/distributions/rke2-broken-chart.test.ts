/**
 * Cluster: three servers, one agent.
 *
 * If the release's bootstrap chart is broken, the agent is not touched.
 */
import { expect, test } from '@jest/globals'
import { followChannel } from './automatic.ts'
import { bundleCharts, CHART_JOB, installedChart } from './charts.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning } from './expectations.ts'
import { startObserver } from './observer.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

/** Twice the wait for the charts' Jobs to appear, and three times the soak. */
const HELD_MS = 90_000

test(
  'the recommended policy keeps the agent from a release whose chart is broken',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder', 'server', 'server', 'agent'] },
      async (cluster) => {
        await bundleCharts(cluster, [previousPatch, newest], newest)
        await until('the chart is installed', () => installedChart(cluster), 90)
        const observer = startObserver(cluster)

        const { wait } = await followChannel(cluster, newest)

        await wait('the servers are upgraded', ({ servers }) => servers?.nodeCounts?.done === 3)
        const end = performance.now() + HELD_MS
        const { servers, agents } = await wait(
          'the agent has been held',
          () => performance.now() > end,
        )
        expect(agents?.leadingHold).toMatchObject({
          reason: 'ClusterSettling',
          message: expect.stringContaining(CHART_JOB),
        })
        expect(servers?.qualified).toBeUndefined()
        expect(await cluster.kubectl('get', 'node/agent-4', '--output=yaml')).not.toContain(
          'drover.io/',
        )
        await expectRunning(cluster, cluster.machine('agent-4'), previousPatch)
        expect(await cluster.drover('status').finalOutput()).toContain(CHART_JOB)
        await observer.expectNoHarm()
      },
    ),
  SCENARIO_MS,
)
