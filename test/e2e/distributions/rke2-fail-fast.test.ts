/**
 * Cluster: one server.
 *
 * An API server, and then a kubelet, that rejects a flag is rolled back without the timeout. With a
 * quarter of a core, the good release is not. Needs cgroup v1.
 */
import { spawn } from 'node:child_process'
import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { hierarchies } from '../nodes/cgroups.ts'
import { CGROUP_VARIABLE } from '../nodes/layout.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf } from './expectations.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import type { RealMachine } from './machine.ts'
import { findReleases } from './releases.ts'
import { note, until } from './until.ts'

const { previousPatch, newest } = findReleases().rke2
const UPGRADE = ['upgrade', '--to', newest.version, '--yes']
const LIMIT_MS = 30 * 60_000
const STARVED_CORES = 0.25

const binaryOf = ({ path, binary }: RealMachine): number => statSync(path(binary)).ino

function hasApiServerExited(server: RealMachine): boolean {
  const logs = readdirSync(server.path('/var/log/pods'), { recursive: true, encoding: 'utf8' })
  return logs
    .filter((file) => /kube-apiserver\/\d+\.log$/.test(file))
    .some((file) => server.read(`/var/log/pods/${file}`).includes(REJECTED_FLAG))
}

const hasKubeletExited = (server: RealMachine): boolean =>
  server.read(`${server.dataDir}/agent/logs/kubelet.log`).includes(REJECTED_FLAG)

async function rollBack(
  cluster: RealCluster,
  component: string,
  hasExited: (server: RealMachine) => boolean,
): Promise<void> {
  const server = cluster.machine('server-1')
  const old = binaryOf(server)
  const repair = await rejectFlagIn(server, newest, component)
  const upgrade = await startUpgrade(cluster)

  await until(`${component} has exited`, () => hasExited(server))
  const exitedAt = performance.now()
  await until('the old binary is back', () => binaryOf(server) === old)
  note(`${component}: ${Math.round((performance.now() - exitedAt) / 1000)} s until the rollback`)

  await upgrade.exitsWith(3)
  expect(journalOf(server).why).toMatch(
    new RegExp(`${component}.* exited \\d+ times with the same error: .*${REJECTED_FLAG}`),
  )
  await until('the previous release runs', () => expectRunning(cluster, server, previousPatch), 90)
  repair()
}

async function startUpgrade(cluster: RealCluster) {
  if (existsSync(cluster.machine('server-1').path('/var/lib/drover/journal.json')))
    await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
  return cluster.drover(...UPGRADE)
}

/**
 * Each busy process gets the same share as the machine. A quota would not do: with cgroup v1, it
 * keeps containers with a higher limit from starting.
 */
function starveMachines({ signal }: RealCluster): void {
  const group = hierarchies()
    .map((tree) => join(tree, process.env[CGROUP_VARIABLE] ?? ''))
    .find((folder) => existsSync(join(folder, 'cpu.shares')))
  if (group === undefined) throw new Error('The machines have no control group for the processor.')
  for (let count = 0; count < availableParallelism() / STARVED_CORES - 1; count++) {
    const busy = spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' })
    signal.addEventListener('abort', () => busy.kill('SIGKILL'))
    writeFileSync(join(group, 'cgroup.procs'), String(busy.pid))
  }
}

test(
  'an API server or kubelet that rejects a flag is rolled back early, and a starved good release is not',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        await rollBack(cluster, 'kube-apiserver', hasApiServerExited)
        await rollBack(cluster, 'kubelet', hasKubeletExited)

        starveMachines(cluster)
        await (await startUpgrade(cluster)).exitsWith(0)
        await expectUpgraded(cluster, newest)
      },
    ),
  LIMIT_MS,
)
