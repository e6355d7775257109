/**
 * Removes one safeguard at a time, and runs simulations until a checker reports a violation, or the
 * test that the mutant names. If nothing fails, either the simulations lack the situation, or a
 * checker or a test misses the violation.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '../../src/base/clock.ts'
import { V8_OPTIONS } from '../../tools/v8-options.js'
import type { RunResult } from '../simulation/run.ts'
import { runWorkers } from '../support/workers.ts'
import { bundle, type Changed, root } from './bundle.ts'
import { failingTests } from './failing-tests.ts'
import type { Mutant } from './mutants.ts'

/** Ends the whole run when a simulation hangs. It never decides a verdict. */
const GIVE_UP_MS = 3_600_000

interface Verdict {
  readonly isCaught: boolean
  readonly text: string
  /** Set when a simulation caught the mutant. */
  readonly seed?: number
}

/**
 * Prints a line for each mutant, and returns the number of failures.
 *
 * @param otherSeeds are searched when a mutant's own seeds do not catch it
 */
export async function tryHandPickedMutants(
  mutants: readonly Mutant[],
  otherSeeds: readonly number[],
): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'drover-mutants-'))
  const catchingSeeds = new Set<number>()
  let failures = 0
  try {
    for (const mutant of mutants) {
      const { isCaught, text, seed } = await tryMutant(mutant, otherSeeds, folder)
      console.log(`${isCaught ? 'caught  ' : 'SURVIVED'}  ${mutant.name}: ${text}`)
      if (!isCaught) failures += 1
      if (seed !== undefined) catchingSeeds.add(seed)
    }
    await simulate(new Map(), catchingSeeds, folder, (seed, { violations }) => {
      if (violations.length > 0) {
        console.log(`SURVIVED  the mutants of seed ${seed}: the unchanged code fails there too`)
        failures += 1
      }
      return false
    })
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
  return failures
}

async function tryMutant(
  mutant: Mutant,
  otherSeeds: readonly number[],
  folder: string,
): Promise<Verdict> {
  const source = readFileSync(join(root, mutant.file), 'utf8')
  const times = source.split(mutant.find).length - 1
  if (times !== 1)
    return {
      isCaught: false,
      text: `its pattern matches ${times} times in ${mutant.file}, not once`,
    }
  const changed = new Map([[mutant.file, source.replace(mutant.find, () => mutant.replace)]])
  if (mutant.test !== undefined) return tryOnTest(mutant.test, mutant, changed, folder)

  const { seeds: recorded = [], breaks } = mutant
  const seeds = new Set([...recorded, ...otherSeeds])
  let verdict: Verdict = { isCaught: false, text: `none of ${seeds.size} seeds catches it` }
  await simulate(changed, seeds, folder, (seed, { violations }) => {
    const expected = violations.find(({ promise }) =>
      breaks.some((beginning) => promise.startsWith(beginning)),
    )
    if (expected === undefined) return false
    const hint = recorded.includes(seed) ? '' : ' (record it in test/mutants/mutants.ts)'
    const text = `seed ${seed}${hint}, promise ${expected.promise}: ${expected.message}`
    verdict = { isCaught: true, text, seed }
    return true
  })
  return verdict
}

async function tryOnTest(
  file: string,
  { breaks }: Mutant,
  changed: Changed,
  folder: string,
): Promise<Verdict> {
  const [failed] = await failingTests(file, breaks, folder, changed)
  if (failed === undefined)
    return { isCaught: false, text: `no test in ${file} fails that it has to break` }
  if ((await failingTests(file, [failed], folder)).includes(failed))
    return { isCaught: false, text: `"${failed}" in ${file} fails with the unchanged code too` }
  return { isCaught: true, text: `${file}, "${failed}"` }
}

/** Runs the seeds in order, until `onResult` returns true. */
async function simulate(
  changed: Changed,
  seeds: Iterable<number>,
  folder: string,
  onResult: (seed: number, result: RunResult) => boolean,
): Promise<void> {
  const program = join(folder, 'simulation.mjs')
  await bundle('test/simulation/main.ts', program, changed)
  await runWorkers<RunResult>({
    // The payload has safeguards of its own, which would hide some that a mutant lacks.
    worker: [
      'env',
      'DROVER_TEST_SUPERVISE=Off',
      process.execPath,
      ...V8_OPTIONS,
      program,
      '--worker',
    ],
    jobs: 1,
    numbers: seeds,
    limitMs: GIVE_UP_MS,
    clock: systemClock,
    onOutcome(outcome) {
      if ('broken' in outcome) throw new Error(`cannot run seed ${outcome.of}: ${outcome.broken}`)
      return onResult(outcome.of, outcome.result)
    },
  })
}
