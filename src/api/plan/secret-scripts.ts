/** Reads the values of a Plan's Secret that may be scripts. */
import { cachedByObject } from '../../base/cached.ts'
import type { Secret } from '../../kube/objects/types.ts'

/** 96 KiB after decoding. A larger value is unlikely to be a script. */
const MAX_SCRIPT_BASE64 = 131_072

export const scriptsIn = cachedByObject(({ data = {} }: Secret): readonly string[] =>
  Object.values(data).flatMap((value) =>
    value.length > MAX_SCRIPT_BASE64 ? [] : [Buffer.from(value, 'base64').toString()],
  ),
)
