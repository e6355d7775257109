/**
 * Cluster: three servers, two agents, flannel and CoreDNS.
 *
 * During `drover upgrade` after a first `drover install`, no request fails to DNS or to an
 * application that can move.
 */
import { test } from '@jest/globals'
import { findReleases } from './releases.ts'
import { TRAFFIC_SCENARIO_MS } from './traffic/serving-cluster.ts'
import { upgradeWithoutOutage } from './traffic/uninterrupted.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'two commands upgrade RKE2 with no failed request to DNS or to an application that can move',
  () => upgradeWithoutOutage({ previousPatch, newest }),
  TRAFFIC_SCENARIO_MS,
)
