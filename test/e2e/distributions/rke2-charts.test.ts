/**
 * Cluster: one server, two agents, flannel and CoreDNS.
 *
 * During `drover upgrade` after a first `drover install`, no request fails to DNS or to an
 * application that can move. The new charts are installed. On a second cluster, a chart that the
 * API server rejects stops the rollout before the agents, and `drover rollback` repairs it. With
 * Helm 3, before June 2026, this needs two releases whose CoreDNS charts differ.
 */
import { gunzipSync } from 'node:zlib'
import { expect, test } from '@jest/globals'
import type { Secret } from '../../../src/kube/objects/types.ts'
import { type ClusterSpec, type RealCluster, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded } from './expectations.ts'
import { rejectChartIn } from './faults.ts'
import { upgradeTo } from './operator.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import { findReleases, type RealRelease } from './releases.ts'
import { deployApplications } from './traffic/applications.ts'
import { startClients } from './traffic/clients.ts'
import { TRAFFIC_SCENARIO_MS, untilAddOnsRun } from './traffic/serving-cluster.ts'
import { expectUninterruptedUpgrade } from './traffic/uninterrupted.ts'
import { note, until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2
const CHART = 'rke2-coredns'

/** The newest revision of each Helm release. A bundled chart requires its own Kubernetes version. */
async function helmReleases(cluster: RealCluster) {
  const secrets = await cluster.list<Secret>(
    'secrets',
    '--namespace=kube-system',
    '--selector=owner=helm',
  )
  const revisions = secrets
    .map(({ data }) => Buffer.from(atob(data?.['release'] ?? ''), 'base64'))
    .map((compressed) => JSON.parse(gunzipSync(compressed).toString()))
    .toSorted((a, b) => a.version - b.version)
  const states = Object.fromEntries(
    revisions.map(({ name, info, chart }) => [
      name,
      `${info.status} ${chart.metadata.kubeVersion}`,
    ]),
  )
  note(`Helm releases: ${JSON.stringify(states)}`)
  return states
}

async function expectChartsOf(cluster: RealCluster, { version }: RealRelease) {
  const states = Object.values(await helmReleases(cluster))
  expect(states.length).toBeGreaterThan(1)
  expect(new Set(states)).toEqual(new Set([`deployed >= ${version.split('+')[0]}`]))
}

async function stopAndUndoRejectedChart(cluster: RealCluster) {
  await rejectChartIn(cluster.machine('server-1'), newest, CHART)
  const upgrade = cluster.drover(...upgradeTo(newest))
  await upgrade.exitsWith(3)
  expect(upgrade.output()).toContain(`helm-install-${CHART}`)
  expect((await helmReleases(cluster))[CHART]).toMatch(/^(failed|pending-upgrade) /)
  await expectRunning(cluster, cluster.machine('server-1'), newest)
  for (const agent of cluster.machines.slice(1)) await expectRunning(cluster, agent, previousPatch)
  expect(
    await cluster.drover('check', `--to=${newest.version}`, '--output=json').finalOutput(),
  ).toMatch(/ChartFailed|ChartNotInstalled/)

  await cluster.drover('rollback', '--yes').exitsWith(0)
  await expectUpgraded(cluster, previousPatch)
  await expectChartsOf(cluster, previousPatch)
  await cluster.drover('status', '--exit-code').exitsWith(0)
}

async function upgradeWithTraffic(cluster: RealCluster) {
  await deployApplications(cluster)
  await startClients(cluster)
  await expectUninterruptedUpgrade(cluster, newest)
  await expectChartsOf(cluster, newest)
}

const SPEC: ClusterSpec = {
  release: previousPatch,
  parts: ['founder', 'agent', 'agent'],
  supervise: 'NotInstalled',
  networkAddOns: true,
  limitMs: TRAFFIC_SCENARIO_MS,
}

test.each([
  ['two commands upgrade the cluster and its charts without a failed request', upgradeWithTraffic],
  ['a rejected chart stops the agents, and a rollback repairs it', stopAndUndoRejectedChart],
])(
  '%s',
  (_name, scenario) =>
    withCluster(SPEC, async (cluster) => {
      await untilAddOnsRun(cluster, previousPatch)
      await until('all charts are installed', () => expectChartsOf(cluster, previousPatch))
      await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
      await scenario(cluster)
    }),
  TRAFFIC_SCENARIO_MS,
)
