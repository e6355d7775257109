/** Runs a command as an operator does, so that a test can read its output while it runs. */
import { spawn } from 'node:child_process'

export interface RunningCommand {
  /** Standard output and standard error so far. Each run of white space is one space. */
  output(): string
  /** Rejects with the output if the command ends with another code. Returns standard output. */
  exitsWith(code: number): Promise<string>
  /** Resolves with `output()` when the command has ended with any code. */
  finalOutput(): Promise<string>
}

export interface CommandOptions {
  readonly kubeconfig: string
  /** Kills the command. */
  readonly signal: AbortSignal
  readonly input?: string
  readonly onOutput?: (text: string) => void
}

export function runCommand(
  program: string,
  args: readonly string[],
  { kubeconfig, signal, input = '', onOutput }: CommandOptions,
): RunningCommand {
  const env = { PATH: process.env['PATH'], HOME: process.env['TMPDIR'], KUBECONFIG: kubeconfig }
  const child = spawn(program, args, { env, signal, killSignal: 'SIGKILL' })
  let stdout = ''
  let all = ''
  const append = (text: string): void => {
    all += text
    onOutput?.(text)
  }
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text
    append(text)
  })
  child.stderr.setEncoding('utf8').on('data', append)
  child.on('error', (error) => append(`${error.message}\n`))
  // A command need not read its input.
  child.stdin.on('error', () => {}).end(input)
  const ended = new Promise<number | null>((resolve) => child.on('close', resolve))
  const output = (): string => all.replaceAll(/\s+/g, ' ')
  return {
    output,
    async exitsWith(expected) {
      const code = await ended
      if (code === expected) return stdout
      throw new Error(`${program} ${args.join(' ')} exited with ${code}, not ${expected}:\n${all}`)
    },
    finalOutput: () => ended.then(output),
  }
}
