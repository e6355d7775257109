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

/** Earlier releases neither watch the cluster's health nor qualify versions. */
export const hasHealth = (commit: string): boolean => !['9eaa453', 'ad7be31'].includes(commit)

/** Earlier recordings have no supervision, rollback, installation or scenarios. */
export const hasLifecycle = (commit: string): boolean => hasHealth(commit) && commit !== 'cbab0bd'

/** Earlier releases have no paths, restarts, protected drains or rollout records. */
export const hasOperations = (commit: string): boolean =>
  hasLifecycle(commit) && commit !== 'eb3e889'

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
