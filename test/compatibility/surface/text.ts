/** Extracts names from text and from JSON. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the first group of each match. The pattern needs the `g` flag. */
export const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].flatMap((match) => match[1] ?? [])

/** Releases up to cbab0bd6 have no folder `reference`, and the runbook is never in it. */
export function readDoc(release: string, page: string): string {
  const inReference = join(release, 'docs', 'reference', page)
  return readFileSync(existsSync(inReference) ? inReference : join(release, 'docs', page), 'utf8')
}

/** Returns the cells of all rows of a page's Markdown tables, without backticks. */
export const tableRows = (page: string): string[][] =>
  captures(page, /^\|(.*)\|$/gm).map((row) =>
    row.split('|').map((cell) => cell.replaceAll('`', '').trim()),
  )

/** Returns the path and type of every key in a JSON value, such as `.plans[].name (string)`. */
export function jsonKeys(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => jsonKeys(item, `${path}[]`))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, child]) => [
    `${path}.${key} (${Array.isArray(child) ? 'array' : typeof child})`,
    ...jsonKeys(child, `${path}.${key}`),
  ])
}
