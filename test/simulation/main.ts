/**
 * `npm run simulate`: runs the controller in random clusters with faults, on virtual time, and
 * checks Drover's promises at every write.
 *
 * world.ts makes a scenario from a seed, run.ts plays it in the sandbox, and checkers/judge.ts
 * decides whether a promise was broken. With --every-crash, every-crash.ts takes the place of
 * world.ts.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { systemClock } from '../../src/base/clock.ts'
import type { Fields, Log } from '../../src/base/log.ts'
import { V8_OPTIONS } from '../../tools/v8-options.js'
import { type Outcome, runWorkers } from '../support/workers.ts'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { type Counters, missing, RARE, required, sumCounters } from './counters.ts'
import { CRASHES, crashPoints, crashWorld, tellCrash } from './every-crash.ts'
import { OPERATOR_SERIES } from './operators/series.ts'
import { type ControllerUnderTest, type RunResult, runScenario } from './run.ts'
import type { Scenario } from './scenario.ts'
import { playFleet } from './rings.ts'
import { makeRollbackWorld } from './rollbacks.ts'
import { runSeedSeries } from './seed-series.ts'
import { shrink } from './shrink.ts'
import { tellWrite } from './timeline.ts'
import { makeWorld } from './realistic.ts'
import { WORKLOAD_SERIES } from './workloads/series.ts'

/** A run of at least this many seeds must exercise everything that counters.ts requires. */
const COVERED_FROM = 300

/** The same for what is rare. */
const RARE_FROM = 5000
/** The most violations that are printed for one seed. */
const MOST_LINES = 6
/** Only ends a world that hangs. CI runs worlds at the lowest priority, beside other tests. */
const SEED_LIMIT_MS = 900_000
const CHECKS = [
  '1 limits',
  '2 claim first',
  '3 only our cordons',
  '4 done means done',
  '4.5 no start while held',
  '5 quorum',
  '6 forward only',
  '7 look before cordon',
  '8 no hot loop',
  '9 never twice',
  '10 drained at reboot',
  '10 no deadline',
  '10 applying is not empty',
  '11 it ends',
  '11 says who ends it',
  '12 nothing left behind',
  '1 policy in force',
  '1 policy budget',
  '1 policy waves',
  '1 policy windows',
  '1 policy after',
  '1 policy failures',
  '1 policy drain',
  '1 policy given back',
  '1 policy gates',
  '1 policy hooks',
  '1 policy kured',
  '1 policy snapshots',
  'release withdrawn',
  'release blocked',
  'release minAge',
  'release minorsBehind',
  'release confirmed',
  'release taken',
  'release not withdrawn',
  'release no way back',
  'release state bounded',
  'health no false alarm',
  'health stop',
  'soak healthy',
  'soak before Ready',
  'soak undisturbed',
  'soak ends',
]
/**
 * The reasons that Plans' conditions show in these worlds. The others need invalid objects or
 * another controller.
 */
const HOLDS = [
  'Paused',
  'Aborted',
  'NamespaceHeld',
  'Waiting',
  'WaitingForPlan',
  'ImageVersionMismatch',
  'ConcurrencyZero',
  'NodeHeld',
  'NodeBusy',
  'NodeNotReady',
  'CordonedByOthers',
  'UntoleratedTaint',
  'Downgrade',
  'SkippedMinor',
  'AheadOfServers',
  'ControlPlaneBusy',
  'EtcdQuorum',
  'Pulling',
  'ImageUnavailable',
  'DryRunPending',
  'BudgetReached',
  'NodeFailed',
  'SyncJob',
  'Complete',
  'NoMatchingNodes',
  'Excluded',
  'PolicyConflict',
  'PolicyUnreadable',
  'PolicyGone',
  'WavePending',
  'WaveSoaking',
  'AwaitingApproval',
  'MaxFailuresExceeded',
  'GatePending',
  'HookOverdue',
  'KuredLocked',
  'NoRecentEtcdSnapshot',
  'ReleasePending',
  'ReleaseWithdrawn',
  'ReleaseBlocked',
  'ReleaseSoaking',
  'ClusterDegraded',
]
const SHOWN_PHASES = [
  'Pending',
  'Preflight',
  'Draining',
  'Upgrading',
  'Verifying',
  'Soaking',
  'Failed',
]

/** The worlds that a run consists of. */
interface Series {
  readonly make: (seed: number) => Scenario
  readonly tell: (seed: number) => string
  /** What chooses this series on the command line. */
  readonly options: readonly string[]
  /** What a large run must exercise. */
  readonly required: readonly string[]
}

const RANDOM: Series = {
  make: makeWorld,
  tell: (seed) => `seed ${seed}`,
  options: [],
  required: required(CHECKS, HOLDS, SHOWN_PHASES),
}

