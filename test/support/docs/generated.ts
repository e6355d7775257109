import { readFileSync, writeFileSync } from 'node:fs'
import { expect } from '@jest/globals'

const commentIn = (file: string, text: string): string =>
  file.endsWith('.md') ? `<!-- ${text} -->\n` : `# ${text}\n`

/**
 * Expects the part of a documentation page between its markers to be this table.
 * `UPDATE_DOCS=1 npm test` writes the table instead.
 */
export function expectDocumentedTable(
  page: string,
  header: readonly string[],
  rows: readonly (readonly string[])[],
): void {
  expectGeneratedText(page, markdownTable(header, rows))
}

export function markdownTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`
  return [header, header.map(() => '---'), ...rows].map(line).join('')
}

/** Like `expectDocumentedTable`, for any text that ends with a newline. */
export function expectGeneratedText(page: string, generated: string): void {
  const text = readFileSync(page, 'utf8')
  const opening = commentIn(page, 'begin generated')
  const closing = commentIn(page, 'end generated')
  const begin = text.indexOf(opening)
  const end = text.indexOf(closing)
  if (begin < 0 || end < begin)
    throw new Error(`${page} lacks its markers ${opening.trim()} and ${closing.trim()}`)
  if (process.env['UPDATE_DOCS'] === '1')
    writeFileSync(page, text.slice(0, begin) + opening + generated + text.slice(end))
  else expect(text.slice(begin + opening.length, end)).toBe(generated)
}
