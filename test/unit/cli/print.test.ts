import { expect, test } from '@jest/globals'
import { print } from '../../../src/cli/terminal/terminal.ts'

const SENTENCE = '  The Kubernetes API server is unavailable for a while'
const COMMAND = 'Follow it with: drover --context production status --watch'

function printed(line: string, isTTY: boolean): string {
  let text = ''
  print({ write: (more: string) => (text += more), isTTY, columns: 30 }, [line])
  return text
}

test('a terminal gets long lines broken between words, except commands', () => {
  expect(printed(SENTENCE, true)).toBe(
    '  The Kubernetes API server is\n  unavailable for a while\n',
  )
  expect(printed(COMMAND, true)).toBe(`${COMMAND}\n`)
  expect(printed(SENTENCE, false)).toBe(`${SENTENCE}\n`)
})
