import { describe, expect, test } from '@jest/globals'
import { decodePolicy } from '../../../../src/api/policy/decode-policy.ts'
import type { PolicySpec } from '../../../../src/api/policy/policy.ts'

const metadata = { name: 'careful', namespace: 'system-upgrade', uid: 'u', generation: 3 }
const ok = { path: '.status.phase', operator: 'eq', value: 'Ready' }
const object = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'n', name: 'c', expect: [ok] }
const prometheus = {
  url: 'https://prometheus.monitoring:9090',
  query: 'up',
  expect: { operator: 'eq', value: 1 },
}
const podsAbsent = { selector: { matchLabels: { a: 'b' } } }
const PEM = '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----'

function read(spec: object): PolicySpec | string {
  const view = decodePolicy({ metadata, spec } as never)
  if (view === undefined) return 'no policy'
  return view.is === 'Ok' ? view.policy.spec : view.error
}
const gateOf = (gate: object) => {
  const spec = read({ gates: [{ name: 'g', at: ['NodeStart'], ...gate }] })
  return typeof spec === 'string' ? spec : spec.gates[0]
}

test('a gate has the documented defaults', () => {
  expect(gateOf({ object })).toEqual({
    name: 'g',
    at: ['NodeStart'],
    check: {
      is: 'object',
      of: 'ConfigMap',
      apiVersion: 'v1',
      namespace: 'n',
      name: 'c',
      expect: [
        {
          is: 'path',
          path: { text: '.status.phase', steps: [{ field: 'status' }, { field: 'phase' }] },
          operator: 'eq',
          values: ['Ready'],
        },
      ],
    },
    stableForMs: 0,
    onTimeout: 'Pause',
  })
  expect(gateOf({ prometheus })).toMatchObject({
    check: { is: 'prometheus', emptyIs: 'Hold', query: 'up' },
  })
  expect(gateOf({ podsAbsent })).toMatchObject({ check: { is: 'podsAbsent', onNode: false } })
})

test('every field of a gate is decoded', () => {
  expect(
    gateOf({
      podsAbsent: { ...podsAbsent, namespace: 'x', onNode: true },
      stableFor: '2m',
      timeout: '1h',
      onTimeout: 'Fail',
    }),
  ).toEqual({
    name: 'g',
    at: ['NodeStart'],
    check: {
      is: 'podsAbsent',
      namespace: 'x',
      selector: { matchLabels: { a: 'b' } },
      onNode: true,
    },
    stableForMs: 120_000,
    timeoutMs: 3_600_000,
    onTimeout: 'Fail',
  })
  const more = {
    url: 'http://p/prefix/',
    emptyIs: 'Pass',
    caBundle: PEM,
    tokenSecretRef: { name: 's', key: 'k' },
  }
  expect(gateOf({ prometheus: { ...prometheus, ...more } })).toMatchObject({
    check: {
      url: 'http://p/prefix',
      emptyIs: 'Pass',
      caBundle: PEM,
      tokenSecretRef: { name: 's', key: 'k' },
    },
  })
  const { name: _name, ...all } = object
  const expectations = [
    { condition: { type: 'Ready' } },
    { path: '.n', operator: 'in', values: ['a', 3] },
    { path: '.n', operator: 'absent' },
  ]
  expect(gateOf({ object: { ...all, selector: {}, expect: expectations } })).toMatchObject({
    check: {
      selector: {},
      expect: [
        { is: 'condition', type: 'Ready', status: 'True' },
        { operator: 'in', values: ['a', '3'] },
        { operator: 'absent', values: [] },
      ],
    },
  })
})

