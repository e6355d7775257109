/**
 * Parses the syntax of one document. js-yaml follows YAML 1.2, while kubectl's go-yaml v2 accepts
 * a few things more. Where js-yaml stops at one, the text is rewritten to mean the same. Its errors
 * have no codes, so they are told apart by their reasons, which the tests pin.
 */
import { type Event, parseEvents, YAMLException } from 'js-yaml'
import { MAX_DEPTH, MAX_VALUES } from './manifest.ts'
import { type Chunk, lineCounter } from './split-documents.ts'
import {
  columnOf,
  findCause,
  findRefusal,
  NEEDS_QUOTES,
  TAB_MESSAGE,
  TAG_MESSAGE,
} from './yaml-refusals.ts'

/** The message never quotes the document, which may be a Secret. */
export class DocumentError extends Error {
  readonly line: number

  constructor(line: number, message: string) {
    super(message)
    this.line = line
  }
}

export interface YamlContext {
  /** What all documents have left: values, and characters that aliases add or rewrites parse. */
  readonly budget: { values: number; aliases: number; rewrites: number }
  readonly warn: (line: number, message: string) => void
  /** Reports an error after which the document can still be read. */
  readonly fail: (line: number, message: string) => void
}

export interface Syntax {
  /** What the offsets of the events refer to. It has the same lines as the document. */
  readonly text: string
  readonly events: readonly Event[]
}

/** What a rewrite costs besides parsing, in characters. */
const REWRITE_COST = 1000

