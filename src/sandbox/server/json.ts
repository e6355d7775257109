import type { Json, JsonObject } from '../../base/json.ts'

/**
 * Called for every node of every object. In the VM contexts that tests run in, looking up a global
 * costs more than the call.
 */
const isList = Array.isArray

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !isList(value)
}

export function isArray(value: Json | undefined): value is readonly Json[] {
  return isList(value)
}

export function objectOf(value: Json | undefined): JsonObject {
  return isJsonObject(value) ? value : {}
}

export function arrayOf(value: Json | undefined): readonly Json[] {
  return isArray(value) ? value : []
}

export function stringOf(value: Json | undefined): string | undefined {
  return typeof value === 'string' ? value : undefined
}

/** Converts a value to text: objects and lists to JSON, undefined to an empty string. */
export function asText(value: Json | undefined): string {
  if (typeof value === 'string') return value
  if (value === undefined) return ''
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}

/** Reads a nested value; undefined when the path does not exist. */
export function at(value: Json | undefined, ...path: readonly string[]): Json | undefined {
  let current = value
  for (const key of path) {
    if (!isJsonObject(current)) return undefined
    current = current[key]
  }
  return current
}

/** Deep equality of JSON values. Keys whose value is undefined count as missing. */
export function equal(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (isArray(a))
    return isArray(b) && a.length === b.length && a.every((item, index) => equal(item, b[index]))
  if (isArray(b)) return false
  for (const key of Object.keys(a))
    if (!equal((a as JsonObject)[key], (b as JsonObject)[key])) return false
  for (const key of Object.keys(b))
    if ((b as JsonObject)[key] !== undefined && (a as JsonObject)[key] === undefined) return false
  return true
}

/**
 * Returns a copy with `key` set, or without `key` when the value is undefined. Returns the same
 * object when nothing changes.
 */
export function withKey(object: JsonObject, key: string, value: Json | undefined): JsonObject {
  if (object[key] === value) return object
  if (value !== undefined) return { ...object, [key]: value }
  const { [key]: _, ...rest } = object
  return rest
}

/** Like `withKey` for a nested value. Creates missing parent objects. */
export function withPath(
  object: JsonObject,
  path: readonly string[],
  value: Json | undefined,
): JsonObject {
  const [key, ...rest] = path
  if (key === undefined) return object
  if (rest.length === 0) return withKey(object, key, value)
  if (value === undefined && !isJsonObject(object[key])) return object
  return withKey(object, key, withPath(objectOf(object[key]), rest, value))
}

export function deepFreeze<T extends Json>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  Object.freeze(value)
  for (const child of Object.values(value)) if (child !== undefined) deepFreeze(child as Json)
  return value
}
