/** Why a ring offers no version. */
import { expect, test } from '@jest/globals'
import { ringOf } from '../../../../src/inspect/fleet/ring.ts'
import { anUnreadablePlan } from '../../../support/rollout/build.ts'

test('at least one cluster must be read, however many may be unreachable', () => {
  expect(ringOf([{ name: 'a' }, { name: 'b' }], 2)).toMatchObject({
    qualified: [],
    problem: expect.stringContaining('2 of 2 clusters cannot be read'),
    waitsFor: ['a', 'b'],
  })
})

test('a Plan that cannot be parsed qualifies nothing', () => {
  const value = { namespace: 'system-upgrade', plans: [anUnreadablePlan('all')] }

  expect(ringOf([{ name: 'a', value }], 0)).toMatchObject({
    qualified: [],
    problem: expect.stringContaining('a Plan is invalid or has no version'),
  })
})
