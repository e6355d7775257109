/** Turns files into the objects that `kubectl apply` would send, and checks them. */
import type { FieldPath } from '../api/schema/fault.ts'
import { decodeText } from '../base/decode-text.ts'
import { isObject, type Json, type JsonObject } from '../base/json.ts'
import { nearestName } from '../cli/nearest-name.ts'
import { checkObject } from './check-object.ts'
import { type ReportProblem, typeName } from './check-schema.ts'
import { intendedKind, isKnownKind } from './kinds.ts'
import { inputMatcher, normalizedPath, patchWarnings } from './kustomize.ts'
import {
  type FileProblem,
  type Manifest,
  type Manifests,
  MAX_INPUT_BYTES,
  MAX_VALUES,
  nameText,
  placeText,
  quote,
} from './manifest.ts'
import { splitDocuments } from './split-documents.ts'
import { isEncrypted, toolOf } from './tool-files.ts'
import { DocumentError } from './yaml-syntax.ts'
import { type Document, parseDocument } from './yaml-values.ts'

export interface InputFile {
  /** The name to use in messages. */
  readonly name: string
  readonly bytes: Uint8Array
  /** Whether the user named the file, rather than its directory. It then must not be empty. */
  readonly isNamed?: boolean
}

/** Of each severity. Reading stops at this many errors. */
export const MAX_PROBLEMS = 1000

export const NOTHING_FOUND = 'no Plan or RolloutPolicy found'

class LimitReached extends Error {}

/** Reports every problem that it finds, and throws for none. */
export function parseManifests(files: readonly InputFile[]): Manifests {
  const settings = files.filter(({ name }) => toolOf(name) === 'Kustomize')
  const kustomizations = readAll(settings, () => false).objects
  const isInput = inputMatcher(kustomizations)
  const { objects, problems } = readAll(
    files,
    (file) => file.isNamed !== true && isInput(file.name),
  )
  const bytesOf = new Map(files.map(({ name, bytes }) => [normalizedPath(name), bytes]))
  const textOfFile = (path: string): string => decodeText(bytesOf.get(path) ?? new Uint8Array())
  return { objects, problems: [...patchWarnings(kustomizations, textOfFile), ...problems] }
}

function readAll(files: readonly InputFile[], isSkipped: (file: InputFile) => boolean): Manifests {
  const reader = new Reader()
  try {
    for (const file of files) {
      if (isSkipped(file)) reader.skipFile(file)
      else reader.readFile(file)
    }
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error
  }
  return { objects: [...reader.objects.values()], problems: reader.problems }
}

const LISTS = /^(?:Plan|RolloutPolicy|Secret)?List$/

const textOf = (value: Json | undefined): string => (typeof value === 'string' ? value : '')

function missingText(missing: readonly string[], value: JsonObject): string {
  const problem = `the object has no ${missing.join(' and no ')}`
  for (const key of Object.keys(value)) {
    const meant = nearestName(key, missing)
    if (meant !== undefined && meant !== key) return `${problem}. Change ${quote(key)} to ${meant}`
  }
  if (missing.length === 1) return problem
  return `${problem}. Check the "---" above it, or leave out the file if it is not a manifest`
}

class Reader {
  readonly objects = new Map<string, Manifest>()
  readonly problems: FileProblem[] = []
  private readonly counts = { error: 0, warning: 0 }
  private readonly budget = {
    values: MAX_VALUES,
    aliases: MAX_INPUT_BYTES,
    rewrites: 3 * MAX_INPUT_BYTES,
  }
  private file = ''

  /** Lists the file among the skipped objects. */
  skipFile({ name }: InputFile): void {
    this.file = name
    this.readObject({ kind: 'Kustomize-input' }, () => 1)
  }

  readFile({ name, bytes, isNamed }: InputFile): void {
    this.file = name
    const warn = (line: number, message: string): void => this.add('warning', line, message)
    const fail = (line: number, message: string): void => this.add('error', line, message)
    let isEmpty = true
    for (const chunk of splitDocuments(decodeText(bytes))) {
      try {
        const document = parseDocument(chunk, { budget: this.budget, warn, fail })
        if (document.value === null) continue
        this.readValue(document, false)
      } catch (error) {
        if (error instanceof DocumentError) fail(error.line, error.message)
        // A regular expression runs out of stack on a value of several megabytes.
        else if (error instanceof RangeError) fail(chunk.line, 'a value is too long')
        else throw error
      }
      if (this.budget.values < 0) throw new LimitReached()
      isEmpty = false
    }
    if (isEmpty && isNamed === true) fail(1, NOTHING_FOUND)
    else if (isEmpty && toolOf(name) === undefined) warn(1, 'the file contains no objects')
  }

