/**
 * Cluster: three servers, one agent.
 *
 * `examples/automatic-upgrades.yaml` with shorter times keeps the agent from a release whose
 * bootstrap chart is broken. After `drover rollback`, the old version and chart run, and the cluster
 * is healthy. The channel's next release is then installed and qualified. Its chart fails on an
 * older server first, and the agent waits for it.
 */
import { expect, test } from '@jest/globals'
import type { FollowedChannel } from './automatic.ts'
import { CHART_JOB, installedChart } from './charts.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectRunning } from './expectations.ts'
import { startObserver } from './observer.ts'
import { findReleases } from './releases.ts'
import { offerBrokenChart, undoBrokenChart, untilFixIsInstalled } from './undo.ts'
import { until } from './until.ts'

const { oldestPatch, previousPatch, newest } = findReleases().rke2
const patches = { oldestPatch, previousPatch, newest }
/** Three rollouts. */
const LIMIT_MS = 45 * 60_000
/** Twice the wait for the charts' Jobs to appear, and three times the soak. */
const HELD_MS = 90_000
/** After HELD_MS. The screen treats a chart's first two minutes as routine. */
const NAMED_SECONDS = 90

async function expectAgentHeld(cluster: RealCluster, { wait }: FollowedChannel): Promise<void> {
  const end = performance.now() + HELD_MS
  const { servers, agents } = await wait('the agent has been held', () => performance.now() > end)
  expect(agents?.leadingHold).toMatchObject({
    reason: 'ClusterSettling',
    message: expect.stringContaining(CHART_JOB),
  })
  expect(servers?.qualified).toBeUndefined()
  expect(await cluster.kubectl('get', 'node/agent-4', '--output=yaml')).not.toContain('drover.io/')
  await expectRunning(cluster, cluster.machine('agent-4'), oldestPatch)
  await until(
    'the screen names the chart',
    async () => (await cluster.drover('status').finalOutput()).includes(CHART_JOB),
    NAMED_SECONDS,
  )
}

async function qualifyFix(cluster: RealCluster, channel: FollowedChannel): Promise<void> {
  const { wait, offer } = channel
  await cluster.kubectl('delete', '--raw=/api/v1/namespaces/system-upgrade/events')
  const earlier = await wait(
    'no node is in flight',
    ({ agents }) => agents?.nodeCounts?.inFlight === 0,
  )

  offer(newest)

  const { chartPods } = await wait(
    'the agent is claimed',
    ({ agents }) => agents?.nodeCounts?.inFlight === 1,
  )
  expect(await installedChart(cluster)).toBe(newest.version)
  await untilFixIsInstalled(cluster, channel, patches)
  const end = await wait('the release is qualified', ({ servers, agents }) =>
    [servers, agents].every((status) =>
      status?.qualified?.some(({ version }) => version === newest.version),
    ),
  )
  for (const status of [end.servers, end.agents])
    expect(status?.qualified?.map(({ version }) => version)).not.toContain(previousPatch.version)
  expect(await cluster.kubectl('get', 'events', '--namespace=system-upgrade')).not.toContain(
    'ClusterDegraded',
  )
  expect(chartPods.slice(earlier.chartPods.length)).toContainEqual(
    expect.stringMatching(/on server-\d: Running after [1-9]/),
  )
}

test(
  'a broken chart holds the agent, one command undoes it, and the channel then brings the fix',
  () =>
    withCluster(
      {
        release: oldestPatch,
        parts: ['founder', 'server', 'server', 'agent'],
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        const observer = startObserver(cluster)
        const channel = await offerBrokenChart(cluster, patches)
        await expectAgentHeld(cluster, channel)
        await undoBrokenChart(cluster, channel, patches)
        await qualifyFix(cluster, channel)
        await observer.expectNoHarm()
      },
    ),
  LIMIT_MS,
)
