import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Clock } from '../../src/base/clock.ts'

/** What a worker answers to one number, or why it does not: the process died or took too long. */
export type Outcome<Result> =
  | { readonly of: number; readonly result: Result }
  | { readonly of: number; readonly broken: string }

export interface WorkersOptions<Result> {
  /**
   * Command line of a worker. It reads numbers from standard input, one a line, and answers each
   * with one line of JSON.
   */
  readonly worker: readonly [string, ...string[]]
  readonly jobs: number
  /** Seeds of simulations. */
  readonly numbers: Iterable<number>
  /** The longest time for one of them, in milliseconds. */
  readonly limitMs: number
  readonly clock: Clock
  /** Return true to start no more. */
  readonly onOutcome: (outcome: Outcome<Result>) => boolean
}

/**
 * Asks child processes, `jobs` at a time. When a worker dies or hangs, its number counts as broken,
 * and a new worker replaces it.
 */
export async function runWorkers<Result>(options: WorkersOptions<Result>): Promise<void> {
  const numbers = options.numbers[Symbol.iterator]()
  let enough = false
  const next = (): number | undefined => {
    const { value, done } = enough ? { value: undefined, done: true } : numbers.next()
    return done === true ? undefined : value
  }

  async function lane(): Promise<void> {
    let worker: Worker | undefined
    for (let of = next(); of !== undefined; of = next()) {
      worker ??= startWorker(options.worker)
      const outcome = await ask(worker, of)
      if ('broken' in outcome) {
        worker.child.kill('SIGKILL')
        worker = undefined
      }
      enough = options.onOutcome(outcome) || enough
    }
    worker?.child.stdin?.end()
  }

  async function ask(worker: Worker, of: number): Promise<Outcome<Result>> {
    const timer = new AbortController()
    const late = options.clock.sleep(options.limitMs, timer.signal).then(
      () => `took longer than ${options.limitMs / 1000} s`,
      () => '',
    )
    worker.child.stdin?.write(`${of}\n`)
    const line = await Promise.race([
      worker.line(),
      worker.ended,
      late.then((broken) => ({ broken })),
    ])
    timer.abort()
    if (typeof line !== 'string') return { of, broken: line.broken }
    return { of, result: JSON.parse(line) as Result }
  }

  await Promise.all(Array.from({ length: options.jobs }, lane))
}

interface Worker {
  readonly child: ChildProcess
  line(): Promise<string>
  readonly ended: Promise<{ readonly broken: string }>
}

function startWorker([command, ...args]: readonly [string, ...string[]]): Worker {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const ended = new Promise<{ broken: string }>((resolve) => {
    child.on('error', (error) => resolve({ broken: error.message }))
    child.on('exit', (code, signal) =>
      resolve({ broken: `the worker ended with ${signal ?? `exit code ${code}`}` }),
    )
  })
  return {
    child,
    ended,
    async line() {
      const { value, done } = await lines.next()
      return done === true ? new Promise<never>(() => undefined) : (value as string)
    },
  }
}
