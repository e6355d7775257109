/**
 * Cluster: two servers on PostgreSQL, from Debian's package `postgresql`.
 *
 * `drover upgrade` and `drover rollback` change both, and the confirmation says that Drover takes
 * no backup.
 */
import { afterAll, expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { startObserver } from './observer.ts'
import { upgradeTo } from './operator.ts'
import { startPostgres } from './postgres.ts'
import { findReleases } from './releases.ts'

const { previousPatch: from, newest: to } = findReleases().k3s
const postgres = await startPostgres()
afterAll(() => postgres.stop())

const beforeStart = (server: RealMachine): void =>
  server.write(
    '/etc/rancher/k3s/config.yaml.d/datastore.yaml',
    `datastore-endpoint: ${postgres.endpoint}\n`,
  )

test(
  'two servers on PostgreSQL are upgraded and rolled back, and the confirmation promises no backup',
  () =>
    withCluster(
      { release: from, parts: ['sqlite', 'sqlite'], supervise: 'Auto', beforeStart },
      async (cluster) => {
        const observer = startObserver(cluster)

        const upgrade = cluster.drover(...upgradeTo(to))
        await upgrade.exitsWith(0)
        expect(upgrade.output()).toContain('Drover takes no backup')
        await expectUpgraded(cluster, to)

        await cluster.drover('rollback', '--yes').exitsWith(0)
        await expectUpgraded(cluster, from)
        await observer.expectNoHarm()
        expect(postgres.query("select 1 from kine where name like '%/write-%' limit 1")).toBe('1')
        for (const server of cluster.servers)
          expect(journalOf(server)).toMatchObject({ storage: { kind: 'External' } })
      },
    ),
  SCENARIO_MS,
)
