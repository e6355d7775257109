/** Finds, reads and writes the JSON Lines files under releases/. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../support/root.ts'

/** Has one folder for each release. */
export const RELEASES = join(root, 'test/compatibility/releases')

export interface RecordedRelease {
  /** The first seven characters of the commit's hash. */
  readonly commit: string
  readonly folder: string
}

export function recordedReleases(): readonly RecordedRelease[] {
  return readdirSync(RELEASES, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .toSorted()
    .map((commit) => ({ commit, folder: join(RELEASES, commit) }))
}

/** Earlier recordings have neither the phases of stored/lifecycle.ts nor an installation. */
export const hasLifecycle = (commit: string): boolean =>
  !['9eaa453', 'ad7be31', 'cbab0bd'].includes(commit)

export function readLines<T>(file: string): T[] {
  return readFileSync(file, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as T)
}

export function writeLines(file: string, values: readonly unknown[]): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, values.map((value) => `${JSON.stringify(value)}\n`).join(''))
}
