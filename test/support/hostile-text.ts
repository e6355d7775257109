/** Text that an attacker would choose, and the checks that it has stayed text. */
import { execFileSync } from 'node:child_process'
import { expect } from '@jest/globals'
import { seededRandom } from '../../src/base/random.ts'

export const PASSWORD = 'hunter2'

const PIECES = [
  ';echo INJECTED',
  '$(echo INJECTED)',
  '`echo INJECTED`',
  "'",
  '"',
  "\\';echo INJECTED;'",
  '\\',
  ' ',
  '\t',
  '\n',
  '\r',
  '&&',
  '|',
  '*',
  '~',
  '#',
  '!',
  '$HOME',
  '$&',
  '{plan}',
  '--all',
  '-',
  '=',
  '\u001b[2J',
  '\u001b]0;title\u0007',
  '\u009b31m',
  '\u007f',
  '\u202e',
  '\u2066',
  '\u2028',
  '\u{e0041}',
  '<b>',
  'é字',
  'shop',
]

/** Returns a source of hostile texts. None has `/` or `%`, so each is a valid name for a budget. */
export function hostileTexts(seed: number): () => string {
  const random = seededRandom(seed)
  const piece = () => PIECES[Math.floor(random() * PIECES.length)]
  return () => Array.from({ length: 1 + Math.floor(random() * 6) }, piece).join('')
}

/** The arguments that each line gives its program. Whatever else the shell prints makes this fail. */
export function splitBy(shell: string, lines: readonly string[]): string[][] {
  const script = lines.map((line) => `printf '%s\\0' BEGIN ${line}`).join('\n')
  const output = execFileSync(shell, [], { input: script, encoding: 'utf8', cwd: '/' })
  expect(output.endsWith('\0')).toBe(true)
  return output
    .split('BEGIN\0')
    .slice(1)
    .map((words) => words.split('\0').slice(0, -1))
}

/** Only line feeds may remain. */
export function expectPlain(text: string, what = ''): void {
  const found = /.{0,80}(?:[^\P{C}\n]|[\p{Zl}\p{Zp}]|hunter2).{0,20}/u.exec(text)?.[0]
  expect([what, found]).toEqual([what, undefined])
}
