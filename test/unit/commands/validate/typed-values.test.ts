import { expect, test } from '@jest/globals'
import { decodePlan } from '../../../../src/api/plan/decode-plan.ts'
import type { JsonObject } from '../../../../src/base/json.ts'
import { withStandardNames } from '../../../../src/kube/objects/cron-names.ts'
import { requireValid } from '../../../../src/rollout/guards/plan-eligibility.ts'
import { nextOpen, readCalendar } from '../../../../src/rollout/policy/calendar.ts'
import { validatePlan } from '../../../../src/suc/validate.ts'
import { recordedAnswers } from '../../../support/kube/cron-answers.ts'
import { plan, validateText } from '../../../support/validate/kit.ts'
import { ACCEPTED, TYPED, yamlWith } from '../../../support/validate/typed-values.ts'

const errorsIn = (text: string) => validateText(text).filter(({ severity }) => severity === 'error')

test.each(TYPED)('%s with %s: %s', (kind, spec, fix) => {
  const endings = errorsIn(yamlWith(kind, spec)).map(({ message }) => message.slice(-fix.length))
  expect(endings).toEqual([fix])
})

test("the blocker of an invalid Plan adds the form to SUC's message", () => {
  const window = { days: ['sat'], startTime: '22.00', endTime: '23:00' }
  const decoded = decodePlan(plan({ window }) as JsonObject)
  if (decoded.is === 'Failed') throw new Error(decoded.error)
  const invalid = validatePlan(decoded.plan, () => true)
  expect(requireValid({ plan: decoded.plan, invalid })?.message).toBe(
    'spec.window is invalid, Invalid time format: 22.00. Use "22:00"',
  )
})

test.each(ACCEPTED)('%s with %s is accepted', (kind, spec) => {
  expect(errorsIn(yamlWith(kind, spec))).toEqual([])
})

test.each([
  ['0 22 * * SAT-SUN', '0 22 * * SAT,SUN'],
  ['0 22 * * friday-Monday,wed', '0 22 * * FRI,SAT,SUN,MON,wed'],
  ['0 22 * November-Feb Tues#2', '0 22 * NOV,DEC,JAN,FEB TUE#2'],
  ['0 22 * * FRI-MON/2', '0 22 * * FRI-MON/2'],
  ['0 22 * * 5-1', '0 22 * * 5-1'],
  ['0 22 * * monthly', '0 22 * * monthly'],
])('%s is read as %s', (typed, standard) => {
  expect(withStandardNames(typed)).toBe(standard)
})

test('a schedule that a CronJob accepts is not rewritten', () => {
  const valid = recordedAnswers().flatMap((one) => (one.error === undefined ? [one.schedule] : []))
  expect(valid.length).toBeGreaterThan(10)
  expect(valid.map(withStandardNames)).toEqual(valid)
})

test('the controller opens a window on SAT-SUN in europe/berlin on Sunday at 21:00 UTC', () => {
  const window = { start: '0 22 * * SAT-SUN', timeZone: 'europe/berlin', durationMs: 3_600_000 }
  const read = readCalendar([window], [])
  expect(read.is === 'Ok' && nextOpen(read.calendar, Date.parse('2026-11-22T12:00:00Z'))).toBe(
    Date.parse('2026-11-22T21:00:00Z'),
  )
})
