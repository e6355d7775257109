import { describe, expect, test } from '@jest/globals'
import { openScreen } from '../../../../src/inspect/view/screen.ts'
import { example as blocked, states } from '../../../support/view/states.ts'

const { done } = states

const ESCAPE = '\u001b['

function recorder(terminal: { isTTY?: boolean; columns?: number; rows?: number }) {
  const written: string[] = []
  return { ...terminal, written, write: (text: string) => written.push(text) }
}

/**
 * What stands on the terminal, and in which line the cursor is. It knows only the sequences that
 * move the cursor or erase.
 */
function screenAfter(
  written: readonly string[],
  before: readonly string[] = [],
): { readonly lines: string[]; readonly cursor: number } {
  const lines = [...before]
  let cursor = lines.length
  for (const [, up, clears, text = '\n'] of written
    .join('')
    .matchAll(/\p{Cc}\[(\d+)A|\p{Cc}\[([HJK])|([^\p{Cc}]+|\n)/gu)) {
    if (up !== undefined) cursor -= Number(up)
    else if (clears === 'H') cursor = 0
    else if (clears === 'J') lines.splice(cursor)
    else if (clears === 'K') lines[cursor] = ''
    else if (text === '\n') cursor++
    else lines[cursor] += text
  }
  return { lines, cursor }
}

describe('on a terminal', () => {
  const env = { NO_COLOR: '1' }

  test('each frame takes the place of the last, and what stands above it stays', () => {
    const output = recorder({ isTTY: true, columns: 80, rows: 50 })
    const show = openScreen(output, env)
    show(blocked, ['Somebody did something'])
    show(done)
    expect(output.written).toHaveLength(2)
    const { lines, cursor } = screenAfter(output.written, ['$ drover status --watch'])
    expect(lines.slice(0, 2)).toEqual([
      '$ drover status --watch',
      expect.stringMatching(/^prod-eu1 .* 8 of 8 nodes done/),
    ])
    expect(lines.join('\n')).not.toMatch(/Somebody|cannot be drained/)
    expect(cursor).toBe(lines.length)
  })

  test('a frame is never taller than the terminal, and keeps the sentence and all that is at work', () => {
    const output = recorder({ isTTY: true, columns: 80, rows: 20 })
    openScreen(output, env)(blocked)
    const { lines } = screenAfter(output.written)
    expect(lines).toHaveLength(19)
    expect(lines.join('\n')).toMatch(/! agent-1 .*> agent-5 .*… \d more.*cannot be drained/s)
  })

  test('before anything has begun, too, it says how many nodes it leaves out', () => {
    const output = recorder({ isTTY: true, columns: 80, rows: 20 })
    const nodes = blocked.nodes!.map(({ name, plan }) => ({
      name,
      plan,
      phase: 'Pending' as const,
      steps: [],
    }))
    openScreen(output, env)({ ...blocked, nodes })
    const { lines } = screenAfter(output.written)
    expect(lines).toHaveLength(19)
    const shown = lines.filter((line) => line.includes('│'))
    expect(lines.join()).toContain(`… ${nodes.length - shown.length} more`)
  })

  test('a note that is wider than the terminal is broken, so that the next frame begins where this one did', () => {
    const output = recorder({ isTTY: true, columns: 60, rows: 50 })
    const show = openScreen(output, env)
    show(done, ['word '.repeat(20)])
    const { lines } = screenAfter(output.written)
    expect(lines.filter((line) => line.includes('word')).map((line) => line.length)).toEqual([
      56, 46,
    ])
    show(done)
    expect(screenAfter(output.written).lines[0]).toMatch(/^prod-eu1/)
  })

  test('erasing leaves what stood above the frame', () => {
    const output = recorder({ isTTY: true, columns: 80 })
    const show = openScreen(output, env)
    show(blocked)
    show.erase()
    expect(screenAfter(output.written, ['$ drover'])).toEqual({ lines: ['$ drover'], cursor: 1 })
  })

  test('when it becomes narrower, the whole screen is drawn anew', () => {
    const output = recorder({ isTTY: true, columns: 100, rows: 50 })
    const show = openScreen(output, env)
    show(blocked)
    output.columns = 60
    show(blocked)
    expect(output.written[1]).toMatch(/^\p{Cc}\[H\p{Cc}\[J/u)
  })

  test('NO_COLOR takes the colours, not the frame', () => {
    const colours = (own: Record<string, string>): number => {
      const output = recorder({ isTTY: true, columns: 80 })
      openScreen(output, own)(blocked)
      return output.written.join('').match(/\[\d+m/g)?.length ?? 0
    }
    expect(colours({})).toBeGreaterThan(0)
    expect(colours({ NO_COLOR: '1' })).toBe(0)
    expect(colours({ NO_COLOR: '' })).toBeGreaterThan(0)
  })
})

test.each([
  ['elsewhere', { isTTY: false }, {}],
  ['on a dumb terminal', { isTTY: true }, { TERM: 'dumb' }],
])('%s there is a line for each change and each new note', (_, terminal, env) => {
  const output = recorder(terminal)
  const show = openScreen(output, env)
  show(blocked)
  const first = output.written.splice(0).join('')
  show(blocked, ['Somebody did something'])
  show(blocked, ['Somebody did something'])
  expect(first).toContain('prod-eu1, v1.33.4 to v1.33.5, 5 of 8 nodes done\n')
  expect(output.written.join('')).toMatch(/^2026-12-\d\d \d\d:57:00 {2}Somebody did something\n$/)
  expect(first + output.written.join('')).not.toContain(ESCAPE)
})
