import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { fc } from '../../../support/fast-check.ts'
import { breakCommand } from '../../../../src/cli/terminal/wrap-command.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import { columns, wrap } from '../../../../src/cli/terminal/format.ts'
import type { View } from '../../../../src/inspect/view/view.ts'
import { example, states } from '../../../support/view/states.ts'

const PAGE = 'test/unit/inspect/view/terminal.txt'
const ESCAPE = '\u001b'
const look = { width: 80, color: false, timeZone: 'Europe/Berlin' }
const ESCAPES = new RegExp(`${ESCAPE}\\[\\d+m`, 'g')

/** `UPDATE_DOCS=1 npm test -- test/unit/inspect/view` writes the page. */
test('each state looks as in terminal.txt', () => {
  const drawn = Object.entries({ ...states, example }).map(
    ([name, view]) => `=== ${name}\n${drawStatus(view, look).join('\n')}\n`,
  )
  expect(drawn).toHaveLength(7)
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(PAGE, drawn.join('\n'))
  else expect(drawn.join('\n')).toBe(readFileSync(PAGE, 'utf8'))
})

test('a short rollout is given in seconds', () => {
  const done = states['done']!
  const end = { at: done.now, minutes: 0, seconds: 20 }
  expect(drawStatus({ ...done, end }, look).join('\n')).toMatch(/done at .*, after 20 s/)
})

test('colours repeat what signs and words say', () => {
  const lines = drawStatus(example, { ...look, color: true })
  expect(lines.map((line) => line.replaceAll(ESCAPES, ''))).toEqual(drawStatus(example, look))
  expect(lines.find((line) => line.includes('Needs manual'))).toContain(
    `${ESCAPE}[33m! Needs manual action, 9 min so far${ESCAPE}[0m`,
  )
})

test('without UTF-8, all signs are ASCII', () => {
  const [heading, ...lines] = drawStatus(states.failed, { ...look, unicode: false })
  expect(heading).toMatch(/^prod-eu1 {2}v1\.33\.3 > v1\.33\.4 /)
  expect(lines).toContainEqual(
    expect.stringMatching(/^x server-\d +v1\.33\.3 +=+x+\|\.+ +Failed, 5 min$/),
  )
  expect(lines.join('')).toMatch(/^[ -~]*$/)
})

test('long names lose what they have in common, then their middle', () => {
  const named = (rename: (name: string) => string): string[] => {
    const nodes = example.nodes!.map((node) => ({ ...node, name: rename(node.name) }))
    return drawStatus({ ...example, nodes }, look).slice(2, 4)
  }
  expect(named((name) => `${name}.eu-central-1.compute.internal`)).toEqual(
    drawStatus(example, look).slice(2, 4),
  )
  expect(named((name) => `${'a'.repeat(200)}-${name}`).map((line) => line.slice(0, 28))).toEqual([
    '✓ aaaaaaaaaaaa…aa-server-3  ',
    '✓ aaaaaaaaaaaa…aa-server-2  ',
  ])
})

test('nobody knows yet when it ends, and nothing is known about the past', () => {
  const { end: _, ...view } = example
  const nodes = view.nodes!.map(({ expected: _expected, since: _since, ...node }) => ({
    ...node,
    steps: [],
  }))
  const lines = drawStatus({ ...view, nodes }, look)
  expect(lines).toContain('! Needs manual action, 9 min so far')
  expect(lines.find((line) => line.includes('agent-5  '))).toMatch(/^> agent-5 +│ +Upgrading$/)
  const nodeCounts = { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0 }
  const empty = drawStatus(
    { ...view, say: [{ text: 'No Plan selects a node' }], nodeCounts, plans: [], nodes: [] },
    look,
  )
  expect(empty.slice(2).join('\n')).toBe('· Nothing to do\n  No Plan selects a node')
})

test.each([
  ['2026-12-17T01:57:40Z', 'under 1 min left'],
  ['2026-12-17T02:27:00Z', 'about 30 min left'],
  ['2026-12-17T09:00:00Z', 'Ends at about 10:00'],
])('an end at %s is shown as "%s"', (at, words) => {
  const lines = drawStatus({ ...example, say: [{ text: 'On its way' }], end: { at } }, look)
  expect(lines.filter((line) => /left|Ends/.test(line))).toEqual([expect.stringContaining(words)])
})

