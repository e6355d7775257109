/** Gives the real parser the examples of `--help`, and the commands in the source's messages. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { type CallExpression, type Expression, parseSync } from '@swc/core'
import { dispatch } from '../../../src/cli/dispatch.ts'
import { helpText } from '../../../src/cli/help.ts'
import { COMMANDS } from '../../support/cli/commands.ts'

/** Stands for what is known only at run time. */
const VALUE = 'VALUE'

async function errorsOf(lines: readonly string[]): Promise<string[]> {
  const load = async () => ({ run: async () => 0 })
  const all = Object.fromEntries(
    [...COMMANDS].map(([name, command]) => [name, { ...command, load }]),
  )
  const errors: string[] = []
  for (const line of lines)
    await dispatch(
      line.trim().split(/ +/),
      {
        groups: { all },
        byDefault: 'help',
        out: () => undefined,
        err: (text) => void errors.push(`${line}: ${text}`),
      },
      new AbortController().signal,
    )
  return errors
}

/** The text that an expression yields. Variables named `command` or `drover` hold the program. */
function textOf(node: Expression): string {
  if (node.type === 'StringLiteral') return node.value
  if (node.type === 'Identifier') return /^(command|drover)$/.test(node.value) ? 'drover' : VALUE
  if (node.type === 'MemberExpression' && node.property.type === 'Identifier')
    return textOf(node.property)
  if (node.type === 'BinaryExpression' && node.operator === '??') return textOf(node.left)
  if (node.type === 'ArrayExpression')
    return node.elements.map((element) => element && textOf(element.expression)).join(' ')
  if (node.type !== 'TemplateLiteral') return VALUE
  const values = node.expressions.map(textOf)
  return node.quasis.map(({ cooked }, index) => `${cooked}${values[index] ?? ''}`).join('')
}

/** Reads `shellCommand(program, operands, flags)` and the advice's `drover(operands, flags)`. */
function builtBy({ callee, arguments: given }: CallExpression): string[] {
  if (callee.type !== 'Identifier') return []
  const values = given.map(({ expression }) => expression)
  const [program, operands, flags] = callee.value === 'shellCommand' ? values : [callee, ...values]
  if (!program || textOf(program) !== 'drover' || operands?.type !== 'ArrayExpression') return []
  if (callee.value === 'command' || operands.elements.length === 0) return []
  // Both a switch and a flag with a value accept `=true`.
  const options = (flags?.type === 'ObjectExpression' ? flags.properties : []).flatMap((flag) =>
    flag.type === 'KeyValueProperty' && flag.key.type === 'StringLiteral'
      ? `${flag.key.value}=true`
      : [],
  )
  const words = textOf(operands).replaceAll(/\{\w+\}/g, VALUE)
  // `check` chooses between these two.
  const choices = words === VALUE ? ['check', 'upgrade'] : [words]
  return choices.map((choice) => [choice, ...options].join(' '))
}

/** A command begins a text or a line, or follows a quote, a colon or "run". */
const WRITTEN = /(?:^ *|["`(]|: |[Rr]un )(?:kubectl )?drover ([a-z](?:[\w =/+-]|\.(?=\w))*)/gm

function commandsIn(tree: unknown): string[] {
  if (typeof tree !== 'object' || tree === null) return []
  const node = tree as Expression
  const inner = Object.values(tree).flatMap(commandsIn)
  if (node.type === 'CallExpression') return [...builtBy(node), ...inner]
  if (node.type !== 'StringLiteral' && node.type !== 'TemplateLiteral') return inner
  return [...[...textOf(node).matchAll(WRITTEN)].map(([, line = '']) => line), ...inner]
}

const commandsOf = (source: string): string[] =>
  commandsIn(parseSync(source, { syntax: 'typescript' }))

test('every command in a message is valid', async () => {
  const lines = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.includes('node_modules'))
    .map((path) => readFileSync(`src/${path}`, 'utf8'))
    .filter((source) => /drover[ (]|command\}|shellCommand/.test(source))
    .flatMap(commandsOf)

  expect(lines.length).toBeGreaterThan(100)
  expect(await errorsOf(lines)).toEqual([])
}, 60_000)

test.each([
  `const hint = 'Run "drover retry --force"'`,
  'const hint = `Run: ${session.command} undo`',
  "shellCommand(command, ['upgrade', version])",
  "drover(['logs', '{node}'], { '--unit': unit })",
])('the mistake in %s is found', async (source) => {
  expect(await errorsOf(commandsOf(source))).toHaveLength(1)
})

test.each(['install', 'check', 'upgrade', 'rollback', 'restart', 'status', 'logs', 'retry'])(
  'the help of %s begins with examples',
  (name) => {
    expect(helpText(COMMANDS.get(name)!)).toMatch(new RegExp(`^Examples:\n  \\$ drover ${name} `))
  },
)

test('every example is valid', async () => {
  const examples = [...COMMANDS.values()].flatMap((command) => command.examples ?? [])

  expect(await errorsOf(examples.map(([line]) => line))).toEqual([])
})
