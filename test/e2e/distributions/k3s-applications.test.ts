/**
 * Cluster: one server with SQLite, two agents, CoreDNS and Traefik.
 *
 * During `drover upgrade` after a first `drover install`, no request fails to DNS, Traefik or an
 * application that can move, except in the add-ons' own rolling updates.
 */
import { test } from '@jest/globals'
import { findReleases } from './releases.ts'
import { TRAFFIC_SCENARIO_MS } from './traffic/serving-cluster.ts'
import { upgradeWithoutOutage } from './traffic/uninterrupted.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  'two commands upgrade K3s with no failed request, except in the rolling updates of its add-ons',
  () => upgradeWithoutOutage({ previousPatch, newest }),
  TRAFFIC_SCENARIO_MS,
)
