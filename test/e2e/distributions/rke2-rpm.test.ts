/**
 * Cluster: one server, installed with dnf.
 *
 * A wrongly signed package is refused before the cordon. The packages and the repository follow an
 * upgrade and a rollback, with one restart each.
 */
import { existsSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import type { Lease } from '../../../src/kube/objects/types.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectRunning } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { findReleases, type RealRelease } from './releases.ts'
import {
  buildPackages,
  installDnf,
  minorOf,
  packageVersionOf,
  publish,
  REPOSITORY_FILE,
  repositoryText,
} from './rpm/repository.ts'
import { until } from './until.ts'

const { previousPatch: old, newest } = findReleases().rke2
const BINARY = '/usr/bin/rke2'
const SCRIPTLET_LOG = '/var/log/rke2-scriptlets'
/** The machine's repository is that of an earlier minor version, so the upgrade has to switch it. */
const OLD_MINOR = '1.30'
/** Two rollouts. */
const LIMIT_MS = 25 * 60_000

async function installFromPackages(server: RealMachine): Promise<void> {
  await server.on('sh', '-c', 'rm /usr/local/bin/rke2* /usr/local/lib/systemd/system/rke2*')
  await installDnf(server)
  for (const release of [old, newest]) await buildPackages(server, release)
  await publish(server, old, 'vendor', OLD_MINOR)
  await publish(server, old, 'vendor')
  server.write(REPOSITORY_FILE, repositoryText(OLD_MINOR))
  await server.on('dnf', '--assumeyes', 'install', 'rke2-server')
  await server.on('systemctl', 'daemon-reload')
  const exclude = 'exclude=rke2-common rke2-server rke2-agent\n'
  server.write('/etc/dnf/dnf.conf', `${server.read('/etc/dnf/dnf.conf')}${exclude}`)
}

async function countStarts({ on, unit }: RealMachine): Promise<number> {
  const log = await on('journalctl', '--no-pager', '--output=cat', `--unit=${unit}`)
  return log.split('\n').filter((line) => line.startsWith(`Starting ${unit}.service`)).length
}

async function expectInSync(
  cluster: RealCluster,
  server: RealMachine,
  release: RealRelease,
  starts: number,
): Promise<void> {
  const version = packageVersionOf(release)
  const installed = await server.on('rpm', '-qa', '--qf', '%{NAME} %{VERSION}\\n', 'rke2-*')
  expect(installed.trim().split('\n').toSorted()).toEqual([
    `rke2-common ${version}`,
    `rke2-server ${version}`,
  ])
  expect(await server.on('rpm', '-V', 'rke2-common', 'rke2-server')).toBe('')
  expect(server.read(REPOSITORY_FILE)).toBe(repositoryText(minorOf(release)))
  expect(await server.on('dnf', '--assumeyes', 'update')).toContain('Nothing to do')
  await expectRunning(cluster, { ...server, binary: BINARY }, release)
  expect(await countStarts(server)).toBe(starts)
  expect(existsSync(server.path(SCRIPTLET_LOG))).toBe(false)
  expect(existsSync(server.path('/var/lib/drover/packages'))).toBe(false)
}

test(
  'the packages and the repository follow an upgrade and a rollback, with one restart each',
  () =>
    withCluster(
      {
        release: old,
        parts: ['founder'],
        supervise: 'Auto',
        beforeStart: installFromPackages,
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        const server = cluster.machine('server-1')
        const controller = ['--namespace=system-upgrade', 'deployment/drover']
        await cluster.kubectl('set', 'env', ...controller, 'DROVER_SUPERVISE_RPM=sync')
        await until('the controller has the setting', () =>
          cluster.kubectl('rollout', 'status', ...controller, '--timeout=15s'),
        )
        await until('a pod with the setting is the leader', async () => {
          const pods = await cluster.kubectl('get', 'pods', '--namespace=system-upgrade')
          const [lease] = await cluster.list<Lease>('leases', '--namespace=system-upgrade')
          const holder = /^drover-\w+-[a-z\d]+/.exec(lease?.spec?.holderIdentity ?? '')?.[0]
          return !pods.includes('Terminating') && holder !== undefined && pods.includes(holder)
        })
        const starts = await countStarts(server)
        expect(starts).toBeGreaterThan(0)

        const unchecked = repositoryText(OLD_MINOR, { gpgcheck: 0 })
        server.write(REPOSITORY_FILE, unchecked)
        await publish(server, newest, 'stranger')
        const refused = cluster.drover(...upgradeTo(newest))
        await refused.exitsWith(3)
        expect(refused.output()).toContain('not signed with a key that rpm trusts')
        const events = await cluster.kubectl('get', 'events', '--all-namespaces')
        expect(events).not.toContain('NodeNotSchedulable')
        expect(await cluster.kubectl('get', 'node/server-1')).not.toContain('SchedulingDisabled')
        expect(server.read(REPOSITORY_FILE)).toBe(unchecked)

        server.write(REPOSITORY_FILE, repositoryText(OLD_MINOR))
        await publish(server, newest, 'vendor')
        await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
        await cluster.drover(...upgradeTo(newest)).exitsWith(0)
        await expectInSync(cluster, server, newest, starts + 1)
        const update = ['dnf', '--assumeyes', '--disableexcludes=all', 'update']
        expect(await server.on(...update)).toContain('Nothing to do')

        await cluster.drover('rollback', '--yes').exitsWith(0)
        await expectInSync(cluster, server, old, starts + 2)
        // rpm has written the unit again, but with the same content.
        expect(await cluster.kubectl('get', 'events', '--all-namespaces')).not.toContain(
          'ConfigurationChanged',
        )

        // Without the exclusion, dnf only goes forward, and these packages do restart the service.
        expect(await server.on(...update)).toContain('Upgraded:')
        expect(await server.on(BINARY, '--version')).toContain(newest.version)
        expect(server.read(SCRIPTLET_LOG)).toBe('restart\n')
      },
    ),
  LIMIT_MS,
)
