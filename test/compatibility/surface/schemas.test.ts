import { expect, test } from '@jest/globals'
import { type Schema, schemaEntries } from './schemas.ts'

const mode = { type: 'string', enum: ['Fast', 'Safe'] }
const name = { type: 'string' }
const released: Schema = { type: 'object', required: ['name'], properties: { name, mode } }

function missingAfter(change: Schema): string[] {
  const recorded = schemaEntries(released, 'spec', [])
  const current = schemaEntries({ ...released, ...change }, 'spec', recorded)
  return recorded.filter((entry) => !current.includes(entry))
}

test.each<[string, Schema]>([
  ['a new optional field', { properties: { name, mode, note: name } }],
  ['a new enum value', { properties: { name, mode: { ...mode, enum: [...mode.enum, 'Slow'] } } }],
  ['a field that becomes optional', { required: [] }],
  [
    'a string that may also be an integer',
    { properties: { mode, name: { 'x-kubernetes-int-or-string': true } } },
  ],
])('%s is compatible', (_, change) => {
  expect(missingAfter(change)).toEqual([])
})

test.each<[string, Schema, string]>([
  ['a removed field', { properties: { mode } }, 'spec.name (string)'],
  ['a changed type', { properties: { mode, name: { type: 'integer' } } }, 'spec.name (string)'],
  [
    'a removed enum value',
    { properties: { name, mode: { ...mode, enum: ['Safe'] } } },
    'spec.mode accepts Fast',
  ],
  [
    'a field that becomes required',
    { required: ['name', 'mode'] },
    'spec requires no fields except name',
  ],
  [
    'a new required field',
    { required: ['name', 'note'], properties: { name, mode, note: name } },
    'spec requires no fields except name',
  ],
])('%s is a break', (_, change, entry) => {
  expect(missingAfter(change)).toEqual([entry])
})
