import { expect, test } from '@jest/globals'
import { findingConcerns } from '../../../../src/commands/check/concerns.ts'
import { drawConcerns } from '../../../../src/commands/check/draw-concerns.ts'
import type { CheckProblem } from '../../../../src/commands/check/result.ts'

const HELD: CheckProblem = { code: 'NodeHeld', severity: 'warning', message: 'held', fix: 'Wait.' }

const drawn = (...changes: Partial<CheckProblem>[]): string[] =>
  drawConcerns(findingConcerns(changes.map((change) => ({ ...HELD, ...change }))), {
    width: 80,
    color: false,
  })

test.each([
  ['v1.34.4+rke2r1 follows v1.34.3+rke2r2', '! v1.34.4 follows v1.34.3.'],
  ['v1.34.4+rke2r2 follows v1.34.4+rke2r1', '! v1.34.4+rke2r2 follows v1.34.4+rke2r1.'],
  ['use --to v1.34.4+k3s2', '! Use --to v1.34.4+k3s2.'],
  ['etcd is down', '! etcd is down.'],
  ['\u001b[2J\nReady', '! [2J Ready.'],
])('%j is drawn as %j', (message, line) => {
  expect(drawn({ message })[0]).toBe(line)
})

test('many fixes that each name their node are shown once', () => {
  const each = Array.from({ length: 6 }, (_, index) => ({ fix: `Release a${index}.` }))

  expect(drawn(...each)).toEqual(['! Held (and 5 more).', '  Fix: Release a0.'])
})

test('a long command stays one line', () => {
  const command = `kubectl annotate crd ${'name '.repeat(30)}keep=true`

  expect(drawn({ commands: [command] }).at(-1)).toBe(`  Run: ${command}`)
})
