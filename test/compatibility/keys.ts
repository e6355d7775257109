/** Checks that a reader understands every key of a stored JSON document. */
import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../../src/base/json.ts'

type Path = readonly (string | number)[]

/** Returns the decoded document, or undefined if the reader rejects the text. */
export type Reader = (text: string) => unknown

/** Returns the document's keys as `work.server.bootID`, with `[]` for the elements of a list. */
export function keysOf(text: string): readonly string[] {
  return [...new Set(pathsOf(JSON.parse(text) as Json).map(nameOf))]
}

/**
 * Returns the keys that the reader loses, changes or does not know.
 *
 * Some readers pass unknown keys through, so a renamed optional key would survive decoding although
 * nothing uses it any more. Each key is therefore also set to null, which no stored key allows:
 * only a reader that does not know the key returns that null.
 */
export function unreadKeys(text: string, read: Reader): readonly string[] {
  const stored = JSON.parse(text) as Json
  const decoded = read(text)
  if (decoded === undefined) return ['(the whole document)']
  const unread = pathsOf(stored).filter((path) => {
    const value = valueAt(stored, path)
    const isLeaf = pathsOf(value as Json).length === 0
    if (isLeaf && JSON.stringify(valueAt(decoded, path)) !== JSON.stringify(value)) return true
    return valueAt(read(JSON.stringify(withNull(stored, path))), path) === null
  })
  const isBelowUnread = (path: Path): boolean =>
    unread.some(
      (other) =>
        other.length < path.length && isDeepStrictEqual(other, path.slice(0, other.length)),
    )
  return [...new Set(unread.filter((path) => !isBelowUnread(path)).map(nameOf))]
}

function pathsOf(value: Json): readonly Path[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, child]) => {
    const step = Array.isArray(value) ? Number(key) : key
    return [[step], ...pathsOf(child as Json).map((path) => [step, ...path])]
  })
}

function nameOf(path: Path): string {
  return path
    .map((step) => (typeof step === 'number' ? '[]' : `.${step}`))
    .join('')
    .slice(1)
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(
    (parent, step) => (parent as Record<string | number, unknown> | null | undefined)?.[step],
    value,
  )
}

function withNull(document: Json, path: Path): Json {
  const copy = structuredClone(document)
  Object.assign(valueAt(copy, path.slice(0, -1)) as object, { [path.at(-1) ?? '']: null })
  return copy
}
