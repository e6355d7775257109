/**
 * `npm run mutants`: breaks the code on purpose. Every hand-picked mutant must be caught, and the
 * generated mutants that survive must be exactly those in survivors/.
 */
import { parseArgs } from 'node:util'
import { generateMutants, tryOnTests } from './generated.ts'
import { tryHandPickedMutants } from './hand-picked.ts'
import { MUTANTS } from './mutants.ts'
import type { Identity } from './points.ts'
import { searchScenarios, verifyScenarios } from './scenarios.ts'
import { requireScopeExists, SCOPES } from './scope.ts'
import { isChosen } from './selection.ts'
import {
  entryOf,
  entryText,
  newSurvivors,
  readSurvivors,
  staleEntries,
  type Trial,
  unlisted,
} from './survivors.ts'

const { values } = parseArgs({
  options: {
    /** How many seeds are searched when a mutant's own do not catch it, and the first of them. */
    seeds: { type: 'string', default: '600' },
    seed: { type: 'string', default: '1' },
    /** Part of a mutant's name or of a generated mutant's file, `generated` or `hand-picked`. */
    only: { type: 'string', multiple: true, default: [''] },
    /** Chooses other generated mutants, whose survivors do not fail the run. */
    sample: { type: 'string' },
    /** A file or folder of scenarios to try on gaps and new survivors. Prints entries to paste. */
    search: { type: 'string', multiple: true, default: [] },
  },
})

// Other cases of the property tests would catch other mutants.
delete process.env['DROVER_TEST_SEED']

const matches = (text: string): boolean => values.only.some((part) => text.includes(part))
const isWanted = ({ file, name }: Identity): boolean => matches(`generated ${file}: ${name}`)

requireScopeExists()
const listed = readSurvivors().filter(isWanted)
const handPicked = MUTANTS.filter(({ name }) => matches(`hand-picked ${name}`))
const { trials, scenarioProblems } = await runGenerated()
if (trials.length + listed.length + handPicked.length === 0)
  throw new Error(`no mutant matches --only ${values.only.join(', ')}`)
const failures = reportGenerated() + (await runHandPicked())
console.log(
  `${trials.length} generated and ${handPicked.length} hand-picked mutants, ${failures} failed`,
)
process.exitCode = failures === 0 ? 0 : 1

async function runGenerated(): Promise<{ trials: Trial[]; scenarioProblems: string[] }> {
  const all: Trial[] = []
  const problems: string[] = []
  const isInSample = (mutant: Identity): boolean => isChosen(mutant, values.sample)
  for (const scope of SCOPES) {
    // Unwanted mutants get their switches too, so that a filter changes no count of steps.
    const { points, changed } = await generateMutants(scope, isInSample)
    const wanted = points.filter(isWanted)
    if (wanted.length === 0) continue
    const tried = await tryOnTests(scope, wanted, changed)
    all.push(...tried)
    const survivors = tried.filter(({ isCaught }) => !isCaught)
    const caught = tried.length - survivors.length
    console.log(`${scope.sources.join(', ')}: ${caught} of ${tried.length} caught`)

    problems.push(...(await verifyScenarios(survivors, listed, changed)))
    const gaps = survivors.filter((mutant) => (entryOf(mutant, listed)?.kind ?? 'gap') === 'gap')
    for await (const entry of searchScenarios(gaps, values.search, changed))
      console.log(`FOUND     a scenario; list the mutant as:\n${entryText(entry)}`)
  }
  return { trials: all, scenarioProblems: problems }
}

/** Returns the number of failures. */
function reportGenerated(): number {
  if (values.sample !== undefined) {
    for (const { file, line, name } of unlisted(trials, listed))
      console.log(`not caught  ${file}:${line}: ${name}`)
    return 0
  }
  const problems = [
    ...newSurvivors(trials, listed),
    ...staleEntries(trials, listed),
    ...scenarioProblems,
  ]
  for (const problem of problems) console.log(problem)
  return problems.length
}

function runHandPicked(): Promise<number> {
  const first = Number(values.seed)
  const seeds = Array.from({ length: Number(values.seeds) }, (_, index) => first + index)
  return tryHandPickedMutants(handPicked, seeds)
}
