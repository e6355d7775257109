/**
 * Builds the value of one document as kubectl does, with go-yaml v2 (decode.go) and
 * sigs.k8s.io/yaml, and remembers the line of every field.
 */
import { EVENT_ID, type Event, getScalarValue, SCALAR_STYLE, type ScalarEvent } from 'js-yaml'
import type { FieldPath } from '../api/schema/fault.ts'
import { isObject, type Json } from '../base/json.ts'
import { MAX_DEPTH, MAX_INPUT_TEXT, quote } from './manifest.ts'
import { type Chunk, lineCounter } from './split-documents.ts'
import { keyText, resolvePlain, resolveTagged, type Scalar } from './yaml-scalars.ts'
import { DocumentError, parseSyntax, type YamlContext } from './yaml-syntax.ts'

export interface Document {
  readonly value: Json
  /** The line of a field, or of its closest parent that is in the document. */
  readonly lineOf: (path: FieldPath) => number
}

interface Node {
  readonly value: Json
  /** The text of a scalar. */
  readonly source?: string
  readonly line: number
  /** Roughly the characters of the value, with aliases expanded. */
  readonly size: number
  readonly depth: number
}

/** @throws DocumentError */
export function parseDocument(chunk: Chunk, context: YamlContext): Document {
  const lines: Lines = new Map()
  const { value, line } = new Builder(chunk, context, lines).document()
  return { value, lineOf: (path) => lineIn(lines, value, path) ?? line }
}

/**
 * The lines of the items of each list, and of the keys of each mapping. To save memory, those that
 * end on the line of their key are left out.
 */
type Lines = Map<Json, readonly number[] | Readonly<Record<string, number>>>

function lineIn(lines: Lines, value: Json, [step, ...rest]: FieldPath): number | undefined {
  const own = lines.get(value) as Readonly<Record<string, number>> | undefined
  if (step === undefined || own === undefined || !Object.hasOwn(own, step)) return undefined
  return lineIn(lines, (value as Record<string, Json>)[step] ?? null, rest) ?? own[step]
}

/** Plain assignment would take the key `__proto__` for the prototype. */
function set<T>(target: Record<string, T>, key: string, value: T): void {
  if (key !== '__proto__') target[key] = value
  else
    Object.defineProperty(target, key, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    })
}

class Builder {
  private readonly text: string
  private readonly events: readonly Event[]
  private readonly lineAt: (offset: number) => number
  private readonly context: YamlContext
  private readonly lines: Lines
  /** Undefined while the anchor's own value is being built. */
  private readonly anchors = new Map<string, Node | undefined>()
  /** The first event starts the document. */
  private index = 1
  private line: number

  constructor(chunk: Chunk, context: YamlContext, lines: Lines) {
    const { text, events } = parseSyntax(chunk, context)
    this.text = text
    this.events = events
    this.lineAt = lineCounter(text, chunk.line)
    this.line = chunk.line
    this.context = context
    this.lines = lines
  }

  document(): Node {
    if (this.events.length === 0) return { value: null, line: this.line, size: 0, depth: 0 }
    return this.node()
  }

  private fail(message: string): never {
    throw new DocumentError(this.line, message)
  }

  /** An empty scalar has no offset, and stays on the line of its key. */
  private moveTo(offset: number): number {
    if (offset >= 0) this.line = this.lineAt(offset)
    return this.line
  }

  private atEnd(): boolean {
    const ends = this.events[this.index]?.type === EVENT_ID.POP
    if (ends) this.index++
    return ends
  }

  private node(): Node {
    const event = this.events[this.index++]
    if (event === undefined || !('anchorStart' in event)) this.fail('a value is missing')
    const anchor = event.anchorStart < 0 ? '' : this.text.slice(event.anchorStart, event.anchorEnd)
    if (event.type === EVENT_ID.ALIAS) return this.alias(anchor, this.moveTo(event.anchorStart))
    if (anchor !== '') this.anchors.set(anchor, undefined)
    let node: Node
    if (event.type === EVENT_ID.SCALAR) node = this.scalar(event)
    else if (event.type === EVENT_ID.SEQUENCE) node = this.list(event.start)
    else node = this.mapping(event.start)
    if (node.depth > MAX_DEPTH) this.fail(`values are nested more than ${MAX_DEPTH} levels deep`)
    // An anchor of the same name inside this value comes later in the text, so it wins.
    if (anchor !== '' && this.anchors.get(anchor) === undefined) this.anchors.set(anchor, node)
    return node
  }

  private alias(name: string, line: number): Node {
    const node = this.anchors.get(name)
    if (node === undefined)
      this.fail(
        this.anchors.has(name)
          ? 'an alias refers to the value that contains it'
          : 'an alias has no anchor earlier in the same document. ' +
              'If the value starts with "*", put it in quotes',
      )
    this.context.budget.aliases -= node.size
    if (this.context.budget.aliases < 0) this.fail(`aliases expand to more than ${MAX_INPUT_TEXT}`)
    return { ...node, line }
  }

