import { describe, expect, test } from '@jest/globals'
import { opening, readCalendar } from '../../../../src/rollout/policy/calendar.ts'
import { HOUR } from '../../../support/time.ts'

const at = (text: string): number => Date.parse(text)
const iso = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : new Date(ms).toISOString()

function calendar(
  windows: { start: string; hours: number; timeZone?: string }[],
  exclusions: { from: string; to: string }[] = [],
) {
  const result = readCalendar(
    windows.map(({ start, hours, timeZone = 'UTC' }) => ({
      start,
      durationMs: hours * HOUR,
      timeZone,
    })),
    exclusions.map(({ from, to }) => ({ fromMs: at(from), toMs: at(to), reason: 'freeze' })),
  )
  if (result.is === 'Failed') throw new Error(result.error)
  return result.calendar
}

describe('windows and exclusions', () => {
  const saturday = { start: '0 22 * * SAT', hours: 6, timeZone: 'Europe/Berlin' }

  test.each([
    ['before', '2026-11-21T20:59:59Z', { is: 'Closed', opensAt: '2026-11-21T21:00:00.000Z' }],
    ['at its start', '2026-11-21T21:00:00Z', { is: 'Open' }],
    ['past midnight', '2026-11-22T02:59:59Z', { is: 'Open' }],
    ['at its end', '2026-11-22T03:00:00Z', { is: 'Closed', opensAt: '2026-11-28T21:00:00.000Z' }],
  ])('a window over midnight: %s', (_name, now, expected) => {
    const found = opening(calendar([saturday]), at(now))
    expect(
      found.is === 'Open' ? { is: 'Open' } : { is: 'Closed', opensAt: iso(found.opensAt) },
    ).toEqual(expected)
  })

  test('last for their duration when clocks change within them', () => {
    // On 25 October 2026 Berlin sets its clocks back at 03:00: the window of six hours ends at
    // 03:00 local time, for the second time.
    const found = calendar([{ ...saturday }])
    expect(opening(found, at('2026-10-24T20:00:00Z')).is).toBe('Open')
    expect(opening(found, at('2026-10-25T01:59:59Z')).is).toBe('Open')
    expect(opening(found, at('2026-10-25T02:00:00Z')).is).toBe('Closed')
  })

  test('several windows are combined', () => {
    const found = calendar([saturday, { start: '0 2 * * *', hours: 1 }])
    expect(opening(found, at('2026-11-18T02:30:00Z')).is).toBe('Open')
    expect(opening(found, at('2026-11-21T22:00:00Z')).is).toBe('Open')
    expect(opening(found, at('2026-11-18T03:00:00Z'))).toMatchObject({
      is: 'Closed',
      opensAt: at('2026-11-19T02:00:00Z'),
    })
  })

  test('an exclusion closes every window, and the next opening is after it', () => {
    const found = calendar(
      [saturday],
      [{ from: '2026-11-21T22:00:00Z', to: '2026-12-06T00:00:00Z' }],
    )
    expect(opening(found, at('2026-11-21T21:30:00Z')).is).toBe('Open')
    const shut = opening(found, at('2026-11-21T22:30:00Z'))
    expect(shut).toMatchObject({ is: 'Closed', exclusion: { reason: 'freeze' } })
    // It ends within the window of 5 December.
    expect(shut.is === 'Open' ? '' : iso(shut.opensAt)).toBe('2026-12-06T00:00:00.000Z')
  })

  test('without windows the policy is open except for exclusions', () => {
    const found = calendar([], [{ from: '2026-12-18T00:00:00Z', to: '2027-01-04T00:00:00Z' }])
    expect(opening(found, at('2026-12-17T23:59:59Z')).is).toBe('Open')
    expect(opening(found, at('2026-12-18T00:00:00Z'))).toMatchObject({
      is: 'Closed',
      opensAt: at('2027-01-04T00:00:00Z'),
    })
    expect(opening(found, at('2027-01-04T00:00:00Z')).is).toBe('Open')
  })

  test('a window that never opens is reported', () => {
    expect(
      opening(calendar([{ start: '0 0 31 2 *', hours: 1 }]), at('2026-11-21T00:00:00Z')),
    ).toEqual({
      is: 'Closed',
      exclusion: undefined,
      opensAt: undefined,
    })
  })

  test.each([
    [
      { start: '0 22 * * Tuesdays', durationMs: HOUR, timeZone: 'UTC' },
      'spec.windows[0].start: cron expression',
    ],
    [
      { start: '0 22 * * *', durationMs: HOUR, timeZone: 'Europe/Bern' },
      'spec.windows[0].timeZone: unknown time zone Europe/Bern',
    ],
    [
      { start: '0 22 * * *', durationMs: 0, timeZone: 'UTC' },
      'spec.windows[0].duration: must be greater than 0',
    ],
    [{ start: '0 22 * * *', durationMs: 169 * HOUR, timeZone: 'UTC' }, 'at most 168h'],
  ])('%j is refused by its field', (window, error) => {
    const result = readCalendar([window], [])
    expect(result.is === 'Ok' ? 'accepted' : result.error).toContain(error)
  })
})
