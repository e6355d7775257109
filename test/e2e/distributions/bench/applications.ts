/**
 * Compares what applications notice of an upgrade. Each run has a new cluster of the same shape.
 *
 * `--minor=1.34` chooses one of the two newest minor versions in the folder of releases. RKE2 has
 * three servers, or one with `--one-server`. Standard error shows each outage in one timeline with
 * evictions, cordons and restarts.
 *
 * The benchmark fails if Protect loses a request to a target that can move, except as
 * traffic/outages.ts excuses, or takes over TIME_LIMIT times as long as SUC. It also fails if
 * InPlace restarts or replaces an application's container.
 */
import { parseArgs } from 'node:util'
import { exceeded, type Figure, line } from '../../../../bench/figure.ts'
import type { Distribution } from '../../../../src/api/releases/version.ts'
import type { Node } from '../../../../src/kube/objects/types.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type RealCluster, untilNodesRun } from '../cluster.ts'
import type { Part } from '../configuration.ts'
import { PLAIN_INSTALL } from '../prepared.ts'
import type { PatchStep, RealRelease } from '../releases.ts'
import { deleteBlockingBudget } from '../traffic/applications.ts'
import { recordContainers } from '../traffic/containers.ts'
import {
  avoidableFailures,
  describeTraffic,
  type MeasuredTraffic,
  measureTraffic,
} from '../traffic/measure.ts'
import { withServingCluster } from '../traffic/serving-cluster.ts'
import { installRealSuc, missingSucFiles, upgradeWithRealSuc } from './suc.ts'

const MODES = {
  Protect: { install: installDrover, upgrade: upgradeWithDrover, keepsBudget: true },
  InPlace: { install: installDrover, upgrade: upgradeInPlace, keepsBudget: true },
  Report: { install: installReportingDrover, upgrade: upgradeWithDrover, keepsBudget: false },
  SUC: { install: installRealSuc, upgrade: upgradeWithRealSuc, keepsBudget: false },
}
const USAGE =
  'Usage: --bench-applications k3s|rke2 [--minor=1.NN] [--one-server] [Protect|InPlace|Report|SUC]...'
const ONE_SERVER: readonly Part[] = ['founder', 'agent', 'agent']
const TIME_LIMIT = 1.8

type Mode = keyof typeof MODES

interface Run extends MeasuredTraffic {
  readonly mode: Mode
  /** The pod of each container that was restarted or replaced. */
  readonly restarted: readonly string[]
  readonly kubelets: { readonly before: string; readonly after: string }
}

interface TrafficRuns {
  readonly distribution: Distribution
  readonly modes: readonly Mode[]
  readonly minor: string | undefined
  readonly parts: readonly Part[] | undefined
}

const isMode = (text: string): text is Mode => Object.hasOwn(MODES, text)

export function parseTrafficRuns(args: readonly string[]): TrafficRuns {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: { minor: { type: 'string' }, 'one-server': { type: 'boolean' } },
  })
  const [distribution, ...chosen] = positionals
  const modes = chosen.length > 0 ? chosen : Object.keys(MODES)
  if ((distribution !== 'k3s' && distribution !== 'rke2') || !modes.every(isMode))
    throw new Error(USAGE)
  const parts = values['one-server'] && distribution === 'rke2' ? ONE_SERVER : undefined
  return { distribution, modes, minor: values.minor, parts }
}

/** Returns the exit code. */
export async function compareTraffic(
  releases: PatchStep,
  { modes, parts }: TrafficRuns,
): Promise<number> {
  const runs: Run[] = []
  for (const mode of modes) {
    if (mode === 'SUC' && missingSucFiles().length > 0) {
      console.log(`SUC was not run. It needs ${missingSucFiles().join(', ')}.\n`)
      continue
    }
    const run = await measure(releases, mode, parts)
    console.log(`${describeRun(run)}\n`)
    runs.push(run)
  }
  const figures = [...drainFigures(runs), ...inPlaceFigures(runs)]
  for (const figure of figures) console.log(line(figure))
  return figures.some(exceeded) ? 1 : 0
}

const describeRun = (run: Run): string =>
  [
    `${run.mode}, kubelet ${run.kubelets.before} to ${run.kubelets.after}`,
    describeTraffic(run),
    `until the last uncordon: ${run.secondsToLastUncordon.toFixed(0)} s`,
    `containers restarted or replaced: ${run.restarted.length}`,
    ...run.restarted.map((pod) => `  ${pod}`),
  ].join('\n')

const inPlaceFigures = (runs: readonly Run[]): readonly Figure[] =>
  runs
    .filter(({ mode }) => mode === 'InPlace')
    .map(({ restarted }) => ({
      name: 'containers restarted in place',
      measured: restarted.length,
      unit: '',
      limit: 0,
    }))

function drainFigures(runs: readonly Run[]): readonly Figure[] {
  const protecting = runs.filter(({ mode }) => mode === 'Protect')
  const ofSuc = runs.filter(({ mode }) => mode === 'SUC')
  if (protecting.length === 0) return []
  const failed = protecting.flatMap(avoidableFailures).length
  const failures = { name: 'avoidable failures with Protect', measured: failed, unit: '', limit: 0 }
  const times = protecting.flatMap((run, round) => {
    const suc = ofSuc[round]
    if (suc === undefined) return []
    const measured = run.secondsToLastUncordon / suc.secondsToLastUncordon
    return [{ name: 'time, against SUC', measured, unit: ' times', limit: TIME_LIMIT }]
  })
  return [failures, ...times]
}

function measure(
  { previousPatch, newest }: PatchStep,
  mode: Mode,
  parts: TrafficRuns['parts'],
): Promise<Run> {
  const { install, upgrade, keepsBudget } = MODES[mode]
  async function scenario(cluster: RealCluster): Promise<Run> {
    if (!keepsBudget) await deleteBlockingBudget(cluster)
    await install(cluster)
    const before = await kubeletVersions(cluster)
    const stopped = await recordContainers(cluster)
    const traffic = await measureTraffic(cluster, async () => {
      await upgrade(cluster, newest)
      await untilNodesRun(cluster, newest)
    })
    const kubelets = { before, after: await kubeletVersions(cluster) }
    return { ...traffic, mode, kubelets, restarted: await stopped() }
  }
  return withServingCluster(previousPatch, scenario, parts)
}

async function kubeletVersions(cluster: RealCluster): Promise<string> {
  const nodes = await cluster.list<Node>('nodes')
  return [...new Set(nodes.map(({ status }) => status?.nodeInfo?.kubeletVersion))].join(', ')
}

async function installDrover(cluster: RealCluster): Promise<void> {
  await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
}

async function installReportingDrover(cluster: RealCluster): Promise<void> {
  await installDrover(cluster)
  await cluster.apply(rolloutPolicy({ workloads: 'Report' }))
}

async function upgradeInPlace(cluster: RealCluster, { version }: RealRelease): Promise<void> {
  await cluster.drover('upgrade', '--yes', '--in-place', '--to', version).exitsWith(0)
}

async function upgradeWithDrover(cluster: RealCluster, { version }: RealRelease): Promise<void> {
  await cluster.drover('upgrade', '--yes', '--to', version).exitsWith(0)
}
