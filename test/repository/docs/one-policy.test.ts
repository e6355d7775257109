/** The manual shows one policy, `default`, and fragments that can be added to it. */
import { expect, test } from '@jest/globals'
import { isObject, type Json, type JsonObject } from '../../../src/base/json.ts'
import {
  fragmentsIn,
  objectsIn,
  pages,
  policiesIn,
  read,
  snippets,
} from '../../support/docs/snippets.ts'
import { policy, validateObjects } from '../../support/validate/kit.ts'

const PAGE = 'docs/policies.md'
const GUIDES = pages().filter((page) => /^docs\/[^/]+$/.test(page))
const PLANS = objectsIn('example', read('examples/rke2/by-channel.yaml'))
const STARTER = policiesIn(PAGE)[0]!

/** @throws if the addition changes a value that is already set */
function combined(base: Json | undefined, added: Json): Json {
  if (base === undefined || base === added) return added
  if (Array.isArray(base) && Array.isArray(added) && added.length >= base.length)
    return added.map((item: Json, index) => combined(base[index] as Json | undefined, item))
  if (!isObject(base) || !isObject(added))
    throw new Error(`${JSON.stringify(added)} contradicts ${JSON.stringify(base)}`)
  const fields = Object.entries(added).map(([key, value]) => [
    key,
    combined(base[key], value ?? null),
  ])
  return { ...base, ...(Object.fromEntries(fields) as JsonObject) }
}

const starterWith = (fragments: readonly JsonObject[]) =>
  policy(fragments.reduce<Json>(combined, STARTER['spec']!) as JsonObject)

test('the guide begins with ten lines for Sunday night and Slack', () => {
  expect(snippets(PAGE, read(PAGE))[0]?.text.split('\n')).toHaveLength(10)
  expect(STARTER).toMatchObject({
    metadata: { name: 'default' },
    spec: { windows: [{ start: '0 22 * * SUN' }], notify: [{ secretRef: { name: 'slack' } }] },
  })
})

test('the fragments of the guides and of gates can be added one by one, and all together', () => {
  const fragments = [...GUIDES, 'docs/reference/gates.md'].flatMap(fragmentsIn)
  expect(fragments.length).toBeGreaterThan(8)
  for (const fragment of fragments)
    expect(validateObjects(...PLANS, starterWith([fragment]))).toEqual([])
  expect(validateObjects(...PLANS, starterWith(fragments))).toEqual([])
})

test('the manual has one named policy, which drops nothing', () => {
  const named = pages()
    .flatMap(policiesIn)
    .filter(({ metadata }) => (metadata as JsonObject)['name'] !== 'default')
  expect(named).toHaveLength(1)
  expect(validateObjects(...PLANS, STARTER, ...named)).toEqual([])
})
