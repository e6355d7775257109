import { describe, expect, test } from '@jest/globals'
import { neverEmpty } from './never-empty.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { type SeenPlan, slotsOf } from './seen.ts'
import { HASH, NAMESPACE, story } from './story.ts'

const KEY = `${NAMESPACE}/p`
const DONE = { labels: { 'plan.upgrade.cattle.io/p': HASH } }
const EMPTY = [`status.applying of ${KEY} is empty, but a is not done`]
const queued = (hostname: string) => ({
  applying: [hostname],
  conditions: [{ type: 'Queued', status: 'True', message: hostname }],
})

/** Node `a` and Plan `p`, both known to the controllers. The clock shows noon on a Thursday. */
function given(spec: Partial<SeenPlan['spec']> = {}) {
  const truth = {
    namespace: NAMESPACE,
    well: () => true,
    namespaceHeld: () => false,
    wall: () => Date.parse('2026-01-01T12:00:00Z'),
  }
  const s = story((mirror) => neverEmpty(mirror, truth))
  s.node('a')
  s.plan('p', spec)
  s.start()
  const status = (change: NonNullable<SeenPlan['status']>, user = 'drover-1') => {
    const before = s.mirror.plans.get(KEY) as SeenPlan
    const after = { ...before, status: { ...before.status, ...change } }
    s.write({
      user,
      verb: 'patch',
      resource: 'plans',
      subresource: 'status',
      name: 'p',
      namespace: NAMESPACE,
      before,
      after,
    })
    return s.said.splice(0)
  }
  const end = () => {
    s.see({ kind: 'end', mono: 10 * WATCH_LAG_MS, stillWriting: false })
    return s.said.splice(0)
  }
  return { ...s, status, end }
}

describe('promise 10, status.applying is not empty', () => {
  test('an empty list is reported while a node is not done, but a slot or a queued node is not', () => {
    expect(given().status({ applying: [] })).toEqual(EMPTY)
    expect(given().status({ applying: ['a'] })).toEqual([])
    expect(given().status(queued('a'))).toEqual([])
    expect(given().status({ applying: [] }, 'suc')).toEqual([])
    expect(given().end()).toEqual(EMPTY)
  })

  test("the list may be empty where SUC's is", () => {
    const window = (startTime: string, days = ['th']) => ({
      window: { days, startTime, endTime: '23:00' },
    })
    expect(given({ concurrency: 0 }).status({})).toEqual([])
    expect(given({ nodeSelector: { matchLabels: { other: 'true' } } }).status({})).toEqual([])
    expect(given().status({ latestHash: '' })).toEqual([])
    expect(given().status({ conditions: [{ type: 'Validated', status: 'False' }] })).toEqual([])
    expect(given(window('13:00')).status({})).toEqual([])
    expect(given(window('11:00', ['fr'])).status({})).toEqual([])
    expect(given(window('11:00')).status({})).toEqual(EMPTY)
  })

  test('a node counts only when a watch must have shown that it is not done', () => {
    const s = given()
    s.patchNode('a', DONE)
    expect(s.status({})).toEqual([])
    s.patchNode('a', { labels: { 'plan.upgrade.cattle.io/p': 'older' } }, 'person')
    s.node('b')
    s.wait(WATCH_LAG_MS - 1000)
    expect(s.status({})).toEqual([])
    s.wait(1000)
    expect(s.status({})).toEqual(EMPTY)
  })

  test('a queued node is listed alone', () => {
    expect(given().status({ ...queued('a'), applying: ['a', 'b'] })).toEqual([
      `${KEY} has the condition Queued, but status.applying is [a, b]`,
    ])
  })

  test('at the end, the queued node is selected and not done', () => {
    const s = given()
    s.status(queued('a'))
    expect(s.end()).toEqual([])
    s.patchNode('a', DONE)
    expect(s.end()).toEqual([`${KEY} has queued a, which is done or not selected`])
    s.annotate('p', { 'drover.io/rollout': JSON.stringify({ step: { version: 'v1.31.1' } }) })
    expect(s.end()).toEqual([])
  })
})

test('a queued node is no slot, unless the rest of the status contradicts the condition', () => {
  expect(slotsOf({ status: queued('a') })).toEqual([])
  expect(slotsOf({ status: { ...queued('a'), applying: ['b'] } })).toEqual(['b'])
  expect(slotsOf({ status: { ...queued('a'), applying: ['a', 'b'] } })).toEqual(['a', 'b'])
  expect(slotsOf({ status: { ...queued('a'), nodeCounts: { failed: 1 } } })).toEqual(['a'])
})