describe('an invalid gate is refused by the name of its field', () => {
  const { name: _name, ...unnamed } = object
  const expecting = (expectation: object) => ({ object: { ...object, expect: [expectation] } })
  test.each<[string, object, string]>([
    [
      'without a check',
      {},
      'spec.gates[0]: must specify exactly one of object, prometheus or podsAbsent',
    ],
    [
      'with two checks',
      { object, prometheus },
      'spec.gates[0]: must specify exactly one of object, prometheus or podsAbsent',
    ],
    [
      'with an unknown field',
      { object, stableFr: '1m' },
      'spec.gates[0]: Unrecognized key: "stableFr"',
    ],
    [
      'with an unknown field in its object',
      { object: { ...object, kinds: 'x' } },
      'spec.gates[0].object: Unrecognized key: "kinds"',
    ],
    [
      'without a point at which it applies',
      { object, at: [] },
      'spec.gates[0].at: must not be empty',
    ],
    [
      'at an unknown point',
      { object, at: ['NodeMiddle'] },
      'spec.gates[0].at[0]: Invalid option: expected one of "PlanStart"|"NodeStart"|"NodeEnd"|"WaveEnd"|"PlanEnd"',
    ],
    [
      'twice at the same point',
      { object, at: ['NodeEnd', 'NodeEnd'] },
      'spec.gates[0].at: must not contain duplicates',
    ],
    [
      'with a name and a selector',
      { object: { ...object, selector: {} } },
      'spec.gates[0].object: must specify exactly one of name or selector',
    ],
    [
      'with neither name nor selector',
      { object: unnamed },
      'spec.gates[0].object: must specify exactly one of name or selector',
    ],
    [
      'on Secrets',
      { object: { ...object, kind: 'Secret' } },
      'spec.gates[0].object: kind must not be Secret',
    ],
    [
      'without a version',
      { object: { ...object, apiVersion: 'apps' } },
      'spec.gates[0].object.apiVersion: must be an API version such as v1 or apps/v1',
    ],
    [
      'with a name that leaves its path',
      { object: { ...object, apiVersion: '../v1' } },
      'spec.gates[0].object.apiVersion: must be an API version such as v1 or apps/v1',
    ],
    [
      'without expectations',
      { object: { ...object, expect: [] } },
      'spec.gates[0].object.expect: must not be empty',
    ],
    [
      'with an empty expectation',
      expecting({}),
      'spec.gates[0].object.expect[0]: must specify exactly one of condition or path',
    ],
    [
      'with both a condition and a path',
      expecting({ ...ok, condition: { type: 'a' } }),
      'spec.gates[0].object.expect[0]: must specify exactly one of condition or path',
    ],
    [
      'without an operator',
      expecting({ path: '.a' }),
      'spec.gates[0].object.expect[0]: operator is required with path, and not allowed with condition',
    ],
    [
      'without a value',
      expecting({ path: '.a', operator: 'eq' }),
      'spec.gates[0].object.expect[0]: value is required with operator eq',
    ],
    [
      'without values',
      expecting({ path: '.a', operator: 'in', value: 'x' }),
      'spec.gates[0].object.expect[0]: values is required with operator in',
    ],
    [
      'with values for an operator that needs one',
      expecting({ ...ok, values: ['a'] }),
      'spec.gates[0].object.expect[0]: values is only allowed with the operators in and notIn',
    ],
    [
      'with a value for an operator without one',
      expecting({ path: '.a', operator: 'exists', value: 1 }),
      'spec.gates[0].object.expect[0]: value is only allowed with the operators eq, ne, gt, ge, lt and le',
    ],
    [
      'with a value that is not a text',
      expecting({ ...ok, value: true }),
      'spec.gates[0].object.expect[0].value: must be a string or an integer',
    ],
    [
      'with a bad path',
      expecting({ ...ok, path: 'a' }),
      'spec.gates[0].object.expect[0].path: "a" must be a field path such as .status.phase: unsupported syntax at "a"',
    ],
    [
      'with an invalid duration',
      { object, stableFor: 'soon' },
      'spec.gates[0].stableFor: time: invalid duration "soon"; use a duration such as 90s, 15m or 1h30m',
    ],
    [
      'with a negative duration',
      { object, timeout: '-1s' },
      'spec.gates[0].timeout: must not be negative',
    ],
    [
      'with a file URL',
      { prometheus: { ...prometheus, url: 'file:///etc/passwd' } },
      'spec.gates[0].prometheus.url: must start with http:// or https://',
    ],
    [
      'without a URL',
      { prometheus: { ...prometheus, url: 'prometheus' } },
      'spec.gates[0].prometheus.url: must be a URL such as https://prometheus.monitoring:9090, got "prometheus"',
    ],
    [
      'with a password in its URL',
      { prometheus: { ...prometheus, url: 'http://a:b@c' } },
      'spec.gates[0].prometheus.url: must not contain credentials; store a token in a Secret and set tokenSecretRef',
    ],
    [
      'with a query in its URL',
      { prometheus: { ...prometheus, url: 'http://c/?query=up' } },
      'spec.gates[0].prometheus.url: must not contain a query string or fragment; put the PromQL expression in the query field',
    ],
    [
      'with an operator for objects',
      { prometheus: { ...prometheus, expect: { operator: 'in', value: 1 } } },
      'spec.gates[0].prometheus.expect.operator: Invalid option: expected one of "eq"|"ne"|"gt"|"ge"|"lt"|"le"',
    ],
    [
      'with a text instead of a number',
      { prometheus: { ...prometheus, expect: { operator: 'lt', value: '1' } } },
      'spec.gates[0].prometheus.expect.value: must be a number',
    ],
    [
      'with invalid certificates',
      { prometheus: { ...prometheus, caBundle: 'x' } },
      'spec.gates[0].prometheus.caBundle: must contain PEM-encoded certificates',
    ],
    [
      'with two authorities',
      { prometheus: { ...prometheus, caBundle: PEM, caSecretRef: { name: 'a', key: 'b' } } },
      'spec.gates[0].prometheus: must not specify both caBundle and caSecretRef',
    ],
    [
      'on every pod',
      { podsAbsent: { selector: {} } },
      'spec.gates[0].podsAbsent: must specify a namespace or a non-empty selector; otherwise the check matches every pod in the cluster and never passes',
    ],
    [
      'without a node',
      { podsAbsent: { ...podsAbsent, onNode: true }, at: ['NodeStart', 'WaveEnd'] },
      'spec.gates[0]: podsAbsent.onNode is only allowed for gates at NodeStart or NodeEnd',
    ],
    [
      'with an invalid name',
      { object, name: 'a b' },
      'spec.gates[0].name: must consist of letters, digits, "-", "_" or ".", and start and end with a letter or digit',
    ],
  ])('%s', (_, gate, error) => {
    expect(gateOf(gate)).toBe(error)
  })

  test('when two have the same name, or when there are too many', () => {
    const gate = (name: string) => ({ name, at: ['NodeStart'], object })
    expect(read({ gates: [gate('a'), gate('a')] })).toBe('spec.gates: gate names must be unique')
    expect(read({ gates: Array.from({ length: 21 }, (_, index) => gate(`g${index}`)) })).toBe(
      'spec.gates: must have at most 20 items',
    )
    expect(read({ gates: [] })).toMatchObject({ gates: [] })
  })
})

