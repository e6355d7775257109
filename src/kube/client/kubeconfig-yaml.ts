/** Reads the YAML of a kubeconfig, within limits. Errors quote no line: it may have a credential. */
import { closeSync, openSync, readSync } from 'node:fs'
import { Composer, CST, type Document, isScalar, Lexer, Parser, visit } from 'yaml'
import { decodeText } from '../../base/decode-text.ts'

/** 2,000 clusters take 6 MiB with RKE2's certificates, and 450,000 tokens with credential plugins. */
const MAX_MIB = 10
const MAX_TOKENS = 1_000_000
const MAX_DEPTH = 100
/** The parser searches all earlier anchors and aliases for each alias. */
const MAX_ALIASES = 10_000

const CHUNK_BYTES = 64 * 1024
const SPLIT_IT = 'if it is a kubeconfig, split it into a folder with one file for each cluster'

/** Returns null for an empty file. The caller adds the file's name to an error. */
export function readKubeconfigYaml(file: string): unknown {
  // kubectl takes a lone carriage return for a line break.
  const text = decodeText(readWithinLimit(file)).replace(/\r\n?/g, '\n')
  const composer = createComposer(text)
  const [document, another] = composer.compose(syntaxOf(text), true, text.length)
  if (document === undefined) return null
  const [error] = document.errors
  if (error !== undefined) throw syntaxError(text, error.pos[0], error.message)
  if (another !== undefined)
    throw syntaxError(
      text,
      another.range[0],
      'a kubeconfig is one YAML document, but another starts',
    )
  rejectRepeatedKeys(document, text)
  return document.toJS()
}

/** It stops at the first error. The library has no option for that, and would collect millions. */
function createComposer(text: string): Composer {
  // Its own check for repeated keys takes quadratic time, and its warnings quote the file.
  const composer = new Composer({ uniqueKeys: false, logLevel: 'error' })
  const record = composer['onError'] as (...details: unknown[]) => void
  composer['onError'] = (source: unknown, code: string, message: string, isWarning?: boolean) => {
    if (isWarning === true) return
    record(source, code, message)
    const [first] = composer.streamInfo().errors
    throw syntaxError(text, first?.pos[0] ?? 0, first?.message ?? message)
  }
  return composer
}

/** Counts while it reads, because a pipe has no size. */
function readWithinLimit(file: string): Buffer {
  const descriptor = openSync(file, 'r')
  try {
    const buffer = Buffer.alloc(CHUNK_BYTES)
    const chunks: Buffer[] = []
    let total = 0
    while (total <= MAX_MIB * 1024 * 1024) {
      const length = readSync(descriptor, buffer)
      if (length === 0) return Buffer.concat(chunks)
      chunks.push(Buffer.from(buffer.subarray(0, length)))
      total += length
    }
    throw new Error(`the file is larger than ${MAX_MIB} MiB; ${SPLIT_IT}`)
  } finally {
    closeSync(descriptor)
  }
}

function* syntaxOf(text: string): Generator<CST.Token> {
  const parser = new Parser()
  for (const token of tokensOf(text)) {
    for (const parsed of parser.next(token)) {
      yield parsed
      // Every further token could be another error.
      if (parsed.type === 'error') return
    }
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > MAX_DEPTH + 2)
      throw syntaxError(text, parser.offset, `values are nested more than ${MAX_DEPTH} levels deep`)
  }
  yield* parser.end()
}

/** Splitting costs little compared with parsing, so a file is refused before it is parsed. */
function tokensOf(text: string): readonly string[] {
  const tokens: string[] = []
  for (const token of new Lexer().lex(text)) {
    tokens.push(token)
    if (tokens.length > MAX_TOKENS)
      throw new Error(`the file has more than ${MAX_TOKENS / 1e6} million YAML tokens; ${SPLIT_IT}`)
  }
  for (const [type, name] of [
    ['alias', 'aliases'],
    ['anchor', 'anchors'],
  ]) {
    const found = tokens.filter((token) => CST.tokenType(token) === type)
    if (found.length > MAX_ALIASES)
      throw new Error(`the file has more than ${MAX_ALIASES} YAML ${name}; ${SPLIT_IT}`)
  }
  return tokens
}

function rejectRepeatedKeys(document: Document, text: string): void {
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key)) continue
        if (seen.has(key.value)) throw syntaxError(text, key.range?.[0] ?? 0, 'a key is repeated')
        seen.add(key.value)
      }
    },
  })
}

/** What comes with text that was copied from a page or a chat. */
const PASTED: readonly (readonly [pattern: RegExp, remedy: string])[] = [
  [/^ *(?:```|~~~)/m, 'remove the Markdown code fence'],
  [/(?<=^|[:-])\u00A0/m, 'use a plain space instead of the no-break space'],
  [/^ *\/\/ /m, 'remove the "//" comment'],
]

function syntaxError(text: string, offset: number, message: string): Error {
  for (const [pattern, remedy] of PASTED) {
    const found = text.search(pattern)
    if (found >= 0) return new Error(`${remedy} at ${positionOf(text, found)}`)
  }
  // After a colon, the parser quotes what it has found.
  return new Error(`${message.replace(/(?<=\w): .*/s, '')} at ${positionOf(text, offset)}`)
}

function positionOf(text: string, offset: number): string {
  const before = text.slice(0, offset)
  return `line ${before.split('\n').length}, column ${offset - before.lastIndexOf('\n')}`
}
