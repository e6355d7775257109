import { expect, test } from '@jest/globals'
import { MAX_DEPTH, MAX_VALUES } from '../../../src/user-files/manifest.ts'
import { MAX_PROBLEMS, parseManifests } from '../../../src/user-files/parse-manifests.ts'
import {
  ACCEPTED,
  INVALID,
  list,
  plan,
  planObject,
  policy,
  secret,
  UNREADABLE,
} from '../../support/files/samples.ts'

function read(...contents: readonly (string | Buffer)[]) {
  const files = contents.map((content, index) => ({
    name: `f${index}`,
    bytes: Buffer.from(content),
  }))
  const { objects, problems } = parseManifests(files)
  const of = (wanted: string): string[] =>
    problems
      .filter(({ severity }) => severity === wanted)
      .map(({ line, message }) => `${line}: ${message}`)
  return { objects, errors: of('error'), warnings: of('warning') }
}

test.each(ACCEPTED.map(([name, ...rest]) => [name, rest] as const))(
  'reads %s',
  (_name, [content, expected, warning]) => {
    const { objects, errors, warnings } = read(content)

    expect(errors).toEqual([])
    expect(objects.map(({ object }) => object)).toEqual(expected)
    expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)])
  },
)

test.each([...UNREADABLE, ...INVALID])('refuses %s', (_name, content, error) => {
  expect(read(content).errors).toEqual([expect.stringMatching(error)])
})

test('lists the problems of every document, and marks the objects that have one', () => {
  const { objects, errors } = read(
    `${plan('drian: {}\ncordon: 1')}---\n[\n---\n${plan('', 'b')}`,
    policy('soak: 5'),
  )

  expect(errors.map((error) => Number.parseInt(error, 10))).toEqual([6, 7, 9, 6])
  expect(objects.map(({ name, valid, file, line }) => [name, valid, file, line])).toEqual([
    ['a', false, 'f0', 1],
    ['b', true, 'f0', 11],
    ['p', false, 'f1', 1],
  ])
})

test('knows the line of a field, or of its closest parent', () => {
  const [, b] = read(
    list(plan(), plan('tolerations:\n- key: a\n- key: b\n  value: c', 'b')),
  ).objects

  expect(b?.line).toBe(9)
  expect(b?.lineOf(['spec', 'tolerations', 1, 'value'])).toBe(17)
  expect(b?.lineOf(['spec', 'tolerations', 1, 'effect'])).toBe(16)
  expect(b?.lineOf(['status'])).toBe(9)
})

test('keeps the last of an object that is repeated', () => {
  const { objects, warnings } = read(plan('version: old'), plan('version: new'))

  expect(objects.map(({ object }) => object)).toEqual([planObject({ version: 'new' })])
  expect(warnings).toEqual([expect.stringMatching(/^1: Plan a replaces the one at f0:1\. /)])
})

test('refuses documents with CR line endings, of which kubectl reads only the first', () => {
  const { objects, errors } = read(`${plan()}---\n${policy()}`.replaceAll('\n', '\r'))

  expect(objects.map(({ object }) => object)).toEqual([planObject()])
  expect(errors).toEqual([expect.stringMatching(/^7: kubectl ignores .* LF or CRLF/)])
})

test('refuses a Plan with items, which kubectl would drop', () => {
  expect(read(`${plan()}items: []`).errors).toEqual(['6: Plan a: unknown field items'])
})

test.each([
  ['v1', 'Namespace'],
  ['v1', 'Pod'],
  ['forklift.konveyor.io/v1beta1', 'Plan'],
  ['bitnami.com/v1alpha1', 'SealedSecret'],
  ['secretmanager.aws.upbound.io/v1beta1', 'Secret'],
  ['grove.io/v1alpha1', 'PodCliqueSet'],
  ['tuppr.home-operations.com/v1alpha1', 'TalosUpgrade'],
  ['helm.cattle.io/v1', 'HelmChart'],
  ['kustomize.config.k8s.io/v1beta1', 'Kustomization'],
])('takes %s %s for an unrelated object', (apiVersion, kind) => {
  const { objects, errors } = read(JSON.stringify({ apiVersion, kind, spec: { vms: [] } }))

  expect(errors).toEqual([])
  expect(objects.map(({ type }) => type)).toEqual(['other'])
})

