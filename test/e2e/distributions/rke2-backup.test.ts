/**
 * Cluster: two servers, one without etcd.
 *
 * A snapshot folder without space or inodes stops the server without etcd before its cordon. With
 * an unreachable S3 endpoint, the snapshot is local and uncompressed.
 */
import { readdirSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { disableEtcd, type RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousMinor, oldestPatch } = findReleases().rke2
const FOLDER = '/backup'
const CONFIG = '/etc/rancher/rke2/config.yaml.d'

/** Nothing listens on that port. */
const S3 = `etcd-s3: true
etcd-s3-endpoint: 127.0.0.1:9
etcd-s3-bucket: backups
etcd-s3-access-key: test
etcd-s3-secret-key: test
`

/** server-1 has etcd, with a small folder for compressed snapshots. server-2 has none. */
async function beforeStart(machine: RealMachine): Promise<void> {
  if (machine.name === 'server-2') return disableEtcd(machine)
  await machine.on('sh', '-c', `mkdir ${FOLDER} && mount -t tmpfs -o size=64k tmpfs ${FOLDER}`)
  const flags = `--etcd-snapshot-dir=${FOLDER} --etcd-snapshot-compress`
  machine.write(
    `/etc/systemd/system/${machine.unit}.service.d/snapshots.conf`,
    `[Service]\nExecStart=\nExecStart=${machine.binary} server ${flags}\n`,
  )
  await machine.on('systemctl', 'daemon-reload')
}

test(
  'a server without etcd is cordoned only after a member has saved a whole snapshot',
  () =>
    withCluster(
      { release: previousMinor, parts: ['founder', 'server'], supervise: 'Auto', beforeStart },
      async (cluster) => {
        const member = cluster.machine('server-1')
        const remount = (options: string) => member.on('mount', '-o', `remount,${options}`, FOLDER)
        const retry = () => cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
        const isCordoned = async () => (await cluster.kubectl('get', 'nodes')).includes('Disabled')
        const statusWith = async (text: string): Promise<string> => {
          const plan = ['--namespace=system-upgrade', 'plan/server-plan', '--output=json']
          await until(text, async () => (await cluster.kubectl('get', ...plan)).includes(text))
          return cluster.drover('status').finalOutput()
        }
        await cluster.drover('hold', member.name, '--yes').exitsWith(0)

        await cluster
          .drover(...upgradeTo(oldestPatch), '--no-wait', '--ignore-check-errors')
          .exitsWith(0)
        expect(await statusWith('NoSpace')).toMatch(/space in \/backup.*PAYLOAD_SNAPSHOT=off/)
        expect(await isCordoned()).toBe(false)

        // Without a free inode, the space check passes, and the command exits with 0.
        await remount('size=200m,nr_inodes=1')
        await retry()
        expect(await statusWith('SnapshotFailed')).toMatch(/no space left.*PAYLOAD_SNAPSHOT=off/)
        expect(await isCordoned()).toBe(false)
        expect(await cluster.kubectl('get', 'events', '-A')).not.toMatch(/Unsupervised|Cordon/)

        await remount('nr_inodes=100')
        member.write(`${CONFIG}/s3.yaml`, S3)
        await retry()
        await until('server-2 is cordoned', isCordoned)
        expect(await member.on('ls', FOLDER)).toMatch(/^drover-\w{8}-server-1-\d+\n$/)
        expect(await statusWith('BackupIncomplete')).toContain('the upload to S3 failed')
        expect(await cluster.kubectl('get', 'etcdsnapshotfiles')).toContain(
          'file:///backup/drover-',
        )
        expect(readdirSync(member.path('/var/lib/drover'))).toEqual(['backups.json'])
      },
    ),
  SCENARIO_MS,
)
