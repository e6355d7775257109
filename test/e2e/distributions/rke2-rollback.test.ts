/**
 * Cluster: one server.
 *
 * The payload rolls back a release whose controller manager does not start. With the upstream
 * image, that release stays, and the controller fails the node.
 */
import { expect, test } from '@jest/globals'
import { rolloutPolicy } from '../../support/policy.ts'
import { type RealCluster, SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { payloadUpgradeTo, printedPlan, upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2

async function rollBackWithPayload(cluster: RealCluster): Promise<void> {
  const server = cluster.machine('server-1')
  const plan = await printedPlan(cluster, 'server-plan', payloadUpgradeTo(newest))
  plan.spec.upgrade.args = ['upgrade', '--timeout=90s']
  await cluster.apply(plan)

  const upgrade = cluster.drover(...upgradeTo(newest))
  await upgrade.exitsWith(3)

  expect(upgrade.output()).toMatch(SHOWN_ROLLED_BACK)
  expect(upgrade.output()).toContain(REJECTED_FLAG)
  expect(journalOf(server).why).toContain('kube-controller-manager')
  await until('the previous release runs', () => expectRunning(cluster, server, previousPatch), 60)
  // Only a working controller manager gives a new namespace its ServiceAccount.
  await cluster.kubectl('create', 'namespace', 'new')
  await until(
    'the controller manager works',
    () => cluster.kubectl('get', '--namespace=new', 'serviceaccount/default'),
    60,
  )
}

async function failWithUpstreamImage(cluster: RealCluster, plan: object): Promise<void> {
  const server = cluster.machine('server-1')
  await cluster.apply(rolloutPolicy({ planSelector: {}, verify: { timeout: '120s' } }))
  await cluster.apply(plan)
  await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)

  await cluster.drover(...upgradeTo(newest)).exitsWith(3)

  expect(await server.on(server.binary, '--version')).toContain(newest.version)
  expect(await cluster.drover('status').finalOutput()).toMatch(
    /failed.*kube-controller-manager.*last exit code 1/,
  )
  expect(await cluster.kubectl('get', 'node/server-1')).toContain('SchedulingDisabled')
}

test(
  'a controller manager that does not start is rolled back by the payload, and fails the node without it',
  () =>
    withCluster({ release: previousPatch, parts: ['founder'] }, async (cluster) => {
      await rejectFlagIn(cluster.machine('server-1'), newest, 'kube-controller-manager')
      const upstreamPlan = await printedPlan(cluster, 'server-plan', upgradeTo(newest))
      const observer = startObserver(cluster)

      await rollBackWithPayload(cluster)
      await failWithUpstreamImage(cluster, upstreamPlan)

      await observer.expectNoHarm()
    }),
  SCENARIO_MS,
)
