/**
 * Shows what a patch upgrade costs each node, with Drover and with real SUC. Each run has a new
 * cluster, so that none finds images or unpacked runtimes that another has left.
 */
import { setMaxListeners } from 'node:events'
import { statSync } from 'node:fs'
import { exceeded, type Figure, line } from '../../../../bench/figure.ts'
import { type RealCluster, withCluster } from '../cluster.ts'
import { writeDocumentedPlans } from '../plans.ts'
import { PLAIN_INSTALL } from '../prepared.ts'
import type { PatchStep, RealRelease } from '../releases.ts'
import { traceOf } from '../traffic/measure.ts'
import { recordTimeline } from '../traffic/timeline.ts'
import { note, until } from '../until.ts'
import {
  costTable,
  describeConsumer,
  figuresAgainstSuc,
  type NodeCost,
  readFigures,
  type SpeedRun,
} from './speed-report.ts'
import { installRealSuc, missingSucFiles } from './suc.ts'
import { followCourse, isCordonedNow, untilRestarted } from './timeline.ts'
import { followUsage } from './usage.ts'

const CLUSTER = { parts: ['founder', 'agent', 'agent'], supervise: 'NotInstalled' } as const
const ROLLOUT_SECONDS = 660

const INSTALLERS = {
  SUC: installRealSuc,
  Drover: (cluster: RealCluster) => cluster.drover(...PLAIN_INSTALL).exitsWith(0),
}

type Controller = keyof typeof INSTALLERS

const isController = (text: string): text is Controller => Object.hasOwn(INSTALLERS, text)

export function parseSpeedRuns(args: readonly string[]): readonly Controller[] {
  const controllers = args.length > 0 ? args : ['SUC', 'Drover', 'Drover', 'SUC']
  if (!controllers.every(isController)) throw new Error('Usage: --bench-speed [SUC|Drover]...')
  if (controllers.includes('SUC') && missingSucFiles().length > 0)
    throw new Error(
      `SUC needs ${missingSucFiles().join(', ')}. To run without it: --bench-speed Drover`,
    )
  return controllers
}

/** Compares the first runs of both controllers, then the second ones. Returns the exit code. */
export async function compareSpeed(
  { previousPatch, newest }: PatchStep,
  controllers: readonly Controller[],
): Promise<number> {
  const runs: Record<Controller, SpeedRun[]> = { SUC: [], Drover: [] }
  const figures: Figure[] = []
  function report(added: readonly Figure[]): void {
    for (const figure of added) console.log(line(figure))
    figures.push(...added)
  }
  for (const controller of controllers) {
    await withCluster({ ...CLUSTER, release: previousPatch }, async (cluster) => {
      await INSTALLERS[controller](cluster)
      console.log(`\n${controller}, ${previousPatch.version} to ${newest.version}`)
      const run = await measure(cluster, newest)
      console.log(costTable(run))
      if (controller === 'Drover') report(readFigures(run))
      const round = runs[controller].length
      runs[controller].push(run)
      const [drover, suc] = [runs.Drover[round], runs.SUC[round]]
      if (drover && suc) report(figuresAgainstSuc(drover, suc))
    })
  }
  return figures.some(exceeded) ? 1 : 0
}

async function measure(cluster: RealCluster, to: RealRelease): Promise<SpeedRun> {
  // Every watch and sampler listens for the end.
  setMaxListeners(0, cluster.signal)
  const followed = cluster.machines.map((machine) => {
    const course = followCourse(cluster, machine, to)
    const usage = followUsage(machine, () => isCordonedNow(course), cluster.signal)
    return { machine, course, usage }
  })
  const stopRecording = recordTimeline(cluster)
  const start = Date.now()
  try {
    await writeDocumentedPlans(cluster, to)
    const isDone = (): boolean => followed.every(({ course }) => course.ready && course.uncordoned)
    await until('all nodes are upgraded and uncordoned', isDone, ROLLOUT_SECONDS)
  } finally {
    note(`timeline:\n${traceOf((await stopRecording()).entries, [])}`)
    for (const { machine, usage } of followed)
      for (const consumer of [...usage().pods, usage().standby])
        note(`${machine.name}, ${describeConsumer(consumer)}`)
  }
  followed.sort((a, b) => (a.course.uncordoned ?? 0) - (b.course.uncordoned ?? 0))
  const nodes: NodeCost[] = []
  for (const { machine, course, usage } of followed) {
    const restart = await untilRestarted(machine, course, start)
    const { cordoned = Number.NaN, swapped = Number.NaN, uncordoned = Number.NaN } = course
    const turn = nodes.at(-1)?.at.uncordoned ?? start
    nodes.push({
      ...usage(),
      name: machine.name,
      binaryBytes: statSync(machine.path(machine.binary)).size,
      at: { turn, cordoned, swapped, ...restart, uncordoned },
    })
  }
  return nodes
}
