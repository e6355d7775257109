/**
 * `npm run mutants`: removes one safeguard at a time from the code and runs simulations until a
 * checker reports a violation, or the test file that the mutant names. If nothing fails, the mutant
 * survives and the run fails: either the simulations lack the situation, or a checker or a test
 * misses the violation.
 *
 * Then it tries a sample of mutants that are made by machine on the unit tests (made.ts). A fixed
 * share of them has to be noticed.
 */
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { bundle, root } from './bundle.ts'
import { tryMadeMutants } from './made.ts'
import { MUTANTS, type Mutant } from './mutants.ts'

const SIMULATION = 'test/simulation/main.ts'

type Survived = { readonly caught: false; readonly why: string }
type Verdict = { readonly caught: true; readonly how: string } | Survived
type Simulated = { readonly caught: true; readonly seed: number; readonly how: string } | Survived

/** Source files with other contents. */
type Changed = ReadonlyMap<string, string>

/**
 * Of the mutants made by machine, so many have to be noticed, in percent. Of 600, the unit tests
 * noticed 83 %. A sample of 300 may be 8 % off: three standard deviations of both, 3 × √(2.2² +
 * 1.5²). Some mutants change nothing that could be noticed.
 */
const FLOOR = 75

const { values } = parseArgs({
  options: {
    /** Worlds that are searched for one that catches a mutant, and the seed of the first. */
    seeds: { type: 'string', default: '600' },
    seed: { type: 'string', default: '1' },
    /** Only the mutants with this in their name; `made` for those made by machine. */
    only: { type: 'string' },
    /** How many mutants made by machine to try, and the seed that chooses them. */
    made: { type: 'string', default: '300' },
    sample: { type: 'string', default: '1' },
  },
})
const isChosen = (name: string): boolean => values.only === undefined || name.includes(values.only)
const chosen = MUTANTS.filter(({ name }) => isChosen(name))
const made = isChosen('made by machine')
if (chosen.length === 0 && !made) throw new Error('there is no such mutant')

