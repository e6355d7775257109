import { describe, expect, test } from '@jest/globals'
import * as z from 'zod'
import type { Plan } from '../../../../src/api/plan/plan.ts'
import { storedHistoryOf } from '../../../../src/api/state/history.ts'
import { MAX_ANNOTATION_BYTES, parsePlanState } from '../../../../src/api/state/plan-state.ts'
import { parseRecord } from '../../../../src/api/state/record.ts'
import { RESTART_IMAGE, restartRequestError } from '../../../../src/api/state/restart.ts'
import { parseStoredJson } from '../../../../src/api/state/stored-json.ts'
import { malformedValues } from '../../../support/malformed-values.ts'

const MALFORMED = malformedValues('uid')

const planWith = (annotations: Record<string, string>) =>
  ({ metadata: { uid: 'uid', annotations }, spec: { upgrade: { image: RESTART_IMAGE } } }) as Plan

const names = (length: number) => Array.from({ length }, (_, index) => `n${index}`)
const keyed = (keys: readonly string[], value: unknown) =>
  Object.fromEntries(keys.map((key) => [key, value]))

describe.each([
  ['record', (text: string) => parseRecord(text, 'uid')],
  ['state', parsePlanState],
  ['history', (text: string) => storedHistoryOf(planWith({ 'drover.io/history': text }))],
] as const)('a malformed %s', (kind, parse) => {
  test.each(MALFORMED[kind])('with %s gets one short error', (_, error, text) => {
    const parsed = parse(text)

    expect(JSON.stringify(parsed).length).toBeLessThan(250)
    expect(parsed).toEqual({ is: 'Failed', error: expect.stringMatching(error) })
  })
})

test.each(MALFORMED.restart)('the request of a restart with %s is refused', (_, __, text) => {
  const plan = planWith({ 'restart.drover.io/request': text })

  expect(restartRequestError(plan)).toContain('cannot be read')
})

const MANY = names(100)

test.each<[string, (item: z.ZodString) => z.ZodType, unknown]>([
  ['a list', (item) => z.array(item), MANY],
  ['the values of a record', (item) => z.record(z.string(), item), keyed(MANY, '')],
  ['its keys', (item) => z.record(item, z.string()), keyed(MANY, '')],
  ['an optional member', (item) => z.looseObject({ of: z.array(item).optional() }), { of: MANY }],
  ['a union', (item) => z.union([z.literal('None'), z.array(item)]), MANY],
])('in %s, nothing is checked after the first mistake', (_, schemaOf, value) => {
  let checks = 0
  const item = z.string().refine(() => ++checks < 3)

  expect([parseStoredJson(JSON.stringify(value), schemaOf(item)).is === 'Ok', checks]).toEqual([
    false,
    3,
  ])
})

test.each([
  [{ state: 'Failed' }, /^message: /],
  [{ state: 'Other' }, /^state: /],
  [null, /^the object: /],
])('the error for %j is about the state that it names', (value, error) => {
  const schema = z.discriminatedUnion('state', [
    z.object({ state: z.literal('Done') }),
    z.object({ state: z.literal('Failed'), message: z.string() }),
  ])

  expect(parseStoredJson(JSON.stringify(value), schema)).toMatchObject({
    error: expect.stringMatching(error),
  })
})

test.each([
  ['node names', { waves: { hash: 'h', of: [{ name: 'all', members: names(30_000) }] } }],
  [
    'workloads',
    {
      shortfalls: keyed(
        names(6000).map((name) => `Deployment/a/${name}`),
        { ready: 1, node: '' },
      ),
    },
  ],
  ['brackets and quotes in a text', { served: '"[{\\'.repeat(43_000) }],
  ['keys of a later release', keyed(names(16_000), [true])],
])('a state that is full of %s is read whole', (_, members) => {
  const planState = { v: 1, ...members }
  const text = JSON.stringify(planState)

  expect(text.length).toBeGreaterThan(0.9 * MAX_ANNOTATION_BYTES)
  expect(JSON.stringify(parsePlanState(text))).toBe(JSON.stringify({ is: 'Ok', value: planState }))
})
