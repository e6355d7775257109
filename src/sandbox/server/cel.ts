import { parseDuration } from '../../kube/objects/duration.ts'
import type { Json } from '../../base/json.ts'
import { equal, isArray, isJsonObject } from './json.ts'

// The subset of CEL that the validation rules of CustomResourceDefinitions use: logic, comparison,
// addition, subtraction, `has`, `size`, `in`, fields, indexes, timestamps, durations, `matches`,
// `startsWith`, `endsWith`, `contains`, `all`, `exists`. A definition with a rule that uses more is
// rejected.

type Value = Json | Date | Span
type Scope = Readonly<Record<string, Value>>
type Node = (scope: Scope) => Value

class Span {
  readonly ns: bigint
  constructor(ns: bigint) {
    this.ns = ns
  }
}

/**
 * A rule cannot be compiled, or cannot be evaluated for a value, for example because a string is
 * not a timestamp.
 */
export class CelError extends Error {}

const token =
  /\s*(?:(\d+(?:\.\d+)?)|("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')|([A-Za-z_]\w*)|(&&|\|\||==|!=|<=|>=|[-+!<>()[\],.?:]))/y

export type Rule = (self: Json, oldSelf: Json | undefined) => boolean

const compiled = new Map<string, Rule>()

/** Compiles a rule. Throws a `CelError` when it uses unsupported syntax. */
export function compile(text: string): Rule {
  let rule = compiled.get(text)
  if (rule === undefined) compiled.set(text, (rule = new Parser(text).parse()))
  return rule
}

/** A recursive descent parser that turns each expression into a function. */
class Parser {
  private readonly rule: string
  private readonly words: readonly string[]
  private at = 0

  constructor(rule: string) {
    this.rule = rule
    this.words = tokenize(rule)
  }

  private peek(): string | undefined {
    return this.words[this.at]
  }
  private take(wanted: string): boolean {
    if (this.words[this.at] !== wanted) return false
    this.at++
    return true
  }
  private need(wanted: string): void {
    if (!this.take(wanted))
      throw new CelError(
        `expected ${wanted} but found ${this.peek() ?? 'the end'} in: ${this.rule}`,
      )
  }
  private choice(): Node {
    const test = this.either()
    if (!this.take('?')) return test
    const yes = this.choice()
    this.need(':')
    const no = this.choice()
    return (scope) => (truth(test(scope)) ? yes(scope) : no(scope))
  }
  private either(): Node {
    let left = this.both()
    while (this.take('||')) {
      const [a, b] = [left, this.both()]
      left = (scope) => logic(a, b, scope, true)
    }
    return left
  }
  private both(): Node {
    let left = this.comparison()
    while (this.take('&&')) {
      const [a, b] = [left, this.comparison()]
      left = (scope) => logic(a, b, scope, false)
    }
    return left
  }
  private comparison(): Node {
    const left = this.sum()
    const sign = this.peek()
    if (sign === undefined || !['==', '!=', '<', '<=', '>', '>=', 'in'].includes(sign)) return left
    this.at++
    const right = this.sum()
    return (scope) => compare(sign, left(scope), right(scope))
  }
  private sum(): Node {
    let left = this.unary()
    for (;;) {
      const sign = this.take('+') ? 1 : this.take('-') ? -1 : 0
      if (sign === 0) return left
      const [a, b] = [left, this.unary()]
      left = (scope) => add(a(scope), b(scope), sign)
    }
  }
  private unary(): Node {
    if (this.take('!')) {
      const inner = this.unary()
      return (scope) => !truth(inner(scope))
    }
    return this.member(this.primary())
  }
  private member(start: Node): Node {
    let object = start
    for (;;) {
      const of = object
      if (this.take('[')) {
        const index = this.choice()
        this.need(']')
        object = (scope) => field(of(scope), index(scope))
      } else if (this.take('.')) {
        const name = this.identifier()
        object = this.take('(') ? this.method(of, name) : (scope) => field(of(scope), name)
      } else return object
    }
  }
  private method(of: Node, name: string): Node {
    if (name === 'all' || name === 'exists') {
      const variable = this.identifier()
      this.need(',')
      const body = this.choice()
      this.need(')')
      return (scope) => {
        const value = of(scope)
        const items = isList(value) ? value : Object.keys(value as object)
        const matches = (item: Json): boolean => truth(body({ ...scope, [variable]: item }))
        return name === 'all' ? items.every(matches) : items.some(matches)
      }
    }
    const rest = this.parameters()
    const run = methods[name]
    if (run === undefined) throw new CelError(`undeclared reference to '${name}' in: ${this.rule}`)
    return (scope) => run(of(scope), ...rest.map((each) => each(scope)))
  }
  private parameters(end = ')'): readonly Node[] {
    const found: Node[] = []
    if (this.take(end)) return found
    do found.push(this.choice())
    while (this.take(','))
    this.need(end)
    return found
  }
  private identifier(): string {
    const word = this.peek()
    if (word === undefined || !/^[A-Za-z_]/.test(word))
      throw new CelError(`expected a name in: ${this.rule}`)
    this.at++
    return word
  }
  private primary(): Node {
    const word = this.peek()
    if (this.take('(')) {
      const inner = this.choice()
      this.need(')')
      return inner
    }
    if (this.take('[')) {
      const items = this.parameters(']')
      return (scope) => items.map((item) => item(scope) as Json)
    }
    if (word === undefined) throw new CelError(`unexpected end of rule: ${this.rule}`)
    this.at++
    if (/^\d/.test(word)) return () => Number(word)
    if (/^["']/.test(word))
      return () => JSON.parse(`"${word.slice(1, -1).replaceAll('"', '\\"')}"`) as string
    if (word === 'true' || word === 'false') return () => word === 'true'
    if (word === 'null') return () => null
    if (!/^[A-Za-z_]/.test(word)) throw new CelError(`unexpected ${word} in: ${this.rule}`)
    if (!this.take('(')) {
      return (scope) => {
        const value = scope[word]
        if (value === undefined) throw new CelError(`undeclared reference to '${word}'`)
        return value
      }
    }
    if (word === 'has') return this.presence()
    const given = this.parameters()
    const run = functions[word]
    if (run === undefined) throw new CelError(`undeclared reference to '${word}' in: ${this.rule}`)
    return (scope) => run(...given.map((each) => each(scope)))
  }
  /** `has(a.b.c)`: only the last field can be missing, those before it must exist. */
  private presence(): Node {
    let object = this.primary()
    let last: string | undefined
    while (this.take('.')) {
      const [of, before] = [object, last]
      if (before !== undefined) object = (scope) => field(of(scope), before)
      last = this.identifier()
    }
    this.need(')')
    const name = last
    if (name === undefined) throw new CelError(`has() requires a field in: ${this.rule}`)
    const of = object
    return (scope) => {
      const value = of(scope) as Json
      return isJsonObject(value) && value[name] !== undefined
    }
  }

  parse(): Rule {
    const whole = this.choice()
    if (this.at < this.words.length)
      throw new CelError(`unexpected ${this.words[this.at] ?? ''} in: ${this.rule}`)
    return (self, oldSelf) => truth(whole({ self, ...(oldSelf === undefined ? {} : { oldSelf }) }))
  }
}

function tokenize(rule: string): readonly string[] {
  const words: string[] = []
  token.lastIndex = 0
  while (token.lastIndex < rule.trimEnd().length) {
    const from = token.lastIndex
    const found = token.exec(rule)
    if (found === null) throw new CelError(`syntax error at ${rule.slice(from, from + 10)}`)
    words.push(found[1] ?? found[2] ?? found[3] ?? found[4] ?? '')
  }
  return words
}

function truth(value: Value): boolean {
  if (typeof value !== 'boolean') throw new CelError('no such overload')
  return value
}

/** One side can decide the result even when the other cannot be evaluated. */
function logic(a: Node, b: Node, scope: Scope, deciding: boolean): boolean {
  let failure: unknown
  for (const side of [a, b]) {
    try {
      if (truth(side(scope)) === deciding) return deciding
    } catch (error) {
      failure = error
    }
  }
  if (failure !== undefined) throw failure as Error
  return !deciding
}

const isList = (value: Value): value is readonly Json[] => isArray(value as Json)

function compare(sign: string, a: Value, b: Value): boolean {
  if (sign === 'in')
    return isList(b)
      ? b.some((item) => equal(item, a as Json))
      : isJsonObject(b as Json) && Object.hasOwn(b as object, String(a as string))
  if (sign === '==' || sign === '!=')
    return (
      (order(a) === undefined ? equal(a as Json, b as Json) : order(a) === order(b)) ===
      (sign === '==')
    )
  const [x, y] = [order(a), order(b)]
  if (x === undefined || typeof x !== typeof y) throw new CelError('no such overload')
  const [left, right] = [x, y as typeof x]
  if (sign === '<') return left < right
  if (sign === '<=') return left <= right
  return sign === '>' ? left > right : left >= right
}

/** The primitive to compare a value by; undefined when the value has no order. */
function order(value: Value): number | bigint | string | undefined {
  if (value instanceof Date) return value.getTime()
  if (value instanceof Span) return value.ns
  return typeof value === 'number' || typeof value === 'bigint' || typeof value === 'string'
    ? value
    : undefined
}

function add(a: Value, b: Value, sign: 1 | -1): Value {
  if (typeof a === 'number' && typeof b === 'number') return a + sign * b
  if (sign === 1 && typeof a === 'string' && typeof b === 'string') return a + b
  throw new CelError('no such overload')
}

function field(value: Value, key: Value): Value {
  const found = isList(value)
    ? value[Number(key)]
    : isJsonObject(value as Json)
      ? (value as Readonly<Record<string, Json>>)[String(key as string)]
      : undefined
  if (found === undefined) throw new CelError(`no such key: ${String(key as string)}`)
  return found
}

const functions: Readonly<Record<string, (...given: readonly Value[]) => Value>> = {
  size: (value = null) => sizeOf(value),
  timestamp(text) {
    const time = new Date(
      typeof text === 'string' && /^\d{4}-\d\d-\d\dT/.test(text) ? text : Number.NaN,
    )
    if (Number.isNaN(time.getTime()))
      throw new CelError("type conversion error from 'string' to 'google.protobuf.Timestamp'")
    return time
  },
  duration(text) {
    const read = parseDuration(String(text as string))
    if (read.is === 'Failed')
      throw new CelError("type conversion error from 'string' to 'google.protobuf.Duration'")
    return new Span(read.ns)
  },
}

const methods: Readonly<Record<string, (self: Value, ...given: readonly Value[]) => Value>> = {
  size: (self) => sizeOf(self),
  matches: (self, pattern) =>
    new RegExp(String(pattern as string), 'u').test(String(self as string)),
  startsWith: (self, part) => String(self as string).startsWith(String(part as string)),
  endsWith: (self, part) => String(self as string).endsWith(String(part as string)),
  contains: (self, part) => String(self as string).includes(String(part as string)),
}

function sizeOf(value: Value): number {
  // CEL counts code points.
  if (typeof value === 'string') return Array.from(value).length
  if (isList(value)) return value.length
  return Object.keys(value as object).length
}
