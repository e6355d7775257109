/**
 * `npm run test:kubernetes -- --nodes N`: one Plan over N nodes of a real control plane, with
 * default settings except for minReadySeconds. The API server's audit log shows whether a limit was
 * exceeded.
 *
 * The exit code is 1 if one was, if a node is not done, or if the rollout cost more than allowed.
 *
 * With `--against COMMIT`, that commit and this checkout each run the Plan in a new cluster, for
 * each value in `--min-ready 0s,10s`. A table compares them. `--supervised` runs the model of the
 * payload instead of a script, and has no limit on requests.
 *
 * With `--suc PROGRAM`, that build of SUC first runs the Plan in a cluster of the same kind, and
 * Drover has limits against it.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { parseCpuMs, parseKilobytes } from '../../../bench/controller-process.ts'
import { exceeded, type Figure, line } from '../../../bench/figure.ts'
import { startOf } from '../../../bench/shipped.ts'
import { systemClock } from '../../../src/base/clock.ts'
import type { Lease } from '../../../src/kube/objects/types.ts'
import { buildRelease } from '../../compatibility/build-release.ts'
import { auditEntries } from './audit.ts'
import { agentPlan, type Cluster, DROVER, LEASE, NEW, OLD, startCluster } from './cluster.ts'
import {
  type Crowd,
  MACHINES,
  type MachineReport,
  runMachines,
  startCrowd,
} from './crowd-machines.ts'
import { costsAgainstSuc, type RolloutCost, rollOutWithSuc } from './crowd-suc.ts'
import { judgeLog } from './judge.ts'
import { root } from '../../support/root.ts'
import { between, lastUncordonIn, MOMENTS, type Spread, timelinesOf } from './slots.ts'

/**
 * Most requests to the API server for each node, except watches, Leases and Events. `npm run bench`
 * counts the same on virtual time.
 */
const REQUESTS_A_NODE = 9
/** `npm run bench` allows 110. On a busy machine the garbage collector runs late. */
const PEAK_MB = 125
/** As real kubelets do. */
const HEARTBEAT_MS = 10_000
/** A machine that gets too little CPU time must not count as a lost node. */
const NODE_GRACE_SECONDS = 60
const UPGRADE_MS = 1000
const SUPERVISED = { DROVER_SUPERVISE: 'Auto', DROVER_SUPERVISE_IMAGE: 'drover:1' }
const REGISTER_SECONDS = 600
/** Pause before the Plan is applied, so that the controller's start is not counted. */
const REST_MS = 10_000
/** Timeout for the rollout, for each node. */
const SECONDS_A_NODE = 3
const LEAST_SECONDS = 300
const SAMPLE_MS = 500
/** The most problems that are printed. */
const TOLD = 20

const say = (text: string): void => void process.stdout.write(`${text}\n`)

interface Settings {
  readonly nodes: number
  readonly concurrency: number
  readonly minReady: string
  readonly supervised: boolean
  /** The folder whose controller runs. */
  readonly folder: string
}

interface Cost extends RolloutCost {
  readonly figures: readonly Figure[]
  /** Seconds from a node's claim until its slot is released. */
  readonly slot: Spread
  /** For each node, except watches, Leases and Events. */
  readonly requests: number
}

async function main(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      nodes: { type: 'string', default: '1000' },
      concurrency: { type: 'string', default: '50' },
      'min-ready': { type: 'string', default: '0s' },
      against: { type: 'string' },
      suc: { type: 'string' },
      supervised: { type: 'boolean', default: false },
    },
  })
  const whole = (name: 'nodes' | 'concurrency'): number => {
    const value = Number(values[name])
    if (!Number.isInteger(value) || value < 1)
      throw new Error(`--${name} is ${values[name]}, expected is a whole number above 0`)
    return value
  }
  const size = {
    nodes: whole('nodes'),
    concurrency: whole('concurrency'),
    supervised: values.supervised,
  }
  const release = values.against === undefined ? undefined : await buildRelease(values.against)
  const suc = values.suc === undefined ? undefined : await measureSuc(resolve(values.suc), size)
  const rows: string[] = []
  let passed = true
  for (const minReady of values['min-ready'].split(',')) {
    const before =
      release === undefined ? undefined : await measure({ ...size, minReady, folder: release })
    const now = await measure({ ...size, minReady, folder: root })
    const againstSuc = suc === undefined ? [] : costsAgainstSuc(now.cost, suc)
    for (const figure of againstSuc) say(line(figure))
    passed &&= now.passed && !againstSuc.some(exceeded)
    if (before !== undefined)
      rows.push(
        `minReady ${minReady}: ${values.against}, then this checkout`,
        ...compare(before.cost, now.cost),
      )
  }
  for (const row of rows) say(row)
  return passed
}