const EVERY_CRASH: Series = {
  make: crashWorld,
  tell: (seed) => `seed ${seed} (${tellCrash(seed)})`,
  options: ['--every-crash'],
  required: CRASHES,
}

const ROLLBACKS: Series = {
  make: makeRollbackWorld,
  tell: (seed) => `seed ${seed} (rollback)`,
  options: ['--rollbacks'],
  required: [
    'check rollback',
    'seen server rolled back',
    'seen agent rolled back',
    'seen failed node rolled back',
    'seen release after a rollback',
  ],
}

const USAGE = `Usage: npm run simulate -- [--every-crash | --rollbacks | --fleets |
         --operators | --workloads] [flags]
  --every-crash   no random worlds, but one rollout, whose controller is killed
                  before and after each of its writes; each crash has a seed
  --rollbacks     random worlds in which an operator rolls the release back at
                  some moment
  --fleets        rings of clusters that follow each other's channel, one fleet
                  after the other (default 20)
  --operators     an operator runs the real commands over several releases, and
                  their results are compared with the machines (default 100)
  --workloads     applications of many kinds are drained under workloads:
                  Protect (default 100)
  --seeds N       how many worlds (default 300, or every crash)
  --seed FIRST    seed of the first (default 1)
  --also FIRST    as many worlds again, from this seed on
  --jobs N        how many at once (default 2)
  --keep-going    go on after the first violation
  --trace         one after the other in this process, printing every write and
                  fault
  --log           with --trace: the controllers' log lines too
  --shrink        make the world of --seed smaller as long as it still breaks
                  the promise, and tell what happens in it
  --world FILE    play the world that --shrink has written there
  --counters      print all counters`

const controller: ControllerUnderTest = (process, env, signal) =>
  runController(process, parseSettings(env, []).settings, signal)

/**
 * Returns the exit code: 0 if no promise was broken and, in a large run, everything was exercised;
 * 1 if not; 2 for invalid arguments.
 */
async function run(argv: readonly string[]): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(`${USAGE}\n`)
    return 0
  }
  const options = parse(argv)
  if (options === undefined) return 2
  if (options.fleets) return playFleets(options)
  if (options.operators) return runSeedSeries(OPERATOR_SERIES, options, self(OPERATOR_SERIES), say)
  if (options.workloads) return runSeedSeries(WORKLOAD_SERIES, options, self(WORKLOAD_SERIES), say)
  const series = options.everyCrash ? EVERY_CRASH : options.rollbacks ? ROLLBACKS : RANDOM
  if (options.worker) return work(series)
  if (options.world !== undefined)
    return tell(JSON.parse(readFileSync(options.world, 'utf8')) as Scenario, options)
  const { first = 1, count = 300 } = options
  if (options.shrink) return makeSmaller(series.make(first), first)
  const seeds = options.everyCrash
    ? await crashSeeds(options)
    : [first, ...options.also].flatMap((from) => Array.from({ length: count }, (_, i) => from + i))
  if (seeds.length === 0) {
    say('0 worlds: there is nothing to simulate')
    return 1
  }
  const outcomes: Outcome<RunResult>[] = []
  const started = systemClock.mono()
  const take = (outcome: Outcome<RunResult>): boolean => {
    outcomes.push(outcome)
    const words = complaint(outcome, series)
    if (words !== undefined) say(words)
    else if (outcomes.length % 25 === 0 || outcomes.length === seeds.length)
      say(`${outcomes.length} of ${seeds.length} worlds, ${seconds(started)} s`)
    return words !== undefined && !options.keepGoing
  }
  if (options.trace)
    for (const seed of seeds)
      take({ of: seed, result: await play(series.make(seed), say, options.log) })
  else
    await runWorkers({
      worker: self(series),
      jobs: options.jobs,
      numbers: seeds,
      limitMs: SEED_LIMIT_MS,
      clock: systemClock,
      onOutcome: take,
    })
  return conclude(outcomes, series, options, seconds(started))
}

async function playFleets({ first = 1, count = 20, trace, keepGoing }: Options): Promise<number> {
  const totals: Record<string, number> = {}
  let failed = 0
  for (let seed = first; seed < first + count && (failed === 0 || keepGoing); seed++) {
    const { violations, counters } = await playFleet(seed, trace ? say : undefined)
    for (const [name, n] of Object.entries(counters)) totals[name] = (totals[name] ?? 0) + n
    if (violations.length > 0) failed += 1
    for (const message of violations.slice(0, MOST_LINES)) say(`fleet ${seed}: ${message}`)
  }
  say(
    Object.entries(totals)
      .map(([name, n]) => `${name}: ${n}`)
      .join(', '),
  )
  say(`${count} fleets, ${failed} with a broken promise`)
  return failed === 0 && (totals['start checked'] ?? 0) > 0 ? 0 : 1
}

