import { test } from '@jest/globals'
import { findReleases } from './releases.ts'
import { TRAFFIC_SCENARIO_MS } from './traffic/serving-cluster.ts'
import { upgradeWithoutOutage } from './traffic/uninterrupted.ts'

test(
  'two commands upgrade K3s with no failed request, except in the rolling updates of its add-ons',
  () => upgradeWithoutOutage(findReleases().k3s),
  TRAFFIC_SCENARIO_MS,
)
