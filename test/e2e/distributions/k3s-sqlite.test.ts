/**
 * Cluster: one server, SQLite.
 *
 * The standby rolls back a release that does not start, with its cause and K3s's links. A retry
 * succeeds, and `rollback.txt` restores the backup.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { startObserver } from './observer.ts'
import { followRollbackInstructions, payloadUpgradeTo, upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  'a server with SQLite is rolled back by the standby, upgraded, and restored from its backup',
  () =>
    withCluster({ release: previousPatch, parts: ['sqlite'] }, async (cluster) => {
      const server = cluster.machine('server-1')
      const data = `${server.dataDir}/data`
      const links = () => server.on('sh', '-c', `readlink ${data}/current ${data}/cni/*`)
      const oldFolder = (await server.on('readlink', `${data}/current`)).trim()
      const oldLinks = await links()
      const observer = startObserver(cluster)

      // The release does not start, and the upgrade pod is killed.
      const repair = await rejectFlagIn(server, newest, 'kube-apiserver')
      const failing = cluster.drover(...payloadUpgradeTo(newest))
      await until('the new release is unpacked', async () => (await links()) !== oldLinks, 120)
      await server.on('pkill', '--signal=KILL', '--full', 'main.js payload upgrade')
      await failing.exitsWith(3)
      expect(failing.output()).toMatch(SHOWN_ROLLED_BACK)
      expect(failing.output()).toContain(REJECTED_FLAG)
      expect(journalOf(server).why).toContain(REJECTED_FLAG)
      expect(await links()).toBe(oldLinks)
      await expectRunning(cluster, server, previousPatch)

      // K3s does not move the links to a release that it has unpacked before.
      repair()
      await cluster.kubectl('create', 'namespace', 'before-the-backup')
      await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
      await cluster.drover(...upgradeTo(newest)).exitsWith(0)
      await expectUpgraded(cluster, newest)
      expect(await links()).not.toContain(oldFolder)
      await observer.expectNoHarm()

      await cluster.kubectl('create', 'namespace', 'after-the-backup')
      await followRollbackInstructions(cluster, server)
      await untilNodesRun(cluster, previousPatch)
      const namespaces = await cluster.kubectl('get', 'namespaces')
      expect(namespaces).toContain('before-the-backup')
      expect(namespaces).not.toContain('after-the-backup')
      expect(await links()).toBe(oldLinks)

      // The backup contains the cordon and the running Job. The last step of rollback.txt ends both.
      const patch = JSON.stringify({ spec: { version: previousPatch.version } })
      await cluster.kubectl(
        'patch',
        'plan/server-plan',
        '--namespace=system-upgrade',
        '--type=merge',
        `--patch=${patch}`,
      )
      await until('the server is uncordoned', () => expectUpgraded(cluster, previousPatch))
    }),
  SCENARIO_MS,
)