/** @throws DocumentError */
export function parseSyntax(chunk: Chunk, { budget, warn, fail }: YamlContext): Syntax {
  if (chunk.format === 'invalid') throw new DocumentError(chunk.line, chunk.text)
  let { text } = chunk
  budget.values -= countValues(text)
  if (budget.values < 0) throw new DocumentError(chunk.line, TOO_MANY_VALUES)
  const lineAt = (offset: number): number => lineCounter(text, chunk.line)(offset)
  const dropFrom = (offset: number): void => {
    const ignored = /(?:^|[\r\n])[ \t]*(?!(?:\.\.\.|---)(?:\s|$))[^\s#]/.exec(text.slice(offset))
    if (ignored !== null) {
      const start = text.slice(offset, offset + 3)
      // An editor shows such a file as several documents, so its author wants all of them.
      const report = start === '---' ? fail : warn
      report(lineAt(offset + ignored.index + 1), ignoredText(start))
    }
    text = text.slice(0, offset)
  }
  if (chunk.format === 'yaml') {
    // kubectl ends every line with a line feed, which matters in a block scalar.
    if (!text.endsWith('\n')) text += '\n'
    dropFrom(endOfDocument(text))
  }
  for (;;) {
    let events: readonly Event[]
    try {
      events = isEmpty(text) ? [] : parseEvents(text, { maxDepth: MAX_DEPTH + 2 })
    } catch (error) {
      if (!(error instanceof YAMLException)) throw error
      const position = Math.min(error.mark?.position ?? 0, text.length - 1)
      const rewritten = rewrite(text, position, error.reason)
      if (rewritten === undefined && hasEnded(text, position, error.reason)) {
        dropFrom(position)
        continue
      }
      if (rewritten !== undefined) budget.rewrites -= text.length + REWRITE_COST
      if (rewritten === undefined || budget.rewrites < 0)
        throw syntaxError(text, chunk, position, error.reason)
      text = rewritten
      continue
    }
    const refusal = chunk.format === 'yaml' ? findRefusal(text, events) : undefined
    if (refusal !== undefined) throw new DocumentError(lineAt(refusal.offset), refusal.message)
    return { text, events }
  }
}

const TOO_MANY_VALUES =
  `the input has more than ${MAX_VALUES / 1e6} million values in total. ` +
  'Pass only the files with Plans, RolloutPolicies and their Secrets'

/** Counts the punctuation that can start a value, because the parser itself cannot be stopped. */
function countValues(text: string): number {
  const marks = /[,[{]|[:?-]\s/g
  let count = 0
  while (marks.test(text)) count++
  return count
}

const startOfContent = (text: string): number =>
  text.search(/(?<=^\uFEFF?|[\r\n])[ \t]*[^ \t\r\n#\uFEFF]/)

/** Each call of the parser has a fixed cost, and a template can yield many empty documents. */
const isEmpty = (text: string): boolean => startOfContent(text.replace(/^---(?=\s)/, '')) < 0

/** After a closing brace, or at a line that is indented less than the first, go-yaml just stops. */
function hasEnded(text: string, position: number, reason: string): boolean {
  if (!reason.startsWith('end of the stream or a document separator')) return false
  const rest = text.slice(startOfContent(text)).replace(/^---.*/, '')
  const content = rest.slice(startOfContent(rest))
  const indent = content.search(/\S/)
  if (/[@`%|>\t]/.test(text[position] ?? '')) return false
  return content[indent] === '{' || columnOf(text, position) < indent
}

/** go-yaml reads only the first document of what kubectl gives it. */
function endOfDocument(text: string): number {
  const marker = /(?<=[\r\n])(?:\.\.\.|---)(?=\s)/g
  marker.lastIndex = startOfContent(text) + 1
  return marker.exec(text)?.index ?? text.length
}

function ignoredText(start: string): string {
  const problem = 'kubectl ignores the rest of this document, and so does Drover'
  if (start === '...') return `${problem}. Replace the "..." above with "---"`
  if (start === '---') return `${problem}. Save the file with LF or CRLF line endings`
  return `${problem}. Check the indentation, or add "---" if a new object starts here`
}

/** More than the indentation of most lines. It is added again if that is not enough. */
const INDENT = ' '.repeat(32)

function rewrite(text: string, at: number, reason: string): string | undefined {
  const replace = (start: number, length: number, by: string): string =>
    text.slice(0, start) + by + text.slice(start + length)
  if (reason === 'deficient indentation' && at < text.length - 1) {
    const lineStart = at - columnOf(text, at)
    const before = text.slice(lineStart, at)
    // Inside quotes and brackets, go-yaml does not look at the indentation.
    if (before.trim() === '') return replace(lineStart, 0, INDENT)
    // js-yaml also gives this reason for a tab between the words of such a line.
    const tab = [...before.matchAll(/"(?:\\.|[^"\\])*"|'[^']*'|\t/g)].find(([it]) => it === '\t')
    const isBetween = tab !== undefined && /[^ -]/.test(before.slice(0, tab.index))
    return isBetween ? replace(lineStart + tab.index, 1, ' ') : undefined
  }
  if (reason === 'unknown escape sequence' && text[at] === "'") return replace(at - 1, 1, '')
  if (text[at] === '#' && /[^\s\\]/.test(text[at - 1] ?? '')) return replace(at, 0, ' ')
  if (reason.startsWith('missed comma') && /^-[,\]}]/.test(text.slice(at, at + 2)))
    return replace(at, 1, '"-"')
  return undefined
}

/** Replaces the reasons that quote the document, and those that do not say what to do. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^nesting/, `values are nested more than ${MAX_DEPTH} levels deep`],
  [/^null byte/, 'the file is not text, or is UTF-16 without a byte order mark. Save it as UTF-8'],
  [/^tab char/, TAB_MESSAGE],
  [/\btag\b/, TAG_MESSAGE],
  [/^directives end/, 'kubectl does not support directives such as %YAML. Remove the line'],
  [/^deficient/, 'a quote or bracket above is not closed, or this line needs more indentation'],
  [/^name of an (?:alias|anchor)/, 'a value that starts with "*" or "&" needs quotes'],
  [/^unexpected end/, 'a quote or bracket is not closed'],
  [/^bad indentation of a map/, NEEDS_QUOTES],
  [/^can not read a block mapping/, 'the line above has no ": " after its key'],
  [/^end of the stream/, 'unexpected text. Check the indentation, and the line above'],
  [/^unknown escape/, 'unknown escape sequence. Write \\\\ for a backslash, or use single quotes'],
]

function syntaxError(text: string, chunk: Chunk, position: number, reason: string): DocumentError {
  const cause = findCause(text, position)
  if (cause !== undefined && !reason.startsWith('null byte'))
    return new DocumentError(lineCounter(text, chunk.line)(cause.offset), cause.message)
  const message = REASONS.find(([pattern]) => pattern.test(reason))?.[1] ?? reason
  // An open quote makes every later line part of its value, so report the first that looked wrong.
  const first = text === chunk.text ? -1 : text.indexOf(`\n${INDENT}`)
  const offset =
    first >= 0 && first < position && !chunk.text.includes(`\n${INDENT}`) ? first : position
  const line = lineCounter(text, chunk.line)
  const hint =
    offset === position ? '' : `. Check the quotes and brackets near line ${line(offset)}`
  return new DocumentError(line(position), `invalid YAML: ${message}${hint}`)
}
