/** Reads the files of `-f`, for every command that has the flag. */
import { createReadStream } from 'node:fs'
import { addAbortSignal, type Readable } from 'node:stream'
import { codeOf, CommandError, messageOf } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { FILE, RECURSIVE } from '../../cli/shared-flags.ts'
import { widthOf, wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import {
  type FileProblem,
  type Manifest,
  type Manifests,
  MAX_INPUT_BYTES,
  MAX_INPUT_TEXT,
  nameText,
  placeText,
  printable,
} from '../../user-files/manifest.ts'
import { type InputFile, NOTHING_FOUND, parseManifests } from '../../user-files/parse-manifests.ts'
import { findFiles, isURL, splitPaths } from './find-files.ts'
import { type Diagnostic, objectProblems } from './validate.ts'

const STDIN = '<stdin>'

/**
 * Returns the objects of all `-f`, and every problem with them. Without `-f`, both are empty.
 * @throws UsageError if `-f` is empty or names standard input twice
 */
export async function readManifests(
  line: CommandLine<typeof FILE | typeof RECURSIVE>,
  signal: AbortSignal,
): Promise<Manifests> {
  const paths = (line.lists['file'] ?? []).flatMap(splitPaths)
  if (paths.length === 0) return { objects: [], problems: [] }
  if (paths.includes('')) throw new UsageError('flag -f needs a path, but is empty')
  if (paths.indexOf('-') !== paths.lastIndexOf('-'))
    throw new UsageError('standard input can be read only once, but "-f -" is repeated')
  signal.throwIfAborted()
  return withDefaultSignals(async () => {
    const { files, unread } = await readFiles(paths, line.flags['recursive'] === true, signal)
    const { objects, problems: found } = parseManifests(files)
    const problems = [...unread, ...found]
    const hasPlans = objects.some(({ type }) => type === 'Plan' || type === 'RolloutPolicy')
    if (hasPlans || problems.some(isError)) return { objects, problems }
    return { objects, problems: [...problems, nothingToUse(paths, files, objects)] }
  })
}

/**
 * Like `readManifests`, for a command that cannot continue after an error. Prints the problems and
 * the names of the objects to standard error, and returns those that Drover uses.
 * @throws CommandError if there is an error
 */
export async function requireManifests(
  line: CommandLine<typeof FILE | typeof RECURSIVE>,
  signal: AbortSignal,
): Promise<{ readonly objects: readonly JsonObject[]; readonly places: readonly string[] }> {
  const read = await readManifests(line, signal)
  const { objects } = read
  const problems = objectProblems(read).flatMap(forUse)
  const last = problems.findLast(isError)
  const lines = problems
    .filter((problem) => problem !== last)
    .map((problem) => `${problem.severity}: ${problemText(problem)}`)
  if (last === undefined) lines.push(...objectsText(objects))
  writeLines(
    process.stderr,
    lines.flatMap((text) => wrapMessage(text, widthOf(process.stderr))),
  )
  if (last !== undefined) throw new CommandError('InvalidFile', problemText(last))
  const used = objects.filter(({ type }) => type !== 'other')
  return { objects: used.map(({ object }) => object), places: used.map(placeText) }
}

/** A Plan may wait for its version, but a field cannot be used until its variable is replaced. */
function forUse({ severity, ...problem }: Diagnostic): readonly FileProblem[] {
  if (problem.code === 'VersionUnresolved') return []
  return [{ ...problem, severity: severity === 'warning' ? 'warning' : 'error' }]
}

const isError = ({ severity }: FileProblem): boolean => severity === 'error'

const problemText = (problem: FileProblem): string => `${placeText(problem)}: ${problem.message}`

/** Further objects of a file are only counted. */
const MAX_NAMES = 20

/** Says for each file which objects were read and which were skipped. */
export function objectsText(objects: readonly Manifest[]): readonly string[] {
  const groups = new Map<string, Manifest[]>()
  for (const object of objects) {
    const file = printable(object.file)
    const title = object.type === 'other' ? `Skipped in ${file}` : `Read from ${file}`
    const group = groups.get(title) ?? []
    group.push(object)
    groups.set(title, group)
  }
  return [...groups].map(([title, group]) => {
    const names = group
      .slice(0, MAX_NAMES)
      .map(({ kind, name }) => `${nameText(kind)}${name === '' ? '' : ` ${nameText(name)}`}`)
    const more = group.length > MAX_NAMES ? ` and ${group.length - MAX_NAMES} more` : ''
    return `${title}: ${names.join(', ')}${more}`
  })
}

function nothingToUse(
  paths: readonly string[],
  files: readonly InputFile[],
  objects: readonly Manifest[],
): FileProblem {
  const kinds = [...new Set(objects.map(({ kind }) => kind))].slice(0, MAX_NAMES).map(nameText)
  const found = kinds.length === 0 ? '' : `, only ${kinds.join(', ')}`
  const message = `${NOTHING_FOUND}${found}`
  const [only, second] = files
  if (only !== undefined && second === undefined)
    return { severity: 'error', file: only.name, line: objects[0]?.line ?? 1, message }
  return { severity: 'error', file: paths.join(', '), message }
}

const DIRECTORY_RULE = 'Only .yaml, .yml and .json files are read, and subdirectories only with -R'

async function readFiles(paths: readonly string[], recursive: boolean, signal: AbortSignal) {
  const files: InputFile[] = []
  const unread: FileProblem[] = []
  const fail = (file: string, message: string): void => {
    signal.throwIfAborted()
    unread.push({ severity: 'error', file, message })
  }
  let room = MAX_INPUT_BYTES
  for (const path of paths) {
    if (isURL(path)) {
      // Credentials and tokens stay out of the message.
      const shown = path.replace(/\/\/[^/]*@/, '//').replace(/[?#].*/s, '')
      fail(shown, 'URLs are not supported. Download the file, or pipe it to "-f -"')
      continue
    }
    let found: readonly string[] = [path]
    try {
      if (path !== '-') found = await findFiles(path, recursive)
    } catch (error) {
      fail(path, reasonOf(error))
      continue
    }
    if (found.length === 0) fail(path, `${NOTHING_FOUND}. ${DIRECTORY_RULE}`)
    for (const file of found) {
      const name = path === '-' ? STDIN : file
      try {
        const stream = path === '-' ? standardInput() : createReadStream(file)
        const bytes = await readAtMost(addAbortSignal(signal, stream), room)
        if (bytes === undefined) {
          fail(
            name,
            `the input is larger than ${MAX_INPUT_TEXT} in total. ` +
              'Pass only the files with Plans, RolloutPolicies and their Secrets',
          )
          return { files: [], unread }
        }
        room -= bytes.length
        files.push({ name, bytes, isNamed: file === path })
      } catch (error) {
        fail(name, reasonOf(error))
      }
    }
  }
  return { files, unread }
}

function standardInput(): Readable {
  if (process.stdin.isTTY)
    writeLines(process.stderr, ['Reading standard input. End it with Ctrl-D.'])
  return process.stdin
}

/** Returns undefined as soon as there are more bytes. */
async function readAtMost(stream: Readable, limit: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > limit) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  EISDIR: 'is a link to a directory. Name it with its own -f',
}

const reasonOf = (error: unknown): string => REASONS[codeOf(error)] ?? printable(messageOf(error))
