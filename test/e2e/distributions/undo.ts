/** The parts of a scenario with a patch release that starts, but has a broken chart. */
import { expect } from '@jest/globals'
import { shortVersion } from '../../../src/api/releases/short-version.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { followChannel, type FollowedChannel } from './automatic.ts'
import { bundleCharts, CHART_JOB, installedChart } from './charts.ts'
import type { RealCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import type { PatchReleases } from './releases.ts'
import { until } from './until.ts'

/** The cluster runs `oldestPatch`. Returns when the servers are upgraded. */
export async function offerBrokenChart(
  cluster: RealCluster,
  { oldestPatch: good, previousPatch: bad, newest: fixed }: PatchReleases,
): Promise<FollowedChannel> {
  await cluster.kubectl(
    'set',
    'env',
    '--namespace=system-upgrade',
    'deployment/drover',
    'SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL=61s',
    'DROVER_CHANNEL_AGREEMENT=1s',
  )
  await bundleCharts(cluster, [good, bad, fixed], bad)
  await until('the chart is installed', () => installedChart(cluster), 120)
  const channel = await followChannel(cluster, bad)
  await channel.wait(
    'the servers are upgraded',
    ({ servers }) => servers?.nodeCounts?.done === cluster.servers.length,
  )
  return channel
}

export async function undoBrokenChart(
  cluster: RealCluster,
  { wait }: FollowedChannel,
  { oldestPatch: good, previousPatch: bad }: PatchReleases,
): Promise<void> {
  await wait(
    'the chart fails',
    ({ servers }) => servers?.health?.message?.includes(CHART_JOB) === true,
  )

  const output = await cluster.drover('rollback', '--yes').exitsWith(0)

  expect(output).toContain(`is back on ${shortVersion(good.version)}`)
  expect(output).toContain('The health check found no new problems.')
  await expectUpgraded(cluster, good)
  expect(await installedChart(cluster)).toBe(good.version)
  const job = [
    '--namespace=kube-system',
    `job/${CHART_JOB}`,
    '--output=jsonpath={.status.succeeded}',
  ]
  expect(await cluster.kubectl('get', ...job)).toBe('1')
  await cluster.drover('status', '--exit-code').exitsWith(0)
  for (const server of cluster.servers)
    expect(journalOf(server)).toMatchObject({
      from: { version: bad.version },
      to: { version: good.version },
    })
}

export async function untilFixIsInstalled(
  cluster: RealCluster,
  { wait }: FollowedChannel,
  { oldestPatch: good, newest: fixed }: PatchReleases,
): Promise<void> {
  const { machines } = cluster
  await wait(
    'the next release is installed',
    (progress) =>
      [progress.servers, progress.agents].every(
        (status) => status?.latestVersion === toTagForm(fixed.version),
      ) &&
      (progress.servers?.nodeCounts?.done ?? 0) + (progress.agents?.nodeCounts?.done ?? 0) ===
        machines.length,
  )
  await expectUpgraded(cluster, fixed)
  await until(
    'the next chart is installed',
    async () => (await installedChart(cluster)) === fixed.version,
  )
  // The bad release was not installed in between.
  for (const machine of machines) expect(journalOf(machine).from.version).toBe(good.version)
}
