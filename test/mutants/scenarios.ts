/**
 * Tries the survivors of the unit tests on scenarios. Those are too slow to try them all in each
 * run, so a search finds the one that catches a mutant, and the mutant's entry names it.
 */
import type { Changed } from './bundle.ts'
import { compileTests } from './load-tests.ts'
import type { Point } from './points.ts'
import { withProgress } from './progress.ts'
import { type Coverage, isCaught, measureCoverage } from './run-tests.ts'
import { testFilesIn } from './scope.ts'
import { entryOf, keyOf, type ScenarioEntry, type Survivor } from './survivors.ts'

/** How many of the tests that reach a mutant a search tries in each file, shortest first. */
const TRIES_PER_FILE = 4

/** Returns a message for each entry whose scenario does not catch its mutant. */
export async function verifyScenarios(
  survivors: readonly Point[],
  listed: readonly Survivor[],
  changed: Changed,
): Promise<readonly string[]> {
  const entries = survivors.flatMap((point) => {
    const entry = entryOf(point, listed)
    return entry?.kind === 'scenario' ? [{ ...entry, id: point.id }] : []
  })
  const files = testFilesIn(entries.map(({ scenario }) => scenario))
  const instantiate = await compileTests(files, changed)
  const measured = new Map<string, Coverage>()
  const problems: string[] = []
  for (const entry of withProgress('scenarios verified', entries)) {
    const { scenario, test, id } = entry
    const where = `"${test}" in ${scenario}`
    const coverage = measured.get(where) ?? (await measureCoverage(instantiate, scenario, test))
    measured.set(where, coverage)
    if (await isCaught(instantiate, [coverage], id)) continue
    const problem = coverage.tests.length === 0 ? 'does not exist' : 'passes with the mutant'
    problems.push(
      `SURVIVED  ${keyOf(entry)}: ${where} ${problem}; remove the entry, and use --search`,
    )
  }
  return problems
}

/** Yields an entry for each mutant that a test in `paths` is found to catch. */
export async function* searchScenarios(
  survivors: readonly Point[],
  paths: readonly string[],
  changed: Changed,
): AsyncGenerator<ScenarioEntry> {
  const files = testFilesIn(paths)
  const instantiate = await compileTests(files, changed)
  const remaining = new Set(survivors)

  async function catchingTest({ id }: Point, coverage: Coverage): Promise<string | undefined> {
    const reaching = coverage.tests.filter(({ reached }) => reached.has(id))
    for (const test of reaching.toSorted((a, b) => a.steps - b.steps).slice(0, TRIES_PER_FILE))
      if (await isCaught(instantiate, [{ ...coverage, tests: [test] }], id)) return test.name
    return undefined
  }

  for (const scenario of withProgress('files searched', files)) {
    if (remaining.size === 0) return
    const coverage = await measureCoverage(instantiate, scenario).catch((error: Error) => {
      console.error(`skipped ${scenario}, which fails without a mutant: ${String(error.cause)}`)
    })
    if (coverage === undefined) continue
    for (const point of remaining) {
      const test = await catchingTest(point, coverage)
      if (test === undefined) continue
      remaining.delete(point)
      yield { file: point.file, name: point.name, kind: 'scenario', scenario, test }
    }
  }
}
