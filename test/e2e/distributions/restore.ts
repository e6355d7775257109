/** Follows the restore that `drover rollback` prints, and checks what remains. */
import { setTimeout } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { TOOLS_IMAGE } from '../nodes/layout.ts'
import { type RealCluster, untilNodesRun } from './cluster.ts'
import { expectUpgraded } from './expectations.ts'
import type { RealRelease } from './releases.ts'
import { note, until } from './until.ts'

/** Several times what the controller needs to claim a node and start its Job. */
const QUIET_MS = 45_000

export async function startWorkload(cluster: RealCluster): Promise<void> {
  const labels = { app: 'shop' }
  const containers = [{ name: 'shop', image: TOOLS_IMAGE, command: ['sleep', '100000'] }]
  const template = { metadata: { labels }, spec: { containers, terminationGracePeriodSeconds: 1 } }
  const spec = { selector: { matchLabels: labels }, template }
  await cluster.apply({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'shop' },
    spec,
  })
  await untilWorkloadRuns(cluster)
}

/** A restored status says nothing, so the machines are asked. */
const untilWorkloadRuns = (cluster: RealCluster): Promise<unknown> =>
  until('the workload runs on every machine', async () => {
    const running = await Promise.all(
      cluster.machines.map(({ on }) => on('pgrep', '--full', '^sleep 100000')),
    )
    return running.every((pids) => pids !== '')
  })

/** @returns the printed text */
export async function restoreAsPrinted(
  cluster: RealCluster,
  release: RealRelease,
  ...flags: readonly string[]
): Promise<string> {
  await cluster.kubectl('create', 'namespace', 'after-the-backup')
  const text = await cluster.drover('rollback', '--yes', ...flags).exitsWith(3)
  const [setup = ''] = /^# -+ Setup.*^# -+ End of the setup/ms.exec(text) ?? []
  for (const [, place = '', command = ''] of text.matchAll(/^ {3}On ([^:]+):\n {5}(.+)$/gm)) {
    if (place === 'your computer') {
      const [program, ...args] = command.split(' ')
      expect(program).toBe('drover')
      await cluster.drover(...args, '--yes').exitsWith(0)
    } else
      for (const name of place.split(', ')) {
        note(`${name}$ ${command}`)
        await cluster.machine(name).on('sh', '-c', command.startsWith('<paste') ? setup : command)
      }
  }
  await cluster.kubectl('create', 'namespace', 'after-the-restore')
  await untilWorkloadRuns(cluster)
  await setTimeout(QUIET_MS)
  for (const server of cluster.servers) {
    cluster.useServer(server)
    await untilNodesRun(cluster, release)
    const namespaces = await cluster.kubectl('get', 'namespaces')
    expect(namespaces).toContain('after-the-restore')
    expect(namespaces).not.toContain('after-the-backup')
  }
  await until('no node is cordoned', () => expectUpgraded(cluster, release), 60)
  const plans = [
    'plans',
    '--namespace=system-upgrade',
    '--output=jsonpath={.items[*].spec.version}',
  ]
  const versions = (await cluster.kubectl('get', ...plans)).split(' ')
  expect(new Set(versions)).toEqual(new Set([release.version]))
  return text
}
