import { describe, expect, test } from '@jest/globals'
import { fc } from '../../../support/fast-check.ts'
import { DateTime } from 'luxon'
import { lastOccurrence, nextOccurrence, parseCron } from '../../../../src/kube/objects/cron.ts'
import { loadZone } from '../../../../src/kube/objects/zone.ts'
import {
  answer,
  comparable,
  RECORDED,
  recordedAnswers,
  withSundayAsZero,
} from '../../../support/kube/cron-answers.ts'

const at = (text: string): number => Date.parse(text)
const iso = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : new Date(ms).toISOString()

function cron(text: string) {
  const result = parseCron(text)
  if (result.is === 'Failed') throw new Error(result.error)
  return result.cron
}

function zone(name: string) {
  const result = loadZone(name)
  if (result.is === 'Failed') throw new Error(result.error)
  return result.zone
}

const deviates = ({ schedule }: { readonly schedule: string }): boolean =>
  withSundayAsZero(schedule) !== schedule

// `npm run test:kubernetes` compares the recorded answers, and random schedules, with the library
// itself.
test.each(recordedAnswers().filter((recorded) => !deviates(recorded)))(
  '$schedule means what it means as the schedule of a CronJob',
  ({ schedule, ...recorded }) => {
    expect(comparable(answer({ schedule, ...RECORDED }))).toEqual(comparable(recorded))
  },
)

describe('unlike the schedule of a CronJob', () => {
  test('the only recorded schedule that deviates is Sunday as 7, which the library refuses', () => {
    expect(recordedAnswers().filter(deviates)).toEqual([
      { schedule: '30 1 * * 7', error: expect.stringContaining('above maximum (6)') },
    ])
    expect(answer({ schedule: '30 1 * * 7', ...RECORDED })).toEqual({
      next: ['2026-11-22T01:30:00Z', '2026-11-29T01:30:00Z', '2026-12-06T01:30:00Z'],
    })
  })

  test.each([
    ['7', [0]],
    ['6-7', [0, 6]],
    ['SAT-7', [0, 6]],
    ['1-7', [0, 1, 2, 3, 4, 5, 6]],
    ['1-7/3', [0, 1, 4]],
    ['5/2', [0, 5]],
    ['1/1', [0, 1, 2, 3, 4, 5, 6]],
    ['2/2', [2, 4, 6]],
    ['*/2', [0, 2, 4, 6]],
  ])('days of the week end at 7, so %s means %j', (days, expected) => {
    const { matches } = cron(`0 0 * * ${days}`)
    // 1 November 2026 is a Sunday.
    expect(
      [0, 1, 2, 3, 4, 5, 6].filter((weekday) =>
        matches({ year: 2026, month: 11, day: 1 + weekday, weekday }),
      ),
    ).toEqual(expected)
  })

  test.each([
    ['0 22 * * SAT#2', ['2026-12-12T22:00:00Z', '2027-01-09T22:00:00Z', '2027-02-13T22:00:00Z']],
    [
      '0 22 * * tue#5,SUN',
      ['2026-11-22T22:00:00Z', '2026-11-29T22:00:00Z', '2026-12-06T22:00:00Z'],
    ],
    ['0 22 24 * WED#1', ['2026-11-24T22:00:00Z', '2026-12-02T22:00:00Z', '2026-12-24T22:00:00Z']],
    ['0 22 * 12 TUE#5', ['2026-12-29T22:00:00Z', '2030-12-31T22:00:00Z', '2031-12-30T22:00:00Z']],
  ])('%s starts on the n-th such day of a month', (schedule, next) => {
    expect(answer({ schedule, ...RECORDED })).toEqual({ next })
  })

  test.each(['@every 1h', 'TZ=Europe/Berlin 0 22 * * *', 'TZ=Europe/Berlin @weekly'])(
    '%s is refused',
    (schedule) => {
      expect(answer({ schedule, ...RECORDED }).error).toContain('must have five fields')
    },
  )
})

