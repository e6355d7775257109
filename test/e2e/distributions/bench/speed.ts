/**
 * Shows where the seconds of a patch upgrade go, on one cluster of five RKE2 machines: with bare
 * restarts, with Drover, and with real SUC.
 */
import { setMaxListeners } from 'node:events'
import { copyFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { exceeded, type Figure, line } from '../../../../bench/figure.ts'
import { FOLDER_VARIABLE, layout } from '../../nodes/layout.ts'
import { type RealCluster, withCluster } from '../cluster.ts'
import { writeDocumentedPlans } from '../plans.ts'
import { PLAIN_INSTALL, unpacked } from '../prepared.ts'
import type { PatchReleases, RealRelease } from '../releases.ts'
import { until } from '../until.ts'
import { startRecorder } from './recorder.ts'
import { installRealSuc, missingSucFiles } from './suc.ts'
import { type Course, hasReached, startTimeline } from './timeline.ts'

const PARTS = ['founder', 'server', 'server', 'agent', 'agent'] as const
const LIMIT_MS = 50 * 60_000
const ROLLOUT_SECONDS = 1200
const LIMITS = { againstFloor: 1.35, agentAgainstSuc: 1.25, writeStall: 1 }

/** Each ends with the milestone of the same position. The first begins at the previous uncordon. */
const STEPS = ['until cordon', 'until swap', 'until restart', 'restart', 'until uncordon'] as const

interface NodeTimes {
  readonly name: string
  /** In the order of STEPS. */
  readonly seconds: readonly number[]
}

interface Run {
  readonly nodes: readonly NodeTimes[]
  readonly writeStall: number
}

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0)
const totalOf = (nodes: readonly NodeTimes[]): number =>
  sum(nodes.flatMap(({ seconds }) => seconds))

/** Returns the exit code. */
export function compareSpeed(releases: PatchReleases): Promise<number> {
  const { oldestPatch, previousPatch, newest } = releases
  const spec = { parts: PARTS, supervise: 'NotInstalled', limitMs: LIMIT_MS } as const
  return withCluster({ ...spec, release: oldestPatch }, async (cluster) => {
    // Each run's recorders listen for the end.
    setMaxListeners(0, cluster.signal)
    const bare = await measure('Bare restarts', cluster, previousPatch, withBareRestarts)
    await cluster.drover(...PLAIN_INSTALL).exitsWith(0)
    const drover = await measure('Drover', cluster, newest, withPlans)
    const suc = await measureSuc(cluster, releases)
    const figures = figuresOf(drover, bare, suc)
    for (const figure of figures) console.log(line(figure))
    return figures.some(exceeded) ? 1 : 0
  })
}

/** Repeats Drover's step. The machines still have its images, which favors SUC. */
async function measureSuc(
  cluster: RealCluster,
  { previousPatch, newest }: PatchReleases,
): Promise<Run | undefined> {
  if (missingSucFiles().length > 0) {
    console.log(`SUC was not run. It needs ${missingSucFiles().join(', ')}.\n`)
    return undefined
  }
  await cluster.drover('uninstall', '--delete', '--yes').exitsWith(0)
  await measure('Bare restarts, going back', cluster, previousPatch, withBareRestarts)
  const labels = ['server-plan', 'agent-plan'].map((plan) => `plan.upgrade.cattle.io/${plan}-`)
  await cluster.kubectl('label', 'nodes', '--all', ...labels)
  await installRealSuc(cluster)
  return measure('SUC', cluster, newest, withPlans)
}

type Upgrade = (cluster: RealCluster, to: RealRelease, courses: readonly Course[]) => Promise<void>

