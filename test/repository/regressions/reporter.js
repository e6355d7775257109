/**
 * Checks after each run of jest that every test named in complaints.yaml has run, if its file ran.
 * In a run of whole projects, each of their files must have run, too.
 *
 * complaints.test.ts checks complaints.yaml itself.
 */
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { parse } from 'yaml'
import { judge, nameOf } from './judge.js'

export default class ComplaintsReporter {
  #config
  #error

  constructor(config) {
    this.#config = config
  }

  onRunComplete(contexts, results) {
    // Tests that a pattern excludes are left out on purpose. On an existing cluster, skipped tests
    // are printed with the reason.
    if (
      this.#config.testNamePattern ||
      process.env.DROVER_TEST_KUBECONFIG ||
      results.wasInterrupted
    )
      return
    const root = this.#config.rootDir
    const ran = new Map()
    for (const { testFilePath, testResults, testExecError } of results.testResults) {
      // jest already reports a file that fails to load.
      if (testExecError !== undefined && testExecError !== null) continue
      ran.set(
        relative(root, testFilePath),
        testResults.map(({ ancestorTitles, title, status }) => ({
          name: nameOf(ancestorTitles, title),
          status,
        })),
      )
    }
    const broken = new Set(
      results.testResults
        .map(({ testFilePath }) => relative(root, testFilePath))
        .filter((file) => !ran.has(file)),
    )
    const isInProject = (file, { config }) =>
      !config.testPathIgnorePatterns.some((pattern) => new RegExp(pattern).test(`${root}/${file}`))
    const some = this.#isPartial()
    const expected = (file) =>
      !some && !broken.has(file) && [...contexts].some((project) => isInProject(file, project))
    const complaints = parse(readFileSync(new URL('complaints.yaml', import.meta.url), 'utf8'))
    const problems = judge(complaints, ran, expected)
    if (problems.length === 0) return
    this.#error = new Error(
      `test/repository/regressions/complaints.yaml names tests that did not run:\n  ${problems.join('\n  ')}`,
    )
    process.stderr.write(`${this.#error.message}\n`)
  }

  /** Makes the run fail. */
  getLastError() {
    return this.#error
  }

  #isPartial() {
    const {
      testPathPatterns,
      onlyChanged,
      onlyFailures,
      findRelatedTests,
      runTestsByPath,
      shard,
      filter,
    } = this.#config
    const patterns = testPathPatterns?.patterns ?? []
    return (
      patterns.length > 0 ||
      onlyChanged ||
      onlyFailures ||
      findRelatedTests ||
      runTestsByPath ||
      shard !== undefined ||
      filter !== undefined
    )
  }
}