describe('whatever is in the cluster', () => {
  const text = fc.oneof(
    fc.string({ maxLength: 300, size: 'max' }),
    fc.string({ unit: 'binary', maxLength: 300, size: 'max' }),
    fc.constantFrom(
      '\u001b[2J\u001b[H',
      'a\nb',
      '\u202egnp.exe',
      '漢字'.repeat(150),
      '2026-99-99T99:99:99Z',
      'x'.repeat(5000),
    ),
  )
  const name = fc.oneof(fc.stringMatching(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/), text)
  const time = fc
    .date({ min: new Date('2026-12-01'), max: new Date('2027-02-01'), noInvalidDate: true })
    .map((date) => date.toISOString())
  const count = fc.integer({ min: 0, max: 1000 })
  const some = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined })
  const notice = fc.record({
    endedBy: some(fc.constantFrom('time', 'cluster', 'person')),
    failed: some(fc.constant(true)),
    node: some(name),
    since: some(time),
    retryAt: some(time),
    text,
    more: some(text),
    log: some(text),
    run: fc.array(fc.tuple(text, text), { maxLength: 2 }),
  })
  const node = fc.record({
    name,
    plan: fc.constantFrom('a', 'b'),
    wave: some(fc.constantFrom('canary', 'half')),
    phase: fc.constantFrom('Pending', 'Draining', 'Upgrading', 'Done', 'Failed'),
    since: some(time),
    steps: fc.array(
      fc.tuple(fc.constantFrom('Draining', 'DrainBlocked', 'Upgrading', 'Failed', 'Done'), time),
      { maxLength: 5 },
    ),
    expected: some(fc.tuple(time, time)),
  })
  const group = fc
    .record({
      name,
      phases: fc.string({
        unit: fc.constantFrom('D', 'W', 'H', 'F', 'P'),
        minLength: 1,
        maxLength: 1000,
        size: 'max',
      }),
    })
    .map(({ phases, ...more }) => ({ ...more, phases, nodes: phases.split('') }))
  const nodeCounts = fc.record({
    selected: count,
    done: count,
    inFlight: count,
    failed: count,
    held: count,
  })
  const plan = fc.record({
    name: fc.oneof(fc.constantFrom('a', 'b'), name),
    concurrency: count,
    nodeCounts,
    waves: some(fc.constant(['canary', 'half'])),
  })
  const view = fc.record({
    now: time,
    cluster: some(name),
    from: some(text),
    to: some(text),
    say: fc.array(notice, { minLength: 1, maxLength: 6 }),
    end: fc.oneof(
      fc.record({ minutes: count, after: text }),
      fc.record({ at: time }),
      fc.constant(undefined),
    ),
    nodeCounts,
    plans: fc.array(plan, { maxLength: 10 }),
    nodes: fc.array(node, { maxLength: 40 }),
    groups: some(fc.array(group, { minLength: 1, maxLength: 20 })),
  }) as fc.Arbitrary<unknown> as fc.Arbitrary<View>

  test('no line is wider than the terminal, and nothing moves the cursor', () => {
    const looks = fc.record({
      width: fc.integer({ min: 40, max: 200 }),
      color: fc.boolean(),
      unicode: fc.boolean(),
    })
    fc.assert(
      fc.property(view, looks, (drawn, random) => {
        const lines = drawStatus(drawn, random).map((line) =>
          random.color ? line.replaceAll(ESCAPES, '') : line,
        )
        expect(lines.filter((line) => columns(line) > random.width)).toEqual([])
        expect(
          lines.filter((line) => (random.unicode ? /[\p{C}\p{Zl}\p{Zp}]/u : /[^ -~]/).test(line)),
        ).toEqual([])
      }),
    )
  })

  test('wide characters take two columns', () => {
    expect(['abc', '漢字', '한글', '🚀', '…│✓'].map(columns)).toEqual([3, 4, 4, 2, 3])
  })
})

describe('a command that is broken into lines', () => {
  test('stays what it was for a shell', () => {
    const word = fc.string({
      unit: fc.constantFrom(...Array.from('abcxyz0189-./:=,  $"\'\\`!#*(){}é漢')),
      minLength: 1,
      maxLength: 300,
      size: 'max',
    })
    const quoted = fc.tuple(word, fc.boolean()).map(([raw, single]) => ({
      raw,
      quoted: single
        ? `'${raw.replaceAll("'", String.raw`'\''`)}'`
        : `"${raw.replace(/["\\$`]/g, String.raw`\$&`)}"`,
    }))
    fc.assert(
      fc.property(
        fc.array(quoted, { minLength: 1, maxLength: 8 }),
        fc.integer({ min: 40, max: 200 }),
        (words, width) => {
          const lines = breakCommand(
            `printf %s\\\\n ${words.map((one) => one.quoted).join(' ')}`,
            width,
          )
          expect(lines.filter((line) => columns(line) > width)).toEqual([])
          const printed = execFileSync('sh', { input: `${lines.join('\n')}\n`, encoding: 'utf8' })
          expect(printed).toBe(words.map(({ raw }) => `${raw}\n`).join(''))
        },
      ),
      // A smaller example would take thousands of shells.
      { endOnFailure: true },
    )
  })

  test('is broken between words, and a long word at the very left', () => {
    expect(
      breakCommand(`kubectl annotate node ${'a'.repeat(60)} drover.io/hold="$(date +%s)"`, 50),
    ).toEqual([
      '    kubectl annotate node \\',
      `    ${'a'.repeat(44)}\\`,
      `${'a'.repeat(16)} drover.io/hold="$(date +%s)"`,
    ])
  })
})

test('of a long log, the error is shown, and no word is cut', () => {
  const error = `time="2026-01-01T00:00:00Z" level=fatal msg="${'preparing server: '.repeat(30)}permission denied"`
  const log = [error, ...Array.from({ length: 19 }, (_, index) => `+ step ${index}`)].join('\n')
  const text = drawStatus({ ...example, say: [{ ...states.failed.say[0], log }] }, look).join('\n')
  const shown = /preparing server.*denied/s.exec(text)?.[0].split(/\s+/)
  expect(new Set(shown)).toEqual(new Set(['preparing', 'server:', '…', 'permission', 'denied']))
})

test('a text that is too long ends between two words', () => {
  expect(wrap('one two three four five six', 12, 2)).toEqual(['one two', 'three four …'])
})

test('a screen with two nodes is not shortened if it just fits', () => {
  const view = { ...states.failed, nodes: states.failed.nodes!.slice(0, 2) }
  const whole = drawStatus(view, look)
  expect(drawStatus(view, { ...look, height: whole.length })).toEqual(whole)
})
