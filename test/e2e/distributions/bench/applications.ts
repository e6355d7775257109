/** Compares what applications notice of an upgrade. Each run has a new cluster of the same shape. */
import { exceeded, type Figure, line, median } from '../../../../bench/figure.ts'
import type { Distribution } from '../../../../src/api/releases/version.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type RealCluster, untilNodesRun } from '../cluster.ts'
import { PLAIN_INSTALL } from '../prepared.ts'
import type { PatchReleases, RealRelease } from '../releases.ts'
import { deleteBlockingBudget } from '../traffic/applications.ts'
import {
  avoidableFailures,
  describeTraffic,
  type MeasuredTraffic,
  measureTraffic,
} from '../traffic/measure.ts'
import { withServingCluster } from '../traffic/serving-cluster.ts'
import { installRealSuc, missingSucFiles, upgradeWithRealSuc } from './suc.ts'

const MODES = {
  Protect: { install: installDrover, upgrade: upgradeWithDrover },
  Report: { install: installReportingDrover, upgrade: upgradeWithDrover },
  SUC: { install: installRealSuc, upgrade: upgradeWithRealSuc },
}
const TIME_LIMIT = 1.15

type Mode = keyof typeof MODES

interface Run extends MeasuredTraffic {
  readonly mode: Mode
}

const isMode = (text: string): text is Mode => Object.hasOwn(MODES, text)

export function parseTrafficRuns([distribution, ...chosen]: readonly string[]): {
  readonly distribution: Distribution
  readonly modes: readonly Mode[]
} {
  const modes = chosen.length > 0 ? chosen : Object.keys(MODES)
  if ((distribution !== 'k3s' && distribution !== 'rke2') || !modes.every(isMode))
    throw new Error('Usage: --bench-applications k3s|rke2 [Protect|Report|SUC]...')
  return { distribution, modes }
}

/** Returns the exit code. */
export async function compareTraffic(
  releases: PatchReleases,
  modes: readonly Mode[],
): Promise<number> {
  const runs: Run[] = []
  for (const mode of modes) {
    if (mode === 'SUC' && missingSucFiles().length > 0) {
      console.log(`SUC was not run. It needs ${missingSucFiles().join(', ')}.\n`)
      continue
    }
    const traffic = await measure(releases, mode)
    console.log(`${mode}\n${describeTraffic(traffic)}\n`)
    runs.push({ ...traffic, mode })
  }
  const figures = figuresOf(runs)
  for (const figure of figures) console.log(line(figure))
  return figures.some(exceeded) ? 1 : 0
}

function figuresOf(runs: readonly Run[]): readonly Figure[] {
  const protecting = runs.filter(({ mode }) => mode === 'Protect')
  const reporting = runs.filter(({ mode }) => mode === 'Report')
  if (protecting.length === 0) return []
  const failed = protecting.flatMap(avoidableFailures).length
  const failures = { name: 'avoidable failures with Protect', measured: failed, unit: '', limit: 0 }
  if (reporting.length === 0) return [failures]
  const ratio = medianSeconds(protecting) / medianSeconds(reporting)
  return [
    failures,
    { name: 'time, against Report', measured: ratio, unit: ' times', limit: TIME_LIMIT },
  ]
}

const medianSeconds = (runs: readonly Run[]): number => median(runs.map(({ seconds }) => seconds))

function measure({ previousPatch, newest }: PatchReleases, mode: Mode): Promise<MeasuredTraffic> {
  return withServingCluster(previousPatch, async (cluster) => {
    if (mode !== 'Protect') await deleteBlockingBudget(cluster)
    await MODES[mode].install(cluster)
    return measureTraffic(cluster, async () => {
      await MODES[mode].upgrade(cluster, newest)
      await untilNodesRun(cluster, newest)
    })
  })
}

async function installDrover(cluster: RealCluster): Promise<void> {
  await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
}

async function installReportingDrover(cluster: RealCluster): Promise<void> {
  await installDrover(cluster)
  await cluster.apply(rolloutPolicy({ workloads: 'Report' }))
}

async function upgradeWithDrover(cluster: RealCluster, { version }: RealRelease): Promise<void> {
  await cluster.drover('upgrade', '--yes', '--to', version).exitsWith(0)
}
