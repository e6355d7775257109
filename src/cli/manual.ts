/**
 * Leads from a path such as docs/runbook.md to the copy that came with this command. Messages
 * cannot name that copy themselves, because the controller and the nodes write many of them.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Output } from './terminal/write-lines.ts'

/** Not the end of a URL or of a longer path. A color code may precede it. */
const PAGE = /(?<![/.-])docs\/[\w/-]+\.md/g

/** Bounds the memory of a watch, and the lines after it. */
const MAX_PAGES = 10

export const NO_MANUAL = 'not installed; the npm package and the release archives have it'

/** Returns the first of the folders that has Drover's docs/. */
export const findManual = (folders: readonly string[]): string | undefined =>
  folders.find((folder) => existsSync(join(folder, 'docs/runbook.md')))

/**
 * Returns a set that collects the pages named on terminals from now on. Pipes and files are left
 * alone, so that scripts and logs get no further line.
 */
export function collectPages(outputs: readonly Output[]): ReadonlySet<string> {
  const pages = new Set<string>()
  for (const output of outputs.filter(({ isTTY }) => isTTY)) {
    const write: (text: string, ...rest: unknown[]) => unknown = output.write.bind(output)
    output.write = (text: string, ...rest: unknown[]): unknown => {
      for (const [page] of text.toString().matchAll(PAGE))
        if (pages.size < MAX_PAGES) pages.add(page)
      return write(text, ...rest)
    }
  }
  return pages
}

/** A newer controller or another program's log can name a page that this manual lacks. */
export function pageLocations(pages: ReadonlySet<string>, manual: string | undefined): string[] {
  if (manual === undefined) return [`Manual: ${NO_MANUAL}`]
  return [...pages].map((page) => {
    const file = join(manual, page)
    return existsSync(file) ? `Manual: ${file}` : `Manual: this build has no ${page}`
  })
}