function compare(before: Cost, now: Cost): readonly string[] {
  const row = (name: string, of: (cost: Cost) => number): string =>
    `  ${name.padEnd(28)}${of(before).toFixed(2).padStart(8)}${of(now).toFixed(2).padStart(8)}${((of(now) / of(before) - 1) * 100).toFixed(1).padStart(8)}%`
  return [
    row('seconds in a slot, median', ({ slot }) => slot.median),
    row('seconds in a slot, mean', ({ slot }) => slot.mean),
    row('seconds for the Plan', ({ seconds }) => seconds),
    row('CPU seconds, controller', ({ cpuSeconds }) => cpuSeconds),
    row('API requests a node', ({ requests }) => requests),
  ]
}

/** Runs the Plan in a new cluster, and prints its figures and problems. */
function measure(wanted: Settings): Promise<{ readonly cost: Cost; readonly passed: boolean }> {
  return withCrowd(wanted.nodes, async (cluster, crowd) => {
    say(`${wanted.nodes} nodes are Ready; running the controller in ${wanted.folder}`)
    const cost = await rollOut(cluster, wanted)
    const { machines, cpuSeconds } = await crowd.report()
    const problems = [...(await judgedProblems(cluster, wanted)), ...machines.flatMap(problemOf)]
    say(
      `concurrency ${wanted.concurrency}, minReady ${wanted.minReady}, an upgrade takes ${UPGRADE_MS} ms and a restart`,
    )
    const second = machines.filter(({ programs }) => programs > 1).length
    const told: readonly Figure[] = [
      ...cost.figures,
      { name: 'CPU of the machines', measured: cpuSeconds, unit: ' s' },
      { name: "nodes on which a Job's second pod ran", measured: second, unit: '' },
    ]
    for (const figure of told) say(line(figure))
    for (const problem of problems.slice(0, TOLD)) say(`BROKEN ${problem}`)
    if (problems.length > TOLD) say(`BROKEN and ${problems.length - TOLD} more`)
    return { cost, passed: problems.length === 0 && !cost.figures.some(exceeded) }
  })
}

function measureSuc(
  program: string,
  { nodes, concurrency }: Pick<Settings, 'nodes' | 'concurrency'>,
): Promise<RolloutCost> {
  if (!existsSync(program)) throw new Error(`--suc is ${program}, which does not exist`)
  return withCrowd(nodes, async (cluster) => {
    say(`${nodes} nodes are Ready; running ${program}`)
    const cost = await rollOutWithSuc(cluster, {
      program,
      plan: agentPlan({ concurrency }),
      restMs: REST_MS,
      timeoutSeconds: LEAST_SECONDS + nodes * SECONDS_A_NODE,
    })
    say(line({ name: 'time of SUC', measured: cost.seconds, unit: ' s' }))
    say(line({ name: 'CPU of SUC', measured: cost.cpuSeconds, unit: ' s' }))
    return cost
  })
}

async function withCrowd<T>(
  nodes: number,
  use: (cluster: Cluster, crowd: Crowd) => Promise<T>,
): Promise<T> {
  const cluster = await startCluster({
    audit: 'Request',
    servers: 1,
    agents: 0,
    heartbeatMs: HEARTBEAT_MS,
    nodeGraceSeconds: NODE_GRACE_SECONDS,
  })
  const kubeconfig = await cluster.plane.kubeconfig('machines')
  const crowd = startCrowd({
    kubeconfig,
    count: nodes,
    version: OLD,
    heartbeatMs: HEARTBEAT_MS,
    upgradeMs: UPGRADE_MS,
  })
  try {
    await cluster.until(
      'all machines registered and Ready',
      async () => crowd.ready() === nodes,
      REGISTER_SECONDS,
    )
    return await use(cluster, crowd)
  } finally {
    await crowd.stop()
    await cluster.stop()
  }
}

