/**
 * Cluster: one server, one agent.
 *
 * Each loses power after the swap. With a release that exits, it comes back on the old one. With a
 * good release, the upgrade finishes. No unit stays installed.
 */
import { expect, test } from '@jest/globals'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, SHOWN_ROLLED_BACK } from './expectations.ts'
import { crashIn } from './faults.ts'
import type { RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousPatch: from, newest: to } = findReleases().rke2
const LIMIT_MS = 30 * 60_000
const FIND_INSTALLED =
  'find /etc/systemd /run -maxdepth 3 \\( -name "drover-rollback*" -o -name drover-upgrade \\); find /var/lib/drover -name "boot*"'

const versionOn = (machine: RealMachine) => machine.on(machine.binary, '--version')

/** Cuts the power once `hasStarted` says that the new release has run. */
async function cutPower(machine: RealMachine, hasStarted: () => Promise<boolean>): Promise<void> {
  await until(`${machine.name} has started the new release`, hasStarted, 480)
  expect(await versionOn(machine)).toContain(to.version)
  await machine.powerCycle()
  await until(`${machine.name} is back on the old release`, async () => {
    await machine.on('systemctl', 'is-active', machine.unit)
    return (await machine.on('journalctl', '--unit=drover-rollback')).includes(from.version)
  })
}

const hasCrashed = (machine: RealMachine) => async () =>
  Number(await machine.on('systemctl', 'show', '--value', '-p', 'NRestarts', machine.unit)) > 0 &&
  (await versionOn(machine)).includes(to.version)

const runsNewKubelet = (machine: RealMachine) => async () =>
  (await machine.on('sh', '-c', 'readlink /proc/$(pgrep -x kubelet)/exe')).includes(
    toTagForm(to.version),
  )

async function survivePowerCuts(
  cluster: RealCluster,
  machine: RealMachine,
  start: () => Promise<unknown>,
): Promise<void> {
  const repair = await crashIn(machine, to)
  await start()
  await cutPower(machine, hasCrashed(machine))
  await untilNodesAre(cluster, 'failed', 1)
  expect(await cluster.drover('status').finalOutput()).toMatch(SHOWN_ROLLED_BACK)
  await until('the previous release runs', () => expectRunning(cluster, machine, from), 90)
  expect(await machine.on('sh', '-c', FIND_INSTALLED)).toBe('')

  repair()
  await cluster.drover('retry', `${machine.role}-plan`, '--yes').exitsWith(0)
  await cutPower(machine, runsNewKubelet(machine))
}

test(
  'a server and an agent that lose power come back with a broken release, and finish a good one',
  () =>
    withCluster(
      { release: from, parts: ['founder', 'agent'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        const [server, agent] = [cluster.machine('server-1'), cluster.machine('agent-2')]
        for (const machine of cluster.machines)
          await machine.on('systemctl', 'enable', machine.unit)

        await survivePowerCuts(cluster, server, () =>
          cluster.drover(...upgradeTo(to), '--no-wait').exitsWith(0),
        )
        await survivePowerCuts(cluster, agent, () => untilNodesAre(cluster, 'done', 1))

        await untilNodesAre(cluster, 'done', 2)
        await expectUpgraded(cluster, to)
        for (const machine of cluster.machines)
          expect(await machine.on('sh', '-c', FIND_INSTALLED)).toBe('')
      },
    ),
  LIMIT_MS,
)
