import { expect, test } from '@jest/globals'
import { z } from 'zod'
import { policyCRD } from '../../../../src/api/policy/crd-policy.ts'
import { POLICY_SPEC } from '../../../../src/api/policy/policy.ts'
import { bareFields, outline, type Tree } from '../outline.ts'

const schema = policyCRD.spec.versions[0].schema.openAPIV3Schema as unknown as Tree
const spec = ((schema['properties'] as Tree)['spec'] ?? {}) as Tree

test('every field has a description', () => {
  expect(bareFields(schema)).toEqual([])
})

test('CRD and decoder agree on the fields and their types', () => {
  const read = z.toJSONSchema(POLICY_SPEC.read, {
    io: 'input',
    unrepresentable: 'any',
    reused: 'inline',
  }) as Tree
  const ours = outline(spec, 'spec')
  expect(ours.length).toBeGreaterThan(40)
  expect(outline(read, 'spec')).toEqual(ours)
})

test('CRD and decoder agree on the allowed values', () => {
  const read = z.toJSONSchema(POLICY_SPEC.read, {
    io: 'input',
    unrepresentable: 'any',
    reused: 'inline',
  }) as Tree
  expect(choices(spec).length).toBeGreaterThan(5)
  expect(choices(read)).toEqual(choices(spec))
})

/**
 * When the API server drops a misspelled field, its group is left empty and must not pass as a
 * group without limits.
 */
test('CRD and decoder refuse an empty group', () => {
  const groups = emptiable(spec)
  expect(groups).toEqual(
    expect.arrayContaining([['budget'], ['drain'], ['hooks'], ['failure', 'backoff']]),
  )
  for (const path of groups) {
    const at = path.reduce<Tree>((node, name) => (node['properties'] as Tree)[name] as Tree, spec)
    expect([path, at['minProperties']]).toEqual([path, 1])
    const { error } = POLICY_SPEC.read.safeParse(
      path.reduceRight<object>((inner, name) => ({ [name]: inner }), {}),
    )
    expect([path, error?.issues.map((issue) => [issue.path, issue.message])]).toEqual([
      path,
      [[path, expect.stringMatching(/^must not be empty; set at least one field/)]],
    ])
  }
})

/**
 * Paths of the objects below a node without required fields. Label selectors are not included: an
 * empty one selects everything.
 */
function emptiable(node: Tree, path: readonly string[] = []): string[][] {
  return Object.entries((node['properties'] ?? {}) as Tree).flatMap(([name, member]) => {
    const { properties, required, 'x-kubernetes-map-type': kind } = member as Tree
    if (properties === undefined || kind === 'atomic') return []
    const here = [...path, name]
    return [...(required === undefined ? [here] : []), ...emptiable(member as Tree, here)]
  })
}

/** `path: values` of each field with an enum. */
function choices(node: Tree, path = 'spec'): string[] {
  const own = Array.isArray(node['enum'])
    ? [`${path}: ${(node['enum'] as string[]).join('|')}`]
    : []
  const inner = [
    ...((node['anyOf'] ?? []) as Tree[]).flatMap((alternative) => choices(alternative, path)),
    ...Object.entries((node['properties'] ?? {}) as Tree).flatMap(([name, member]) =>
      choices(member as Tree, `${path}.${name}`),
    ),
    ...(node['items'] === undefined ? [] : choices(node['items'] as Tree, `${path}[]`)),
  ]
  return [...own, ...inner].toSorted()
}
