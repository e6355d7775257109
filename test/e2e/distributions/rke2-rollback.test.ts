/**
 * Cluster: one server.
 *
 * The payload rolls back a release whose controller manager does not start.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { payloadUpgradeTo, printedPlan, upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'the payload rolls a server back whose new controller manager does not start',
  () =>
    withCluster({ release: previousPatch, parts: ['founder'] }, async (cluster) => {
      const server = cluster.machine('server-1')
      await rejectFlagIn(server, newest, 'kube-controller-manager')
      const observer = startObserver(cluster)

      const plan = await printedPlan(cluster, 'server-plan', payloadUpgradeTo(newest))
      plan.spec.upgrade.args = ['upgrade', '--timeout=90s']
      await cluster.apply(plan)

      const upgrade = cluster.drover(...upgradeTo(newest))
      await upgrade.exitsWith(3)

      expect(upgrade.output()).toMatch(SHOWN_ROLLED_BACK)
      expect(upgrade.output()).toContain(REJECTED_FLAG)
      expect(journalOf(server).why).toContain('kube-controller-manager')
      await until(
        'the previous release runs',
        () => expectRunning(cluster, server, previousPatch),
        60,
      )
      // Only a working controller manager gives a new namespace its ServiceAccount.
      await cluster.kubectl('create', 'namespace', 'new')
      await until(
        'the controller manager works',
        () => cluster.kubectl('get', '--namespace=new', 'serviceaccount/default'),
        60,
      )
      await observer.expectNoHarm()
    }),
  SCENARIO_MS,
)
