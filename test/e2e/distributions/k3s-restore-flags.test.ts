/**
 * Cluster: three servers with two interfaces.
 *
 * The printed restore works with a custom `data-dir`, compressed snapshots, and all settings as
 * flags in the unit.
 */
import { readdirSync, rmSync, statSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { type RealCluster, withCluster } from './cluster.ts'
import { installK3s, type RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { restoreAsPrinted, startWorkload } from './restore.ts'
import { until } from './until.ts'

const { previousPatch, newest } = findReleases().k3s
const CONFIG = '/etc/rancher/k3s/config.yaml'
const DATA_DIR = '/srv/k3s'
const SCRIPT = '/var/lib/drover/restore.sh'
const LIMIT_MS = 20 * 60_000

/** The default route leads nowhere, so a reset without `--node-ip` records a useless address. */
async function addPublicInterface({ on, address }: RealMachine): Promise<void> {
  for (const command of [
    'link add public0 type veth peer name public1',
    `address add ${address.replace(/.*\./, '203.0.113.')}/24 dev public0`,
    'link set public0 up',
    'link set public1 up',
    'route replace default via 203.0.113.254 dev public0',
  ])
    await on('ip', ...command.split(' '))
}

async function useOnlyFlags(machine: RealMachine): Promise<void> {
  await addPublicInterface(machine)
  const settings = {
    ...(parse(machine.read(CONFIG)) as object),
    'node-ip': machine.address,
    'flannel-iface': 'eth0',
    'etcd-snapshot-compress': true,
  }
  rmSync(machine.path(CONFIG))
  const flags = Object.entries(settings).flatMap(([name, values]) =>
    [values].flat().map((value) => `--${name}=${value}`),
  )
  await installK3s(machine, flags)
}

/** Step C of rollback.txt. */
async function rejoinOneMember(cluster: RealCluster): Promise<void> {
  const [healthy, member] = [cluster.machine('server-2'), cluster.machine('server-3')]
  const path = '--output=jsonpath={.metadata.annotations.etcd\\.k3s\\.cattle\\.io/node-name}'
  const memberName = () => cluster.kubectl('get', 'node', member.name, path)
  cluster.useServer(healthy)
  await member.stopService()
  await until('the removal is requested', () =>
    cluster.kubectl('annotate', 'node', member.name, 'etcd.k3s.cattle.io/remove=true'),
  )
  await until('the member is removed', async () => (await memberName()) === '')

  await member.on('sh', SCRIPT, previousPatch.version, 'join', healthy.address)
  await member.on('sh', SCRIPT, previousPatch.version, 'joined')

  cluster.useServer(member)
  await until('the member has joined', async () => (await memberName()) !== '')
}

/** Drover's own snapshots are not compressed, and this server has no script of the payload. */
async function restoreCompressedSnapshot(cluster: RealCluster): Promise<void> {
  const server = cluster.machine('server-1')
  const flags = [`--data-dir=${DATA_DIR}`, '--etcd-snapshot-compress']
  await server.on('k3s', 'etcd-snapshot', 'save', ...flags)
  const names = readdirSync(server.path(`${DATA_DIR}/server/db/snapshots`))
  expect(names).toEqual([expect.stringMatching(/\.zip$/)])
  cluster.useServer(server)
  await cluster.kubectl('create', 'namespace', 'after-the-zip')

  for (const machine of cluster.servers) await machine.stopService()
  await server.on('sh', SCRIPT, previousPatch.version, 'restore', ...names)

  const namespaces = await cluster.kubectl('get', 'namespaces')
  expect(namespaces).toContain('after-the-restore')
  expect(namespaces).not.toContain('after-the-zip')
}

test(
  'the printed steps restore three servers that have all settings as flags in the unit',
  () =>
    withCluster(
      {
        release: previousPatch,
        parts: ['founder', 'server', 'server'],
        supervise: 'Auto',
        dataDir: DATA_DIR,
        beforeStart: useOnlyFlags,
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        const units = () =>
          Promise.all(cluster.servers.map(({ on }) => on('systemctl', 'cat', 'k3s')))
        const before = await units()
        await startWorkload(cluster)
        await cluster.drover('hold', 'server-1', '--yes').exitsWith(0)
        await cluster
          .drover(...upgradeTo(newest), '--no-drain', '--no-wait', '--ignore-check-errors')
          .exitsWith(0)
        await untilNodesAre(cluster, 'done', 2)
        expect(statSync(cluster.machine('server-2').path(SCRIPT)).mode & 0o777).toBe(0o600)

        const text = await restoreAsPrinted(cluster, previousPatch, '--restore')

        expect(text).not.toContain('drover-test')
        expect(await units()).toEqual(before)
        await rejoinOneMember(cluster)
        await restoreCompressedSnapshot(cluster)
      },
    ),
  LIMIT_MS,
)