const folder = mkdtempSync(join(tmpdir(), 'drover-mutants-'))
let survived = 0
try {
  const sound = join(folder, 'sound.mjs')
  await bundle([SIMULATION], sound)
  for (const [index, mutant] of chosen.entries()) {
    const verdict = await tryMutant(mutant, join(folder, `mutant-${index}.mjs`), sound)
    if (!verdict.caught) survived += 1
    console.log(
      `${verdict.caught ? 'caught  ' : 'SURVIVED'}  ${mutant.name}: ${verdict.caught ? verdict.how : verdict.why}`,
    )
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}
console.log(`${chosen.length} mutants, ${survived} survived`)
const enough = !made || (await enoughNoticed(Number(values.made), Number(values.sample)))
process.exitCode = survived === 0 && enough ? 0 : 1

async function enoughNoticed(count: number, sample: number): Promise<boolean> {
  // Packages are found from this folder.
  const { noticed, unnoticed } = await tryMadeMutants(
    join(root, 'dist/dev/made-mutants.mjs'),
    count,
    sample,
  )
  for (const { file, line, what } of unnoticed) console.log(`not noticed  ${file}:${line}: ${what}`)
  const share = Math.floor((100 * noticed) / count)
  console.log(
    `${count} mutants made by machine (--sample ${sample}): the unit tests noticed ${share} %; at least ${FLOOR} % are required`,
  )
  return share >= FLOOR
}

async function tryMutant(mutant: Mutant, output: string, sound: string): Promise<Verdict> {
  const source = readFileSync(join(root, mutant.file), 'utf8')
  const times = source.split(mutant.find).length - 1
  if (times !== 1)
    return { caught: false, why: `its pattern matches ${times} times in ${mutant.file}, not once` }
  const changed = new Map([[mutant.file, source.replace(mutant.find, () => mutant.replace)]])
  if (mutant.test !== undefined) return runTest(mutant.test, mutant, changed)
  await bundle([SIMULATION], output, { changed })
  let verdict: Simulated | undefined
  for (const seed of mutant.seeds ?? [])
    if (verdict?.caught !== true) verdict = await simulate(output, mutant, seed, 1)
  if (verdict?.caught !== true)
    verdict = await simulate(output, mutant, Number(values.seed), Number(values.seeds))
  if (!verdict.caught) return verdict
  // If the unchanged code fails in this world, too, the violation does not prove that the mutant
  // was caught.
  return (await isKept(sound, verdict.seed))
    ? verdict
    : { caught: false, why: `the code as it is breaks a promise in seed ${verdict.seed}, too` }
}

/**
 * Runs the test file with the mutant. A test that also fails with the unchanged code does not prove
 * that the mutant was caught.
 */
async function runTest(file: string, mutant: Mutant, changed: Changed): Promise<Verdict> {
  const failed = (await failuresOf(file, changed)).find((name) =>
    mutant.breaks.some((beginning) => name.startsWith(beginning)),
  )
  if (failed === undefined)
    return { caught: false, why: `no test in ${file} fails that it has to break` }
  if ((await failuresOf(file)).includes(failed))
    return { caught: false, why: `"${failed}" in ${file} fails with the code as it is, too` }
  return { caught: true, how: `${file}, "${failed}"` }
}

/** Names of the tests that fail. */
async function failuresOf(file: string, changed: Changed = new Map()): Promise<readonly string[]> {
  await bundle([file], join(folder, 'mutant.test.mjs'), { changed })
  const config = JSON.stringify({
    rootDir: folder,
    testMatch: ['**/*.test.mjs'],
    moduleFileExtensions: ['mjs', 'js'],
    transform: {},
    // With Jest's default of 5 s, a busy machine fails the unchanged code too.
    testTimeout: 300_000,
  })
  const jest = [join(root, 'node_modules/jest/bin/jest.js'), '--json', '--config', config]
  const child = spawn(process.execPath, ['--experimental-vm-modules', ...jest], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const report = JSON.parse(await text(child.stdout)) as JestReport
  const results = report.testResults.flatMap(({ assertionResults }) => assertionResults)
  if (results.length === 0)
    throw new Error(`${file} cannot be run: ${report.testResults[0]?.message ?? 'it has no tests'}`)
  return results.filter(({ status }) => status === 'failed').map(({ fullName }) => fullName)
}

/** The part of Jest's report that is read here. */
interface JestReport {
  readonly testResults: readonly {
    readonly message: string
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[]
  }[]
}

function command(file: string, seed: number, seeds: number): readonly string[] {
  return [file, '--keep-going', '--seeds', String(seeds), '--seed', String(seed)]
}

/** Returns true when the unchanged code keeps every promise in this world. */
function isKept(file: string, seed: number): Promise<boolean> {
  const child = spawn(process.execPath, command(file, seed, 1), {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', (code) => resolve(code === 0))
  })
}

/** Runs worlds with the mutant until one breaks a promise that the mutant is expected to break. */
function simulate(file: string, mutant: Mutant, first: number, seeds: number): Promise<Simulated> {
  const child = spawn(process.execPath, command(file, first, seeds), {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let seed = 0
  let last = 'no output'
  let how: Simulated | undefined
  createInterface({ input: child.stdout }).on('line', (line) => {
    last = line
    seed = Number(/^seed (\d+)/.exec(line)?.[1] ?? seed)
    const promise = /^ {2}promise (.*)/.exec(line)?.[1]
    if (
      promise === undefined ||
      how !== undefined ||
      !mutant.breaks.some((beginning) => promise.startsWith(beginning))
    )
      return
    how = { caught: true, seed, how: `seed ${seed}, promise ${promise}` }
    child.kill()
  })
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', () => resolve(how ?? { caught: false, why: last }))
  })
}
