/**
 * Cluster: one server, SQLite.
 *
 * A tab in `config.yaml` and a mistyped `kubelet-arg` are each named before any cordon.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { refuseMistakes } from './mistakes.ts'
import { findReleases } from './releases.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  'mistakes in config.yaml are named before any cordon',
  () =>
    withCluster({ release: previousPatch, parts: ['sqlite'], supervise: 'Auto' }, (cluster) =>
      refuseMistakes(cluster, newest),
    ),
  SCENARIO_MS,
)
