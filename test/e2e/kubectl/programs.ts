/** Starts the built `drover` command, and ends it with the test. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach } from '@jest/globals'

export const root = new URL('../../../', import.meta.url).pathname
const main = join(root, 'dist/main.js')
const START_MS = 30_000

export interface Program {
  readonly child: ChildProcess
  /** Everything that the program has written. */
  output(): string
}

let programs: Program[] = []
let folders: string[] = []

afterEach(async () => {
  for (const program of programs.toReversed()) await stop(program)
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
  programs = []
  folders = []
})

export function start(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Program {
  const child = spawn(process.execPath, [main, ...args], {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  child.stdout.on('data', (text) => (output += text))
  child.stderr.on('data', (text) => (output += text))
  const program = { child, output: () => output }
  programs.push(program)
  return program
}

/** Links `drover` into `folder`/bin, as npm does, and returns a PATH that finds it. */
export function installCommand(folder: string): string {
  mkdirSync(join(folder, 'bin'))
  chmodSync(main, 0o755)
  symlinkSync(main, join(folder, 'bin/drover'))
  return `${join(folder, 'bin')}:${process.env['PATH']}`
}

/** Ends the program and returns its exit code. */
export async function stop({ child }: Program): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) {
    const ended = new Promise((resolve) => child.once('exit', resolve))
    child.kill('SIGTERM')
    const killer = setTimeout(() => child.kill('SIGKILL'), 10_000)
    await ended
    clearTimeout(killer)
  }
  return child.exitCode
}

export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  program: Program,
  limitMs = START_MS,
): Promise<void> {
  const end = Date.now() + limitMs
  while (!(await holds())) {
    if (Date.now() > end || program.child.exitCode !== null)
      throw new Error(`${what} did not happen; output:\n${program.output()}`)
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

/** Starts a cluster in memory. Returns its kubeconfig, and kubectl for it. */
export async function sandbox(...args: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'drover-kubectl-'))
  folders.push(folder)
  const kubeconfig = join(folder, 'kubeconfig')
  const program = start(['sandbox', '--fast', '--kubeconfig', kubeconfig, ...args])
  await until(
    'the sandbox',
    () => program.output().includes('KUBECONFIG=') && existsSync(kubeconfig),
    program,
  )
  const kubectl = async (...command: string[]): Promise<string> => {
    const { stdout } = await promisify(execFile)(
      'kubectl',
      ['--kubeconfig', kubeconfig, ...command],
      {
        cwd: root,
        maxBuffer: 16 * 1024 * 1024,
      },
    )
    return stdout
  }
  return { kubeconfig, kubectl }
}
