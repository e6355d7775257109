/**
 * Finds places where a mutant can be made, and adds a switch for each, so that one bundle holds all
 * mutants.
 */
import { parse } from '@swc/core'
import { SWITCH } from './switch.ts'

/** A place in the code, and what its mutant does there. */
export interface Point {
  readonly id: number
  readonly file: string
  readonly line: number
  /** What is changed, with the code in question. */
  readonly what: string
}

interface Span {
  readonly start: number
  readonly end: number
}
type Tree = Readonly<Record<string, unknown>> & { readonly type: string; readonly span: Span }

/** The same condition with its bound moved by one. */
const MOVED: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' }
const TURNED: Readonly<Record<string, string>> = { '===': '!==', '!==': '===' }
const FUNCTIONS = new Set([
  'ArrowFunctionExpression',
  'FunctionDeclaration',
  'FunctionExpression',
  'MethodProperty',
  'GetterProperty',
])
const MAX_WHAT = 90

/** Returns the source with a switch at each place. `first`: the id of the first mutant. */
export async function addSwitches(
  file: string,
  source: string,
  first: number,
): Promise<{ source: string; points: readonly Point[] }> {
  // The parser counts bytes, on from the last file that it read. The semicolon tells where this one
  // begins.
  const { body } = await parse(`;${source}`, { syntax: 'typescript', target: 'es2022' })
  const zero = (body[0] as unknown as Tree).span.end
  const bytes = Buffer.from(source)
  const points: Point[] = []
  const added: { readonly at: number; readonly text: string; readonly order: number }[] = []
  const textOf = ({ start, end }: Span): string => bytes.toString('utf8', start - zero, end - zero)

  function point(
    { span }: Tree,
    what: string,
    around: (on: string) => readonly [before: string, after: string],
  ): void {
    const id = first + points.length
    const code = textOf(span).replace(/\s+/g, ' ')
    const line = bytes.toString('utf8', 0, span.start - zero).split('\n').length
    points.push({
      id,
      file,
      line,
      what: `${what}: ${code.length > MAX_WHAT ? `${code.slice(0, MAX_WHAT)}…` : code}`,
    })
    const [before, after] = around(`${SWITCH}(${id})`)
    added.push(
      { at: span.start - zero, text: before, order: points.length },
      { at: span.end - zero, text: after, order: -points.length },
    )
  }
  const always = (node: Tree): void => point(node, 'always true', (on) => [`(${on} || (`, '))'])
  const never = (node: Tree): void => point(node, 'never true', (on) => [`(!${on} && (`, '))'])

  /** `test`: the node is a condition, whose value only matters as true or false. */
  function visit(value: unknown, inside: boolean, test = false): void {
    if (Array.isArray(value)) for (const each of value) visit(each, inside)
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return
    const node = value as Tree
    const part = (name: string): Tree => node[name] as Tree
    const within = inside || FUNCTIONS.has(node.type)
    const conditions: Tree[] = []
    if (inside && (node.type === 'IfStatement' || node.type === 'ConditionalExpression')) {
      always(part('test'))
      never(part('test'))
      conditions.push(part('test'))
    } else if (
      inside &&
      node.type === 'ExpressionStatement' &&
      /^(Call|Assignment)/.test(part('expression').type)
    )
      point(part('expression'), 'left out', (on) => [`${on} || (`, ')'])
    else if (inside && node.type === 'BinaryExpression') {
      const operator = String(node['operator'])
      const [left, right] = [part('left'), part('right')]
      if (operator === '&&' || operator === '||') {
        for (const side of test ? [left, right] : [left]) (operator === '&&' ? always : never)(side)
        conditions.push(left, ...(test ? [right] : []))
      } else if (operator in MOVED) {
        const moved = `(${textOf(left.span)}) ${MOVED[operator]} (${textOf(right.span)})`
        point(node, 'bound moved', (on) => [`(${on} ? ${moved} : (`, '))'])
      } else if (operator in TURNED && !test)
        point(node, 'turned round', (on) => [`(${on} !== (`, '))'])
    }
    for (const [name, child] of Object.entries(node))
      if (name !== 'span') visit(child, within, conditions.includes(child as Tree))
  }
  visit(body, false)

  // Of several at the same place, the outer ones open first and close last.
  const inOrder = added.toSorted((a, b) => a.at - b.at || a.order - b.order)
  let at = 0
  let result = ''
  for (const { at: place, text } of inOrder) {
    result += bytes.toString('utf8', at, place) + text
    at = place
  }
  return { source: result + bytes.toString('utf8', at), points }
}
