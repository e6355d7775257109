/**
 * Cluster: one server, one agent.
 *
 * In an upgrade, a failure and a rollback, no line on the terminal contradicts the machines for
 * more than five seconds.
 */
import { expect, test } from '@jest/globals'
import { type ClusterSpec, withCluster } from './cluster.ts'
import { expectUpgraded } from './expectations.ts'
import { crashIn, REJECTED_VALUE } from './faults.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import { findReleases, type RealRelease } from './releases.ts'
import { record } from './screens/record.ts'
import { untilAddOnsRun } from './traffic/serving-cluster.ts'

const { oldestPatch, previousPatch, newest } = findReleases().rke2
/** Three rollouts. */
const LIMIT_MS = 35 * 60_000
const CLUSTER: ClusterSpec = {
  release: oldestPatch,
  parts: ['founder', 'agent'],
  supervise: 'NotInstalled',
  networkAddOns: true,
  limitMs: LIMIT_MS,
}

const upgradeTo = ({ version }: RealRelease) => ['upgrade', '--to', version, '--yes']

test(
  'in an upgrade, a failure and a rollback, no line contradicts the machines for over five seconds',
  () =>
    withCluster(CLUSTER, async (cluster) => {
      await untilAddOnsRun(cluster, oldestPatch)
      await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
      const success = { target: previousPatch, exitCode: 0 }

      const upgrade = await record(cluster, upgradeTo(previousPatch), success)
      await crashIn(cluster.machine('agent-2'), newest)
      const failure = await record(cluster, upgradeTo(newest), { target: newest, exitCode: 3 })
      const rollback = await record(cluster, ['rollback', '--yes'], success)

      await expectUpgraded(cluster, previousPatch)
      expect(failure.lastScreen).toContain(REJECTED_VALUE)
      expect([...failure.falseForMs.keys()]).toContain('agent-2 , (still )?cordoned')
      for (const { falseForMs } of [upgrade, failure, rollback]) {
        expect([...falseForMs.keys()]).toContain('server-1 Upgrading|Rolling back')
        expect([...falseForMs].filter(([, ms]) => ms > 5000)).toEqual([])
      }
    }),
  LIMIT_MS,
)
