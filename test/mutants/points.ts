/**
 * Finds places where a mutant can be made, and adds a switch for each chosen one, so that one
 * bundle holds them all.
 */
import { parse } from '@swc/core'
import { SWITCHES } from './switch.ts'

/** Identifies a mutant, wherever in the file its function moves. */
export interface Identity {
  readonly file: string
  /** `function: kind: expression`, followed by ` (2)` for the second of that name, and so on. */
  readonly name: string
}

export interface Point extends Identity {
  /** The number of its switch, valid in one bundle only. */
  readonly id: number
  readonly line: number
}

interface Span {
  readonly start: number
  readonly end: number
}
type Tree = Readonly<Record<string, unknown>> & { readonly type: string; readonly span: Span }
type Around = readonly [before: string, after: string]

interface Scope {
  /** The name of the declaration at the top level of the file. */
  readonly owner: string | undefined
  readonly isInFunction: boolean
}

/** The same condition with its bound moved by one. */
const MOVED: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' }
const EQUALITIES = new Set(['===', '!=='])
const LOOPS = new Set(['ForStatement', 'ForOfStatement', 'WhileStatement', 'DoWhileStatement'])
const FUNCTIONS = new Set([
  'ArrowFunctionExpression',
  'FunctionDeclaration',
  'FunctionExpression',
  'MethodProperty',
  'GetterProperty',
])

/** Returns the source with a switch at each chosen place. `first`: the id of the first mutant. */
export async function addSwitches(
  file: string,
  source: string,
  first: number,
  isChosen: (mutant: Identity) => boolean,
): Promise<{ source: string; points: readonly Point[] }> {
  // The parser counts bytes, on from the last file that it read. The semicolon tells where this one
  // begins.
  const { body } = await parse(`;${source}`, { syntax: 'typescript', target: 'es2022' })
  const zero = (body[0] as unknown as Tree).span.end
  const bytes = Buffer.from(source)
  const points: Point[] = []
  const occurrences = new Map<string, number>()
  const added: { readonly at: number; readonly text: string; readonly order: number }[] = []
  const textOf = ({ start, end }: Span): string => bytes.toString('utf8', start - zero, end - zero)

  function wrap({ span }: Tree, [before, after]: Around): void {
    const order = added.length + 1
    added.push(
      { at: span.start - zero, text: before, order },
      { at: span.end - zero, text: after, order: -order },
    )
  }

  function point(node: Tree, scope: Scope, kind: string, around: (id: number) => Around): void {
    const text = `${scope.owner ?? 'module'}: ${kind}: ${withoutLayout(textOf(node.span))}`
    const occurrence = (occurrences.get(text) ?? 0) + 1
    occurrences.set(text, occurrence)
    const name = occurrence === 1 ? text : `${text} (${occurrence})`
    if (!isChosen({ file, name })) return
    const id = first + points.length
    const line = bytes.toString('utf8', 0, node.span.start - zero).split('\n').length
    points.push({ id, file, name, line })
    wrap(node, around(id))
  }
  const always = (node: Tree, scope: Scope): void =>
    point(node, scope, 'always true', (id) => [`${SWITCHES}.force(${id}, true, `, ')'])
  const never = (node: Tree, scope: Scope): void =>
    point(node, scope, 'never true', (id) => [`${SWITCHES}.force(${id}, false, `, ')'])

  /** Returns the node's children that are conditions. */
  function mutate(node: Tree, scope: Scope, isCondition: boolean): readonly Tree[] {
    const part = (name: string): Tree => node[name] as Tree
    if (node.type === 'BinaryExpression') return mutateOperator(node, scope, isCondition)
    if (node.type === 'IfStatement' || node.type === 'ConditionalExpression') {
      always(part('test'), scope)
      never(part('test'), scope)
      return [part('test')]
    }
    if (node.type === 'ExpressionStatement' && /^(Call|Assignment)/.test(part('expression').type))
      point(part('expression'), scope, 'left out', (id) => [`${isOn(id)} || (`, ')'])
    return []
  }

  function mutateOperator(node: Tree, scope: Scope, isCondition: boolean): readonly Tree[] {
    const operator = String(node['operator'])
    const [left, right] = [node['left'] as Tree, node['right'] as Tree]
    if (operator === '&&' || operator === '||') {
      const sides = isCondition ? [left, right] : [left]
      for (const side of sides) (operator === '&&' ? always : never)(side, scope)
      return sides
    }
    if (operator in MOVED) {
      const moved = `(${textOf(left.span)}) ${MOVED[operator]} (${textOf(right.span)})`
      point(node, scope, 'bound moved', (id) => [`(${isOn(id)} ? ${moved} : (`, '))'])
    } else if (EQUALITIES.has(operator) && !isCondition)
      point(node, scope, 'negated', (id) => [`(${isOn(id)} !== (`, '))'])
    return []
  }

  function visit(value: unknown, scope: Scope, isCondition = false): void {
    if (Array.isArray(value)) for (const each of value) visit(each, scope)
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return
    const node = value as Tree
    if (LOOPS.has(node.type)) wrap(node['body'] as Tree, [`{ ${SWITCHES}.step(); `, ' }'])
    const conditions = scope.isInFunction ? mutate(node, scope, isCondition) : []
    const inner: Scope = {
      owner: scope.owner ?? declaredName(node),
      isInFunction: scope.isInFunction || FUNCTIONS.has(node.type),
    }
    for (const [name, child] of Object.entries(node))
      if (name !== 'span') visit(child, inner, conditions.includes(child as Tree))
  }
  visit(body, { owner: undefined, isInFunction: false })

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

const isOn = (id: number): string => `${SWITCHES}.isOn(${id})`

const declaredName = (node: Tree): string | undefined =>
  ((node['identifier'] ?? node['id']) as { value?: string } | undefined)?.value

/** Removes comment lines, and what the formatter adds when it breaks a line. */
const withoutLayout = (code: string): string =>
  code
    .replace(/^\s*\/\/.*$/gm, '')
    .replace(/\s+/g, ' ')
    .replace(/,(?= [)\]}])/g, '')
    .replace(/(?<=[([]) | (?=[)\]]|\??\.\w)/g, '')