  private tagOf({ tagStart, tagEnd }: ScalarEvent): string {
    if (tagStart < 0) return ''
    return this.text.slice(tagStart, tagEnd).replace(/^!<tag:yaml\.org,2002:(.*)>$/, '!!$1')
  }

  private scalar(event: ScalarEvent): Node {
    const line = this.moveTo(event.valueStart)
    const source = getScalarValue(this.text, event)
    const tag = this.tagOf(event)
    let value: Scalar | undefined = source
    if (tag !== '') value = resolveTagged(tag, source)
    else if (event.style === SCALAR_STYLE.PLAIN) value = resolvePlain(source)
    if (value === undefined) this.fail(`the value is not a valid ${tag}`)
    if (/^!(?!!)/.test(tag))
      this.context.warn(
        line,
        'the word after "!" is a YAML tag, and is dropped. To keep it, put the value in quotes',
      )
    return { value, source, line, size: source.length + 1, depth: 0 }
  }

  /** A key may be infinite, because it becomes a string. */
  private value(): Node {
    const node = this.node()
    if (typeof node.value === 'number' && !Number.isFinite(node.value))
      this.fail('.inf and .nan cannot be converted to JSON. If the value is text, put it in quotes')
    return node
  }

  private list(start: number): Node {
    const [parentLine, line] = [this.line, this.moveTo(start)]
    const value: Json[] = []
    const lines: number[] = []
    let [size, depth] = [1, 0]
    while (!this.atEnd()) {
      const item = this.value()
      value.push(item.value)
      lines.push(item.line)
      size += item.size
      depth = Math.max(depth, item.depth)
    }
    if (this.line > parentLine) this.lines.set(value, lines)
    return { value, line, size, depth: depth + 1 }
  }

  private mapping(start: number): Node {
    const [parentLine, line] = [this.line, this.moveTo(start)]
    const value: Record<string, Json> = {}
    const lines: Record<string, number> = {}
    /** The keys whose value comes from `<<`, which a later key is meant to override. */
    let merged: Set<string> | undefined
    let [size, depth] = [1, 0]
    const isWritten = (key: string): boolean => Object.hasOwn(value, key) && !merged?.has(key)
    while (!this.atEnd()) {
      const first = this.events[this.index]
      const key = this.node()
      const isAlias = this.events[this.index]?.type === EVENT_ID.ALIAS
      const field = this.value()
      size += key.size + field.size
      depth = Math.max(depth, field.depth)
      if (key.value === '<<' && first?.type === EVENT_ID.SCALAR && this.canMerge(first)) {
        merged ??= new Set()
        // Unlike in the YAML specification, merged keys override the keys above them.
        for (const source of this.mergeSources(field.value, isAlias))
          for (const [name, inherited] of Object.entries(source)) {
            if (isWritten(name))
              this.context.warn(
                key.line,
                `"<<" overrides the key ${quote(name)} on line ${lines[name]}. ` +
                  'To keep that value, move "<<" above it',
              )
            merged.add(name)
            set(value, name, inherited ?? null)
            set(lines, name, lineIn(this.lines, source, [name]) ?? key.line)
          }
        continue
      }
      const name = this.nameOf(key)
      if (isWritten(name))
        this.context.warn(
          key.line,
          `duplicate key ${quote(name)}: the value on line ${lines[name]} is ignored, ` +
            'as in kubectl. Remove one, or add "---" if a new object starts here',
        )
      merged?.delete(name)
      set(value, name, field.value)
      set(lines, name, key.line)
    }
    if (this.line > parentLine) this.lines.set(value, lines)
    return { value, line, size, depth: depth + 1 }
  }

  private canMerge(key: ScalarEvent): boolean {
    const tag = this.tagOf(key)
    return tag === '' ? key.style === SCALAR_STYLE.PLAIN : tag === '!!merge' || tag === '!'
  }

  /** In the order in which they are applied: the first of a list wins. */
  private mergeSources(value: Json, isAlias: boolean) {
    const sources: readonly Json[] = Array.isArray(value) && !isAlias ? value : [value]
    if (!sources.every(isObject)) this.fail('"<<" needs a mapping or a list of mappings')
    return sources.toReversed()
  }

  private nameOf({ value, source, line }: Node): string {
    if (typeof value !== 'object') return keyText(value, source ?? '')
    throw new DocumentError(
      line,
      value === null
        ? 'a key cannot be null. Put it in quotes'
        : 'a key cannot be a list or a mapping. If this is a template with {{ }}, render it first',
    )
  }
}
