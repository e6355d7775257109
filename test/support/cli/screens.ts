/** What an operator sees on a terminal of 80×24, and the text files that record it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { expect } from '@jest/globals'
import { root } from '../root.ts'

const COLUMNS = 80
export const ROWS = 24

/** Each frame of a live view begins by moving the cursor to the first row of the last one. */
// oxlint-disable-next-line no-control-regex
const CURSOR_UP = /\u001b\[(\d+)A/

function rowsOf(text: string): string[] {
  const row = new RegExp(`.{1,${COLUMNS}}`, 'gu')
  const lines = stripVTControlCharacters(text).replaceAll('\r', '').split('\n')
  return lines.flatMap((line) => line.match(row) ?? [''])
}

/** The rows that a command's output leaves on the terminal and in its scrollback. */
export function rowsAfter(output: string): string[] {
  const [first = '', ...frames] = output.split(CURSOR_UP)
  const rows = rowsOf(first)
  for (let index = 0; index < frames.length; index += 2) {
    const withCursorRow = Number(frames[index]) + 1
    rows.splice(-withCursorRow, withCursorRow, ...rowsOf(frames[index + 1] ?? ''))
  }
  if (rows.at(-1) === '') rows.pop()
  return rows.map((row) => row.trimEnd())
}

/** Compares with `test/scenarios/screens/NAME.txt`. UPDATE_DOCS=1 writes that file instead. */
export function expectRecorded(name: string, lines: readonly string[]): void {
  const file = join(root, 'test/scenarios/screens', `${name}.txt`)
  const text = `${lines.join('\n')}\n`
  if (process.env['UPDATE_DOCS'] === '1') {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
  expect(text).toBe(readFileSync(file, 'utf8'))
}

/** Also requires that the rows fit the terminal, together with the shell's prompt. */
export function expectScreen(name: string, rows: readonly string[]): void {
  expectRecorded(name, rows)
  expect(rows.length).toBeLessThan(ROWS)
}
