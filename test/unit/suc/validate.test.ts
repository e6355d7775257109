import { describe, expect, test } from '@jest/globals'
import type { JsonObject } from '../../../src/base/json.ts'
import { doneLabels } from '../../../src/suc/labels.ts'
import { validatePlan } from '../../../src/suc/validate.ts'
import { decode, golden, planWith } from '../../support/rollout/sample.ts'

const names = (objects: unknown): ReadonlySet<string> =>
  new Set(
    (objects as { metadata: { name: string } }[] | undefined)?.map(({ metadata }) => metadata.name),
  )

describe('validatePlan', () => {
  test.each(golden('validate').map((vector) => [vector['id'], vector] as const))(
    'returns the error of SUC: %s',
    (_, vector) => {
      const secrets = names(vector['secrets'])
      const error =
        validatePlan(decode(vector['plan'] ?? null), (name) => secrets.has(name)) ?? null
      expect(error).toEqual((vector['expect'] as JsonObject)['validateError'])
    },
  )

  test('refuses both delete fields even if they are false', () => {
    const plan = planWith({ drain: { deleteEmptydirData: false, deleteLocalData: false } })
    expect(validatePlan(plan, () => true)).toBe(
      'spec.drain cannot specify both deleteEmptydirData and deleteLocalData',
    )
  })

  test("returns the first error in the order of SUC's checks", () => {
    const spec = {
      drain: { podSelector: { matchLabels: { 'bad key': 'x' } } },
      window: { days: ['x'], startTime: '1', endTime: '2' },
      postCompleteDelay: '-1s',
      secrets: [{ name: 'a', path: '' }],
    }
    const errorWith = (left: object): string | undefined =>
      validatePlan(planWith({ ...spec, ...left } as JsonObject), () => false)
    expect(errorWith({})).toMatch(/^key: Invalid value: "bad key"/)
    expect(errorWith({ drain: {} })).toBe('spec.window is invalid, Invalid weekday: x')
    expect(errorWith({ drain: {}, window: null })).toBe('spec.postCompleteDelay is negative')
    expect(errorWith({ drain: {}, window: null, postCompleteDelay: '1s' })).toBe(
      'secrets "a" not found',
    )
  })

  test('accepts a missing Secret if its updates are ignored', () => {
    const plan = planWith({ secrets: [{ name: 'a', path: '', ignoreUpdates: true }] })
    expect(validatePlan(plan, () => false)).toBeUndefined()
  })
})

describe('doneLabels', () => {
  // In the omitted case the delay is not over, so SUC sets no labels yet. When to label is not
  // decided by this function.
  const over = golden('post-complete-labels').filter(
    (vector) => vector['id'] !== 'delay-not-over-uncordons-but-no-labels',
  )

  test.each(over.map((vector) => [vector['id'], vector] as const))(
    'labels the node as SUC does: %s',
    (_, vector) => {
      const plan = decode(vector['plan'] ?? null)
      const before = (vector['node'] as { metadata: { labels?: Record<string, string> } }).metadata
        .labels
      const labels = {
        ...before,
        ...doneLabels(plan, plan.status.latestVersion, plan.status.latestHash),
      }
      expect(labels).toEqual((vector['expect'] as JsonObject)['labels'])
    },
  )

  test("replaces a value that postCompleteLabels gives for the Plan's own label", () => {
    const plan = planWith({
      postCompleteLabels: { 'plan.upgrade.cattle.io/server-plan': 'mine', a: '$(LATEST_HASH)' },
    })
    expect(doneLabels(plan, 'v1', 'hash')).toEqual({
      'plan.upgrade.cattle.io/server-plan': 'hash',
      a: 'hash',
    })
  })
})
