/**
 * Cluster: one server with SQLite, two agents, CoreDNS and Traefik.
 *
 * A release that breaks new pods, and one that drops the traffic of Ready pods, stop at the first
 * node. `drover rollback` repairs each, and interrupts nothing that still worked, except in the
 * add-ons' own rolling updates.
 */
import { expect, test } from '@jest/globals'
import { expectRunning, expectUpgraded } from './expectations.ts'
import { breakNewPodsIn, dropPodTrafficIn } from './faults.ts'
import { upgradeTo } from './operator.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import { findReleases } from './releases.ts'
import { untilRequestsSucceed } from './traffic/clients.ts'
import { avoidableFailures, measureTraffic } from './traffic/measure.ts'
import { hasFailed, type SentRequest } from './traffic/outages.ts'
import { TRAFFIC_SCENARIO_MS, withServingCluster } from './traffic/serving-cluster.ts'

const { previousPatch, newest } = findReleases().k3s

const routeOf = ({ node, target }: SentRequest): string => `${node} to ${target}`

test.each([
  ['drops the traffic of Ready pods', dropPodTrafficIn],
  ['breaks new pods', breakNewPodsIn],
])(
  'a release that %s stops at the first node, and the rollback adds no avoidable failure',
  (_, addFault) =>
    withServingCluster(previousPatch, async (cluster) => {
      for (const machine of cluster.machines) await addFault(machine, newest)
      await cluster.drover(...PLAIN_INSTALL).exitsWith(0)

      await measureTraffic(cluster, () => cluster.drover(...upgradeTo(newest)).exitsWith(3))
      const stopped = await measureTraffic(cluster, async () => {
        await expectRunning(cluster, cluster.machine('server-1'), newest)
        for (const agent of cluster.machines.slice(1))
          await expectRunning(cluster, agent, previousPatch)
      })

      const rollback = await measureTraffic(cluster, () =>
        cluster.drover('rollback', '--yes').exitsWith(0),
      )
      await expectUpgraded(cluster, previousPatch)
      await untilRequestsSucceed(cluster)
      const broken = new Set(stopped.requests.filter(hasFailed).map(routeOf))
      const added = avoidableFailures(rollback).filter((request) => !broken.has(routeOf(request)))
      expect(added).toEqual([])
    }),
  TRAFFIC_SCENARIO_MS,
)
