import { describe, expect, test } from '@jest/globals'
import type { ObjectCheck } from '../../../../src/api/policy/gates-and-hooks.ts'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import type { JsonObject } from '../../../../src/base/json.ts'
import { evaluateObjects } from '../../../../src/controller/gather/gate-objects.ts'

function check(...expectations: readonly object[]): ObjectCheck {
  const object = {
    apiVersion: 'v1',
    kind: 'Thing',
    namespace: 'n',
    name: 't',
    expect: expectations,
  }
  const view = decodePolicy({
    metadata: { name: 'p' },
    spec: { gates: [{ name: 'g', at: ['NodeStart'], object }] },
  } as never)
  const found = view?.is === 'Ok' ? view.policy.spec.gates[0]?.check : undefined
  if (found?.is !== 'object') throw new Error(view?.is === 'Failed' ? view.error : 'no check')
  return found
}

const thing = (fields: JsonObject, generation = 3): JsonObject => ({
  metadata: { name: 't', namespace: 'n', generation },
  ...fields,
})
/** Returns why the object is not as expected; an empty text if it is. */
const why = (object: JsonObject, ...expectations: readonly object[]): string => {
  const seen = evaluateObjects(check(...expectations), [object])
  return seen.is === 'verdict' ? (seen.met ? '' : seen.message) : 'pods'
}

describe('a field', () => {
  const object = thing({
    status: {
      phase: 'Ready',
      on: true,
      off: false,
      n: 3,
      zero: 0,
      half: 0.5,
      size: '10Gi',
      big: 12345678901234567890n,
      none: null,
      empty: '',
      list: [1, 2],
      of: [{ s: 'a' }, { s: 'b' }],
    },
  })
  test.each<[string, string, unknown, string]>([
    ['.status.phase', 'eq', 'Ready', ''],
    ['.status.phase', 'eq', 'Done', '.status.phase is Ready, expected Done'],
    ['.status.phase', 'ne', 'Done', ''],
    ['.status.phase', 'ne', 'Ready', 'field .status.phase must not be Ready'],
    ['.status.phase', 'in', ['Done', 'Ready'], ''],
    ['.status.phase', 'in', ['Done', 'Gone'], '.status.phase is Ready, expected one of Done, Gone'],
    ['.status.phase', 'notIn', ['Ready'], '.status.phase is Ready, expected none of Ready'],
    ['.status.phase', 'notIn', ['Done'], ''],
    ['.status.on', 'eq', 'true', ''],
    ['.status.off', 'eq', 'false', ''],
    ['.status.n', 'eq', 3, ''],
    ['.status.n', 'eq', '3', ''],
    ['.status.zero', 'eq', 0, ''],
    ['.status.empty', 'eq', '', ''],
    ['.status.big', 'eq', '12345678901234567890', ''],
    ['.status.n', 'gt', 2, ''],
    ['.status.n', 'gt', 3, '.status.n is 3, expected more than 3'],
    ['.status.n', 'ge', 3, ''],
    ['.status.n', 'lt', 10, ''],
    ['.status.n', 'lt', 3, '.status.n is 3, expected less than 3'],
    ['.status.n', 'le', 3, ''],
    ['.status.half', 'lt', '500m', '.status.half is 0.5, expected less than 500m'],
    ['.status.half', 'le', '500m', ''],
    ['.status.size', 'gt', '9Gi', ''],
    ['.status.size', 'gt', '11G', '.status.size is 10Gi, expected more than 11G'],
    [
      '.status.phase',
      'gt',
      1,
      'cannot compare field .status.phase (Ready) with 1: both must be numbers',
    ],
    [
      '.status.n',
      'gt',
      'many',
      'cannot compare field .status.n (3) with many: both must be numbers',
    ],
    [
      '.status.list',
      'eq',
      '1',
      'field .status.list is a list or an object, but only a string, number or boolean can be compared',
    ],
    ['.status.list[*]', 'le', 2, ''],
    ['.status.list[*]', 'lt', 2, '.status.list[*] is 2, expected less than 2'],
    ['.status.of[*].s', 'in', ['a'], '.status.of[*].s is b, expected one of a'],
    ['.status.of', 'exists', undefined, ''],
    ['.status.empty', 'exists', undefined, ''],
    ['.status.gone', 'exists', undefined, '.status.gone is missing'],
    ['.status.none', 'exists', undefined, '.status.none is missing'],
    ['.status.none', 'absent', undefined, ''],
    ['.status.gone', 'absent', undefined, ''],
    ['.status.zero', 'absent', undefined, 'field .status.zero is set, but must be absent'],
    // A missing value does not differ from any value.
    ['.status.gone', 'ne', 'x', '.status.gone is missing'],
    ['.status.gone', 'notIn', ['x'], '.status.gone is missing'],
  ])('%s %s %j', (path, operator, value, fault) => {
    const values = Array.isArray(value)
      ? { values: value as string[] }
      : value === undefined
        ? {}
        : { value }
    expect(why(object, { path, operator, ...values })).toBe(
      fault === '' ? '' : `Thing n/t: ${fault}`,
    )
  })

  test('a long value is truncated in the message', () => {
    expect(
      why(thing({ data: 'x'.repeat(1000) }), { path: '.data', operator: 'eq', value: 'y' }),
    ).toBe(`Thing n/t: .data is ${'x'.repeat(80)}…, expected y`)
  })
})

