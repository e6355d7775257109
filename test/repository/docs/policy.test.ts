import { expect, test } from '@jest/globals'
import type { Field, PolicyFields } from '../../../src/api/policy/policy-fields.ts'
import { POLICY_SPEC } from '../../../src/api/policy/policy.ts'
import type { JsonObject } from '../../../src/base/json.ts'
import { expectDocumentedTable } from '../../support/docs/generated.ts'
import { pages, policiesIn } from '../../support/docs/snippets.ts'

const spec = POLICY_SPEC.fields ?? {}

/** All fields with their paths. The fields of a group or list follow it. */
function all(fields: PolicyFields, above = ''): readonly (readonly [path: string, field: Field])[] {
  return Object.entries(fields).flatMap(([name, field]) => {
    const path = `${above}${name}`
    return [
      [path, field] as const,
      ...all(field.fields ?? {}, `${path}${field.schema.type === 'array' ? '[]' : ''}.`),
    ]
  })
}

/** The default as written in a policy. Empty for lists, groups and fields without a default. */
const defaultOf = ({ default: value }: Field): string =>
  typeof value === 'object' || value === undefined ? '' : String(value)

/** The description, without a sentence that only repeats the column of defaults. */
const meaningOf = (field: Field): string =>
  field.description.replace(` Defaults to ${defaultOf(field)}.`, '')

test('docs/reference/policy-fields.md lists exactly the fields', () => {
  const code = (text: string) => (text === '' ? '' : `\`${text}\``)
  const rows = all(spec).map(([path, field]) => [
    code(path),
    field.kind,
    field.required ? 'required' : code(defaultOf(field)),
    meaningOf(field),
  ])
  expect(rows.length).toBeGreaterThan(90)
  expectDocumentedTable(
    'docs/reference/policy-fields.md',
    ['field', 'value', 'default', 'meaning'],
    rows,
  )
})

test('a default in a description is the default of the field', () => {
  const NOTHING = ['0', '0s', 'false', 'none', 'off']
  const same = (a: string, b: string) =>
    a === b || [a, b].every((value) => NOTHING.includes(value.toLowerCase()))
  const named = all(spec).flatMap(([path, field]) => {
    const [, value] = /Defaults to (\S+?)[.,](?: |$)/.exec(field.description) ?? []
    return value === undefined ? [] : [{ path, value, default: defaultOf(field) }]
  })
  expect(named.length).toBeGreaterThan(10)
  expect(named.filter((one) => !same(one.value, one.default))).toEqual([])
})

test('each top-level field is in an example, except two', () => {
  const shown = new Set<string>()
  const visit = (value: unknown, path: string): void => {
    if (Array.isArray(value)) for (const item of value) visit(item, `${path}[]`)
    else if (typeof value === 'object' && value !== null)
      for (const [name, child] of Object.entries(value)) {
        const below = path === '' ? name : `${path}.${name}`
        shown.add(below.split(/[.[]/)[0] ?? '')
        visit(child, below)
      }
  }
  for (const policy of pages().flatMap(policiesIn)) visit(policy['spec'] as JsonObject, '')
  // These two are described in the text.
  expect(
    Object.keys(spec)
      .filter((section) => !shown.has(section))
      .toSorted(),
  ).toEqual(['managedElsewhere', 'paused'])
})
