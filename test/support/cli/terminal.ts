/** Runs the built command on a pseudo-terminal of 80 columns, which needs util-linux's script. */
import { spawn } from 'node:child_process'
import { stripVTControlCharacters } from 'node:util'
import { shellQuote } from '../../../src/base/shell.ts'
import { root } from '../root.ts'

const QUESTION = '[y/N]'

/** @param answers one for each question; further questions get a no */
export function onTerminal(
  args: readonly string[],
  answers: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<{ readonly code: number | null; readonly text: string }> {
  const command = [process.execPath, 'dist/main.js', ...args].map(shellQuote).join(' ')
  const child = spawn('script', ['-qec', `stty cols 80 rows 24; ${command}`, '/dev/null'], {
    cwd: root,
    env: { PATH: process.env['PATH'], TERM: 'xterm', ...env },
    timeout: 150_000,
  })
  let text = ''
  let answered = 0
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
    while (answered < text.split(QUESTION).length - 1)
      child.stdin.write(`${answers[answered++] ?? 'n'}\n`)
  })
  return new Promise((resolve, reject) => {
    child.on('error', reject).on('close', (code) => {
      resolve({ code, text: stripVTControlCharacters(text).replaceAll('\r', '') })
    })
  })
}