/** Undisturbed rollouts tell how many writes there are to be killed at. None when they fail. */
async function crashSeeds({ first, count }: Options): Promise<readonly number[]> {
  // To replay one crash, nothing else has to be known.
  if (first !== undefined && count === 1) return [first]
  const { seeds, wrong } = await crashPoints(play)
  for (const words of wrong) say(words)
  return seeds.filter((seed) => seed >= (first ?? 0)).slice(0, count)
}

/** The longest time for making a world smaller. */
const SHRINK_MS = 600_000

async function makeSmaller(scenario: Scenario, seed: number): Promise<number> {
  const first = async (world: Scenario) => (await runScenario(world, { controller })).violations[0]
  const broken = await first(scenario)
  if (broken === undefined) {
    say(`seed ${seed} breaks no promise`)
    return 0
  }
  const started = systemClock.mono()
  let tries = 0
  const smallest = await shrink(scenario, {
    goOn: () => systemClock.mono() - started < SHRINK_MS,
    async fails(smaller) {
      tries += 1
      // A world that cannot be built, such as one without machines, says nothing.
      return (await first(smaller).catch(() => undefined))?.promise === broken.promise
    },
  })
  const file = join(tmpdir(), `drover-world-${seed}.json`)
  writeFileSync(file, JSON.stringify(smallest, null, 2))
  say(`${size(scenario)} became ${size(smallest)} in ${tries} tries, ${seconds(started)} s.`)
  const code = await tell(smallest)
  say(`replay: npm run simulate -- --world ${file}`)
  return code
}

const size = ({ machines, plans, policies, happenings }: Scenario): string =>
  `${machines.length} machines, ${plans.length} Plans, ${policies.length} policies and ${happenings.length} happenings`

/** Plays a world, and tells what it consists of and what happens. */
async function tell(
  scenario: Scenario,
  { trace = false, log = false }: Partial<Options> = {},
): Promise<number> {
  for (const { metadata, spec } of [...scenario.plans, ...scenario.policies])
    say(`${metadata.name}: ${JSON.stringify(spec)}`)
  const describe = trace ? {} : { describe: tellWrite }
  const { violations } = await runScenario(scenario, {
    controller,
    trace: say,
    ...describe,
    ...(log ? { log: lineLog(say) } : {}),
  })
  for (const { promise, message } of violations) say(`breaks promise ${promise}: ${message}`)
  return violations.length === 0 ? 0 : 1
}

function conclude(
  outcomes: readonly Outcome<RunResult>[],
  series: Series,
  options: Options,
  took: string,
): number {
  const failures = outcomes.filter((outcome) => complaint(outcome, series) !== undefined)
  const results = outcomes.flatMap((outcome) => ('result' in outcome ? [outcome.result] : []))
  const counters = sumCounters(results.map((result) => result.counters))
  const zeros = missing(counters, series.required).filter(
    (name) => outcomes.length >= RARE_FROM || !RARE.has(name),
  )
  print(counters, options.counters)
  const lacking = outcomes.length >= COVERED_FROM && zeros.length > 0
  if (lacking) say(`Never exercised: ${zeros.join(', ')}`)
  const writes = results.reduce((sum, result) => sum + result.writes, 0)
  const hours = results.reduce((sum, result) => sum + result.virtualMs, 0) / 3_600_000
  say(
    `${outcomes.length} worlds, ${writes} writes, ${hours.toFixed(0)} h of virtual time in ${took} s: ${failures.length} failed`,
  )
  if (failures.length > 0) say(`failed seeds: ${failures.map((failure) => failure.of).join(' ')}`)
  return failures.length > 0 || lacking ? 1 : 0
}

function print(counters: Counters, all: boolean): void {
  const groups = [
    ['promises checked', /^check /],
    ['kills', /^kill/],
    ['writes', /^write /],
    ['faults', /^fault /],
    ['holds shown', /^hold /],
    ['phases shown', /^phase /],
    ['came to bear', /^seen /],
    ['rightly not done', /^excused /],
  ] as const
  for (const [title, pattern] of groups) {
    const rows = Object.entries(counters).filter(([name]) => pattern.test(name))
    if (!all && title === 'faults')
      say(
        `${title}: ${rows.reduce((sum, [, count]) => sum + count, 0)} in ${rows.length} kinds by phase`,
      )
    else
      say(
        `${title}: ${rows
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, count]) => `${name.replace(pattern, '').trim()} ${count}`)
          .join(', ')}`,
      )
  }
}

