import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { PATHS, PROJECTS, PROMISES } from '../projects.js'

const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((file) =>
  file.endsWith('.test.ts'),
)
const projectsOf = (file: string, root = '/drover') =>
  PROJECTS.filter(({ testPathIgnorePatterns }) =>
    testPathIgnorePatterns.every((pattern) => !new RegExp(pattern).test(`${root}/test/${file}`)),
  ).map(({ displayName }) => displayName)

test('every test file is in exactly one project, and no project is empty', () => {
  expect(files.filter((file) => projectsOf(file).length !== 1)).toEqual([])
  expect(new Set(files.flatMap((file) => projectsOf(file))).size).toBe(PROJECTS.length)
})

test('every project consists of whole folders with test files', () => {
  const paths = Object.values(PATHS).flat()

  expect(paths.filter((path) => path !== '' && !path.endsWith('/'))).toEqual([])
  expect(paths.filter((path) => !files.some((file) => file.startsWith(path)))).toEqual([])
})

test.each(['/drover (1)', '/c++/drover', '/test', '/test/e2e/helm'])(
  'a checkout in %s has the same projects',
  (root) => {
    expect(projectsOf('unit/base/json.test.ts', root)).toEqual(['unit'])
    expect(projectsOf('e2e/nodes/quorum.test.ts', root)).toEqual(['nodes'])
  },
)

test('every promise has a file in the project promises', () => {
  const promised = readFileSync('docs/reference/promises.md', 'utf8').matchAll(
    /^\d+\. \*\*(.+?)\.\*\*/gm,
  )

  expect(Object.keys(PROMISES)).toEqual([...promised].map(([, name]) => name))
  expect(new Set(files.filter((file) => projectsOf(file).includes('promises')))).toEqual(
    new Set(Object.values(PROMISES)),
  )
})
