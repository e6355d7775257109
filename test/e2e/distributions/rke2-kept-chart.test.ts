/**
 * Cluster: one server, one agent.
 *
 * If the release leaves a bootstrap chart unchanged, the agent does not wait five minutes for it.
 */
import { expect, test } from '@jest/globals'
import { followChannel } from './automatic.ts'
import { bundleCharts, CHART_JOB, installedChart } from './charts.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

/** Without evidence, the wait for the charts takes five minutes. */
const LIMIT_MS = 240_000

test(
  "the agent does not wait for a chart that the server's release leaves unchanged",
  () =>
    withCluster({ release: previousPatch, parts: ['founder', 'agent'] }, async (cluster) => {
      await bundleCharts(cluster, [previousPatch])
      const charts = [previousPatch, newest].map(({ version }) => `/root/charts/${version}.yaml`)
      const server = cluster.machine('server-1')
      await server.on('cp', ...charts)
      await until('the chart is installed', () => installedChart(cluster), 90)
      const jobUID = () =>
        cluster.kubectl(
          'get',
          '-n',
          'kube-system',
          `job/${CHART_JOB}`,
          '-o=jsonpath={.metadata.uid}',
        )
      // At its start, RKE2 adds the cluster's settings to each chart, which changes it once.
      const first = await jobUID()
      await server.on('systemctl', 'restart', '--no-block', server.unit)
      await until('the chart has a new Job', async () => (await jobUID()) !== first, 180)
      await cluster.kubectl(
        'wait',
        '-n',
        'kube-system',
        `job/${CHART_JOB}`,
        '--for=condition=Complete',
      )
      const before = await jobUID()

      const { wait } = await followChannel(cluster, newest)
      await wait('the server is upgraded', ({ servers }) => servers?.nodeCounts?.done === 1)
      const began = performance.now()
      await wait('the agent is claimed', ({ agents }) => agents?.nodeCounts?.inFlight === 1)

      expect(performance.now() - began).toBeLessThan(LIMIT_MS)
      expect(await jobUID()).toBe(before)
    }),
  SCENARIO_MS,
)