/** Describes a failed outcome, with the command that replays it. Undefined when nothing failed. */
function complaint(
  outcome: Outcome<RunResult>,
  { tell: name, options }: Series,
): string | undefined {
  const again = `  replay: ${['npm run simulate --', ...options].join(' ')} --seed ${outcome.of} --seeds 1 --trace`
  if ('broken' in outcome) return `${name(outcome.of)}: ${outcome.broken}\n${again}`
  const { violations } = outcome.result
  if (violations.length === 0) return undefined
  const lines = violations
    .slice(0, MOST_LINES)
    .map(({ promise, write, message }) => `  promise ${promise}, write ${write}: ${message}`)
  const more =
    violations.length > MOST_LINES ? [`  and ${violations.length - MOST_LINES} more`] : []
  return [`${name(outcome.of)} breaks a promise:`, ...lines, ...more, again].join('\n')
}

async function play(
  scenario: Scenario,
  trace?: (line: string) => void,
  logs = false,
): Promise<RunResult> {
  return runScenario(scenario, {
    controller,
    ...(trace === undefined ? {} : { trace, ...(logs ? { log: lineLog(trace) } : {}) }),
  })
}

/** A log that writes into the trace. */
function lineLog(write: (line: string) => void, with_: Fields = {}): Log {
  const at = (level: string) => (message: string, fields?: Fields) =>
    write(
      `       ${level} ${message} ${JSON.stringify({ ...with_, ...fields }, (_, value: unknown) => (value instanceof Error ? value.message : value))}`,
    )
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    with: (fields) => lineLog(write, { ...with_, ...fields }),
  }
}

async function work({ make }: Series): Promise<number> {
  // The parent process is gone; exit.
  process.stdout.on('error', () => process.exit(1))
  for await (const line of createInterface({ input: process.stdin })) {
    const result = await play(make(Number(line)))
    process.stdout.write(`${JSON.stringify(result)}\n`)
  }
  return 0
}

/** The command line that starts this program as a worker. */
function self({ options }: Pick<Series, 'options'>): readonly [string, ...string[]] {
  return [process.execPath, ...V8_OPTIONS, process.argv[1] ?? '', '--worker', ...options]
}

interface Options {
  readonly everyCrash: boolean
  readonly rollbacks: boolean
  readonly fleets: boolean
  readonly operators: boolean
  readonly workloads: boolean
  readonly first: number | undefined
  readonly count: number | undefined
  readonly also: readonly number[]
  readonly jobs: number
  readonly keepGoing: boolean
  readonly trace: boolean
  readonly log: boolean
  readonly counters: boolean
  readonly worker: boolean
  readonly shrink: boolean
  readonly world: string | undefined
}

function parse(argv: readonly string[]): Options | undefined {
  try {
    const { values } = parseArgs({
      args: [...argv],
      options: {
        'every-crash': { type: 'boolean', default: false },
        rollbacks: { type: 'boolean', default: false },
        fleets: { type: 'boolean', default: false },
        operators: { type: 'boolean', default: false },
        workloads: { type: 'boolean', default: false },
        seeds: { type: 'string' },
        seed: { type: 'string' },
        also: { type: 'string' },
        jobs: { type: 'string', default: '2' },
        'keep-going': { type: 'boolean', default: false },
        trace: { type: 'boolean', default: false },
        log: { type: 'boolean', default: false },
        counters: { type: 'boolean', default: false },
        worker: { type: 'boolean', default: false },
        shrink: { type: 'boolean', default: false },
        world: { type: 'string' },
      },
    })
    const number = (name: 'seeds' | 'seed' | 'also' | 'jobs') => {
      const value = Number(values[name])
      if (!Number.isInteger(value) || value < (name === 'seeds' || name === 'jobs' ? 1 : 0))
        throw new Error(`--${name} must be a whole number`)
      return value
    }
    return {
      everyCrash: values['every-crash'],
      rollbacks: values.rollbacks,
      fleets: values.fleets,
      operators: values.operators,
      workloads: values.workloads,
      first: values.seed === undefined ? undefined : number('seed'),
      count: values.seeds === undefined ? undefined : number('seeds'),
      also: values.also === undefined ? [] : [number('also')],
      jobs: number('jobs'),
      keepGoing: values['keep-going'],
      trace: values.trace,
      log: values.log,
      counters: values.counters,
      worker: values.worker,
      shrink: values.shrink,
      world: values.world,
    }
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n${USAGE}\n`)
    return undefined
  }
}

const say = (line: string): void => void process.stdout.write(`${line}\n`)
const seconds = (since: number): string => ((systemClock.mono() - since) / 1000).toFixed(0)

process.exitCode = await run(process.argv.slice(2))
