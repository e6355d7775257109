/** Runs Jest with test/support/jest/runner.js on a small project, in one process. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { root } from '../../support/root.ts'

const IMPORTS = "import { beforeEach, expect, jest, test } from '@jest/globals'\n"

const ONE_OF_TWO = `${IMPORTS}
  import { users } from '../src/users.ts'
  import { hooks } from './helper.ts'
  test('user ' + users.push('me'), async () => {
    expect(hooks).toEqual(['beforeEach'])
    expect(import.meta.dirname).toBe(process.cwd() + '/test')
    expect(Math.abs(-1)).toBe(1)
    jest.spyOn(Math, 'abs').mockReturnValue(7)
    const [first, second] = await Promise.all([import('../src/a.ts'), import('../src/b.ts')])
    expect(first.late).toBe(second.late)
  })`

const FILES = {
  'src/users.ts': 'export const users: string[] = []',
  'src/a.ts': "export * from './late.ts'",
  'src/b.ts': "export * from './late.ts'",
  'src/late.ts': "import { sep } from 'node:path'; export const late = { sep }",
  'src/throws.ts': "type A = 1\n\ntype B = 2\n\nexport function fail() { throw new Error('bad') }",
  'test/helper.ts': `${IMPORTS} export const hooks = []; beforeEach(() => void hooks.push('beforeEach'))`,
  'test/first.test.ts': ONE_OF_TWO,
  'test/second.test.ts': ONE_OF_TWO,
}

const THROWS = "import { fail } from '../src/throws.ts'; test('t', fail)"
const PAUSE = 'await new Promise((resolve) => setTimeout(resolve, 20))'

const FAILURES = [
  ['assertion', "test('t', () => expect(1).toBe(2))", 'Expected: 2'],
  ['source-line', THROWS, 'src/throws.ts:5:'],
  ['source-line-again', THROWS, 'src/throws.ts:5:'],
  ['hang', "jest.setTimeout(1); test('t', () => new Promise(() => {}))", 'timeout of 1 ms'],
  ['rejection', `test('t', async () => { Promise.reject(new Error('lost')); ${PAUSE} })`, 'lost'],
  ['timer', `test('t', async () => { setTimeout(() => missing); ${PAUSE} })`, 'not defined'],
  ['count', "test('t', () => expect.assertions(1))", 'Expected one assertion'],
  ['import', "import '../src/users.ts'; import './gone.ts'", 'gone.ts'],
  ['export', "import { gone } from '../src/a.ts'; test('t', gone)", "export named 'gone'"],
] as const

interface FileResult {
  readonly name: string
  readonly status: string
  readonly message: string
  readonly assertionResults: readonly { readonly title: string }[]
}

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'drover-runner-')))
const results = new Map<string, FileResult>()

function write(path: string, text: string) {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  writeFileSync(join(folder, path), text)
}

function runJest(...args: string[]) {
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [`${root}node_modules/jest/bin/jest.js`, '--runInBand', '--json', ...args],
    { cwd: folder, encoding: 'utf8', env: { ...process.env, FORCE_COLOR: '0' }, timeout: 240_000 },
  )
  if (stdout === '') throw new Error(stderr)
  return JSON.parse(stdout)
}

beforeAll(() => {
  for (const [path, text] of Object.entries(FILES)) write(path, text)
  // Jest begins with the largest files, so the passing ones come after the failures.
  for (const [name, text] of FAILURES) write(`test/${name}.test.ts`, IMPORTS + text.padEnd(1000))
  for (const path of ['node_modules', 'test/support']) symlinkSync(root + path, join(folder, path))
  write(
    'jest.config.mjs',
    `import config from ${JSON.stringify(`${root}jest.config.js`)}
    const unit = config.projects.find(({ displayName }) => displayName === 'unit')
    export default { ...unit, cacheDirectory: 'cache', testTimeout: config.testTimeout }`,
  )
  for (const result of runJest().testResults) results.set(basename(result.name, '.test.ts'), result)
})

afterAll(() => rmSync(folder, { recursive: true, force: true }))

test('files share the modules of src/, but no helper, hook, spy or failure', () => {
  const both = [results.get('first'), results.get('second')]

  expect(both).toMatchObject(both.map(() => ({ status: 'passed', message: '' })))
  expect(new Set(both.map((result) => result?.assertionResults[0]?.title))).toEqual(
    new Set(['user 1', 'user 2']),
  )
})

test.each(FAILURES)('a failure is reported with its cause: %s', (name, _, cause) => {
  expect(results.get(name)).toMatchObject({
    status: 'failed',
    message: expect.stringContaining(cause),
  })
})

test('coverage is measured', () => {
  const { coverageMap } = runJest('first', '--coverage', '--coverageReporters=none')

  expect(Object.keys(coverageMap)).toContain(join(folder, 'src/users.ts'))
})
