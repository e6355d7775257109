/**
 * Mutants made by machine: conditions that are always or never true, bounds moved by one, lines
 * left out. A sample of them is tried on the unit tests of `src/rollout`.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { systemClock } from '../../src/base/clock.ts'
import { seededRandom } from '../../src/base/random.ts'
import { runWorkers } from '../workers.ts'
import { bundle, root } from './bundle.ts'
import { addSwitches, type Point } from './points.ts'

const MUTATED = 'src/rollout'
const TESTS = 'test/rollout'
/** A worker runs all tests once before its first answer. */
const LIMIT_MS = 180_000
/** No mutant has this id. */
const NONE = -1

export interface Tried {
  readonly noticed: number
  /** Places in the code that no test notices a change of. */
  readonly unnoticed: readonly Point[]
}

/** @param output file for the bundle, in a folder from which packages are found */
export async function tryMadeMutants(output: string, count: number, seed: number): Promise<Tried> {
  const points: Point[] = []
  const changed = new Map<string, string>()
  for (const file of typescriptIn(MUTATED)) {
    const found = await addSwitches(file, readFileSync(join(root, file), 'utf8'), points.length)
    changed.set(file, found.source)
    points.push(...found.points)
  }
  const tests = typescriptIn(TESTS).filter((file) => file.endsWith('.test.ts'))
  const alias = { '@jest/globals': './test/mutants/jest.ts' }
  await bundle(['test/mutants/switch.ts', ...tests, 'test/mutants/worker.ts'], output, {
    changed,
    alias,
  })
  const random = seededRandom(seed)
  const sample = points
    .map((point) => ({ point, lot: random() }))
    .toSorted((a, b) => a.lot - b.lot)
    .slice(0, count)
    .map(({ point }) => point)
  const unnoticed: Point[] = []
  await runWorkers<boolean>({
    worker: [process.execPath, output],
    jobs: 1,
    numbers: [NONE, ...sample.map(({ id }) => id)],
    limitMs: LIMIT_MS,
    clock: systemClock,
    onOutcome(outcome) {
      const point = points[outcome.of]
      if (point === undefined && !('result' in outcome))
        throw new Error(`the tests cannot be run: ${outcome.broken}`)
      // One that never ends is noticed, too.
      if (point !== undefined && 'result' in outcome && !outcome.result) unnoticed.push(point)
      return false
    },
  })
  return {
    noticed: sample.length - unnoticed.length,
    unnoticed: unnoticed.toSorted((a, b) => a.id - b.id),
  }
}

const typescriptIn = (folder: string): readonly string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.d.ts'))
    .map((file) => `${folder}/${file}`)
    .toSorted()
