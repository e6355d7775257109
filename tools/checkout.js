// Finds files and runs programs in the checkout, for the tasks.
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
export const at = (...parts) => join(root, ...parts)
export const bin = (name) => at('node_modules', '.bin', name)

export const say = (text) => process.stderr.write(`task: ${text}\n`)

/** Ends the process with a message that tells the user what to do. */
export function refuse(text) {
  say(text)
  process.exit(1)
}

/**
 * Runs a program in the foreground. Resolves with its exit code, or with 128 + n when signal n
 * ended it.
 */
export function exec(command, args, env = {}) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: root,
      stdio: 'inherit',
      // Node.js refuses to start a batch file without a shell (CVE-2024-27980).
      shell: command.endsWith('.cmd'),
      env: { ...process.env, ...env },
    })
    // Ctrl-C in a terminal also reaches the child; a signal that is sent to this process does not,
    // so it is forwarded.
    const forward = (signal) => child.kill(signal)
    process.on('SIGTERM', forward).on('SIGINT', () => {})
    child.on('error', (error) => refuse(`cannot run ${command}: ${error.message}`))
    child.on('exit', (code, signal) =>
      resolve(code ?? 128 + ({ SIGINT: 2, SIGKILL: 9, SIGTERM: 15 }[signal] ?? 1)),
    )
  })
}

const GIT_MS = 10_000
const COMMIT = /^[0-9a-f]{40,} \d+$/

/**
 * Returns the commit of the sources as `HASH SECONDS`, if it is known. An image is built without
 * .git, and gets it from a build argument.
 * @param {string} folder
 * @returns {string | undefined}
 */
export function lastCommit(folder) {
  const given = process.env.DROVER_COMMIT
  if (given && !COMMIT.test(given))
    refuse(`DROVER_COMMIT is "${given}", but must be the output of: git log -1 --format='%H %ct'`)
  const commit = given || recordedCommit(folder).trim()
  return COMMIT.test(commit) ? commit : undefined
}

/** npm fetches a GitHub repository as an archive, in which Git has filled in commit.txt. */
function recordedCommit(folder) {
  if (!existsSync(join(folder, '.git')))
    return readFileSync(join(folder, 'tools/commit.txt'), 'utf8')
  const { status, stdout } = spawnSync(
    'git',
    ['log', '-1', '--no-show-signature', '--format=%H %ct'],
    { cwd: folder, encoding: 'utf8', timeout: GIT_MS },
  )
  return status === 0 ? stdout : ''
}
