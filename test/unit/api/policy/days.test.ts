/** Where a duration can have days. */
import { expect, test } from '@jest/globals'
import { DURATION, GO_DURATION, readDuration } from '../../../../src/api/policy/policy-fields.ts'
import { systemClock } from '../../../../src/base/clock.ts'
import { durationOf } from '../../../../src/cli/flag-values.ts'
import { timeoutIn } from '../../../../src/operate/execution/timeout.ts'
import { parseSettings } from '../../../../src/controller/setup/settings.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { HOUR } from '../../../support/time.ts'

const settingsWith = (env: Record<string, string>) =>
  parseSettings({ SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'a', ...env }, []).settings

test.each([
  ['7d', 168 * HOUR],
  ['1d12h', 36 * HOUR],
  ['0.5d', 12 * HOUR],
])('%s is valid in flags, policies and settings', (text, ms) => {
  expect(durationOf('timeout', text)).toBe(ms)
  expect(timeoutIn(lineOf('upgrade', ['--timeout', text]))).toBe(ms)
  expect(readDuration(text)).toEqual({ is: 'Ok', value: ms })
  expect(text).toMatch(new RegExp(DURATION))
  expect(text).not.toMatch(new RegExp(GO_DURATION))
  expect(settingsWith({ DROVER_STALLED_AFTER: text }).stalledAfterMs).toBe(ms)
})

test("SUC's variable keeps its default, as in SUC", () => {
  expect(settingsWith({ SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '7d' })).toEqual(settingsWith({}))
})

test('a wait of 30 days does not end at once', async () => {
  const stop = new AbortController()
  const long = systemClock.sleep(720 * HOUR, stop.signal)
  await systemClock.sleep(1)
  stop.abort(new Error('stopped'))
  await expect(long).rejects.toThrow('stopped')
})
