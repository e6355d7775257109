import { expect, test } from '@jest/globals'
import { certainSyntaxError, readYamlEntries } from '../../../../src/payload/machine/yaml-file.ts'
import { createMachine } from '../../../support/payload/machine.ts'

test.each(['', '---\n', '---\n# debug: true\n'])('%j is valid, and has no entries', (text) => {
  const machine = createMachine()
  machine.file('/config.yaml', text)
  expect(readYamlEntries(machine.host.machine, '/config.yaml')).toEqual([])
  expect(certainSyntaxError(machine.host.machine, '/config.yaml')).toBeUndefined()
})
