/** Runs the built command of a release, isolated from the user's environment and clusters. */
import { spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import pLimit from 'p-limit'

/** Only ends a hang. No result depends on how long something takes. */
export const DEADLINE_MS = 180_000

export type Env = Readonly<Record<string, string>>

export interface Result {
  /** Null when a signal ended the process. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface Running {
  /** The output so far, and whether it is complete. */
  readonly output: { readonly stdout: string; readonly stderr: string; readonly exited: boolean }
  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<Result>
}

export interface Cli {
  /** The release's folder. */
  readonly release: string
  /** A temporary folder. */
  readonly scratch: string
  run(args: readonly string[], env?: Env): Promise<Result>
  start(args: readonly string[], env?: Env): Running
}

/** @param signal kills all processes that are still running */
export function createCli(release: string, scratch: string, signal: AbortSignal): Cli {
  const emptyHost = join(scratch, 'host')
  mkdirSync(emptyHost)
  const isolated: Env = {
    PATH: process.env['PATH'] ?? '',
    HOME: scratch,
    KUBECONFIG: join(scratch, 'missing-kubeconfig'),
    DROVER_METRICS_ADDRESS: '127.0.0.1:0',
    DROVER_PAYLOAD_HOST: emptyHost,
    DROVER_PAYLOAD_TERMINATION_LOG: join(scratch, 'termination-log'),
  }
  const launch = (
    args: readonly string[],
    env: Env = {},
  ): Running & { readonly exited: Promise<Result> } => {
    const child = spawn(process.execPath, [join(release, 'dist/main.js'), ...args], {
      cwd: release,
      env: { ...isolated, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
      signal,
      timeout: 3 * DEADLINE_MS,
      killSignal: 'SIGKILL',
    })
    const output = { stdout: '', stderr: '', exited: false }
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output.stdout += text))
    child.stderr.setEncoding('utf8').on('data', (text: string) => (output.stderr += text))
    child.on('error', (error) => (output.stderr += error.message))
    child.on('close', () => (output.exited = true))
    const exited = new Promise<Result>((resolve) =>
      child.on('close', (code) => resolve({ code, ...output })),
    )
    const stop = (): Promise<Result> => {
      child.kill('SIGTERM')
      return exited
    }
    return { output, exited, stop }
  }
  const limit = pLimit(availableParallelism())
  return {
    release,
    scratch,
    run: (args, env) => limit(() => launch(args, env).exited),
    start: launch,
  }
}

/** Returns the environment that runs a script in the process before Drover starts. */
export const preload = (script: string): Env => ({
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(script)}`,
})

export async function filterAsync<T>(
  items: readonly T[],
  keep: (item: T) => Promise<boolean>,
): Promise<T[]> {
  const kept = await Promise.all(items.map(keep))
  return items.filter((_, index) => kept[index])
}
