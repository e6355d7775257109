/**
 * Generated mutants: conditions that are always or never true, bounds moved by one, comparisons
 * negated, statements left out.
 */
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { root } from './bundle.ts'
import { compileTests } from './load-tests.ts'
import { addSwitches, type Identity, type Point } from './points.ts'
import { type Coverage, isCaught, measureCoverage } from './run-tests.ts'
import { sourcesOf, testFilesOf } from './scope.ts'
import type { Trial } from './survivors.ts'

/** Tries the chosen mutants of `src/FOLDER` on that folder's tests. */
export async function tryGeneratedMutants(
  folder: string,
  isChosen: (mutant: Identity) => boolean,
  isWanted: (mutant: Identity) => boolean,
): Promise<readonly Trial[]> {
  const points: Point[] = []
  const changed = new Map<string, string>()
  for (const file of sourcesOf(folder)) {
    const source = readFileSync(join(root, file), 'utf8')
    // Unwanted mutants get their switches too, so that a filter changes no count of steps.
    const found = await addSwitches(file, source, points.length, isChosen)
    changed.set(file, found.source)
    points.push(...found.points)
  }
  const wanted = points.filter(isWanted)
  if (wanted.length === 0) return []

  const testFiles = testFilesOf(folder)
  const instantiate = await compileTests(testFiles, changed)
  const coverage: Coverage[] = []
  for (const file of testFiles) {
    coverage.push(await measureCoverage(instantiate, file))
  }

  const trials: Trial[] = []
  for (const point of wanted) {
    const ordered = likeliestFirst(coverage, point)
    trials.push({ ...point, isCaught: await isCaught(instantiate, ordered, point.id) })
  }
  return trials
}

/** The tests that are named after the mutant's file come first, and then the shortest. */
function likeliestFirst(coverage: readonly Coverage[], point: Point): readonly Coverage[] {
  const isNamesake = ({ file }: Coverage): boolean =>
    basename(file).startsWith(basename(point.file, '.ts'))
  const bySteps = coverage.toSorted((a, b) => a.steps - b.steps)
  return [...bySteps.filter(isNamesake), ...bySteps.filter((file) => !isNamesake(file))]
}
