/**
 * Builds a released commit from this repository's history, so that tests can run the release
 * itself.
 */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cacheFolder, finishFolder } from '../support/cache.ts'
import { root } from '../support/root.ts'
import { recordedReleases } from './recordings.ts'

const STEP_MS = 10 * 60_000

async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, {
    cwd,
    timeout: STEP_MS,
    maxBuffer: 64 * 1024 * 1024,
  })
  return stdout.trim()
}

export function resolveCommit(commit: string): Promise<string> {
  return run(root, 'git', 'rev-parse', '--verify', '--end-of-options', `${commit}^{commit}`).catch(
    (cause: unknown) => {
      throw new Error(
        `${commit} is not a commit of this repository. In a shallow clone, run: git fetch --unshallow`,
        { cause },
      )
    },
  )
}

/** The newest of the recorded releases. */
export async function lastRelease(): Promise<string> {
  const commits = recordedReleases().map(({ commit }) => commit)
  const hashes = await Promise.all(commits.map(resolveCommit))
  const newest = await run(root, 'git', 'rev-list', '--topo-order', '--max-count=1', ...hashes)
  return newest.slice(0, 7)
}

/**
 * Returns a folder with the commit's files, its packages and its `dist/main.js`. The folder is
 * outside the checkout, and is built once.
 */
export async function buildRelease(commit: string): Promise<string> {
  const hash = await resolveCommit(commit)
  const cache = cacheFolder()
  const folder = join(cache, `release-${hash.slice(0, 16)}`)
  if (existsSync(folder)) return folder
  mkdirSync(cache, { recursive: true })
  const unfinished = mkdtempSync(`${folder}.`)
  try {
    await run(root, 'git', 'archive', '--output', join(unfinished, 'source.tar'), hash)
    await run(unfinished, 'tar', '-xf', 'source.tar')
    rmSync(join(unfinished, 'source.tar'))
    await run(unfinished, 'npm', 'run', 'build')
    finishFolder(unfinished, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return folder
}
