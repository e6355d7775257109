/**
 * `npm run mutants`: breaks the code on purpose. Every hand-picked mutant must be caught, and the
 * generated mutants that survive must be exactly those in survivors/.
 */
import { parseArgs } from 'node:util'
import { tryGeneratedMutants } from './generated.ts'
import { tryHandPickedMutants } from './hand-picked.ts'
import { MUTANTS } from './mutants.ts'
import type { Identity } from './points.ts'
import { FOLDERS } from './scope.ts'
import { isChosen } from './selection.ts'
import { newSurvivors, readSurvivors, staleEntries, type Trial, unlisted } from './survivors.ts'

const { values } = parseArgs({
  options: {
    /** How many seeds are searched when a mutant's own do not catch it, and the first of them. */
    seeds: { type: 'string', default: '600' },
    seed: { type: 'string', default: '1' },
    /** Part of a mutant's name or of a generated mutant's file, `generated` or `hand-picked`. */
    only: { type: 'string', multiple: true, default: [''] },
    /** Chooses other generated mutants, whose survivors do not fail the run. */
    sample: { type: 'string' },
  },
})

// Other cases of the property tests would catch other mutants.
delete process.env['DROVER_TEST_SEED']

const matches = (text: string): boolean => values.only.some((part) => text.includes(part))
const isWanted = ({ file, name }: Identity): boolean => matches(`generated ${file}: ${name}`)

const listed = readSurvivors().filter(isWanted)
const handPicked = MUTANTS.filter(({ name }) => matches(`hand-picked ${name}`))
const trials = await runGenerated()
if (trials.length + listed.length + handPicked.length === 0)
  throw new Error(`no mutant matches --only ${values.only.join(', ')}`)
const failures = reportGenerated() + (await runHandPicked())
console.log(
  `${trials.length} generated and ${handPicked.length} hand-picked mutants, ${failures} failed`,
)
process.exitCode = failures === 0 ? 0 : 1

async function runGenerated(): Promise<readonly Trial[]> {
  const all: Trial[] = []
  const isInSample = (mutant: Identity): boolean => isChosen(mutant, values.sample)
  for (const folder of FOLDERS) {
    const tried = await tryGeneratedMutants(folder, isInSample, isWanted)
    const caught = tried.filter(({ isCaught }) => isCaught)
    if (tried.length > 0) console.log(`src/${folder}: ${caught.length} of ${tried.length} caught`)
    all.push(...tried)
  }
  return all
}

/** Returns the number of failures. */
function reportGenerated(): number {
  if (values.sample !== undefined) {
    for (const { file, line, name } of unlisted(trials, listed))
      console.log(`not caught  ${file}:${line}: ${name}`)
    return 0
  }
  const problems = [...newSurvivors(trials, listed), ...staleEntries(trials, listed)]
  for (const problem of problems) console.log(problem)
  return problems.length
}

function runHandPicked(): Promise<number> {
  const first = Number(values.seed)
  const seeds = Array.from({ length: Number(values.seeds) }, (_, index) => first + index)
  return tryHandPickedMutants(handPicked, seeds)
}
