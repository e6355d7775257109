/** What several scenarios check, from the machines and the API alone. */
import { expect } from '@jest/globals'
import { toTagForm } from '../../../src/api/releases/version.ts'
import type { Node, Pod } from '../../../src/kube/objects/types.ts'
import type { Journal } from '../../../src/payload/journal/journal.ts'
import { isReady, type RealCluster } from './cluster.ts'
import { type RealMachine, staticPodsOn } from './machine.ts'
import type { RealRelease } from './releases.ts'
import { until } from './until.ts'

/** For one release on one server and one agent. */
export const STEP_SECONDS = 600

export const journalOf = (machine: RealMachine): Journal =>
  JSON.parse(machine.read('/var/lib/drover/journal.json')) as Journal

export const untilAllRun = (cluster: RealCluster, version: string): Promise<boolean> =>
  until(
    `all nodes run ${version} and are uncordoned`,
    async () =>
      (await cluster.list<Node>('nodes')).every(
        ({ spec, status }) =>
          status?.nodeInfo?.kubeletVersion === version && spec?.unschedulable !== true,
      ),
    STEP_SECONDS,
  )

/** Does not wait: all of this must be true as soon as Drover says that it is done. */
export async function expectUpgraded(cluster: RealCluster, release: RealRelease): Promise<void> {
  const nodes = (await cluster.list<Node>('nodes')).map(({ spec, status }) => ({
    version: status?.nodeInfo?.kubeletVersion,
    ready: isReady(status),
    cordoned: spec?.unschedulable === true,
  }))
  expect(nodes).toEqual(
    cluster.machines.map(() => ({ version: release.version, ready: true, cordoned: false })),
  )
  for (const machine of cluster.machines) await expectRunning(cluster, machine, release)
}

/** Checks the binary, the unit, and RKE2's static pods. */
export async function expectRunning(
  cluster: RealCluster,
  machine: RealMachine,
  { version }: RealRelease,
): Promise<void> {
  expect(await machine.on(machine.binary, '--version')).toContain(version)
  expect(await machine.on('systemctl', 'is-active', machine.unit)).toBe('active\n')
  const pods = await cluster.list<Pod>('pods', '--namespace=kube-system')
  for (const name of staticPodsOn(machine)) {
    const pod = pods.find(({ metadata }) => metadata?.name === name)
    expect({ name, ready: isReady(pod?.status) }).toEqual({ name, ready: true })
    if (name.startsWith('kube-'))
      expect(pod?.spec?.containers[0]?.image).toContain(toTagForm(version))
  }
}

/** How a screen shows a node that has put its previous release back. Its kubelet may report late. */
export const SHOWN_ROLLED_BACK = /(?:server|agent)-\d+ (?:back on v|has rolled back)/
