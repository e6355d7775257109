/** The scenario in which the README's two commands upgrade a cluster that serves requests. */
import { expect } from '@jest/globals'
import type { RealCluster } from '../cluster.ts'
import { expectUpgraded } from '../expectations.ts'
import { upgradeTo } from '../operator.ts'
import { PLAIN_INSTALL } from '../prepared.ts'
import type { PatchStep, RealRelease } from '../releases.ts'
import { untilRequestsSucceed } from './clients.ts'
import { avoidableFailures, measureTraffic } from './measure.ts'
import { withServingCluster } from './serving-cluster.ts'

export function upgradeWithoutOutage({ previousPatch, newest }: PatchStep): Promise<void> {
  return withServingCluster(previousPatch, async (cluster) => {
    await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
    await expectUninterruptedUpgrade(cluster, newest)
  })
}

export async function expectUninterruptedUpgrade(
  cluster: RealCluster,
  newest: RealRelease,
): Promise<void> {
  const traffic = await measureTraffic(cluster, async () => {
    await cluster.drover(...upgradeTo(newest)).exitsWith(0)
    await expectUpgraded(cluster, newest)
  })

  expect(traffic.evictions).toBeGreaterThan(0)
  expect(avoidableFailures(traffic)).toEqual([])
  expect(await cluster.list('pods', '--all-namespaces', '--selector=drover.io/detached')).toEqual(
    [],
  )
  await untilRequestsSucceed(cluster)
}
