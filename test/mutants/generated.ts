/**
 * Generated mutants: conditions that are always or never true, bounds moved by one, comparisons
 * negated, statements left out.
 */
import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type Changed, root } from './bundle.ts'
import { compileTests } from './load-tests.ts'
import { addSwitches, type Identity, type Point } from './points.ts'
import { withProgress } from './progress.ts'
import { type Coverage, isCaught, measureCoverage } from './run-tests.ts'
import { type Scope, sourcesIn, testFilesIn } from './scope.ts'
import type { Trial } from './survivors.ts'

/** Returns the sources of the scope with a switch for each chosen mutant. */
export async function generateMutants(
  scope: Scope,
  isChosen: (mutant: Identity) => boolean,
): Promise<{ readonly points: readonly Point[]; readonly changed: Changed }> {
  const points: Point[] = []
  const changed = new Map<string, string>()
  for (const file of sourcesIn(scope.sources)) {
    const source = readFileSync(join(root, file), 'utf8')
    const found = await addSwitches(file, source, points.length, isChosen)
    changed.set(file, found.source)
    points.push(...found.points)
  }
  return { points, changed }
}

/** Tries each mutant on the tests of its scope. A test file first runs when a mutant needs it. */
export async function tryOnTests(
  scope: Scope,
  points: readonly Point[],
  changed: Changed,
): Promise<readonly Trial[]> {
  const testFiles = testFilesIn(scope.tests)
  const instantiate = await compileTests(testFiles, changed, scope.realModules)
  const measured = new Map<string, Coverage>()

  async function* likeliestFirst(point: Point): AsyncGenerator<Coverage> {
    for (const files of nearestFirst(testFiles, point.file)) {
      for (const file of files)
        if (!measured.has(file)) measured.set(file, await measureCoverage(instantiate, file))
      yield* files.flatMap((file) => measured.get(file) ?? []).toSorted((a, b) => a.steps - b.steps)
    }
  }

  const trials: Trial[] = []
  for (const point of withProgress('mutants tried', points))
    trials.push({
      ...point,
      isCaught: await isCaught(instantiate, likeliestFirst(point), point.id),
    })
  return trials
}

/** Groups test files: those named after the source, those named after its folder, and the rest. */
function nearestFirst(testFiles: readonly string[], source: string): readonly string[][] {
  const namesakes: string[] = []
  const neighbors: string[] = []
  const others: string[] = []
  for (const file of testFiles) {
    if (basename(file).startsWith(basename(source, '.ts'))) namesakes.push(file)
    else if (basename(dirname(file)) === basename(dirname(source))) neighbors.push(file)
    else others.push(file)
  }
  return [namesakes, neighbors, others]
}
