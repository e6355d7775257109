import { expect, test } from '@jest/globals'
import { encodeQueued } from '../../../../src/api/plan/queued.ts'
import type { JsonObject } from '../../../../src/base/json.ts'
import { planView } from '../../../../src/controller/watch/views.ts'

const complete = { type: 'Complete', status: 'False', reason: 'Paused' } as const
const marker = { type: 'Queued', status: 'True', reason: 'NextInLine', message: 'a' } as const

test('the node that is next in line is written only where the list would be empty', () => {
  const conditions = [complete]
  expect(encodeQueued({ applying: [], conditions, queued: 'a' })).toEqual({
    applying: ['a'],
    conditions: [complete, marker],
  })
  expect(encodeQueued({ conditions, queued: 'a' })).toEqual({
    applying: ['a'],
    conditions: [complete, marker],
  })
  expect(encodeQueued({ applying: ['b'], conditions, queued: 'a' })).toEqual({
    applying: ['b'],
    conditions,
  })
  expect(encodeQueued({ applying: [], conditions })).toEqual({ applying: [], conditions })
})

test.each([
  ['readable', 1],
  ['unreadable', 'many'],
])(
  'in a Plan that is %s, the marker counts only if the rest of the status agrees with it',
  (kind, concurrency) => {
    const read = (status: JsonObject) => {
      const spec = { concurrency, upgrade: { image: 'i' } }
      const view = planView({
        metadata: { name: 'p', namespace: 'n' },
        spec,
        status: { conditions: [complete, marker], ...status },
      })!
      expect(view.plan === undefined).toBe(kind === 'unreadable')
      const { applying, queued, conditions } = view.plan === undefined ? view : view.plan.status
      expect(conditions).toEqual([complete])
      return [applying, queued]
    }
    const counts = (failed: number) => ({
      nodeCounts: { selected: 2, done: 0, inFlight: 0, failed, held: 1 },
    })
    expect(read({ applying: ['a'] })).toEqual([[], 'a'])
    expect(read({ applying: ['a'], ...counts(0) })).toEqual([[], 'a'])
    expect(read({ applying: ['a'], ...counts(1) })).toEqual([['a'], undefined])
    expect(read({ applying: ['a'], conditions: [complete] })).toEqual([['a'], undefined])
    expect(read({ applying: ['b'] })).toEqual([['b'], undefined])
    expect(read({ applying: ['a', 'b'] })).toEqual([['a', 'b'], undefined])
    expect(read({})).toEqual([[], undefined])
  },
)