test('keeps an integer of 64 bits exact', () => {
  const [found] = read(plan('concurrency: 9223372036854775807')).objects

  expect(found?.object).toEqual(planObject({ concurrency: 9223372036854775807n }))
})

test('merges stringData into data', () => {
  const [found] = read(secret('data: {a: YQ==, b: Yg==}\nstringData: {a: new}')).objects

  expect(found?.object).toEqual({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 's' },
    data: { a: 'bmV3', b: 'Yg==' },
  })
})

test.each([
  '"hunter2',
  '*hunter2',
  '&hunter2.',
  '!hunter2',
  '!hunter2^',
  '!hunter2!x',
  '!!int hunter2',
  '@hunter2',
  'hunter2: x',
  '{hunter2}',
  '[hunter2]',
  '"\\hunter2"',
  'x\n--- hunter2',
  'hunter2\n  a: hunter2',
])('a problem with the Secret value %j does not quote it', (value) => {
  const { errors, warnings } = read(secret(`stringData:\n  a: ${value}`))

  expect([...errors, ...warnings]).toEqual([expect.not.stringContaining('hunter2')])
})

test('escapes control characters in messages', () => {
  expect(read(plan('"\\e[2J\\x9b\\n": 1')).errors).toEqual([
    '6: Plan a: unknown field spec["\\u001b[2J\\u009b\\n"]',
  ])
})

const other = (rest: string): string => `apiVersion: v1\nkind: ConfigMap\n${rest}\n`
const nested = (depth: number, inner = 'a'): string => '['.repeat(depth) + inner + ']'.repeat(depth)

test('limits nesting, also through aliases', () => {
  const tooDeep = [expect.stringContaining('nested more than 100 levels')]

  expect(read(other(`a: ${nested(MAX_DEPTH - 1)}`)).errors).toEqual([])
  expect(read(other(`a: ${nested(MAX_DEPTH)}`)).errors).toEqual(tooDeep)
  expect(read(other(`a: ${nested(100_000)}`)).errors).toEqual(tooDeep)
  expect(read(`{"a": ${nested(100_000, '1')}}`).errors).toEqual(tooDeep)
  expect(read(other(`a: &a ${nested(60)}\nb: ${nested(60, '*a')}`)).errors).toEqual(tooDeep)
})

test('limits what aliases add, over all documents', () => {
  const levels = [1, 2, 3, 4, 5, 6].map((n) => `a${n}: &a${n} [${`*a${n - 1}, `.repeat(10)}]`)
  const document = other(`a0: &a0 abcd\n${levels.join('\n')}`)

  expect(read(document).errors).toEqual([])
  expect(read(document, document).errors).toEqual(['9: aliases expand to more than 10 MiB'])
})

test('limits the values of all files together', () => {
  const half = other(`a: "${','.repeat(MAX_VALUES / 2)}"`)
  const { errors } = read(half, half, half)

  expect(errors).toEqual([expect.stringMatching(/^1: .* more than 1.5 million values in total/)])
})

test('refuses a label of several megabytes', () => {
  const labels = `{name: a, labels: {${'a.'.repeat(5_000_000)}/a: b}}`

  expect(read(plan().replace('{name: a}', labels)).errors).toEqual(['1: a value is too long'])
})

test('stops after too many errors, and says so', () => {
  const { errors } = read('a\n---\n'.repeat(2 * MAX_PROBLEMS))

  expect(errors).toHaveLength(MAX_PROBLEMS + 1)
  expect(errors.at(-1)).toBe('2001: more than 1000 errors; the rest are not listed')
})
