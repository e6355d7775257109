/**
 * Runs the tests that are bundled with it again and again in one process, with one mutant switched
 * on each time: starting Jest for each mutant would take a hundred times as long. Reads ids of
 * mutants from standard input, one a line, and answers each with `true` if a test fails.
 */
import { createInterface } from 'node:readline'
import { addEventHandler, getState, run } from 'jest-circus'
import { reached, switchOn } from './switch.ts'

type Test = ReturnType<typeof getState>['rootDescribeBlock']['tests'][number]
type Block = ReturnType<typeof getState>['rootDescribeBlock']

const testsOf = (block: Block): readonly Test[] =>
  block.children.flatMap((child) => (child.type === 'test' ? [child] : testsOf(child)))

const tests = testsOf(getState().rootDescribeBlock)
const places = new Map<Test, ReadonlySet<number>>()
let failed: unknown

addEventHandler((event) => {
  if (event.name === 'test_fn_start') reached.clear()
  else if (event.name === 'test_fn_success') {
    if (!places.has(event.test)) places.set(event.test, new Set(reached))
  } else if (event.name === 'test_fn_failure') {
    failed ??= event.error ?? event.test.name
    // One is enough.
    for (const test of tests) test.mode = 'skip'
  }
})

async function fails(chosen: readonly Test[]): Promise<boolean> {
  failed = undefined
  for (const test of tests)
    Object.assign(test, { mode: 'skip', errors: [], status: null, invocations: 0 })
  for (const test of chosen) test.mode = undefined
  await run()
  return failed !== undefined
}

if (await fails(tests)) throw new Error('a test fails with the code as it is', { cause: failed })

for await (const line of createInterface({ input: process.stdin })) {
  const id = Number(line)
  switchOn(id)
  const noticed = await fails(tests.filter((test) => places.get(test)?.has(id) === true))
  switchOn(undefined)
  process.stdout.write(`${noticed}\n`)
}
