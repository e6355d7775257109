/**
 * `lead`: how the Plan's window and the policy's calendar are combined, which durations are
 * recorded, and which nodes are held.
 */
import { describe, expect, test } from '@jest/globals'
import type { TimeWindowSpec } from '../../../../src/api/plan/plan.ts'
import type { PlanState } from '../../../../src/api/state/plan-state.ts'
import { lastOccurrence, nextOccurrence, parseCron } from '../../../../src/kube/objects/cron.ts'
import { instantOf, loadZone, localDay, plusDays } from '../../../../src/kube/objects/zone.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import { type Calendar, opening, readCalendar } from '../../../../src/rollout/policy/calendar.ts'
import {
  firstLongEnoughOpening,
  fitsNoWindow,
  openingFrom,
  openingsOf,
} from '../../../../src/rollout/policy/openings.ts'
import { faultsOf } from '../../../../src/rollout/policy/rules.ts'
import type { ClusterState, NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { isInside, overnightWarning, parseWindow } from '../../../../src/suc/window.ts'
import { fc } from '../../../support/fast-check.ts'
import {
  actions,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  planHolds,
  pulledAndTried,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'
import { DAY, HOUR, MINUTE } from '../../../support/time.ts'

const PLAN = 'system-upgrade/p'
const at = (text: string): number => Date.parse(text)
const iso = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : new Date(ms).toISOString()

function calendar(
  windows: readonly [start: string, hours: number][],
  exclusions: readonly [from: string, to: string][] = [],
): Calendar {
  const read = readCalendar(
    windows.map(([start, hours]) => ({ start, durationMs: hours * HOUR, timeZone: 'UTC' })),
    exclusions.map(([from, to]) => ({ fromMs: at(from), toMs: at(to), reason: '' })),
  )
  if (read.is === 'Failed') throw new Error(read.error)
  return read.calendar
}

function openings(window: TimeWindowSpec | undefined, read: Calendar | undefined) {
  const found = openingsOf(window, read)
  if (found === undefined) throw new Error('always open')
  return found
}

test('occurrences equal those computed for each day, also when clocks change', () => {
  fc.assert(
    fc.property(
      fc.constantFrom(
        'UTC',
        'Europe/Berlin',
        'America/New_York',
        'Australia/Lord_Howe',
        'Asia/Kathmandu',
      ),
      fc.subarray([0, 1, 2, 3, 4, 5, 12, 22, 23], { minLength: 1 }),
      fc.subarray([0, 7, 15, 30, 59], { minLength: 1 }),
      // Days on which clocks change in these zones, and one in between.
      fc.constantFrom(
        '2026-03-08',
        '2026-03-29',
        '2026-04-05',
        '2026-07-01',
        '2026-10-04',
        '2026-10-25',
        '2026-11-01',
      ),
      fc.integer({ min: -30 * 60, max: 30 * 60 }),
      (name, hours, minutes, date, offset) => {
        const cron = parseCron(`${minutes.join()} ${hours.join()} * * *`)
        const zone = loadZone(name)
        if (cron.is === 'Failed' || zone.is === 'Failed') throw new Error('bad case')
        const from = at(`${date}T00:00:00Z`) + offset * MINUTE
        const all: number[] = []
        for (let day = -3; day <= 3; day++)
          for (const hour of hours)
            for (const minute of minutes)
              all.push(
                instantOf(
                  zone.zone,
                  plusDays(localDay(zone.zone, from), day),
                  hour * 3600 + minute * 60,
                ),
              )
        expect(iso(nextOccurrence(cron.cron, zone.zone, from))).toBe(
          iso(Math.min(...all.filter((one) => one > from))),
        )
        // A day on which clocks go back is longer than the span that is searched, so there may be
        // none.
        const last = all.filter((one) => one <= from && one >= from - DAY).toSorted((a, b) => a - b)
        expect(iso(lastOccurrence(cron.cron, zone.zone, from, DAY))).toBe(iso(last.at(-1)))
      },
    ),
    { numRuns: 300, examples: [['Australia/Lord_Howe', [5], [7], '2026-04-05', -324]] },
  )
})

describe('the next opening', () => {
  test.each([
    ['open now', '2026-03-02T22:30:00Z', '2026-03-02T22:30:00.000Z', '2026-03-03T01:00:00.000Z'],
    ['closed now', '2026-03-02T12:00:00Z', '2026-03-02T22:00:00.000Z', '2026-03-03T01:00:00.000Z'],
    ['at its end', '2026-03-03T01:00:00Z', '2026-03-03T22:00:00.000Z', '2026-03-04T01:00:00.000Z'],
  ])('%s', (_name, from, opens, closes) => {
    const found = openingFrom(openings(undefined, calendar([['0 22 * * *', 3]])), at(from))
    expect([iso(found?.at), iso(found?.until)]).toEqual([opens, closes])
  })

  test('of windows that overlap or follow each other is one opening', () => {
    const read = calendar([
      ['0 22 * * *', 2],
      ['30 23 * * *', 1],
      ['30 0 * * *', 1],
    ])
    expect(iso(openingFrom(openings(undefined, read), at('2026-03-02T22:00:00Z'))?.until)).toBe(
      '2026-03-03T01:30:00.000Z',
    )
  })

  test('ends at an exclusion, also without windows', () => {
    const freeze = [['2026-03-02T23:00:00Z', '2026-03-04T00:00:00Z']] as const
    const found = openingFrom(
      openings(undefined, calendar([['0 22 * * *', 3]], [...freeze] as never)),
      at('2026-03-02T22:00:00Z'),
    )
    expect(iso(found?.until)).toBe('2026-03-02T23:00:00.000Z')
    expect(
      iso(openingFrom(openings(undefined, calendar([], [...freeze] as never)), NOW.wall)?.until),
    ).toBe('2026-03-02T23:00:00.000Z')
    const after = openingFrom(
      openings(undefined, calendar([], [...freeze] as never)),
      at('2026-03-03T00:00:00Z'),
    )
    expect([iso(after?.at), after?.until]).toEqual(['2026-03-04T00:00:00.000Z', undefined])
  })

  test('of a window and a calendar is the time when both are open', () => {
    const own = { days: ['mo', 'tu'], startTime: '21:00', endTime: '23:00', timeZone: 'UTC' }
    const found = openingFrom(openings(own, calendar([['0 22 * * *', 3]])), NOW.wall)
    expect([iso(found?.at), iso(found?.until)]).toEqual([
      '2026-03-02T22:00:00.000Z',
      '2026-03-02T23:00:01.000Z',
    ])
    expect(openingFrom(openings(own, calendar([['0 1 * * *', 3]])), NOW.wall)).toBeUndefined()
  })

  test('starts and ends where isInside changes, for any days, hours and zone', () => {
    fc.assert(
      fc.property(
        fc.subarray(['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa'], { minLength: 1 }),
        fc.integer({ min: 0, max: 23 }),
        fc.integer({ min: 0, max: 23 }),
        fc.constantFrom('UTC', 'Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe'),
        fc.integer({
          min: at('2026-01-01T00:00:00Z') / MINUTE,
          max: at('2026-12-31T00:00:00Z') / MINUTE,
        }),
        (days, start, end, timeZone, minute) => {
          const spec = { days, startTime: `${start}:00`, endTime: `${end}:59`, timeZone }
          const parsed = parseWindow(spec)
          if (parsed.is === 'Failed') throw new Error(parsed.error)
          // Half a minute past, because a window until 23:59 is closed in the last minute of the
          // day.
          const from = minute * MINUTE + MINUTE / 2
          const found = openingFrom(openings(spec, undefined), from)
          // Search minute by minute.
          let seen = from
          while (seen < from + 16 * DAY && !isInside(parsed.window, seen)) seen += MINUTE
          expect(found).toBeDefined()
          expect(seen - (found?.at ?? 0)).toBeGreaterThanOrEqual(0)
          expect(seen - (found?.at ?? 0)).toBeLessThan(MINUTE)
          while (seen < from + 10 * DAY && isInside(parsed.window, seen)) seen += MINUTE
          if (seen >= from + 10 * DAY) return
          expect(found?.until).toBeDefined()
          expect(seen - (found?.until ?? 0)).toBeGreaterThanOrEqual(0)
          expect(seen - (found?.until ?? 0)).toBeLessThan(MINUTE)
        },
      ),
      // An example in which clocks go forward between the day on which the window opens and the one
      // on which it closes.
      {
        numRuns: 25,
        examples: [[['sa', 'su'], 5, 3, 'Europe/Berlin', at('2026-03-28T02:59:00Z') / MINUTE]],
      },
    )
  })

  test('starts and ends where the calendar opens and closes', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.integer({ min: 0, max: 23 }), fc.integer({ min: 1, max: 20 })), {
          minLength: 1,
          maxLength: 3,
        }),
        fc.integer({ min: 0, max: 40 }),
        (windows, excluded) => {
          const read = calendar(
            windows.map(([hour, hours]) => [`0 ${hour} * * MON,WED`, hours]),
            [[iso(NOW.wall + excluded * HOUR) ?? '', iso(NOW.wall + (excluded + 5) * HOUR) ?? '']],
          )
          const found = openingFrom(openings(undefined, read), NOW.wall)
          let seen = NOW.wall
          while (opening(read, seen).is === 'Closed') seen += HOUR
          expect(iso(found?.at)).toBe(iso(seen))
          while (opening(read, seen).is === 'Open') seen += HOUR
          expect(iso(found?.until)).toBe(iso(seen))
        },
      ),
      { numRuns: 50 },
    )
  })

  test('with a lead is the first one that is long enough', () => {
    const read = calendar([
      ['0 22 * * MON-FRI', 1],
      ['0 22 * * SAT', 6],
    ])
    expect(iso(firstLongEnoughOpening(openings(undefined, read), NOW.wall, HOUR)?.at)).toBe(
      '2026-03-02T22:00:00.000Z',
    )
    expect(iso(firstLongEnoughOpening(openings(undefined, read), NOW.wall, 2 * HOUR)?.at)).toBe(
      '2026-03-07T22:00:00.000Z',
    )
    expect(firstLongEnoughOpening(openings(undefined, read), NOW.wall, 7 * HOUR)).toBeUndefined()
    // The result is the same later, also after the opening has begun, until too little of it is
    // left.
    const saturday = at('2026-03-07T22:00:00Z')
    for (const [now, opens] of [
      [NOW.wall, saturday],
      [saturday - 1, saturday],
      [saturday, saturday],
      [saturday + HOUR, saturday + HOUR],
      [saturday + 5 * HOUR, saturday + 7 * DAY],
    ] as const)
      expect(iso(firstLongEnoughOpening(openings(undefined, read), now, 2 * HOUR)?.at)).toBe(
        iso(opens),
      )
  })
})