/** Runs the Plan to its end and returns what it cost. */
async function rollOut(
  cluster: Cluster,
  { nodes, concurrency, minReady, supervised, folder }: Settings,
): Promise<Cost> {
  const { flags, env } = startOf(readFileSync(join(folder, 'Dockerfile'), 'utf8'))
  const controller = await cluster.controller({
    flags,
    folder,
    env: {
      ...env,
      DROVER_METRICS_ADDRESS: '127.0.0.1:0',
      DROVER_VERIFY_MIN_READY: minReady,
      ...(supervised ? SUPERVISED : {}),
    },
  })
  const read = (file: string): string =>
    readFileSync(`/proc/${controller.child.pid}/${file}`, 'utf8')
  const megabytes = (field: string): number => parseKilobytes(read('status'), field) * 1.024e-3
  await cluster.until('the controller leads', async () =>
    Boolean((await cluster.api.get<Lease>(LEASE)).spec?.holderIdentity),
  )
  await systemClock.sleep(REST_MS)
  const before = { cpuMs: parseCpuMs(read('stat')), mb: megabytes('VmRSS'), wall: Date.now() }

  await cluster.apply(agentPlan({ concurrency }))
  let highest = 0
  const complete = async (): Promise<boolean> => {
    highest = Math.max(highest, megabytes('VmRSS'))
    await systemClock.sleep(SAMPLE_MS)
    return (await cluster.condition('agents', 'Complete')).startsWith('True')
  }
  await cluster.until('the Plan is complete', complete, LEAST_SECONDS + nodes * SECONDS_A_NODE)
  const after = { cpuMs: parseCpuMs(read('stat')), mb: megabytes('VmRSS'), wall: Date.now() }
  const end = await lastUncordonIn(auditEntries(cluster.plane.auditLog))
  const seconds = (end - before.wall) / 1000
  const cpu = (after.cpuMs - before.cpuMs) / 1000
  const requests = await countRequests(
    cluster.plane.auditLog,
    before.wall * 1000,
    after.wall * 1000,
  )
  const sum = (of: (what: string) => boolean): number =>
    [...requests].reduce((total, [what, count]) => total + (of(what) ? count : 0), 0)
  const isEvent = (what: string): boolean => what.endsWith(' events')
  for (const [what, count] of requests) say(`  ${(count / nodes).toFixed(3)} a node: ${what}`)
  const timelines = await timelinesOf(auditEntries(cluster.plane.auditLog), 'agents', NEW)
  for (const [index, until] of MOMENTS.slice(1).entries()) {
    const from = MOMENTS[index] ?? until
    const { median, mean } = between(timelines, from, until)
    say(`  median ${median.toFixed(2)} s, mean ${mean.toFixed(2)} s: ${from} to ${until}`)
  }
  const slot = between(timelines, 'claimed', 'released')
  const firstClaim = timelines[0]?.get('claimed') ?? Number.NaN
  const perNode = sum((what) => !isEvent(what)) / nodes
  const figures: readonly Figure[] = [
    { name: 'time until the first claim', measured: firstClaim - before.wall / 1000, unit: ' s' },
    { name: 'time in a slot, median', measured: slot.median, unit: ' s' },
    { name: 'time in a slot, mean', measured: slot.mean, unit: ' s' },
    {
      name: 'API requests a node, watches, Leases and Events aside',
      measured: perNode,
      unit: '',
      ...(supervised ? {} : { limit: REQUESTS_A_NODE }),
    },
    { name: 'Events a node', measured: sum(isEvent) / nodes, unit: '' },
    { name: 'nodes a second', measured: nodes / seconds, unit: '' },
    { name: 'CPU of the controller', measured: cpu, unit: ' s' },
    { name: 'CPU of the controller a node', measured: cpu / nodes, unit: ' s' },
    { name: 'CPU of the controller before the Plan', measured: before.cpuMs / 1000, unit: ' s' },
    { name: 'RSS before the Plan', measured: before.mb, unit: ' MB' },
    { name: 'RSS at its end', measured: after.mb, unit: ' MB' },
    { name: 'RSS through the rollout, highest', measured: highest, unit: ' MB', limit: PEAK_MB },
    { name: 'RSS since the start, highest', measured: megabytes('VmHWM'), unit: ' MB' },
  ]
  return { figures, slot, seconds, requests: perNode, cpuSeconds: cpu }
}

/**
 * The controller's requests between two times (microseconds), by `verb resource`, most frequent
 * first. Refused ones are counted apart.
 */
async function countRequests(
  file: string,
  from: number,
  until: number,
): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>()
  for await (const { user, verb, resource, received, status } of auditEntries(file)) {
    if (
      user !== DROVER ||
      verb === 'watch' ||
      resource === 'leases' ||
      received < from ||
      received > until
    )
      continue
    const key = `${status < 400 ? '' : `status ${status} for `}${verb} ${resource}`
    counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  return new Map([...counts].toSorted(([, a], [, b]) => b - a))
}

async function judgedProblems(
  cluster: Cluster,
  { nodes, concurrency }: Settings,
): Promise<readonly string[]> {
  const verdict = await judgeLog(cluster.plane.auditLog, { maxUnavailable: concurrency })
  const { broken, admitted, mostInFlight, mostUnavailable, started, left } = verdict
  say(
    `judged by the audit log: ${admitted} admissions, at most ${mostInFlight} in flight and ${mostUnavailable} unavailable`,
  )
  return [
    ...broken,
    ...left,
    ...(admitted === nodes ? [] : [`${admitted} nodes were admitted, expected are ${nodes}`]),
    ...(started.size === nodes
      ? []
      : [`${started.size} nodes ran an upgrade Job, expected are ${nodes}`]),
  ]
}

/** Problems in a machine's own report. */
function problemOf({ name, running, replaced, downs }: MachineReport): readonly string[] {
  if (running === NEW && replaced === 1 && downs === 1) return []
  return [
    `${name} runs ${running}; its binary was replaced ${replaced} times and its service went down ${downs} times`,
  ]
}

if (process.argv[2] === MACHINES) await runMachines(process.argv[3] ?? '')
else process.exit((await main()) ? 0 : 1)
