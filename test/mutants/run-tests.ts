/** Finds out which tests reach which mutants, and runs those tests with a mutant switched on. */
import type { Instantiate, LoadTests, Test } from './load-tests.ts'
import { EXCLUDED_TESTS } from './scope.ts'
import { Switches } from './switch.ts'
import { untilIdle } from './until-idle.ts'

/** The mutants that a test file reaches with the unchanged code. */
export interface Coverage {
  readonly file: string
  readonly tests: readonly TestCoverage[]
  readonly steps: number
}

interface TestCoverage {
  readonly name: string
  readonly position: number
  /** Includes the mutants that are reached while the file loads. */
  readonly reached: ReadonlySet<number>
  readonly steps: number
}

/** Tests of one file, by their position in it. */
interface Batch {
  readonly file: string
  readonly positions: readonly number[]
}

/** @param onlyTest the name of the test to run, instead of all */
export async function measureCoverage(
  instantiate: Instantiate,
  file: string,
  onlyTest?: string,
): Promise<Coverage> {
  const switches = new Switches()
  try {
    return await untilIdle(async () => {
      const loaded = await instantiate(switches)(file)
      const whileLoading = switches.reached
      const tests: TestCoverage[] = []
      let steps = switches.steps
      for (const [position, test] of loaded.entries()) {
        if (onlyTest !== undefined && test.name !== onlyTest) continue
        await runTest(test, switches)
        const reached = new Set([...whileLoading, ...switches.reached])
        tests.push({ name: test.name, position, reached, steps: switches.steps })
        steps += switches.steps
      }
      return { file, tests, steps }
    })
  } catch (cause) {
    throw new Error(`${file} fails without a mutant; fix it, or exclude it in scope.ts`, { cause })
  }
}

/** Returns true when a test fails with the mutant. Files run in the order of `coverage`. */
export async function isCaught(
  instantiate: Instantiate,
  coverage: Iterable<Coverage> | AsyncIterable<Coverage>,
  id: number,
): Promise<boolean> {
  const switches = new Switches(id)
  const load = instantiate(switches)
  for await (const file of coverage) {
    const batch = testsReaching(id, file)
    if (batch.positions.length > 0 && (await fails(batch, load, switches))) return true
  }
  return false
}

function testsReaching(id: number, { file, tests }: Coverage): Batch {
  const positions = tests.filter(({ reached }) => reached.has(id)).map(({ position }) => position)
  return { file, positions }
}

async function fails(batch: Batch, load: LoadTests, switches: Switches): Promise<boolean> {
  try {
    await untilIdle(async () => {
      switches.reset()
      for (const [position, test] of (await load(batch.file)).entries())
        if (batch.positions.includes(position)) await runTest(test, switches)
    })
    return false
  } catch {
    return true
  }
}

async function runTest({ name, run }: Test, switches: Switches): Promise<void> {
  switches.reset()
  if (EXCLUDED_TESTS.has(name)) return
  await run()
  // The code under test may have swallowed the error.
  switches.requireStepsLeft()
}