describe('lead', () => {
  test.each([
    ['Auto', undefined],
    [undefined, undefined],
    ['0s', 0],
    ['45m', 45 * MINUTE],
  ])('%s is valid', (lead, leadMs) => {
    const view = aPolicy({ lead })
    expect(view.is === 'Ok' && view.policy.spec.leadMs).toBe(leadMs)
  })

  test.each([
    ['auto', /^spec\.lead: must be Auto or a duration/],
    ['-1h', /^spec\.lead: must be Auto or a duration: must not be negative/],
    [30, /^spec\.lead: must be a string/],
  ])('%j is invalid', (lead, error) => {
    const view = aPolicy({ lead })
    expect(view.is === 'Ok' ? '' : view.error).toMatch(error)
  })

  test.each([
    ['7h', [['0 22 * * SAT', 6]], true],
    ['6h', [['0 22 * * SAT', 6]], false],
    ['7h', [], false],
    // A window every hour: it never closes.
    ['100h', [['0 * * * *', 1]], false],
    [
      '4h',
      [
        ['0 22 * * *', 2],
        ['0 0 * * *', 2],
      ],
      false,
    ],
    [
      '5h',
      [
        ['0 22 * * *', 2],
        ['0 0 * * *', 2],
      ],
      true,
    ],
    ['Auto', [['0 22 * * SAT', 1]], false],
  ] as [string, [string, number][], boolean][])(
    '%s with windows %j is reported as too long: %s',
    (lead, windows, fault) => {
      const view = aPolicy({
        lead,
        windows: windows.map(([start, hours]) => ({ start, duration: `${hours}h` })),
      })
      if (view.is === 'Failed') throw new Error(view.error)
      expect(faultsOf(view.policy)).toEqual(
        fault ? ['spec.lead: must not be longer than the longest window in spec.windows'] : [],
      )
      expect(fitsNoWindow(calendar(windows), view.policy.spec.leadMs ?? 0)).toBe(fault)
    },
  )

  /** Monday noon UTC. Only gates can prevent a claim. */
  function ready(
    view: KnownPlan,
    spec: object | undefined,
    more: Partial<ClusterState> = {},
    nodes: readonly NodeView[] = [aNode('a')],
  ): ClusterState {
    const { pods, answers } = pulledAndTried([view], nodes)
    return aWorld({
      ...more,
      plans: [view],
      policies: spec === undefined ? [] : [aPolicy(spec)],
      nodes,
      pods,
      answers,
    })
  }

  function plan(
    spec: Parameters<typeof aPlan>[1] = {},
    planState: Partial<PlanState> = {},
    governed = true,
  ): KnownPlan {
    const view = aPlan('p', { concurrency: 5, ...spec })
    return governed
      ? withPlanState(view, planState)
      : { ...view, state: { is: 'Ok', value: { v: 1, adopt: [], ...planState } } }
  }

  const claimed = (world: ClusterState) =>
    actions(decide(world), 'writeStatus').flatMap((action) => action.confirm)
  const noonToTwo = { windows: [{ start: '0 12 * * *', duration: '2h' }] }
  const later = (ms: number) => ({ now: { wall: NOW.wall + ms, mono: NOW.mono + ms } })

  test('a node is taken while exactly the lead is left, but not later', () => {
    const spec = { ...noonToTwo, lead: '1h' }
    expect(claimed(ready(plan(), spec, later(HOUR)))).toEqual(['a'])
    expect(claimed(ready(plan(), spec, later(HOUR + 1)))).toEqual([])
    const decision = decide(ready(plan(), spec, later(HOUR + 10 * MINUTE)))
    expect(decision.reports.get(PLAN)?.blockers).toMatchObject([
      {
        reason: 'WindowTooShort',
        endedBy: 'time',
        message:
          'the maintenance window closes at 2026-03-02T14:00:00Z, too soon to upgrade another node (RolloutPolicy default requires 1h to remain); the next window opens at 2026-03-03T12:00:00Z',
        retryAt: at('2026-03-03T12:00:00Z'),
      },
    ])
  })

  test('0s takes nodes until the window closes, and without windows no lead applies', () => {
    expect(claimed(ready(plan(), { ...noonToTwo, lead: '0s' }, later(2 * HOUR - 1)))).toEqual(['a'])
    expect(
      claimed(
        ready(plan({}, { durations: { hash: 'x', longestSeconds: 99_999 } }), { lead: '99h' }),
      ),
    ).toEqual(['a'])
  })

  test('Auto is the longest duration of a node in this Plan, and 0 while none is known', () => {
    expect(claimed(ready(plan(), noonToTwo, later(2 * HOUR - 1)))).toEqual(['a'])
    const known = { durations: { hash: hashOf(aPlan('p')), longestSeconds: 1800 } }
    expect(claimed(ready(plan({}, known), noonToTwo, later(90 * MINUTE)))).toEqual(['a'])
    const decision = decide(ready(plan({}, known), noonToTwo, later(91 * MINUTE)))
    expect(decision.reports.get(PLAN)?.blockers.map(({ message }) => message)).toEqual([
      'the maintenance window closes at 2026-03-02T14:00:00Z, too soon to upgrade another node (the slowest node upgrade so far took 30m); the next window opens at 2026-03-03T12:00:00Z',
    ])
  })

  test('Auto applies to the window of the Plan, with or without a policy', () => {
    const window = { days: ['mo', 'we'], startTime: '12:00', endTime: '14:00', timeZone: 'UTC' }
    const known = { durations: { hash: 'x', longestSeconds: 3600 } }
    for (const spec of [undefined, {}])
      expect(
        planHolds(
          decide(ready(plan({ window }, known, spec !== undefined), spec, later(61 * MINUTE))),
          PLAN,
        ),
      ).toEqual(['WindowTooShort'])
  })

  test('Auto that is longer than every window needs an operator under a policy, and is ignored without one', () => {
    const known = { durations: { hash: 'x', longestSeconds: 3 * 3600 } }
    const held = decide(ready(plan({}, known), noonToTwo)).reports.get(PLAN)?.blockers
    expect(held).toMatchObject([{ reason: 'WindowTooShort', endedBy: 'person' }])
    expect(held?.[0]?.message).toContain('no later window is long enough')
    const window = { days: ['mo'], startTime: '12:00', endTime: '14:00', timeZone: 'UTC' }
    expect(claimed(ready(plan({ window }, known, false), undefined))).toEqual(['a'])
  })

  test('a closed window is reported with the first opening that is long enough', () => {
    const spec = {
      lead: '2h',
      windows: [
        { start: '0 22 * * MON', duration: '1h' },
        { start: '0 22 * * SAT', duration: '6h' },
      ],
    }
    expect(decide(ready(plan(), spec)).reports.get(PLAN)?.blockers).toMatchObject([
      {
        reason: 'OutsideWindow',
        message:
          'the current time is outside the maintenance windows of RolloutPolicy default; the next window opens at 2026-03-02T22:00:00.000Z; upgrades can start at 2026-03-07T22:00:00.000Z',
        retryAt: at('2026-03-07T22:00:00Z'),
      },
    ])
  })

  test('a node that has been taken is upgraded although too little time is left', () => {
    const view = plan()
    const node = aNode('a', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('a', {
        work: aWork(view),
        cordon: { at: '2026-03-02T11:00:00Z', plan: PLAN },
      }),
    })
    const applying = {
      ...view,
      plan: { ...view.plan, status: { ...view.plan.status, applying: ['a'] } },
    }
    const decision = decide(
      ready(applying, { ...noonToTwo, lead: '1h' }, later(110 * MINUTE), [node]),
    )
    expect(planHolds(decision, PLAN)).toEqual(['WindowTooShort'])
    expect(actions(decision, 'patchNode')).toEqual([])
    expect(actions(decision, 'createJob').length).toBe(1)
  })

  describe('the recorded duration', () => {
    const proven = (view: KnownPlan, more: Partial<Parameters<typeof aWork>[1]> = {}) =>
      aNode('a', {
        kubeletVersion: NEW,
        record: aRecord('a', {
          work: aWork(view, {
            claimedAt: '2026-03-02T11:40:30Z',
            startedAt: '2026-03-02T11:45:00Z',
            jobUID: 'j',
            ...more,
          }),
        }),
      })
    const zeroMinReady = {
      settings: { ...settings, verify: { ...settings.verify, minReadyMs: 0 } },
    }
    const written = (view: KnownPlan, spec: object | undefined, node: NodeView) => {
      const applying = {
        ...view,
        plan: { ...view.plan, status: { ...view.plan.status, applying: ['a'] } },
      }
      return actions(decide(ready(applying, spec, zeroMinReady, [node])), 'annotatePlan').map(
        ({ state: planState }) => planState,
      )
    }
    const learned = (view: KnownPlan, spec: object | undefined, node = proven(view)) => {
      const known = view.state.is === 'Ok' ? view.state.value?.durations : undefined
      return written(view, spec, node).flatMap(({ durations }) =>
        durations === known ? [] : [durations],
      )
    }

    test('has its parts for the first upgrades of a hash, without the time that the node had to stay Ready', () => {
      const [hash, five] = [
        hashOf(aPlan('p')),
        Array.from({ length: 5 }, (): [number, number] => [1, 2]),
      ]
      const upgrades = (known?: PlanState['upgrades']) =>
        written(plan({}, known === undefined ? {} : { upgrades: known }), {}, proven(plan())).map(
          (planState) => planState.upgrades,
        )

      expect(upgrades()).toEqual([{ hash, took: [[270, 900]], earlier: [] }])
      expect(upgrades({ hash: 'older', took: five, earlier: [] })).toEqual([
        { hash, took: [[270, 900]], earlier: five },
      ])
      expect(upgrades({ hash, took: five, earlier: [] })).toEqual([])
    })

    test('counts an upgrade once, however long the API server takes to label its node', () => {
      const view = plan()
      const applying = {
        ...view,
        plan: { ...view.plan, status: { ...view.plan.status, applying: ['a'] } },
      }
      const world = ready(applying, {}, zeroMinReady, [proven(view)])
      const first = decide(world)
      const again = decide({
        ...world,
        timers: new Map([...first.timers].map((fact) => [fact, world.now])),
      })
      expect([first, again].map((decision) => actions(decision, 'annotatePlan').length)).toEqual([
        1, 0,
      ])
      expect(actions(again, 'patchNode')).toHaveLength(1)
    })

    test('is the time that the node took, in whole minutes', () => {
      expect(learned(plan(), noonToTwo)).toEqual([
        { hash: hashOf(aPlan('p')), longestSeconds: 20 * 60 },
      ])
    })

    test('is written only if lead is Auto and there are windows, and only if it is the longest', () => {
      expect(learned(plan(), {})).toEqual([])
      expect(learned(plan(), { ...noonToTwo, lead: '1h' })).toEqual([])
      expect(
        learned(
          plan({}, { durations: { hash: hashOf(aPlan('p')), longestSeconds: 20 * 60 } }),
          noonToTwo,
        ),
      ).toEqual([])
      expect(
        learned(plan({}, { durations: { hash: 'older', longestSeconds: 20 * 60 } }), noonToTwo)
          .length,
      ).toBe(1)
    })

    test('does not include the soak time, or nodes taken over from SUC', () => {
      const soaked = proven(plan(), { provenAt: '2026-03-02T11:50:00Z', delaySeconds: 60 })
      expect(learned(plan(), noonToTwo, soaked)).toEqual([
        { hash: hashOf(aPlan('p')), longestSeconds: 10 * 60 },
      ])
      expect(
        learned(
          plan(),
          noonToTwo,
          proven(plan(), { adopted: true, provenAt: '2026-03-02T11:50:00Z' }),
        ),
      ).toEqual([])
    })
  })
})

test.each([
  [['sat'], '22:00', '06:00', true],
  [['sat', 'sun'], '22:00', '06:00', true],
  [['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa'], '22:00', '06:00', false],
  [['sat'], '06:00', '22:00', false],
  [[], '22:00', '06:00', false],
  [['nonsense'], '22:00', '06:00', false],
])(
  'a warning explains an overnight window on %j from %s to %s: %s',
  (days, startTime, endTime, warned) => {
    const warning = overnightWarning({ days, startTime, endTime, timeZone: 'UTC' })
    expect(warning !== undefined).toBe(warned)
    if (warned)
      expect(warning).toContain(`from midnight to ${endTime} and from ${startTime} to midnight`)
  },
)