  private add(
    severity: FileProblem['severity'],
    line: number,
    text: string,
    field?: FileProblem['field'],
  ) {
    const count = ++this.counts[severity]
    if (count > MAX_PROBLEMS + 1) return
    const isLast = count > MAX_PROBLEMS
    const message = isLast
      ? `more than ${MAX_PROBLEMS} ${severity}s; the rest are not listed`
      : text
    this.problems.push({ severity, file: this.file, line, message, ...(field && { field }) })
    if (isLast && severity === 'error') throw new LimitReached()
  }

  private readValue({ value, lineOf }: Document, isItem: boolean): void {
    const fail = (path: FieldPath, message: string): void =>
      this.add('error', lineOf(path), message)
    if (!isObject(value)) {
      const hint = Array.isArray(value) ? '. Put the objects under items in a kind: List' : ''
      fail([], `expected an object with apiVersion and kind, but found ${typeName(value)}${hint}`)
      return
    }
    const missing = ['apiVersion', 'kind'].filter((field) => textOf(value[field]) === '')
    if (missing.length > 0) {
      // A Plan that lacks only its kind is an error in any file.
      if (toolOf(this.file) !== undefined && value['spec'] === undefined && !isItem)
        this.readObject(value, lineOf)
      else fail(missing.slice(0, 1), missingText(missing, value))
      return
    }
    const { apiVersion, kind, items } = value
    // kubectl takes anything with items for a list, and would silently drop such a Plan.
    const isList = LISTS.test(textOf(kind)) || (items !== undefined && !isKnownKind(textOf(kind)))
    if (!isList) this.readObject(value, lineOf)
    else if (isItem) fail(['items'], 'a List cannot contain another List')
    else if (items === undefined) fail([], 'the List has no items field')
    else if (items !== null && !Array.isArray(items)) fail(['items'], 'items must be a list')
    else
      for (const [index, item] of ((items ?? []) as readonly Json[]).entries()) {
        // The items of a PlanList may leave out both.
        const inherits = isObject(item) && !item['apiVersion'] && !item['kind']
        const typed = inherits
          ? { ...item, apiVersion, kind: textOf(kind).replace(/List$/, '') }
          : item
        this.readValue({ value: typed, lineOf: (path) => lineOf(['items', index, ...path]) }, true)
      }
  }

  private readObject(value: JsonObject, lineOf: Document['lineOf']): void {
    const [apiVersion, kind] = [textOf(value['apiVersion']), textOf(value['kind'])]
    const metadata = isObject(value['metadata']) ? value['metadata'] : {}
    const name = textOf(metadata['name'])
    const intended = kind === '' ? undefined : intendedKind(apiVersion, kind, value)
    const known = intended?.kind === 'Secret' && isEncrypted(value) ? undefined : intended
    const manifest = {
      type: (known?.kind ?? 'other') as Manifest['type'],
      apiVersion,
      kind: kind || `${toolOf(this.file)}-settings`,
      name,
      namespace: textOf(metadata['namespace']) || undefined,
      object: value,
      valid: true,
      file: this.file,
      line: lineOf([]),
      lineOf,
    }
    const subject = `${nameText(known?.kind ?? kind)}${name === '' ? '' : ` ${nameText(name)}`}`
    const report: ReportProblem = (path, message, { severity = 'error', isKey = false } = {}) => {
      if (severity === 'error') manifest.valid = false
      this.add(severity, lineOf(path), `${subject}: ${message}`, { manifest, path, isKey })
    }
    if (known !== undefined) {
      for (const field of ['apiVersion', 'kind'] as const)
        if (manifest[field] !== known[field])
          report(
            [field],
            `unknown ${field} ${quote(manifest[field])}. Did you mean ${known[field]}?`,
          )
      if (isEncrypted(value))
        report(['sops'], 'the object is encrypted. Pipe "sops decrypt FILE" to "-f -"')
      const stored = manifest.valid ? checkObject(value, known, report) : value
      // Storing a Secret decodes its data, which would hide what is wrong with it.
      if (manifest.valid || known.kind !== 'Secret') manifest.object = stored
      if ((metadata['name'] ?? '') === '') report(['metadata', 'name'], 'metadata.name is required')
    }
    const isNamed = known !== undefined && name !== ''
    const identity = isNamed ? [apiVersion, kind, manifest.namespace, name] : this.objects.size
    const key = JSON.stringify(identity)
    const earlier = this.objects.get(key)
    if (earlier !== undefined)
      this.add(
        'warning',
        manifest.line,
        `${subject} replaces the one at ${placeText(earlier)}. ` +
          'Rename one, or pass the files of one cluster at a time',
      )
    this.objects.delete(key)
    this.objects.set(key, manifest)
  }
}
