/**
 * Cluster: one server, SQLite.
 *
 * Failing pods of the upstream image are shown with their error. After the repair, the upgrade
 * finishes.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectUpgraded } from './expectations.ts'
import { startObserver } from './observer.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().k3s
const FAILURE = /exit code 1\b.*cp: /

test(
  "failing pods of upstream's image are shown at once, and the upgrade ends after the repair",
  () =>
    withCluster({ release: previousPatch, parts: ['sqlite'] }, async (cluster) => {
      const server = cluster.machine('server-1')
      const observer = startObserver(cluster)
      await server.on('chattr', '+i', server.binary)

      const upgrade = cluster.drover(...upgradeTo(newest))
      await until('an upgrade pod has failed', async () => {
        const failed = await cluster.kubectl(
          'get',
          'pods',
          '--namespace=system-upgrade',
          '--field-selector=status.phase=Failed',
        )
        return failed.includes('apply-')
      })

      await until(
        'the watch shows the failure',
        () => expect(upgrade.output()).toMatch(FAILURE),
        20,
      )
      const status = await cluster.drover('status').finalOutput()
      expect(status).toMatch(FAILURE)
      expect(status).not.toMatch(/Done at about|about [\w ]+ left/)
      expect(await cluster.drover('explain', server.name).finalOutput()).toMatch(FAILURE)
      expect(
        await cluster.kubectl(
          'get',
          'events',
          '--namespace=system-upgrade',
          '--field-selector=type=Warning,involvedObject.kind=Plan',
        ),
      ).toMatch(FAILURE)

      await server.on('chattr', '-i', server.binary)
      await upgrade.exitsWith(0)
      await expectUpgraded(cluster, newest)
      await observer.expectNoHarm()
    }),
  SCENARIO_MS,
)
