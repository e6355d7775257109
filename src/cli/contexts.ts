/** Which contexts `--kubeconfig` and `--context` select. */
import { delimiter } from 'node:path'
import { DroverError } from '../base/errors.ts'
import { upToFive } from '../base/text.ts'
import { type KnownContext, knownContexts } from '../kube/client/kubeconfig-contexts.ts'
import { currentContextIn } from '../kube/client/kubeconfig-file.ts'
import { isFolder } from '../kube/client/kubeconfig-folder.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { writeLines } from './terminal/write-lines.ts'

const MAX_CONTEXTS = 2_000

/** A context whose own name has a comma or a wildcard is still one cluster. */
export function namesSeveral(line: CommandLine, paths: readonly string[]): boolean {
  const [first, another] = new Set(line.lists['context'])
  if (first === undefined) return paths.some(isFolder)
  if (another !== undefined) return true
  return /[*?,]/.test(first) && !knownContexts(paths).some(({ name }) => name === first)
}

/** `*` stands for any text, including slashes, and `?` for one character. */
function patternOf(word: string): RegExp {
  const escaped = word.replace(/[$()+.[\\\]^{|}]/g, '\\$&')
  return new RegExp(`^${escaped.replaceAll('?', '.').replace(/\*+/g, '.*')}$`, 'su')
}

/**
 * Without `--context`, these are all the contexts.
 * @throws when a name or a pattern matches no context, so that a typo leaves out no cluster
 */
export function selectedContexts(
  line: CommandLine,
  paths: readonly string[],
): readonly KnownContext[] {
  const known = knownContexts(paths)
  const byName = new Map(known.map((context) => [context.name, context]))
  const words = (line.lists['context'] ?? ['*']).flatMap((value) =>
    byName.has(value) ? value : value.split(',').map((word) => word.trim()),
  )
  const found = words.flatMap((word) => {
    if (word === '') throw new UsageError('flag --context needs a value')
    const pattern = patternOf(word)
    const named = byName.get(word)
    const matched = named === undefined ? known.filter(({ name }) => pattern.test(name)) : [named]
    if (matched.length === 0) throw noSuchContext(word, paths, known)
    return matched
  })
  const all = [...new Set(found)]
  if (all.length > MAX_CONTEXTS)
    throw new UsageError(`--context matches ${all.length} contexts; the limit is ${MAX_CONTEXTS}`)
  const distinct = all.map((context) => apartIfMerged(context, all, paths))
  warnOfOverrides(distinct)
  return distinct
}

/** An override must not make one cluster of two selected contexts, and so leave the other out. */
function apartIfMerged(
  context: KnownContext,
  selected: readonly KnownContext[],
  paths: readonly string[],
): KnownContext {
  const { override } = context
  if (override?.kind !== 'cluster') return context
  if (!selected.some(({ name }) => override.usedBy.includes(name))) return context
  const files = new Set([override.ownFile, ...paths.filter((path) => !isFolder(path))])
  return { ...context, files: [...files], override: undefined }
}

/** For a command that takes one cluster. Undefined if the kubeconfig itself has to tell. */
export function selectedContext(
  line: CommandLine,
  paths: readonly string[],
): KnownContext | undefined {
  const known = knownContexts(paths)
  const named = line.values['context']
  if (!paths.some(isFolder)) {
    const wanted = named ?? currentContextIn(paths)
    warnOfOverrides(known.filter(({ name }) => name === wanted))
    return known.find(({ name, files }) => name === wanted && files !== undefined)
  }
  if (named === undefined && known.length > 1)
    throw new UsageError(
      `this command takes one cluster, but ${paths.join(', ')} has several`,
      `Add --context with one of: ${namesOf(known)}`,
    )
  const found = known.find(({ name }) => named === undefined || name === named)
  if (found === undefined) throw noSuchContext(named ?? '', paths, known)
  warnOfOverrides([found])
  return found
}

function warnOfOverrides(contexts: readonly KnownContext[]): void {
  const warnings = contexts
    .flatMap(({ override }) => override ?? [])
    .map(
      ({ kind, name, firstFile, ownFile }) =>
        `Warning: as in kubectl, the ${kind} ${JSON.stringify(name)} of ${firstFile} overrides ` +
        `that of ${ownFile}. If they are unrelated, rename one.`,
    )
  if (warnings.length > 0) writeLines(process.stderr, [...new Set(warnings)])
}

/** The command line with which kubectl would reach the context too. */
export function lineFor(
  line: CommandLine,
  { context, files }: KnownContext,
  paths: readonly string[],
): CommandLine {
  const own = files ?? (paths.some(isFolder) ? paths.filter((path) => !isFolder(path)) : undefined)
  const kubeconfig = own?.join(delimiter) ?? line.values['kubeconfig']
  return {
    ...line,
    values: { ...line.values, context, kubeconfig },
    lists: { ...line.lists, context: [context] },
  }
}

const namesOf = (known: readonly KnownContext[]): string => upToFive(known.map(({ name }) => name))

function noSuchContext(
  word: string,
  paths: readonly string[],
  known: readonly KnownContext[],
): DroverError {
  const message = `--context ${JSON.stringify(word)} does not match any context in ${paths.join(', ')}`
  const hint = paths.some(isFolder) ? `Its clusters are called ${namesOf(known)}` : undefined
  return new DroverError('Kubeconfig', message, { retry: 'never', hint })
}
