/**
 * Upgrades three servers with upstream's script, and three others supervised. Each mode has a new
 * cluster, so that neither finds images or files that the other has left.
 */
import { existsSync } from 'node:fs'
import { withRepeatedRatios } from '../../../../bench/compare.ts'
import { exceeded, type Figure, line } from '../../../../bench/figure.ts'
import { untilNodesRun, withCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import type { Supervise } from '../manifests.ts'
import { untilNodesAre, writeDocumentedPlans } from '../plans.ts'
import type { RealRelease } from '../releases.ts'
import { type Restart, startRecorder } from './recorder.ts'

const longest = (values: readonly number[]): number => Math.max(...values)
const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length

/** `limit`: how many times the stock script's figure the supervised one may be. */
const MEASURES = [
  { key: 'writeStall', name: 'longest write stall', combine: longest, limit: 1 },
  { key: 'etcdAbsence', name: 'mean absence of etcd', combine: mean, limit: 1 },
  { key: 'cordoned', name: 'mean time cordoned', combine: mean, limit: 1.2 },
] as const

const WRITE_STALL_SECONDS = 1

/** Returns the exit code. */
export async function compareModes(from: RealRelease, to: RealRelease): Promise<number> {
  const figures = await withRepeatedRatios(async () => {
    const supervised = await measure(from, to, 'Auto')
    const stock = await measure(from, to, 'Off')
    const attempt = figuresOf(supervised, stock)
    for (const figure of attempt) console.log(line(figure))
    return attempt
  })
  return figures.some(exceeded) ? 1 : 0
}

function figuresOf(supervised: readonly Restart[], stock: readonly Restart[]): readonly Figure[] {
  return MEASURES.flatMap(({ key, name, combine, limit }): Figure[] => {
    const of = (restarts: readonly Restart[]) => combine(restarts.map((restart) => restart[key]))
    const ratio = of(supervised) / of(stock)
    const absolute = key === 'writeStall' ? { limit: WRITE_STALL_SECONDS } : {}
    return [
      { name: `${name}, supervised`, measured: of(supervised), unit: ' s', ...absolute },
      { name: `${name}, stock`, measured: of(stock), unit: ' s' },
      { name: `${name}, against stock`, measured: ratio, unit: ' times', limit, timing: 'Ratio' },
    ]
  })
}

function measure(
  from: RealRelease,
  to: RealRelease,
  supervise: Supervise,
): Promise<readonly Restart[]> {
  const mode = supervise === 'Off' ? 'stock' : 'supervised'
  const parts = ['founder', 'server', 'server'] as const
  return withCluster({ release: from, parts, supervise }, async (cluster) => {
    const before = cluster.servers.map(etcdManifestOf)
    const stop = startRecorder(cluster)
    await writeDocumentedPlans(cluster, to)
    await untilNodesAre(cluster, 'done', parts.length)
    await untilNodesRun(cluster, to)
    const restarts = stop()
    for (const restart of restarts) console.log(`${mode}, ${describe(restart)}`)
    for (const { name, path } of cluster.servers)
      if (existsSync(path('/var/lib/drover/journal.json')) !== (mode === 'supervised'))
        throw new Error(`The upgrade of ${name} was not ${mode}.`)
    if (cluster.servers.some((server, index) => etcdManifestOf(server) === before[index]))
      throw new Error(
        `${from.version} and ${to.version} have the same etcd, so it did not restart.`,
      )
    if (!restarts.some(({ wasLeader }) => wasLeader))
      throw new Error(`The ${mode} rollout never restarted the leader of etcd.`)
    return restarts
  })
}

const etcdManifestOf = (server: RealMachine): string =>
  server.read(`${server.dataDir}/agent/pod-manifests/etcd.yaml`)

function describe(restart: Restart): string {
  const { server, wasLeader, writeStall, etcdAbsence, cordoned } = restart
  return `${server} (${wasLeader ? 'leader' : 'follower'}): write stall ${writeStall.toFixed(1)} s, etcd absent ${etcdAbsence.toFixed(1)} s, cordoned ${cordoned.toFixed(1)} s`
}
