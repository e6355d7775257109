import type { Json, JsonObject } from '../../../base/json.ts'
import { isJsonObject } from '../json.ts'

/**
 * Applies a merge patch (RFC 7386). The result shares unchanged values with the target, and is the
 * target itself when nothing changes.
 */
export function mergePatch(target: Json | undefined, patch: Json): Json {
  if (!isJsonObject(patch)) return patch
  const before: JsonObject = isJsonObject(target) ? target : {}
  let result: Record<string, Json | undefined> | undefined
  for (const [key, value] of Object.entries(patch)) {
    if (value === undefined) continue
    const old = before[key]
    const merged = value === null ? undefined : mergePatch(old, value)
    if (merged === old) continue
    result ??= { ...before }
    if (merged === undefined) delete result[key]
    else result[key] = merged
  }
  return result ?? before
}
