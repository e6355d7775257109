/** Runs programs on a real machine. */
import { spawn } from 'node:child_process'
import type { Clock } from '../../base/clock.ts'
import type { Host, RunResult } from './host.ts'

const MAX_OUTPUT = 256 * 1024
/** How long to wait for more output after the program has exited. */
const OUTPUT_GRACE_MS = 1000
/**
 * Without /usr/local: on some machines other users can write there, and could have a program that
 * is called systemctl.
 */
const PATH = '/usr/sbin:/usr/bin:/sbin:/bin'

/** @param root where the machine's `/` is mounted; empty if that is this process's own root */
export function machineRunner(clock: Clock, root: string): Host['runOnMachine'] {
  return (command, timeoutMs) =>
    runProgram(
      clock,
      'nsenter',
      [`--mount=${root}/proc/1/ns/mnt`, '--', ...command],
      undefined,
      timeoutMs,
    )
}

export function runProgram(
  clock: Clock,
  file: string,
  args: readonly string[],
  argv0: string | undefined,
  timeoutMs: number,
  variables: Readonly<Record<string, string>> = {},
): Promise<RunResult> {
  return new Promise((resolve) => {
    const argv = argv0 === undefined ? {} : { argv0 }
    // The output is parsed, so it must not be translated.
    const env = { ...process.env, ...variables, PATH, LC_ALL: 'C' }
    const child = spawn(file, args, { ...argv, env, stdio: ['ignore', 'pipe', 'pipe'] })
    let [stdout, stderr] = ['', '']
    child.stdout.on(
      'data',
      (data: Buffer) => (stdout = (stdout + data.toString()).slice(-MAX_OUTPUT)),
    )
    child.stderr.on(
      'data',
      (data: Buffer) => (stderr = (stderr + data.toString()).slice(-MAX_OUTPUT)),
    )
    const ended = new AbortController()
    const after = (ms: number, act: () => void): void =>
      void clock.sleep(ms, ended.signal).then(act, () => {})
    const end = (result: RunResult): void => {
      ended.abort()
      // A process that the program left behind may hold the pipes open, which would keep this
      // process from ending.
      child.stdout.destroy()
      child.stderr.destroy()
      resolve(result)
    }
    const exited = (code: number | null): void => end({ code: code ?? 124, stdout, stderr })
    child.on('error', (error) => end({ code: undefined, stdout, stderr: error.message }))
    child.on('close', exited)
    // Do not wait for `close`: a process that the program left behind may hold the output open
    // forever.
    child.on('exit', (code) => after(OUTPUT_GRACE_MS, () => exited(code)))
    after(timeoutMs, () => child.kill('SIGKILL'))
  })
}
