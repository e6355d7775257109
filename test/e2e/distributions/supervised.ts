/** The scenario for Plans with upstream's image that Drover supervises. */
import { existsSync, readdirSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { expect } from '@jest/globals'
import type { RealCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf, SHOWN_ROLLED_BACK } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { startObserver } from './observer.ts'
import { untilNodesAre, type WritePlans } from './plans.ts'
import type { RealRelease } from './releases.ts'
import { connectToApi } from './server-api.ts'
import { until } from './until.ts'

/** Much less than a pod needs to start. */
const CORDON_POLL_MS = 100
const BACKUP_FOLDERS = ['snapshots', 'drover-backups']

export interface SupervisedScenario {
  readonly from: RealRelease
  readonly to: RealRelease
  readonly writePlans: WritePlans
  /** Keeps the new release from starting, and returns a function that ends the fault. */
  readonly breakRelease: (server: RealMachine) => Promise<() => void>
  /** What the failure's message must name. */
  readonly cause: string
}

/** Needs one server and one agent. Only the retry is an operator's action. */
export async function rollBackThenUpgrade(
  cluster: RealCluster,
  { from, to, writePlans, breakRelease, cause }: SupervisedScenario,
): Promise<void> {
  const server = cluster.machine('server-1')
  const agent = cluster.machine('agent-2')
  const repair = await breakRelease(server)
  const observer = startObserver(cluster)

  const [backups, serverPlan] = await Promise.all([
    backupsAtCordon(cluster, server),
    writePlans(cluster, to),
  ])
  await untilNodesAre(cluster, 'failed', 1)

  const status = await cluster.drover('status').finalOutput()
  expect(status).toMatch(SHOWN_ROLLED_BACK)
  expect(status).toContain(cause)
  await until('the previous release runs', () => expectRunning(cluster, server, from), 60)
  await expectRunning(cluster, agent, from)

  repair()
  await cluster.drover('retry', serverPlan, '--yes').exitsWith(0)
  const plans = await untilNodesAre(cluster, 'done', 2)

  await cluster.drover('status').finalOutput()
  await expectUpgraded(cluster, to)
  // Upstream's script writes no journal.
  for (const machine of cluster.machines)
    expect(journalOf(machine)).toMatchObject({ phase: 'done', to: { version: to.version } })
  for (const plan of plans)
    expect(plan.status?.conditions).toContainEqual(
      expect.objectContaining({ type: 'Supervised', status: 'True' }),
    )
  expect(await cluster.kubectl('get', 'events', '--all-namespaces')).not.toContain('Unsupervised')
  await observer.expectNoHarm()
  expect(backups).not.toEqual([])
}

/** Waits for the server's cordon, and returns the backups that Drover has taken by then. */
async function backupsAtCordon(cluster: RealCluster, server: RealMachine): Promise<string[]> {
  const api = connectToApi(server, cluster.signal)
  while ((await api.cordonedNodes())?.includes(server.name) !== true)
    await setTimeout(CORDON_POLL_MS, undefined, { signal: cluster.signal })
  return BACKUP_FOLDERS.map((name) => server.path(`${server.dataDir}/server/db/${name}`))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder))
    .filter((name) => name.startsWith('drover-'))
}
