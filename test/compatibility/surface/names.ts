/**
 * Names that no short run can produce in full: reasons, error codes, labels, annotations and the
 * payload's exit codes. The documentation and earlier releases name the candidates, and a name
 * counts if the bundle has it as a literal.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Surface } from './surface.ts'
import { captures, readDoc, tableRows } from './text.ts'

/**
 * Packages and simulated clusters use many of the same words, and would hide the removal of a name.
 */
const NOT_THE_PRODUCT = /^\/\/ \S*\b(?:node_modules|sandbox|simulation|demo)\b/

const NAME = /^[A-Z][a-z]\w+$/
const QUOTED_NAMES = /"([A-Z][a-z]\w+)"/g
/** A whole key, or the prefix of the labels that end in a Plan's name. */
const KEYS =
  /["`]((?:drover\.io|upgrade\.cattle\.io|weave\.works)\/(?!v\d)[a-z-]+(?=["`])|plan\.upgrade\.cattle\.io\/)/g
/** Words that appear next to reasons. */
const NOT_REASONS = new Set([
  'True',
  'False',
  'Unknown',
  'Normal',
  'Warning',
  'Node',
  'Plan',
  'Done',
])

/**
 * Returns the bundled code of each source file. The bundler starts each with a comment that has its
 * path.
 */
export function bundledModules(release: string): string[] {
  const dist = join(release, 'dist')
  return readdirSync(dist)
    .filter((name) => name.endsWith('.js'))
    .flatMap((name) => readFileSync(join(dist, name), 'utf8').split(/^(?=\/\/ \S+\.\w+$)/m))
    .filter((code) => !NOT_THE_PRODUCT.test(code))
}

export function recordNames(release: string, earlier: Surface): Partial<Surface> {
  const modules = bundledModules(release)
  const code = modules.join('\n')
  const literals = new Set(captures(code, QUOTED_NAMES))
  const inBundle = (names: readonly string[]): string[] =>
    names.filter((name) => literals.has(name))
  const runbook = readDoc(release, 'runbook.md')
  // Older releases have neither section, and list their errors in errors.md.
  const [reasons = ''] = runbook.split('\n## Findings\n')
  const errors = runbook.split('\n## ').find((section) => section.startsWith('Errors\n')) ?? ''
  return {
    reason: inBundle([
      ...captures(reasons, /^#+ `(\w+)`/gm),
      ...firstColumn(reasons),
      ...statusNames(modules),
      ...earlier.reason,
    ]),
    'error code': inBundle([
      ...firstColumn(readDoc(release, 'errors.md')),
      ...captures(errors, /(?:^\| |\[)`(\w+)`/gm),
      ...earlier['error code'],
    ]),
    'label or annotation': captures(code, KEYS),
    'exit code': payloadExitCodes(release, code, earlier),
  }
}

const firstColumn = (page: string): string[] =>
  tableRows(page).flatMap(([name = '']) => (NAME.test(name) ? [name] : []))

/**
 * No table lists conditions and Normal events. These are the names in the files that write
 * conditions, and on lines that write events.
 */
function statusNames(modules: readonly string[]): string[] {
  const conditions = modules.filter((code) => /type: "LatestResolved"|"InForce"/.test(code))
  const events = modules.flatMap((code) =>
    captures(code, /^(.*(?:"(?:Normal|Warning|Starting|Started)"|\bevent\w*\(|Event\().*)$/gm),
  )
  return captures([...conditions, ...events].join('\n'), QUOTED_NAMES).filter(
    (name) => !NOT_REASONS.has(name),
  )
}

function payloadExitCodes(release: string, code: string, earlier: Surface): string[] {
  const documented = tableRows(readDoc(release, 'payload.md')).map(
    ([exit, result]) => `payload result ${result} exits ${exit}`,
  )
  return [...documented, ...earlier['exit code']].filter((entry) => {
    const [, result, exit] = /^payload result (\w+) exits (\d+)$/.exec(entry) ?? []
    return result !== undefined && new RegExp(`\\b${result}: ${exit}\\b`).test(code)
  })
}
