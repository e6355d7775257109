/** Plays the seeds of a series in worker processes, and reports on them. */
import { createInterface } from 'node:readline'
import { systemClock } from '../../src/base/clock.ts'
import { type Outcome, runWorkers } from '../support/workers.ts'

/** Only ends a seed that hangs. */
const SEED_LIMIT_MS = 900_000
/** A run of at least this many seeds must exercise everything that is required. */
const COVERED_FROM = 200

export interface SeedResult {
  readonly violations: readonly { readonly invariant: string; readonly message: string }[]
  /** Empty if it was traced. */
  readonly transcript: readonly string[]
  /** One entry for each time that something happened. */
  readonly exercised: readonly string[]
  /** The pairs of features that have met. */
  readonly pairs?: readonly string[]
}

export interface Coverage {
  readonly lines: readonly string[]
  /** Each fails the run. */
  readonly missing: readonly string[]
}

export interface SeedSeries {
  /** What chooses this series on the command line. */
  readonly options: readonly string[]
  readonly play: (seed: number, trace?: Print) => Promise<SeedResult>
  readonly required: readonly string[]
  readonly coverage?: (results: readonly SeedResult[]) => Coverage
}

interface SeriesOptions {
  readonly first: number | undefined
  readonly count: number | undefined
  readonly also: readonly number[]
  readonly jobs: number
  readonly keepGoing: boolean
  readonly trace: boolean
  readonly worker: boolean
}

type Print = (line: string) => void

/** Returns the exit code. */
export async function runSeedSeries(
  series: SeedSeries,
  options: SeriesOptions,
  worker: readonly [string, ...string[]],
  print: Print,
): Promise<number> {
  if (options.worker) return serveSeeds(series, print)
  const { first = 1, count = 100, also, jobs, keepGoing, trace } = options
  const numbers = [first, ...also].flatMap((from) =>
    Array.from({ length: count }, (_, i) => from + i),
  )
  const outcomes: Outcome<SeedResult>[] = []
  const onOutcome = (outcome: Outcome<SeedResult>): boolean => {
    outcomes.push(outcome)
    if (hasFailed(outcome)) printFailure(series, outcome, print)
    if (outcomes.length % 25 === 0) print(`${outcomes.length} of ${numbers.length} seeds`)
    return hasFailed(outcome) && !keepGoing
  }
  if (trace)
    for (const seed of numbers) onOutcome({ of: seed, result: await series.play(seed, print) })
  else
    await runWorkers({
      worker,
      jobs,
      numbers,
      limitMs: SEED_LIMIT_MS,
      clock: systemClock,
      onOutcome,
    })
  return summarize(series, outcomes, print)
}

async function serveSeeds(series: SeedSeries, print: Print): Promise<number> {
  // The parent process is gone.
  process.stdout.on('error', () => process.exit(1))
  for await (const line of createInterface({ input: process.stdin }))
    print(JSON.stringify(await series.play(Number(line))))
  return 0
}

const hasFailed = (outcome: Outcome<SeedResult>): boolean =>
  'broken' in outcome || outcome.result.violations.length > 0

function printFailure(series: SeedSeries, outcome: Outcome<SeedResult>, print: Print): void {
  const seed = outcome.of
  if ('broken' in outcome) print(`seed ${seed}: ${outcome.broken}`)
  else {
    for (const line of outcome.result.transcript) print(line)
    for (const { invariant, message } of outcome.result.violations)
      print(`seed ${seed} breaks "${invariant}": ${message}`)
  }
  print(
    `  replay: npm run simulate -- ${series.options.join(' ')} --seed ${seed} --seeds 1 --trace\n`,
  )
}

function summarize(
  series: SeedSeries,
  outcomes: readonly Outcome<SeedResult>[],
  print: Print,
): number {
  const results = outcomes.flatMap((outcome) => ('result' in outcome ? outcome.result : []))
  const exercised = results.flatMap((result) => result.exercised)
  const counts = new Map<string, number>()
  for (const name of exercised.toSorted()) counts.set(name, (counts.get(name) ?? 0) + 1)
  print([...counts].map(([name, count]) => `${name}: ${count}`).join(', '))
  const missing =
    outcomes.length < COVERED_FROM ? [] : series.required.filter((name) => !counts.has(name))
  const coverage = series.coverage?.(results)
  for (const line of coverage?.lines ?? []) print(line)
  missing.push(...(coverage?.missing ?? []))
  if (missing.length > 0) print(`Never exercised: ${missing.join(', ')}`)
  const failed = outcomes.filter(hasFailed).map((outcome) => outcome.of)
  print(`${outcomes.length} seeds: ${failed.length} failed`)
  if (failed.length > 0) print(`failed seeds: ${failed.join(' ')}`)
  return failed.length + missing.length === 0 ? 0 : 1
}
