/**
 * Parses one line of another program's log, which may have been cut off. RKE2 and K3s use logrus,
 * Kubernetes klog or JSON, and etcd JSON.
 */
import { stripVTControlCharacters } from 'node:util'

/** `information` includes the levels below it. */
type LineLevel = 'fatal' | 'error' | 'warning' | 'information' | 'unknown'

export interface ParsedLine {
  readonly level: LineLevel
  readonly message: string
  readonly error?: string | undefined
  /** The other fields as `key=value`, without the time and the place in the source. */
  readonly details: readonly string[]
}

type LineFields = ReadonlyMap<string, string>

/** The names of klog, logrus and zap. zap's `dpanic` does not end a program in production. */
const LEVELS: readonly (readonly [LineLevel, RegExp])[] = [
  ['fatal', /^(?:f|fatal?|panic?)$/i],
  ['error', /^(?:e|error?|dpanic)$/i],
  ['warning', /^(?:w|warn|warning)$/i],
  ['information', /^(?:i|info|debug?|trace?)$/i],
]
const NOT_A_DETAIL = /^(?:level|v|msg|err|error|time|ts|logger|caller|stacktrace)$/

/** A quote ends a value only before the next field, in case a program has not escaped it. */
const TEXT_FIELD = /(?:^|\s)([\w.-]+)=("(?:[^"\\]|\\.|"(?! [\w.-]+=|\s*$))*"?|\S*)/g
const JSON_FIELD = /"([\w.-]+)": ?("(?:[^"\\]|\\.)*"?|[\w.+-]+)/g
const KLOG = /^([IWEF])\d{4} (?:[\d:.]+ [^\]]*\] )?(.*)/
const STRUCTURED_KLOG = /^"(?:[^"\\]|\\.)*"(?:$| [\w.-]+=)/
const LOGRUS_ON_TERMINAL = /^(PANI|FATA|ERRO|WARN|INFO|DEBU|TRAC)\[[^\]]*\] *(.*)/
/** Go's runtime, and cobra. */
const PLAIN_FATAL = /^(?:panic|fatal error|Error): /

/** `writeStringValue` in klog's internal/serialize. */
const MULTILINE_VALUE = /=<\n((?:\t.*\n)+) >/g

/** Puts each entry of klog on one line, because a value with line breaks is often the error. */
export const joinMultilineValues = (log: string): string =>
  log.replaceAll(
    MULTILINE_VALUE,
    (_match, value: string) => `=${JSON.stringify(value.trim().replaceAll(/\s+/g, ' '))}`,
  )

/** The payload adds this to a line of its excerpt. */
const REPETITIONS = / \(\d+ times\)$/

export function parseLogLine(text: string): ParsedLine {
  const line = text.replace(REPETITIONS, '')
  return (
    parseKlog(line) ??
    parsePlainError(line) ??
    parseLogrus(line) ??
    parseJsonLine(line) ??
    plain(line, 'unknown')
  )
}

const plain = (message: string, level: LineLevel): ParsedLine => ({
  level,
  message,
  details: [],
})

function parsePlainError(line: string): ParsedLine | undefined {
  if (PLAIN_FATAL.test(line)) return plain(line, 'fatal')
  // The upstream upgrade scripts.
  return line.startsWith('[ERROR]') ? plain(line, 'error') : undefined
}

function parseKlog(line: string): ParsedLine | undefined {
  const [, level, text = ''] = KLOG.exec(line) ?? []
  if (level === undefined) return undefined
  const fields = fieldsIn(STRUCTURED_KLOG.test(text) ? `msg=${text}` : '', TEXT_FIELD)
  return fromFields(level, fields, text)
}

function parseLogrus(line: string): ParsedLine | undefined {
  if (line.startsWith('{')) return undefined
  // logrus always colors this format, and pads the message.
  const uncolored = stripVTControlCharacters(line).trimEnd()
  const [, shortLevel, text = ''] = LOGRUS_ON_TERMINAL.exec(uncolored) ?? []
  if (shortLevel !== undefined) return fromFields(shortLevel, new Map(), text)
  const fields = fieldsIn(line, TEXT_FIELD)
  const level = fields.get('level')
  return level === undefined ? undefined : fromFields(level, fields, line)
}

/** Not with `JSON.parse`, which gives nothing for a line that was cut off. */
function parseJsonLine(line: string): ParsedLine | undefined {
  const fields = fieldsIn(line, JSON_FIELD)
  const level = fields.get('level') ?? kubernetesLevel(fields)
  return level === undefined ? undefined : fromFields(level, fields, line)
}

/** Kubernetes writes a numeric time, no level, and a verbosity unless the line is an error. */
function kubernetesLevel(fields: LineFields): string | undefined {
  if (Number.isNaN(Number(fields.get('ts')))) return undefined
  if (fields.has('v')) return 'info'
  return fields.has('caller') || fields.has('err') ? 'error' : undefined
}

/** @param text the message of a line that has no such field */
function fromFields(levelName: string, fields: LineFields, text: string): ParsedLine {
  const level = LEVELS.find(([, names]) => names.test(levelName))?.[0] ?? 'unknown'
  const message = fields.get('msg')
  if (message === undefined) return { level, message: text, details: [] }
  const details = [...fields]
    .filter(([key]) => !NOT_A_DETAIL.test(key))
    .map(([key, value]) => `${key}=${value}`)
  return { level, message, error: fields.get('err') ?? fields.get('error'), details }
}

/** The first of two equal keys counts, because the second belongs to a nested object. */
function fieldsIn(text: string, pattern: RegExp): LineFields {
  const fields = new Map<string, string>()
  for (const [, key = '', value = ''] of text.matchAll(pattern))
    if (!fields.has(key)) fields.set(key, unquoted(value))
  return fields
}

/** Control characters stay escaped, so that the result is one printable line. */
const unquoted = (value: string): string =>
  /^"(.*?)"?$/.exec(value)?.[1]?.replaceAll(/\\(["\\])/g, '$1') ?? value

/** The details are in the middle, which is the first part to be shortened. */
export function statementOf({ message, details, error }: ParsedLine): string {
  const subject = details.length === 0 ? message : `${message} (${details.join(', ')})`
  return error === undefined ? subject : `${subject}: ${error}`
}
