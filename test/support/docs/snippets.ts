import { readdirSync, readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import type { JsonObject } from '../../../src/base/json.ts'
import { root } from '../root.ts'

export interface Snippet {
  /** The file and the first line. */
  readonly where: string
  readonly language: string
  readonly text: string
}

/** All Markdown pages of the project, relative to its root. */
export function pages(): string[] {
  const below = (folder: string) =>
    readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md'))
      .map((name) => `${folder}/${name}`)
  const top = readdirSync(root).filter((name) => name.endsWith('.md'))
  return [...top, ...['charts', 'docs', 'examples'].flatMap(below)].toSorted()
}

export function read(path: string): string {
  return readFileSync(`${root}${path}`, 'utf8')
}

/** Fenced code blocks of a page. A fence that is never closed is an error. */
export function snippets(page: string, text: string): Snippet[] {
  const found: Snippet[] = []
  let open: { line: number; language: string; lines: string[] } | undefined
  for (const [index, line] of text.split('\n').entries()) {
    const fence = /^```(\w*)\s*$/.exec(line)
    if (fence === null) open?.lines.push(line)
    else if (open === undefined) open = { line: index + 1, language: fence[1]!, lines: [] }
    else {
      found.push({
        where: `${page}:${open.line}`,
        language: open.language,
        text: open.lines.join('\n'),
      })
      open = undefined
    }
  }
  if (open !== undefined) throw new Error(`${page}:${open.line}: the block is never closed`)
  return found
}

/** Returns the objects in a YAML text. Throws with the position of the first error. */
export function objectsIn(where: string, text: string): JsonObject[] {
  return parseAllDocuments(text).map((document) => {
    const problem = document.errors[0] ?? document.warnings[0]
    if (problem !== undefined) throw new Error(`${where}: ${problem.message}`)
    return document.toJS() as JsonObject
  })
}

const objectsOnPage = (page: string): JsonObject[] =>
  snippets(page, read(page))
    .filter(({ language }) => language === 'yaml')
    .flatMap(({ where, text }) => objectsIn(where, text))

/** YAML that has only `spec` is a fragment of the policy `default`. */
const isFragment = (object: JsonObject): boolean => Object.keys(object).join() === 'spec'

const DEFAULT_POLICY = {
  apiVersion: 'drover.io/v1alpha1',
  kind: 'RolloutPolicy',
  metadata: { name: 'default', namespace: 'system-upgrade' },
}

export const asWholeObject = (object: JsonObject): JsonObject =>
  isFragment(object) ? { ...DEFAULT_POLICY, ...object } : object

/** The `spec` of each fragment that a page shows. */
export const fragmentsIn = (page: string): JsonObject[] =>
  objectsOnPage(page)
    .filter(isFragment)
    .map(({ spec }) => spec as JsonObject)

/** The RolloutPolicies that a page shows, whole or as fragments. */
export const policiesIn = (page: string): JsonObject[] =>
  objectsOnPage(page)
    .map(asWholeObject)
    .filter((object) => object['kind'] === 'RolloutPolicy')

/** Anchors of a page's headings, as GitHub generates them, and its explicit anchors. */
export function anchorsOf(page: string): string[] {
  const explicit = [...read(page).matchAll(/<a id="([\w-]+)">/g)].map((match) => match[1]!)
  const headings = [...read(page).matchAll(/^#+ (.+)$/gm)].map((match) =>
    match[1]!
      .toLowerCase()
      .replace(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  )
  return [...headings, ...explicit]
}
