/** Masks the fields of Kubernetes objects in which people put credentials. */
import { isObject, type Json, type JsonObject, parseJson } from '../../../base/json.ts'
import { isSensitiveName, MASK } from '../../../base/mask-text.ts'

/** Gets each value that is masked, because a log or a message may repeat it. */
export type OnMasked = (value: string, isSensitive: boolean) => void

/** Other annotations may hold copies of the object, or a node's arguments and environment. */
const OWN_ANNOTATION = /^(?:[\w.-]+\.)?(?:drover\.io|upgrade\.cattle\.io)\//
const OWN_VARIABLE = /^(?:DROVER|SYSTEM_UPGRADE)_/
const PROGRAM = /^[\w./-]{1,64}$/
const FLAG = /^(?:-[a-zA-Z]$|--[a-z][a-z\d-]{0,40}(?:=|$))/

/** A kubelet can nest its node's record without limit. */
const MAX_DEPTH = 24

export function maskFields(
  value: Json | undefined,
  onMasked: OnMasked,
  depth = 0,
): Json | undefined {
  if (depth > MAX_DEPTH) return MASK
  const descend = (member: Json | undefined) => maskFields(member, onMasked, depth + 1)
  if (Array.isArray(value)) return value.map((item: Json) => descend(item) ?? null)
  if (!isObject(value)) return value
  return mapMembers(value, (member, key) => descend(maskField(key, member, onMasked)))
}

const mapMembers = (
  object: JsonObject,
  change: (member: Json | undefined, key: string) => Json | undefined,
): JsonObject =>
  Object.fromEntries(Object.entries(object).map(([key, member]) => [key, change(member, key)]))

function maskField(key: string, value: Json | undefined, onMasked: OnMasked): Json | undefined {
  if (key === 'managedFields') return undefined
  if (key === 'annotations' && isObject(value)) return mapMembers(value, maskAnnotation)
  if (key === 'headers' || key === 'httpHeaders') return maskWhole(value, onMasked)
  if (!Array.isArray(value)) return value
  if (key === 'command' || key === 'args') return maskArguments(key, value.map(String), onMasked)
  const entries = value.filter(isObject)
  if (key === 'env' || key === 'envs') return entries.map((entry) => maskVariable(entry, onMasked))
  if (key === 'notify')
    return entries.map((entry) => ({ ...entry, url: maskWhole(entry['url'], onMasked) }))
  return value
}

const maskWhole = (value: Json | undefined, onMasked: OnMasked): Json | undefined =>
  mapStrings(value, (text) => {
    onMasked(text, true)
    return MASK
  })

function maskAnnotation(value: Json | undefined, key: string): Json {
  if (typeof value !== 'string' || !OWN_ANNOTATION.test(key)) return MASK
  try {
    return value.startsWith('{') ? withLimitedDepth(parseJson(value)) : value
  } catch {
    return value
  }
}

/** Fields that are masked as a whole are read to their end, so they need the limit first. */
function withLimitedDepth(value: Json, depth = 0): Json {
  if (depth > MAX_DEPTH) return MASK
  const descend = (member: Json | undefined): Json => withLimitedDepth(member ?? null, depth + 1)
  if (Array.isArray(value)) return value.map(descend)
  return isObject(value) ? mapMembers(value, descend) : value
}

function maskVariable(variable: JsonObject, onMasked: OnMasked): JsonObject {
  const { name, value } = variable
  if (typeof name !== 'string' || typeof value !== 'string') return variable
  if (OWN_VARIABLE.test(name) && !isSensitiveName(name)) return variable
  onMasked(value, isSensitiveName(name))
  return { ...variable, value: MASK }
}

/** Keeps the program and the names of flags. */
const maskArguments = (
  key: 'command' | 'args',
  words: readonly string[],
  onMasked: OnMasked,
): string[] =>
  words.map((word, index) => {
    if (key === 'command' && index === 0 && PROGRAM.test(word)) return word
    const [flag = ''] = FLAG.exec(word) ?? []
    if (flag === word) return word
    onMasked(word.slice(flag.length), isSensitiveName(flag || (words[index - 1] ?? '')))
    return flag + MASK
  })

/** Also turns long integers into text, so that `JSON.stringify` accepts the result. */
export function mapStrings(
  value: Json | undefined,
  change: (text: string, path: readonly string[]) => string,
  path: readonly string[] = [],
): Json | undefined {
  if (typeof value === 'string') return change(value, path)
  if (typeof value === 'bigint') return String(value)
  if (Array.isArray(value)) return value.map((item: Json) => mapStrings(item, change, path) ?? null)
  if (!isObject(value)) return value
  return mapMembers(value, (member, key) => mapStrings(member, change, [...path, key]))
}

/** The strings whose keys, joined by dots, match the pattern. */
export function stringsAt(pattern: RegExp, value: Json | undefined): string[] {
  const found = new Set<string>()
  mapStrings(value, (text, path) => {
    if (pattern.test(path.join('.'))) found.add(text)
    return text
  })
  return [...found]
}
