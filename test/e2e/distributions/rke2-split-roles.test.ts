/**
 * Cluster: one server with only etcd, one without etcd.
 *
 * `drover upgrade` takes a snapshot and upgrades both, and `drover rollback` takes both back.
 */
import { readdirSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { withCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import { disableControlPlane, disableEtcd, type RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'

const { previousPatch: from, newest: to } = findReleases().rke2
const LIMIT_MS = 25 * 60_000

const beforeStart = (machine: RealMachine): void =>
  machine.name === 'server-1' ? disableControlPlane(machine) : disableEtcd(machine)

test(
  'a server with only etcd and one with only the control plane are upgraded and rolled back',
  () =>
    withCluster(
      {
        release: from,
        parts: ['founder', 'server'],
        supervise: 'Auto',
        beforeStart,
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        const member = cluster.machine('server-1')

        await cluster.drover(...upgradeTo(to)).exitsWith(0)
        await expectUpgraded(cluster, to)
        expect(readdirSync(member.path(`${member.dataDir}/server/db/snapshots`))).not.toEqual([])
        await cluster.kubectl('create', 'configmap', 'written-after-the-upgrade')

        await cluster.drover('rollback', '--yes').exitsWith(0)
        await expectUpgraded(cluster, from)
        await cluster.kubectl('get', 'configmap', 'written-after-the-upgrade')
        for (const server of cluster.servers)
          expect(journalOf(server)).toMatchObject({ phase: 'done', baseline: { nodeReady: true } })
      },
    ),
  LIMIT_MS,
)
