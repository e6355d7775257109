/** A real shell splits each suggested command into exactly the intended arguments. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { adviceFor } from '../../../src/api/reasons/advice.ts'
import { BLOCKER_REASONS, type BlockerReason } from '../../../src/api/reasons/reasons.ts'
import { pinoLog } from '../../../src/base/pino-log.ts'
import { shellCommand, shellQuote } from '../../../src/base/shell.ts'
import { withoutPassword } from '../../../src/base/url.ts'
import { formatError } from '../../../src/cli/errors.ts'
import { serialize } from '../../../src/cli/output.ts'
import { checkChannelURL } from '../../../src/suc/channel.ts'
import { servePage } from '../../../src/commands/view/page-server.ts'
import { breakCommand } from '../../../src/cli/terminal/wrap-command.ts'
import { writeLines, writeStyledLines } from '../../../src/cli/terminal/write-lines.ts'
import { expectPlain, hostileTexts, PASSWORD, splitBy } from '../../support/hostile-text.ts'

const texts = (seed: number, count: number) => Array.from({ length: count }, hostileTexts(seed))

test.each(['sh', 'bash'])('%s reads each quoted word as it was, also on broken lines', (shell) => {
  const words = [...texts(1, 500), '', '\n', 'a\n\n']
  const lines = words.map((word) => `x ${shellQuote(word)} y`)
  const expected = words.map((word) => ['x', word, 'y'])

  expectPlain(lines.join(' '))
  expect(splitBy(shell, lines)).toEqual(expected)
  const broken = lines.map((line) => breakCommand(line, 40).join('\n'))
  expect(splitBy(shell, broken)).toEqual(expected)
})

test('no backslash stands within single quotes, where fish would read it as an escape', () => {
  expect(shellQuote("a\\';b")).toBe("'a'\\\\\\'';b'")
})

test('a value that begins with a dash stays a value', () => {
  expect(shellCommand('drover', ['logs', '--all', 'b'], { '--plan': '-x', '-f': true })).toBe(
    'drover logs --plan=-x -f -- --all b',
  )
})

const commandsFor = (reason: BlockerReason, kind: string, names: readonly string[]): string[] => {
  const [node = '', plan = '', namespace = '', object = ''] = names
  return (['person', 'cluster'] as const).flatMap((endedBy) => {
    const blocker = { reason, endedBy, blockedBy: `${kind}/${namespace}/${object}` }
    const prefixes = { command: 'drover', kubectl: 'kubectl' }
    return adviceFor(blocker, { node, plan, namespace }, prefixes).run?.[1] ?? []
  })
}

/** As kubectl and Drover read them. Only these flags of the advice take a value. */
function operandsAndFlags(words: readonly string[]) {
  const [operands, flags]: [string[], string[]] = [[], []]
  for (const rest = [...words]; rest.length > 0; ) {
    const word = rest.shift() ?? ''
    if (word === '--') operands.push(...rest.splice(0))
    else if (/^(?:-[nlLop]|--plan)$/.test(word)) flags.push(`${word}=${rest.shift()}`)
    else (word.startsWith('-') ? flags : operands).push(word)
  }
  return { operands, flags }
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])('seed %i: the advice for every blocker', (seed) => {
  const next = hostileTexts(seed)
  const plain = ['NODE', 'PLAN', 'NAMESPACE', 'OBJECT']
  const cases = (Object.keys(BLOCKER_REASONS) as BlockerReason[]).flatMap((reason) =>
    ['PodDisruptionBudget', 'Pod', 'RolloutPolicy'].flatMap((kind) => {
      const names = plain.map(next)
      const harmless = commandsFor(reason, kind, plain)
      return commandsFor(reason, kind, names).map((line, i) => ({ line, names, like: harmless[i] }))
    }),
  )
  const intended = splitBy(
    'sh',
    cases.map(({ like = '' }) => like),
  ).map((words, index) => {
    const fill = (word: string) =>
      word.replace(/NODE|PLAN|NAMESPACE|OBJECT/g, (key) => cases[index]!.names[plain.indexOf(key)]!)
    const { operands, flags } = operandsAndFlags(words)
    return { operands: operands.map(fill), flags: flags.map(fill) }
  })
  const lines = cases.map(({ line }) => line)

  expect(cases.length).toBeGreaterThan(100)
  expectPlain(lines.join(' '))
  expect(splitBy('sh', lines).map(operandsAndFlags)).toEqual(intended)
})

test('no source file joins a value into a command by itself', () => {
  const joined = /\$\{(?:\w+\.)?(?:command|kubectl|drover)\} (?:[-\w]+ )*\$\{/
  const found = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .filter((path) => joined.test(readFileSync(`src/${path}`, 'utf8')))
  expect(found).toEqual([])
})

test.each(['json', 'yaml'] as const)(
  '%s has no control character and loses none',
  async (format) => {
    const data = texts(2, 300).map((text) => ({ text, [text]: [text] }))
    const printed = await serialize(format, data)
    expectPlain(printed)
    expect(format === 'json' ? JSON.parse(printed) : parse(printed)).toEqual(data)
  },
)

test('the data of a page has no character that reverses text', async () => {
  const server = await servePage(() => ({ json: { say: texts(4, 300) } }), 0)
  const response = await fetch(server.url)
  const { say } = (await response.json()) as { say: string[] }
  await server.close()
  expect(say).toHaveLength(300)
  expectPlain(say.join())
})

test('errors, lines and the log have no control character, forged line or password', () => {
  for (const text of texts(3, 300)) {
    const line = `${text} "https://me:${PASSWORD}@example.com"`
    let printed = formatError(new Error(line))
    const output = { isTTY: true, write: (more: string) => (printed += more) }
    writeLines(output, [line])
    writeStyledLines(output, [line])
    pinoLog({ write: output.write }).info(text, { text })
    expectPlain(printed)
    expect(printed.split('\n')).toHaveLength(5)
  }
})

test.each(['', '%', '/x', '?x', '#x', '@x', ' x', '\n', ':1', '%zz'])(
  'a password that ends with %j is in no URL and in no error about it',
  (end) => {
    for (const start of ['https://', 'HTTP://', ' https://', '//', '']) {
      const url = `${start}user:${PASSWORD}${end}@example.com/stable`
      expect(withoutPassword(url)).toBe(`${start}user:***@example.com/stable`)
      expectPlain(checkChannelURL(url) ?? '')
    }
  },
)

test('a password that begins like a port is hidden too', () => {
  expect(withoutPassword('https://user:9/Ab@example.com/v1')).toBe(
    'https://user:***@example.com/v1',
  )
})

test.each(['https://example.com:8443/stable', 'https://user@example.com/a:b', 'https://h/a@b'])(
  '%s has no password',
  (url) => expect(withoutPassword(url)).toBe(url),
)
