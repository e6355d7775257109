import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { PROJECTS, PROMISES } from '../projects.js'

const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((file) =>
  file.endsWith('.test.ts'),
)
const projectsOf = (file: string) =>
  PROJECTS.filter(({ testPathIgnorePatterns }) =>
    testPathIgnorePatterns.every((pattern) => !new RegExp(pattern).test(`<rootDir>/test/${file}`)),
  ).map(({ displayName }) => displayName)

test('every test file is in exactly one project, and no project is empty', () => {
  expect(files.filter((file) => projectsOf(file).length !== 1)).toEqual([])
  expect(new Set(files.flatMap(projectsOf)).size).toBe(PROJECTS.length)
})

test('every promise in the README has a file in the project promises', () => {
  const promised = readFileSync('README.md', 'utf8').matchAll(/^\d+\. \*\*(.+?)\.\*\*/gm)

  expect(Object.keys(PROMISES)).toEqual([...promised].map(([, name]) => name))
  expect(new Set(files.filter((file) => projectsOf(file).includes('promises')))).toEqual(
    new Set(Object.values(PROMISES)),
  )
})
