/** What reading manifests returns, and its limits. */
import type { FieldPath } from '../api/schema/fault.ts'
import type { JsonObject } from '../base/json.ts'

/** Of all input together. Aliases may add as much again. */
export const MAX_INPUT_BYTES = 10 * 1024 * 1024
export const MAX_INPUT_TEXT = '10 MiB'
export const MAX_DEPTH = 100
/** Of all input together, because each takes a few hundred bytes to parse. */
export const MAX_VALUES = 1_500_000

export interface Manifest {
  /** `other` is an object that Drover does not use. */
  readonly type: 'Plan' | 'RolloutPolicy' | 'Secret' | 'other'
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly namespace: string | undefined
  /**
   * As the API server would store it: without null fields, and with a Secret's `stringData` merged
   * into `data`. An `other` object is unchanged.
   */
  readonly object: JsonObject
  /** False if a problem with severity `error` is about this object. */
  readonly valid: boolean
  readonly file: string
  readonly line: number
  /** The line of a field, or of its closest parent that is in the file. */
  readonly lineOf: (path: FieldPath) => number
}

export interface FileProblem {
  /** A warning is about input that kubectl accepts, but does not read as it looks. */
  readonly severity: 'error' | 'warning'
  readonly file: string
  /** Absent if the file could not be read. */
  readonly line?: number
  /** Never contains a value of a Secret. */
  readonly message: string
  /** The object and its field, if the problem is about one. */
  readonly field?: {
    readonly manifest: Manifest
    readonly path: FieldPath
    /** Whether the key is wrong, whatever its value is. */
    readonly isKey: boolean
  }
}

export interface Manifests {
  /** In the order in which kubectl applies them. Of an object that is repeated, only the last. */
  readonly objects: readonly Manifest[]
  readonly problems: readonly FileProblem[]
}

/** Replaces characters that would control a terminal or start a new line. */
export const printable = (text: string): string =>
  text.replace(
    /[\p{C}\u2028\u2029]/gu,
    (character) => `\\u${(character.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`,
  )

const MAX_QUOTED = 100

/** Quotes text from a file for a message. */
export const quote = (text: string): string =>
  printable(JSON.stringify(text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}…` : text))

/** Quotes text from a file only if it is not an ordinary name. */
export const nameText = (name: string): string =>
  /^[\w./:-]{1,253}$/.test(name) ? name : quote(name)

/** Such as `spec.tolerations[0].key`. */
export const quotedPathText = (path: FieldPath): string =>
  path
    .map((step, index) => {
      if (typeof step === 'number') return `[${step}]`
      if (!/^[\w-]{1,100}$/.test(step)) return `[${quote(step)}]`
      return index === 0 ? step : `.${step}`
    })
    .join('')

/** Such as `plans.yaml:12`. */
export const placeText = ({ file, line }: Pick<FileProblem, 'file' | 'line'>): string =>
  `${printable(file)}${line === undefined ? '' : `:${line}`}`
