/**
 * Cluster: one server, one agent.
 *
 * Plans as in the distribution's docs, with the upstream image and a channel, are supervised.
 * Mistakes in `config.yaml` are each named before any cordon. The backup exists at the cordon, and
 * a release whose API server does not start is rolled back. After the repair, a retry upgrades both
 * nodes.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { prepareForFaults, REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { refuseMistakes } from './mistakes.ts'
import type { WritePlans } from './plans.ts'
import { findReleases } from './releases.ts'
import { rollBackThenUpgrade } from './supervised.ts'

const { previousPatch, newest } = findReleases().rke2

const writePlansWithMistakes: WritePlans = async (cluster, release) => {
  await refuseMistakes(cluster, release, [
    { text: 'kube-apiserver-arg: event-ttl=long', named: 'rejects the value of event-ttl' },
  ])
  return 'server-plan'
}

test(
  "the Plans of RKE2's docs stop at mistakes, roll a broken release back, and install a good one",
  () =>
    withCluster(
      {
        release: previousPatch,
        parts: ['founder', 'agent'],
        supervise: 'Auto',
        beforeStart: prepareForFaults,
      },
      (cluster) =>
        rollBackThenUpgrade(cluster, {
          from: previousPatch,
          to: newest,
          writePlans: writePlansWithMistakes,
          breakRelease: (server) => rejectFlagIn(server, newest, 'kube-apiserver'),
          cause: REJECTED_FLAG,
        }),
    ),
  SCENARIO_MS,
)