async function measure(
  name: string,
  cluster: RealCluster,
  to: RealRelease,
  upgrade: Upgrade,
): Promise<Run> {
  const stopRecorder = startRecorder(cluster)
  const courses = await startTimeline(cluster, to)
  await upgrade(cluster, to, courses)
  await untilUncordoned(courses)
  const writeStall = Math.max(...stopRecorder().map((restart) => restart.writeStall))
  const nodes = nodeTimesOf(courses)
  console.log(`${name}, in seconds\n${tableOf(nodes)}\n`)
  return { nodes, writeStall }
}

const untilUncordoned = (courses: readonly Course[]): Promise<unknown> =>
  until(
    'all nodes are upgraded and uncordoned',
    () => courses.every((course) => hasReached(course, 'uncordoned')),
    ROLLOUT_SECONDS,
  )

const withPlans: Upgrade = async (cluster, to, courses) => {
  await writeDocumentedPlans(cluster, to)
  await untilUncordoned(courses)
  await cluster.kubectl('delete', 'plans', '--all', '--namespace=system-upgrade')
}

/** The cordon only tells the recorders whose turn it is. */
const withBareRestarts: Upgrade = async (cluster, to, courses) => {
  const files = unpacked(layout(process.env[FOLDER_VARIABLE] ?? ''), to)
  for (const course of courses) {
    const { name, binary, unit, path, on, distribution } = course.machine
    await cluster.kubectl('cordon', name)
    await until(`${name} is cordoned`, () => hasReached(course, 'cordoned'))
    copyFileSync(join(files, 'bin', distribution), path(`${binary}.new`))
    renameSync(path(`${binary}.new`), path(binary))
    await on('systemctl', 'restart', '--no-block', unit)
    await until(`${name} is up`, () => hasReached(course, 'up'))
    await cluster.kubectl('uncordon', name)
  }
}

/** SUC may cordon the next node before all is up, which shows as a negative time. */
function nodeTimesOf(courses: readonly Course[]): readonly NodeTimes[] {
  let previous = 0
  return courses
    .toSorted((a, b) => (a.times[0] ?? 0) - (b.times[0] ?? 0))
    .map(({ machine: { name }, times }) => ({
      name,
      seconds: times.map((time) => {
        const seconds = time - previous
        previous = time
        return seconds
      }),
    }))
}

function tableOf(nodes: readonly NodeTimes[]): string {
  const row = (name: string, cells: readonly string[]): string =>
    name.padEnd(10) + cells.map((cell) => cell.padStart(16)).join('')
  const numbers = (name: string, seconds: readonly number[]): string =>
    row(
      name,
      [...seconds, sum(seconds)].map((value) => value.toFixed(1)),
    )
  const sums = STEPS.map((_, step) => sum(nodes.map(({ seconds }) => seconds[step] ?? 0)))
  return [
    row('', [...STEPS, 'total']),
    ...nodes.map(({ name, seconds }) => numbers(name, seconds)),
    numbers('all', sums),
  ].join('\n')
}

function figuresOf(drover: Run, bare: Run, suc: Run | undefined): readonly Figure[] {
  const floor = sum(bare.nodes.map(({ seconds }) => seconds[STEPS.indexOf('restart')] ?? 0))
  const total = totalOf(drover.nodes)
  // The first agent also waits for the servers' Plan to end.
  const lastAgent = ({ nodes }: Run): number => totalOf(nodes.slice(-1))
  const ratio = (name: string, measured: number, limit: number): Figure => ({
    name,
    measured,
    unit: ' times',
    limit,
  })
  return [
    { name: 'floor', measured: floor, unit: ' s' },
    { name: 'Drover', measured: total, unit: ' s' },
    ratio('Drover, against the floor', total / floor, LIMITS.againstFloor),
    ...(suc === undefined
      ? []
      : [
          ratio(
            'an agent, against SUC',
            lastAgent(drover) / lastAgent(suc),
            LIMITS.agentAgainstSuc,
          ),
        ]),
    {
      name: 'longest write stall',
      measured: drover.writeStall,
      unit: ' s',
      limit: LIMITS.writeStall,
    },
  ]
}
