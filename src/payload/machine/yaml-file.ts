/**
 * Reads a configuration file as RKE2, K3s and the kubelet do. They use go-yaml, which follows YAML
 * 1.1 (`no` is false), reads only the first document, and accepts repeated keys and UTF-16.
 */
import { type Document, isMap, isNode, isScalar, parseAllDocuments, type YAMLError } from 'yaml'
import type { MachineFiles } from './host.ts'
import { wholeFile } from './text-limit.ts'

interface YamlFile {
  readonly text: string
  /** Undefined when the file is missing or empty. */
  readonly document: Document.Parsed | undefined
  readonly lineAt: (offset: number) => number
}

export interface YamlProblem {
  readonly line: number | undefined
  /** Never quotes the file, which may hold secrets. */
  readonly text: string
}

/** @throws Refusal `InvalidConfiguration` for an oversized file */
export function readYaml(machine: MachineFiles, path: string): YamlFile {
  const bytes = wholeFile(machine, path) ?? new Uint8Array()
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8'
  const text = new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n')
  const [document] = parseAllDocuments(text, { version: '1.1', uniqueKeys: false })
  return { text, document, lineAt: (offset) => text.slice(0, offset).split('\n').length }
}

/**
 * Returns the top-level entries in order: none if the file is missing, undefined if it is invalid
 * or oversized. Never throws, because a rollback reads the configuration too.
 */
export function readYamlEntries(
  machine: MachineFiles,
  path: string,
): readonly (readonly [key: string, value: unknown])[] | undefined {
  try {
    const { document } = readYaml(machine, path)
    if (document === undefined) return []
    if (document.errors.length > 0) return undefined
    if (!isMap(document.contents)) return []
    return document.contents.items.map(({ key, value }) => [
      String(key),
      isNode(value) ? value.toJS(document) : value,
    ])
  } catch {
    return undefined
  }
}

/**
 * Returns the first mistake, if go-yaml rejects it too. That parser is more lenient: it ignores the
 * indentation inside quotes and brackets, and whatever follows the top-level value.
 */
export function certainSyntaxError(machine: MachineFiles, path: string): YamlProblem | undefined {
  const { text, document, lineAt } = readYaml(machine, path)
  const root = document?.contents
  if (!document || !root || READ_DIFFERENTLY.test(text)) return undefined
  const [error] = document.errors.toSorted((a, b) => a.pos[0] - b.pos[0])
  if (error === undefined) {
    const isText = isScalar(root) && root.value !== null && root.tag === undefined
    return isText ? { line: lineAt(root.range[0]), text: NO_KEY } : undefined
  }
  if (/[{[]/.test(text.charAt(root.range[0]))) return undefined
  const mistake = mistakeOf(error, text.slice(error.pos[0]))
  const offset = Math.min(error.pos[0], text.trimEnd().length)
  return mistake === undefined ? undefined : { line: lineAt(offset), text: mistake }
}

/** An anchor with a colon, a block scalar that begins a line, and Unicode's line breaks. */
const READ_DIFFERENTLY = /(?:^|\s)&\S*:|^ *[|>]|[\u0085\u2028\u2029]/m
const NO_KEY = 'expected a key, a colon and a space'

/** By the library's message, because its codes also cover what go-yaml accepts. */
const MISTAKES: readonly { pattern: RegExp; text: string; unlessFollowedBy?: string }[] = [
  { pattern: /^Tabs are not allowed/, text: 'a tab is used for indentation' },
  { pattern: /^Plain value cannot start/, text: 'this value needs quotes' },
  { pattern: /^Nested mappings/, text: 'a second colon, or the next line is indented too far' },
  { pattern: /^(?:All \w+ items must|A block sequence may not)/, text: 'wrong indentation' },
  { pattern: /^Implicit (?:map )?keys need/, text: NO_KEY },
  { pattern: /^Missing closing "/, text: 'a quote is not closed', unlessFollowedBy: '"' },
  { pattern: /^Missing closing '/, text: 'a quote is not closed', unlessFollowedBy: "'" },
  { pattern: /^Flow sequence/, text: 'a bracket is not closed', unlessFollowedBy: ']' },
  { pattern: /^Flow map/, text: 'a brace is not closed', unlessFollowedBy: '}' },
]

function mistakeOf({ message }: YAMLError, rest: string): string | undefined {
  const mistake = MISTAKES.find(({ pattern }) => pattern.test(message))
  const closing = mistake?.unlessFollowedBy
  return closing !== undefined && rest.includes(closing) ? undefined : mistake?.text
}
