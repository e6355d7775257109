import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { taggedUnionsIn } from './union-tags.ts'

/** Their tags are released. So are those of the stored unions, which zod schemas declare. */
const SERIALIZED = [
  // `drover check -o json` prints these.
  'api/releases/reversibility.ts: OneWayReason by kind',
  'api/releases/reversibility.ts: Reversibility by kind',
  'commands/check/result.ts: ProtectionStatement by mode',
  // The status and the metrics have this field.
  'api/reasons/traits.ts: Traits by endedBy',
]

test('a union in src is tagged with `is`, unless it is listed here', () => {
  const others = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) =>
      taggedUnionsIn(readFileSync(`src/${file}`, 'utf8'))
        .filter(({ tags }) => !tags.includes('is'))
        .map(({ name, tags }) => `${file}: ${name} by ${tags.join(', ')}`),
    )

  expect(others.toSorted()).toEqual(SERIALIZED.toSorted())
})

test.each([
  ["type A = { kind: 'a' } | { kind: 'b' | 'c' }", ['kind']],
  ['declare function f(): { ok: true } | ({ ok: false } & Failure)', ['ok']],
  ["interface A { state: 'a' }; type B = { state: 'b' }; type C = A | B", ['state']],
  ["type A = { kind: 'Plan' | 'Node' } | undefined", []],
  ['type A = { name: string } | { name: number }', []],
])('the tags of %s are %j', (source, expected) => {
  expect(taggedUnionsIn(source).flatMap(({ tags }) => tags)).toEqual(expected)
})
