import { expect, test } from '@jest/globals'
import { readRollbackFlags } from '../../../../src/commands/rollback/flags.ts'
import { lineOf } from '../../../support/cli/line.ts'

const read = (...args: string[]) => readRollbackFlags(lineOf('rollback', args))

test('only --to names a version', () => {
  expect(read('--to', 'v1.33.3+rke2r1').wanted).toMatchObject({
    version: { text: 'v1.33.3+rke2r1' },
  })
  expect(read('agents')).toMatchObject({ wanted: undefined, plans: ['agents'] })
})

test('--to cannot be a minor version', () => {
  expect(() => read('--to', 'v1.33')).toThrow('a release such as')
})
