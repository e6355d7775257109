import { getEventListeners } from 'node:events'
import { expect, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'

test('a sleep that ends by itself leaves no listener behind', async () => {
  const { signal } = new AbortController()
  const started = systemClock.mono()
  await systemClock.sleep(20, signal)
  // Timers count whole milliseconds, so one may end up to a millisecond early.
  expect(systemClock.mono() - started).toBeGreaterThan(18)
  expect(getEventListeners(signal, 'abort')).toHaveLength(0)
})

test.each(['before', 'while'])(
  'a sleep ends with the reason of a signal that aborts %s it sleeps',
  async (when) => {
    const controller = new AbortController()
    if (when === 'before') controller.abort('enough')
    const sleeping = systemClock.sleep(60_000, controller.signal)
    controller.abort('enough')
    await expect(sleeping).rejects.toBe('enough')
  },
)
