/** What users of a release can depend on, and the file that records it. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const KINDS = [
  'command',
  'crd',
  'error code',
  'exit code',
  'flag',
  'helm value',
  'json key',
  'label or annotation',
  'metric',
  'npm script',
  'reason',
  'route',
  'setting',
  'value',
  'webhook',
] as const

export type Kind = (typeof KINDS)[number]

/**
 * Each entry is one promise, so a release is compatible with another if it has all of the other's
 * entries.
 */
export type Surface = Readonly<Record<Kind, readonly string[]>>

const FILE = 'surface.json'

/** Returns the entries of all parts, sorted and without duplicates. */
export function merge(parts: readonly Partial<Surface>[]): Surface {
  return byKind((kind) => [...new Set(parts.flatMap((part) => part[kind] ?? []))].toSorted())
}

/** Returns the recorded entries that the current surface lacks, each as `kind: entry`. */
export function missingFrom(current: Surface, recorded: Surface): string[] {
  const present = new Set(toLines(current))
  return toLines(recorded).filter((line) => !present.has(line))
}

/**
 * Writes one flat list, because the formatter would put a short list for one kind on a single line.
 */
export function writeSurface(folder: string, surface: Surface): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, FILE), `${JSON.stringify(toLines(surface), undefined, 2)}\n`)
}

export function readSurface(folder: string): Surface {
  const file = join(folder, FILE)
  const lines = JSON.parse(readFileSync(file, 'utf8')) as readonly string[]
  const unknown = lines.find((line) => !KINDS.some((kind) => line.startsWith(`${kind}: `)))
  if (unknown !== undefined) throw new Error(`${file} has an entry of an unknown kind: ${unknown}`)
  return byKind((kind) =>
    lines
      .filter((line) => line.startsWith(`${kind}: `))
      .map((line) => line.slice(`${kind}: `.length)),
  )
}

const toLines = (surface: Surface): string[] =>
  KINDS.flatMap((kind) => surface[kind].map((entry) => `${kind}: ${entry}`))

const byKind = (entries: (kind: Kind) => readonly string[]): Surface =>
  Object.fromEntries(KINDS.map((kind) => [kind, entries(kind)])) as Surface
