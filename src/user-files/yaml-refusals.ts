/**
 * Finds what is valid in YAML 1.2, but is refused or read differently by the scanner of go-yaml v2
 * (scannerc.go and readerc.go).
 */
import { COLLECTION_STYLE, EVENT_ID, type Event, SCALAR_STYLE, type ScalarEvent } from 'js-yaml'

interface Refusal {
  readonly offset: number
  readonly message: string
}

export const TAB_MESSAGE = 'a tab cannot be used for indentation. Replace it with spaces'
export const TAG_MESSAGE = 'invalid tag. If the value starts with "!", put it in quotes'
export const NEEDS_QUOTES = 'wrong indentation, or a value that needs quotes'

const refuse = (offset: number, why: string): Refusal => ({
  offset,
  message: `invalid YAML: ${why}`,
})

/** go-yaml takes U+0085, U+2028 and U+2029 for line breaks, which no editor shows. */
const CONTROL = /[^\t\n\r -~\u00A0-\uFFFD]/
const AFTER_QUOTE = /[ \t]*[:#\r\n]/y
const COLON = /\s*:/y
const SEPARATOR = /[\u2028\u2029]/
const SEPARATOR_MESSAGE = 'the line contains an invisible line separator (U+2028 or U+2029)'

/** What comes with text that was copied from a page or a chat. */
const PASTED: readonly (readonly [RegExp, string])[] = [
  [/(?<=^|[\r\n])```/, 'remove the Markdown code fence'],
  [/(?:^ *-?|^ *[\w./-]+:)\u00A0/m, 'the line has a no-break space. Replace it with a space'],
  [SEPARATOR, SEPARATOR_MESSAGE],
]

/** These are also valid inside a block of text, so they count only next to an error. */
const NEARBY: readonly (readonly [RegExp, string])[] = [
  [/\{[{%]/, 'if this is a template, render it first, such as with "helm template"'],
  [/[[,] *\$\{/, 'in brackets, a variable needs quotes'],
  [/^(?:<{7}|={7}|>{7})/m, 'resolve the merge conflict'],
  [/^(?:cat|kubectl) .*<<|^EOF$/m, 'remove the shell command around the YAML'],
  [/(?<=^ *)[a-z]+:[^\s/]\S*$/im, 'a space is missing after ":"'],
]

/** The likely cause of a syntax error at that position, if there is one. */
export function findCause(text: string, position: number): Refusal | undefined {
  const lineStart = position - columnOf(text, position)
  const above = Math.max(0, lineStart - (text[lineStart - 2] === '\r' ? 2 : 1))
  const start = above - columnOf(text, above)
  const nearby = text.slice(start, text.indexOf('\n', position) + 1).slice(0, 1000)
  const find = (causes: typeof PASTED, within: string, offset: number) => {
    const [pattern, why = ''] = causes.find(([candidate]) => candidate.test(within)) ?? []
    return pattern && refuse(offset + within.search(pattern), why)
  }
  return find(PASTED, text, 0) ?? find(NEARBY, nearby, start)
}

export function findRefusal(text: string, events: readonly Event[]): Refusal | undefined {
  const control = text.search(CONTROL)
  if (control >= 0) return refuse(control, 'the line contains a control character')
  // Joining files with cat leaves the mark of the second file at the start of a line.
  const mark = text.search(/(?<=[\r\n])\uFEFF/)
  if (mark >= 0) return refuse(mark, 'the line starts with an invisible byte order mark')
  const end = text.search(/(?<=^|[\r\n])\.\.\.\s/)
  if (end >= 0) return refuse(end, '"..." ends a document that has not started. Remove it')
  const hasSuspects = /[\t\u2028\u2029]/.test(text)
  /** The column of each open block collection, or undefined for one in brackets. */
  const open: (number | undefined)[] = []
  const gap: Gap = { start: 0, brackets: 0, tabsFrom: undefined }
  for (const event of events) {
    if (event.type === EVENT_ID.POP) open.pop()
    if (!('anchorStart' in event)) continue
    if (
      event.anchorStart >= 0 &&
      !/^[\w-]+[\s,\]}]$/.test(text.slice(event.anchorStart, event.anchorEnd + 1))
    )
      return refuse(
        event.anchorStart,
        'the name of an anchor can contain only letters, digits, "-" and "_". ' +
          'If the value starts with "&" or "*", put it in quotes',
      )
    if (event.type === EVENT_ID.ALIAS) continue
    if (event.tagStart >= 0 && /\S/.test(text[event.tagEnd] ?? ''))
      return refuse(event.tagStart, TAG_MESSAGE)
    if (event.type !== EVENT_ID.SCALAR) {
      const isFlow = event.style === COLLECTION_STYLE.FLOW
      const column = isFlow ? undefined : columnOf(text, event.start)
      if (/\S:\s/.test(text.slice(event.start - (column ?? 0), event.start)))
        return refuse(event.start, NEEDS_QUOTES)
      open.push(column)
      continue
    }
    if (event.valueStart < 0) continue
    const refusal =
      (hasSuspects ? checkGap(text, gap, event.valueStart) : undefined) ??
      checkScalar(text, event, open.length > 0 && open.at(-1) === undefined)
    if (refusal !== undefined) return refusal
    gap.start = event.valueEnd
    gap.tabsFrom = event.style === SCALAR_STYLE.PLAIN ? (open.at(-1) ?? -1) + 1 : undefined
  }
  return hasSuspects ? checkGap(text, gap, text.length) : undefined
}

export function columnOf(text: string, offset: number): number {
  let start = offset
  while (start > 0 && text[start - 1] !== '\n' && text[start - 1] !== '\r') start--
  return offset - start
}

function checkScalar(text: string, event: ScalarEvent, inBrackets: boolean): Refusal | undefined {
  const { valueStart, valueEnd, style } = event
  const source = text.slice(valueStart, valueEnd)
  const isQuoted = style === SCALAR_STYLE.SINGLE_QUOTED || style === SCALAR_STYLE.DOUBLE_QUOTED
  // Between other characters in quotes, go-yaml keeps a separator as it is.
  const separator = source.search(isQuoted ? /[\s\\][\u2028\u2029]|[\u2028\u2029]\s/ : SEPARATOR)
  if (separator >= 0) return refuse(valueStart + separator, SEPARATOR_MESSAGE)
  if (style === SCALAR_STYLE.DOUBLE_QUOTED)
    for (const { 0: sequence, index } of source.matchAll(/\\(?:\/|(?:u|U0000)[dD][89a-fA-F]|.)/g))
      if (sequence.length > 2 || sequence === '\\/')
        return refuse(valueStart + index, 'kubectl accepts this escape sequence only in JSON files')
  if (!isQuoted && style !== SCALAR_STYLE.PLAIN && /^[ \r\n]*\t/.test(source))
    return refuse(valueStart, TAB_MESSAGE)
  AFTER_QUOTE.lastIndex = valueEnd + 1
  if (!inBrackets)
    return isQuoted && !AFTER_QUOTE.test(text) ? refuse(valueEnd, NEEDS_QUOTES) : undefined
  COLON.lastIndex = isQuoted ? valueEnd + 1 : valueEnd
  const colon = COLON.exec(text)?.[0]
  if (colon !== undefined && /[\r\n]/.test(source + colon))
    return refuse(valueStart, 'a key and its ":" must be on one line. Is a comma missing?')
  if (isQuoted) return undefined
  if (/^:|\?/.test(source))
    return refuse(
      valueStart,
      'in brackets, a value needs quotes if it has a "?" or starts with ":"',
    )
  return /^:[,[\]{}]/.test(text.slice(valueEnd, valueEnd + 2))
    ? refuse(valueEnd, 'in brackets, ":" needs a space after it, or quotes around the value')
    : undefined
}

/** The text between two scalars. */
interface Gap {
  start: number
  /** How many brackets are open. */
  brackets: number
  /** After an unquoted scalar, empty lines may have tabs from this column on. */
  tabsFrom: number | undefined
}

function checkGap(text: string, gap: Gap, end: number): Refusal | undefined {
  const source = text.slice(gap.start, end)
  const separator = source.search(/[\u2028\u2029](?![\r\n])/)
  if (separator >= 0) return refuse(gap.start + separator, SEPARATOR_MESSAGE)
  const blanks = gap.tabsFrom === undefined ? 0 : source.search(/\S|$/)
  for (const { 0: token, index } of source.matchAll(/#.*|[[\]{}]|\t/g)) {
    if (token === '[' || token === '{') gap.brackets++
    if (token === ']' || token === '}') gap.brackets--
    if (token !== '\t') continue
    const offset = gap.start + index
    let start = offset
    while (start > 0 && ' ?:-'.includes(text[start - 1] ?? '')) start--
    const isIndentation = start === 0 || /[\r\n]/.test(text[start - 1] ?? '')
    const isAllowed = index < blanks ? offset - start >= (gap.tabsFrom ?? 0) : gap.brackets > 0
    if (isIndentation && !isAllowed) return refuse(offset, TAB_MESSAGE)
  }
  return undefined
}