describe('a condition', () => {
  const ready = (more: JsonObject = {}) => ({
    status: {
      conditions: [
        { type: 'Other', status: 'False' },
        { type: 'Ready', status: 'True', ...more },
      ],
    },
  })
  test.each<[string, JsonObject, string]>([
    ['that is so', thing(ready()), ''],
    [
      'that is not so',
      thing(ready({ status: 'False' })),
      'condition Ready is False, expected True',
    ],
    [
      'that nobody knows',
      thing(ready({ status: 'Unknown' })),
      'condition Ready is Unknown, expected True',
    ],
    ['that is not there', thing({ status: { conditions: [] } }), 'condition Ready is missing'],
    ['of an object without a status', thing({}), 'condition Ready is missing'],
    [
      'of an object with conditions of another shape',
      thing({ status: { conditions: 'Ready' } }),
      'condition Ready is missing',
    ],
    ['among nulls', thing({ status: { conditions: [null] } }), 'condition Ready is missing'],
    ['of this generation', thing(ready({ observedGeneration: 3 })), ''],
    [
      'of an older one',
      thing(ready({ observedGeneration: 2 })),
      'condition Ready is out of date: it was set for generation 2, but the object is at generation 3',
    ],
    [
      'of a status of an older one',
      thing({ status: { ...ready().status, observedGeneration: 2 } }),
      'condition Ready is out of date: it was set for generation 2, but the object is at generation 3',
    ],
  ])('%s', (_, object, fault) => {
    expect(why(object, { condition: { type: 'Ready' } })).toBe(
      fault === '' ? '' : `Thing n/t: ${fault}`,
    )
  })

  test('of another status', () => {
    expect(
      why(thing(ready({ status: 'False' })), { condition: { type: 'Ready', status: 'False' } }),
    ).toBe('')
  })
})

test('all expectations must be true for all objects, and there must be at least one object', () => {
  const good = { path: '.a', operator: 'eq', value: 1 }
  expect(why(thing({ a: 1, b: 2 }), good, { path: '.b', operator: 'eq', value: 1 })).toBe(
    'Thing n/t: .b is 2, expected 1',
  )
  const both = evaluateObjects(check(good), [
    thing({ a: 1 }),
    { metadata: { name: 'other' }, a: 2 },
  ])
  expect(both).toEqual({ is: 'verdict', met: false, message: 'Thing other: .a is 2, expected 1' })
  expect(evaluateObjects(check(good), [])).toEqual({
    is: 'verdict',
    met: false,
    message: 'no object of kind Thing matches the label selector',
  })
})
