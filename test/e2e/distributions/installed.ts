/** The scenario for a user who has only the command and a kubeconfig. */
import { expect } from '@jest/globals'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { RealCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import { REJECTED_VALUE, rejectSettingIn } from './faults.ts'
import { PLAIN_INSTALL } from './prepared.ts'
import type { RealRelease } from './releases.ts'
import { until } from './until.ts'

/** Only the pods of supervised Jobs have this volume. */
const RELEASE_VOLUMES = '/var/lib/kubelet/pods/*/volumes/kubernetes.io~empty-dir/drover-release'

/** Needs one server. */
export async function installRollBackAndUpgrade(
  cluster: RealCluster,
  from: RealRelease,
  to: RealRelease,
): Promise<void> {
  const server = cluster.machine('server-1')
  const upgrade = ['upgrade', '--to', to.version, '--yes']
  await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
  expect(await cluster.drover('version').exitsWith(0)).toMatch(/^Controller: \d/m)

  // The pod is deleted with its volumes, so the standby must have loaded all of its code.
  const repair = await rejectSettingIn(server, to)
  const running = await server.invocation()
  const failing = cluster.drover(...upgrade)
  await until('the service has restarted', async () => (await server.invocation()) !== running)
  await server.on('pkill', '--signal=KILL', '--full', ' payload upgrade')
  await server.on(
    'sh',
    '-c',
    `for volume in ${RELEASE_VOLUMES}; do test -d "$volume" && rm -rf "$volume"/../*/*; done`,
  )
  await failing.exitsWith(3)
  expect(failing.output()).toMatch(SHOWN_ROLLED_BACK)
  expect(journalOf(server).standbyVerdict).toMatchObject({ reason: 'RolledBack' })
  expect(await cluster.drover('status').finalOutput()).toContain(REJECTED_VALUE)
  await until('the previous release runs', () => expectRunning(cluster, server, from), 60)

  repair()
  await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
  await cluster.drover(...upgrade).exitsWith(0)
  await expectUpgraded(cluster, to)
  expect(journalOf(server)).toMatchObject({ phase: 'done', to: { version: to.version } })
  const images = (await cluster.list<Pod>('pods', '--namespace=system-upgrade')).flatMap(
    ({ spec }) => spec?.containers.map(({ image }) => image) ?? [],
  )
  expect(images.filter((image) => image?.includes('drover'))).toEqual([])

  await cluster.drover('uninstall', '--delete', '--yes').exitsWith(0)
}
