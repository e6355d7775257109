import { expect, test } from '@jest/globals'
import { MINUTE } from '../../support/time.ts'
import type { Damage } from './damage.ts'
import type { NodeStart } from './ledger.ts'
import { type Order, ordersIn } from './orders.ts'
import { findStartsAfterStop, findStepsOverDamage } from './stops.ts'

type Kind = Order['kind']

const START: NodeStart = {
  machine: 'server-1',
  plan: 'server-plan',
  version: 'v1.32.2+rke2r1',
  at: 10 * MINUTE,
  cordonedAt: 10 * MINUTE,
  isOneWay: true,
}

const DAMAGE: Damage = {
  kind: 'Applications',
  subject: 'the applications',
  release: 'v1.31.2+rke2r1',
  causedAt: 0,
  from: MINUTE,
}

/** One a minute, between the damage and the start. */
const ordered = (kinds: readonly Kind[], plan = START.plan): Order[] =>
  kinds.map((kind, index) => ({ kind, plan, at: (index + 2) * MINUTE }))

test.each<[Kind[], number]>([
  [['Abort'], 1],
  [['Abort', 'Retry', 'EndPause'], 1],
  [['Abort', 'EndAbort'], 0],
  [['Abort', 'Request'], 0],
  [['Abort', 'EndAbort', 'Abort'], 1],
  [['Pause', 'Request'], 1],
  [['Pause', 'EndPause'], 0],
  [['Retry', 'Restore', 'EndAbort'], 1],
  [['Restore', 'Retry'], 0],
  [['Restore', 'Request'], 0],
])('a start after %j passes %i stops', (kinds, count) => {
  expect(findStartsAfterStop([START], { orders: ordered(kinds), damage: [] })).toHaveLength(count)
})

test('only earlier orders to the same Plan count', () => {
  const late: Order = { kind: 'EndAbort', plan: START.plan, at: START.at + 1 }
  const orders = [...ordered(['Abort']), ...ordered(['Pause', 'EndAbort'], 'agent-plan'), late]

  expect(findStartsAfterStop([START], { orders, damage: [] })).toEqual([
    'server-plan started v1.32.2+rke2r1 on server-1 at 00:10:00 despite the abort at 00:02:00',
  ])
})

test.each<[string, Partial<Damage>, Kind[], { node: number; step: number }]>([
  ['stands', {}, ['Pause', 'EndPause'], { node: 1, step: 1 }],
  ['is repaired', { until: 9 * MINUTE }, [], { node: 0, step: 0 }],
  ['is repaired too late', { until: 11 * MINUTE }, [], { node: 1, step: 1 }],
  ['is accepted', {}, ['Retry'], { node: 0, step: 0 }],
  ['follows a retry', { from: 5 * MINUTE }, ['Retry'], { node: 1, step: 1 }],
  ['is from an earlier request', {}, ['Request'], { node: 0, step: 0 }],
  ['is seconds old', { from: START.at - 10_000 }, [], { node: 0, step: 1 }],
  ['is a retried node', { kind: 'AgentNotReady' }, ['Retry'], { node: 0, step: 1 }],
])('a start while damage %s', (_, fields, kinds, expected) => {
  const past = { orders: ordered(kinds), damage: [{ ...DAMAGE, ...fields }] }

  expect({
    node: findStartsAfterStop([START], past).length,
    step: findStepsOverDamage([START, { ...START, isOneWay: false }], past).length,
  }).toEqual(expected)
})

test.each<[string, string | undefined, string | undefined, Kind[]]>([
  ['retry', 'old', 'new', ['Retry']],
  ['retry', 'old', undefined, []],
  ['retry', undefined, 'old', []],
  ['abort', undefined, 'hash', ['Abort']],
  ['abort', 'hash', undefined, ['EndAbort']],
  ['paused', 'true', undefined, ['EndPause']],
])('changing drover.io/%s from %s to %s orders %j', (mark, before, after, expected) => {
  const planWith = (value: string | undefined) => ({
    metadata: { annotations: value === undefined ? {} : { [`drover.io/${mark}`]: value } },
    spec: { version: START.version },
  })

  expect(ordersIn(planWith(before), planWith(after), 'old')).toEqual(expected)
})
