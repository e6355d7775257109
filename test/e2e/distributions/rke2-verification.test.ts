/**
 * Cluster: one server.
 *
 * With the upstream image, a controller manager that does not start fails the node.
 */
import { expect, test } from '@jest/globals'
import { rolloutPolicy } from '../../support/policy.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'the controller fails a server whose new controller manager does not start',
  () =>
    withCluster({ release: previousPatch, parts: ['founder'] }, async (cluster) => {
      await rejectFlagIn(cluster.machine('server-1'), newest, 'kube-controller-manager')
      await cluster.apply(rolloutPolicy({ planSelector: {}, verify: { timeout: '120s' } }))
      const observer = startObserver(cluster)

      const upgrade = cluster.drover(...upgradeTo(newest))
      await upgrade.exitsWith(3)

      expect(await cluster.drover('status').finalOutput()).toMatch(
        /failed.*kube-controller-manager.*last exit code 1/,
      )
      expect(await cluster.kubectl('get', 'node/server-1')).toContain('SchedulingDisabled')
      await observer.expectNoHarm()
    }),
  SCENARIO_MS,
)
