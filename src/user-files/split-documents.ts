/**
 * Splits a file into documents before any YAML is parsed, as YAMLOrJSONDecoder in
 * k8s.io/apimachinery/pkg/util/yaml does.
 */

export interface Chunk {
  readonly text: string
  /** The line of the file on which the text starts. */
  readonly line: number
  /** `invalid` stands for the rest of a file that cannot be split, and `text` then says why. */
  readonly format: 'yaml' | 'json' | 'invalid'
}

/** kubectl looks this far for the brace that starts a JSON stream. */
const JSON_LOOKAHEAD = 4096

export function* splitDocuments(text: string): Generator<Chunk> {
  const lineAt = lineCounter(text)
  let offset = 0
  if (/^[^\S\uFEFF]*\{/.test(text.slice(0, JSON_LOOKAHEAD))) {
    for (let count = 0; ; count++) {
      const start = skip(/[ \t\r\n]*/y, text, offset)
      if (start === text.length) return
      const json = text.slice(start, endOfJson(text, start))
      if (isJson(json)) {
        yield { text: json, line: lineAt(start), format: 'json' }
        offset = start + json.length
        continue
      }
      // The first or second value may turn out to be YAML, which the rest of the file then is too.
      if (count < 2) break
      const why = 'invalid JSON. After two JSON objects, the rest of the file must be JSON too'
      yield { text: why, line: lineAt(start), format: 'invalid' }
      return
    }
    offset = skip(/[^\S\n]*\n?/y, text, offset)
  }
  yield* splitYaml(text.slice(offset), lineAt(offset))
}

/** Only a line feed ends a line here, so `---` between carriage returns does not separate. */
function* splitYaml(text: string, firstLine: number): Generator<Chunk> {
  const lineAt = lineCounter(text, firstLine)
  let start = 0
  for (const { index, 0: separator } of text.matchAll(/(?<=^|\n)---[^\n]*\n?/g)) {
    const isValid = /^---[^\S\uFEFF]*(?:#|$)/.test(separator)
    // kubectl leaves a separator in the document if nothing precedes it.
    if (index === start && isValid) continue
    yield { text: text.slice(start, index), line: lineAt(start), format: 'yaml' }
    if (!isValid) {
      const why = /\r./.test(separator)
        ? 'lines end with a carriage return only. Save the file with LF or CRLF line endings'
        : 'invalid document separator: only a comment can follow "---" on its line'
      yield { text: why, line: lineAt(index), format: 'invalid' }
      return
    }
    start = index + separator.length
  }
  yield { text: text.slice(start), line: lineAt(start), format: 'yaml' }
}

function skip(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset
  return pattern.test(text) ? pattern.lastIndex : offset
}

/** Where the value at `start` ends, if it is valid JSON. */
function endOfJson(text: string, start: number): number {
  if (text.startsWith('null', start)) return start + 'null'.length
  let depth = 0
  let inString = false
  for (let index = start; index < text.length; index++) {
    const character = text[index]
    if (character === '"') inString = !inString
    else if (inString) index += character === '\\' ? 1 : 0
    else if (character === '{' || character === '[') depth++
    else if (character === '}' || character === ']') depth--
    if (depth === 0 && !inString) return index + 1
  }
  return text.length
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Returns a function from an offset to its line. Lines end with LF, CRLF or CR. */
export function lineCounter(text: string, firstLine = 1): (offset: number) => number {
  let position = 0
  let line = firstLine
  const endsLine = (index: number): boolean =>
    text[index] === '\n' || (text[index] === '\r' && text[index + 1] !== '\n')
  // Callers move through the text, so counting from the previous offset takes linear time.
  return (offset) => {
    for (; position < offset; position++) if (endsLine(position)) line++
    while (position > offset) if (endsLine(--position)) line--
    return line
  }
}
