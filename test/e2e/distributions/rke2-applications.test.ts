import { test } from '@jest/globals'
import { findReleases } from './releases.ts'
import { TRAFFIC_SCENARIO_MS } from './traffic/serving-cluster.ts'
import { upgradeWithoutOutage } from './traffic/uninterrupted.ts'

test(
  'two commands upgrade RKE2 with no failed request to DNS or to an application that can move',
  () => upgradeWithoutOutage(findReleases().rke2),
  TRAFFIC_SCENARIO_MS,
)