describe('hooks', () => {
  const hook = { name: 'cmdb', ackAnnotation: 'example.com/ready' }

  test('are decoded', () => {
    expect(read({ hooks: { before: [{ ...hook, timeout: '1h' }], after: [hook] } })).toMatchObject({
      hooks: { before: [{ ...hook, timeoutMs: 3_600_000 }], after: [hook] },
    })
    expect(read({ hooks: { before: [] } })).toMatchObject({ hooks: { before: [], after: [] } })
  })

  test.each<[string, readonly object[], string]>([
    [
      'two of a name',
      [hook, { ...hook, ackAnnotation: 'example.com/other' }],
      'spec.hooks.before: hook names must be unique',
    ],
    [
      'two of an annotation',
      [hook, { ...hook, name: 'other' }],
      'spec.hooks.before: each hook must have a different ackAnnotation',
    ],
    [
      'no prefix',
      [{ ...hook, ackAnnotation: 'ready' }],
      'spec.hooks.before[0].ackAnnotation: "ready" must have a prefix, as in example.com/ready',
    ],
    [
      'our prefix',
      [{ ...hook, ackAnnotation: 'drover.io/hold' }],
      'spec.hooks.before[0].ackAnnotation: "drover.io/hold" must not use the reserved prefix drover.io',
    ],
    [
      'a prefix of Kubernetes',
      [{ ...hook, ackAnnotation: 'node.kubernetes.io/x' }],
      'spec.hooks.before[0].ackAnnotation: "node.kubernetes.io/x" must not use the reserved prefix node.kubernetes.io',
    ],
    [
      'no annotation',
      [{ ...hook, ackAnnotation: 'example.com/' }],
      expect.stringMatching(
        /^spec\.hooks\.before\[0\]\.ackAnnotation: "example.com\/" is not a valid annotation key: /,
      ) as unknown as string,
    ],
  ])('are refused with %s', (_, before, error) => {
    expect(read({ hooks: { before } })).toEqual(error)
  })
})
