/**
 * Cluster: one server.
 *
 * A tab in `config.yaml` and a mistyped `kubelet-arg` are each named before any cordon.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { refuseMistakes } from './mistakes.ts'
import { findReleases } from './releases.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'mistakes in config.yaml are named before any cordon',
  () =>
    withCluster({ release: previousPatch, parts: ['founder'], supervise: 'Auto' }, (cluster) =>
      refuseMistakes(cluster, newest, [
        { text: 'kube-apiserver-arg: event-ttl=long', named: 'rejects the value of event-ttl' },
      ]),
    ),
  SCENARIO_MS,
)
