import { compileFunction } from 'node:vm'
import { expect, test } from '@jest/globals'
import { addSwitches } from './points.ts'
import { MAX_STEPS, SWITCHES, Switches } from './switch.ts'

const mutated = (source: string) => addSwitches('a.ts', source, 0, () => true)
const namesIn = async (source: string) => (await mutated(source)).points.map(({ name }) => name)
const call = (source: string, switches: Switches): unknown =>
  compileFunction(`${source}; return f(1)`, [SWITCHES])(switches)

test('a name has the function, the kind, the expression and its occurrence', async () => {
  expect(await namesIn('function f() { go(); go() }\nconst g = () => { go() }')).toEqual([
    'f: left out: go()',
    'f: left out: go() (2)',
    'g: left out: go()',
  ])
})

test('a name changes with neither layout nor other functions', async () => {
  const [name] = await namesIn('function f() { list.add(a, b) }')
  const edited =
    'function é() { list.add(a, b) }\nfunction f() {\n list\n .add(\n a,\n // Why.\n b,\n )\n}'
  expect(await namesIn(edited)).toEqual(['é: left out: list.add(a, b)', name])
})

test('each switch makes its own change, and is reached only where it may matter', async () => {
  const { source, points } = await mutated("const f = (n) => (n < 1 ? 'low' : 'high')")
  const off = new Switches()
  expect(call(source, off)).toBe('high')
  expect(
    points.map(({ id, name }) => [name, call(source, new Switches(id)), off.reached.has(id)]),
  ).toEqual([
    ['f: always true: n < 1', 'low', true],
    ['f: never true: n < 1', 'high', false],
    ['f: bound moved: n < 1', 'low', true],
  ])
})

test('an endless loop is ended by a count, even if it catches errors', async () => {
  const { source } = await mutated('function f(n) { while (n) try { n -= 1 } catch {} }')
  const switches = new Switches(0)
  switches.steps = MAX_STEPS - 101
  expect(() => call(source, switches)).toThrow(`more than ${MAX_STEPS} steps`)
})
