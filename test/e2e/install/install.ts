/**
 * Installs Drover as a user does, from a fresh clone of the working tree with its uncommitted
 * changes. The checkout's own dist/ and node_modules/ are not used. Packages come from npm's cache.
 */
import { execFile } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'

/** What `npm run` has set for this checkout, and what a Git hook has set for this repository. */
const OF_CHECKOUT = /^(npm_(?!config_)|npm_config_(\w+_)?prefix$|GIT_|NODE_OPTIONS$)/

const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_CHECKOUT.test(name))),
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_update_notifier: 'false',
}

/** Returns the program's standard output. */
export async function runIn(
  cwd: string,
  command: string,
  ...args: readonly string[]
): Promise<string> {
  return (await promisify(execFile)(command, args, { cwd, env, timeout: 280_000 })).stdout
}

/** Calls `use` with a temporary repository in which nothing is built or installed. */
export async function withClone<T>(use: (clone: string) => Promise<T>): Promise<T> {
  const clone = mkdtempSync(join(tmpdir(), 'drover-clone-'))
  try {
    const listed = await runIn('.', 'git', 'ls-files', '-zco', '--exclude-standard')
    for (const path of listed.split('\0').filter(existsSync)) cpSync(path, join(clone, path))
    const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false']
    const git = (...args: readonly string[]): Promise<string> =>
      runIn(clone, 'git', ...settings.flatMap((setting) => ['-c', setting]), ...args)
    await git('init', '--quiet')
    await git('add', '--all')
    await git('commit', '--quiet', '--no-verify', '--message=test')
    return await use(clone)
  } finally {
    rmSync(clone, { recursive: true })
  }
}

export const gitUrl = (clone: string): string => `git+${pathToFileURL(clone).href}`

async function installGlobally(prefix: string, source: string): Promise<string> {
  await runIn(tmpdir(), 'npm', 'install', '--global', '--prefix', prefix, source)
  return join(prefix, 'bin')
}

/** Installs the tarball of `npm pack`. Returns the folder with the commands. */
export const installTarball = (prefix: string): Promise<string> =>
  withClone(async (clone) => {
    await runIn(clone, 'npm', 'pack')
    const tarball = readdirSync(clone).find((name) => name.endsWith('.tgz'))
    if (tarball === undefined) throw new Error('npm pack wrote no tarball')
    return installGlobally(prefix, join(clone, tarball))
  })

/** Installs from a Git URL. Returns the folder with the commands. */
export const installFromGit = (prefix: string): Promise<string> =>
  withClone((clone) => installGlobally(prefix, gitUrl(clone)))