test.each([
  ['0 22 * *', 'must have five fields, such as 0 22 * * SAT, or be one of @yearly'],
  ['60 22 * * *', 'minute "60" must be between 0 and 59'],
  ['0 24 * * *', 'hour "24" must be between 0 and 23'],
  ['0 0 0 * *', 'day of month "0" must be between 1 and 31'],
  ['0 0 * 13 *', 'month "13" must be between 1 and 12'],
  ['0 0 * * SATURDAY', 'day of week "SATURDAY" is not a valid value, range or step'],
  ['0 0 * * SAT#6', 'day of week "SAT#6" is not a valid value, range or step'],
  ['0 0 * * 6#2', 'day of week "6#2" is not a valid value, range or step'],
  ['0 0 * * 8', 'day of week "8" must be between 0 and 7'],
  ['*/0 0 * * *', 'minute "*/0" must have a step of at least 1'],
  ['5-1 0 * * *', 'minute "5-1" is a range whose start is greater than its end'],
])('%s is refused: %s', (text, error) => {
  expect(answer({ schedule: text, ...RECORDED }).error).toContain(error)
})

test('the next occurrence is the one found by trying each minute with luxon', () => {
  const zones = ['UTC', 'Europe/Berlin', 'America/New_York', 'Asia/Kolkata', 'Australia/Lord_Howe']
  fc.assert(
    fc.property(
      fc.constantFrom(...zones),
      fc.integer({ min: 0, max: 59 }),
      fc.integer({ min: 4, max: 23 }),
      fc.subarray([0, 1, 2, 3, 4, 5, 6], { minLength: 1 }),
      fc.integer({ min: at('2026-01-01T00:00:00Z'), max: at('2027-12-31T00:00:00Z') }),
      (name, minute, hour, days, from) => {
        const found = nextOccurrence(
          cron(`${minute} ${hour} * * ${days.join(',')}`),
          zone(name),
          from,
        )
        let day = DateTime.fromMillis(from, { zone: name }).startOf('day')
        for (;;) {
          const candidate = day.set({ hour, minute })
          if (candidate.toMillis() > from && days.includes(candidate.weekday % 7)) {
            expect(iso(found)).toBe(iso(candidate.toMillis()))
            return
          }
          day = day.plus({ days: 1 })
        }
      },
    ),
    { numRuns: 300 },
  )
})

test('the last occurrence has no later one before now', () => {
  fc.assert(
    fc.property(
      fc.integer({ min: at('2026-01-01T00:00:00Z'), max: at('2027-12-31T00:00:00Z') }),
      (now) => {
        const every = cron('15 */7 * * TUE,SAT')
        const last = lastOccurrence(every, zone('UTC'), now, 5 * 86_400_000)
        expect(last).toBeDefined()
        if (last === undefined) return
        expect(last).toBeLessThanOrEqual(now)
        expect(nextOccurrence(every, zone('UTC'), last)).toBeGreaterThan(now)
      },
    ),
  )
})

describe('a schedule that matches more days than in an earlier release', () => {
  test.each([
    ['0 22 */2 * SAT', 'not only when both match'],
    ['0 22 13 * */2', 'not only when both match'],
    ['0 22 */2 * */2', 'not only when both match'],
    ['0 22 */2 * 0-6', 'not only when both match'],
    ['0 22 * * 5/2', 'also matches day 7'],
    ['0 22 * * MON/1', 'also matches day 7'],
  ])('is marked: %s', (text, why) => {
    expect(cron(text).widened).toContain(why)
  })

  test.each([
    '0 22 1-31/2 * SAT',
    '0 22 */2 * *',
    '0 22 */1 * SAT',
    '*/2 */2 13 */2 FRI',
    '0 22 */2 * SAT#2',
    '0 22 */2,2/2 * 0-6',
    '0 22 * * */2',
    '0 22 * * 6-7',
    '0 22 * * 5/2,SUN',
    '0 22 * * 2/2',
  ])('%s is not one', (text) => {
    expect(cron(text).widened).toBeUndefined()
  })
})
