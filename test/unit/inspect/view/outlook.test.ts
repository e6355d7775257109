/** What the view says about releases and the cluster's health, from hand-made Plans. */
import { expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { hasTrouble, VERDICT, type ViewWithVerdict } from '../../../../src/inspect/view/outcome.ts'
import { changes } from '../../../../src/inspect/view/status-changes.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import type { View } from '../../../../src/inspect/view/view.ts'
import {
  aNode,
  aPlan,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const NEXT = 'v1.33.5+rke2r1'
const since = '2026-03-02T11:00:00Z'
const condition = (type: string, status: 'True' | 'False', reason: string, message = '') => ({
  type,
  status,
  reason,
  message,
})
const COMPLETE = condition('Complete', 'True', 'Complete')

const complete = (name: string, status: Partial<PlanStatus> = {}): KnownPlan => {
  const latest = { latestHash: hashOf(aPlan(name)), latestVersion: NEW.replace('+', '-') }
  return aPlan(name, {}, { status: { ...latest, conditions: [COMPLETE], ...status } })
}

function clusterOf(plans: readonly KnownPlan[]) {
  const labels = Object.fromEntries(
    plans.map(({ name, plan }) => [`plan.upgrade.cattle.io/${name}`, plan.status.latestHash]),
  )
  return { plans, nodes: [aNode('a', { labels, kubeletVersion: NEW })] }
}

const view = (...plans: KnownPlan[]): ViewWithVerdict =>
  viewOf({ settings, ...clusterOf(plans), now: NOW.wall })
const drawn = (shown: View): string[] =>
  drawStatus(shown, { width: 100, color: false, timeZone: 'Europe/Berlin' })

function reported(plan: KnownPlan) {
  const { namespace } = settings
  const inventory = { ...clusterOf([plan]), namespace, policies: [], namespaces: [] }
  return reportMarkdown(
    reportOf(inventory, { settings, plans: [], cluster: undefined, now: NOW.wall }),
  )
}

const coming = (startsAt: string, version = NEXT) => ({
  version,
  firstSeen: '2026-02-28T09:00:00Z',
  startsAt,
  reason: 'ReleasePending',
  message: `${version} first seen 2026-02-28T09:00:00Z; starts ${startsAt}`,
})
const SATURDAY = { upcoming: [coming('2026-03-07T21:00:00Z')] }
const SUNDAY = { upcoming: [coming('2026-03-08T09:00:00Z')] }

test('Plans share the line about a release only if it starts at the same time', () => {
  const about = (shown: View) => drawn(shown).filter((line) => /first seen|drover start/.test(line))
  expect(about(view(complete('a', SATURDAY), complete('b', SATURDAY)))).toEqual([
    `… ${NEXT} first seen 28 Feb 10:00; starts Sat 22:00`,
    '  Start it now  kubectl drover start',
  ])
  expect(about(view(complete('a', SATURDAY), complete('b', SUNDAY)))).toEqual([
    `… Plan a: ${NEXT} first seen 28 Feb 10:00; starts Sat 22:00`,
    '  Start it now  kubectl drover start a',
    `… Plan b: ${NEXT} first seen 28 Feb 10:00; starts Sun 10:00`,
    '  Start it now  kubectl drover start b',
  ])
})

test('only the release that `drover start` would start has that command', () => {
  const unstarted = (version: string, reason: string) => ({
    version,
    firstSeen: since,
    reason,
    message: version,
  })
  const upcoming = [
    unstarted('v1', 'Superseded'),
    coming('2026-03-07T21:00:00Z', 'v2'),
    coming('2026-03-14T21:00:00Z', 'v3'),
    unstarted('v4', 'ReleaseBlocked'),
  ]
  const [, ...said] = view(complete('a', { upcoming })).say
  expect(said.map(({ topic, release, run }) => [topic, release, run?.length])).toEqual([
    ['Skipped', 'v1', undefined],
    ['Skipped', 'v4', undefined],
    ['Upcoming', 'v2', undefined],
    ['Upcoming', 'v3', 1],
  ])
})

const blockedBy = (name: string, reason: string, endedBy: string, more: object = {}) =>
  complete(name, {
    conditions: [],
    leadingHold: { reason, endedBy, message: `message of ${reason}`, since },
    ...more,
  })

test('new Plans explain once why their release waits', () => {
  const waiting = (name: string, more: object) => blockedBy(name, 'ReleasePending', 'time', more)
  const upcoming = [coming('2026-03-07T21:00:00Z', NEW)]
  const shown = view(waiting('a', { upcoming }), waiting('b', { upcoming }), waiting('c', {}))
  expect(shown.say.map(({ topic, plan, plans }) => [topic, plan ?? plans])).toEqual([
    [undefined, 'a'],
    [undefined, 'c'],
    ['Upcoming', ['a', 'b']],
    ['NoRollback', ['a', 'b', 'c']],
  ])
  expect(shown[VERDICT].is).toBe('Waiting')
})

test('a withdrawn release has its remedy once', () => {
  const [notice] = view(blockedBy('a', 'ReleaseWithdrawn', 'person')).say
  expect(notice.more).toBe(
    `No more nodes are upgraded to ${NEW}, and those that run it are not downgraded.`,
  )
  expect(notice.run).toHaveLength(1)
})

test('a watch prints a release once, and again when its start moves', () => {
  const [idle, saturday, sunday] = [{}, SATURDAY, SUNDAY].map((one) => view(complete('a', one)))
  expect(changes(idle, saturday!, 'UTC')).toEqual([
    `2026-03-02 12:00:00  Upcoming release: ${NEXT} first seen 28 Feb 09:00; starts Sat 21:00`,
    '2026-03-02 12:00:00    Start it now: kubectl drover start',
  ])
  expect(changes(saturday, saturday!, 'UTC')).toEqual([])
  expect(changes(saturday, sunday!, 'UTC')[0]).toContain('starts Sun 09:00')
})

test('a soak is no rollout in progress, and ends with the last Plan', () => {
  const soaking = (name: string, qualifiesAt: string) =>
    complete(name, {
      conditions: [COMPLETE, condition('Ready', 'False', 'ReleaseSoaking')],
      health: { state: 'Healthy', since, qualifiesAt },
      qualified: ['v1.33.2+rke2r1', 'v1.33.3+rke2r1'].map((version) => ({
        version,
        healthySince: since,
        qualifiedAt: '2026-02-03T11:00:00Z',
      })),
    })
  const shown = view(soaking('a', '2026-03-04T11:30:00Z'), soaking('b', '2026-03-04T11:00:00Z'))
  expect([shown[VERDICT].is, hasTrouble(shown)]).toEqual(['Complete', false])
  expect(
    drawn(shown)
      .filter((line) => /^[✓…] (?!a\b)/.test(line))
      .map((line) => line.trim()),
  ).toEqual([
    '✓ v1.33.3+rke2r1 was qualified at 3 Feb 12:00',
    `… ${NEW} is soaking until Wed 12:30. It is qualified then if the cluster stays healthy.`,
    '✓ Done',
  ])
})

test('a complete Plan whose version was blocked afterwards says so', () => {
  const conditions = [COMPLETE, condition('Ready', 'False', 'ReleaseBlocked', 'it is listed')]
  expect(view(complete('a', { conditions })).say[1]).toMatchObject({
    topic: 'RunsBlocked',
    text: 'It is listed',
  })
})

test('a failing channel has its error, also while the Plan still has a version', () => {
  const failing = condition('LatestResolved', 'True', 'Channel', 'cannot resolve channel: 503')
  const plan = complete('a', { conditions: [COMPLETE, failing] })
  const planState = { v: 1, silentSince: Date.parse(since) } as const
  expect(view({ ...plan, state: { is: 'Ok', value: planState } }).say[1]).toMatchObject({
    topic: 'ChannelSilent',
    more: 'Cannot resolve channel: 503.',
  })
})

const degraded = (message: string) => ({ health: { state: 'Degraded', since, message } })

test('a degraded cluster comes first, also when the Plans are complete', () => {
  const broken = degraded('no pod of DaemonSet ingress is available')
  const shown = view(complete('a', broken), complete('b', broken), complete('c'))
  expect([shown[VERDICT].is, hasTrouble(shown), shown.say.length]).toEqual(['Degraded', true, 2])
  expect(
    drawn(shown)
      .slice(-5)
      .map((line) => line.trim()),
  ).toEqual([
    '! Cluster degraded, 1 h so far',
    `The cluster is degraded with ${NEW}`,
    'No pod of DaemonSet ingress is available.',
    '',
    'Undo the upgrade  kubectl drover rollback',
  ])
})

test('a rollback is not blamed for the damage that it is to repair', () => {
  const textWith = (episodes: number | undefined, watched = 'Degraded') => {
    const health = {
      target: NEW,
      state: watched,
      since: 0,
      activeAt: 0,
      retrySeen: '',
      episodes,
    }
    const state = { is: 'Ok', value: { v: 1, health } } as const
    return view({ ...complete('a', degraded('x')), state }).say[0].text
  }
  expect(textWith(undefined)).toBe('The cluster is still degraded')
  expect(textWith(undefined, 'Healthy')).toBe('The cluster is still degraded')
  expect(textWith(1)).toBe(`The cluster is degraded with ${NEW}`)
})

test('a degraded cluster does not hide what a rollout waits for, and is not said twice', () => {
  const blocked = (reason: string, endedBy: string) =>
    view(
      complete('a', {
        ...degraded('x'),
        conditions: [],
        leadingHold: { reason, endedBy, message: 'x', since },
      }),
    )
  expect(blocked('OutsideWindow', 'time')[VERDICT].is).toBe('Waiting')
  const stopped = blocked('ClusterDegraded', 'person')
  expect([stopped[VERDICT].is, stopped.say.map(({ reason }) => reason)]).toEqual([
    'Stalled',
    ['ClusterDegraded'],
  ])
})

test('the report says what a healthy cluster does not cover', () => {
  expect(reported(complete('a', { health: { state: 'Healthy', since } }))).toContainEqual(
    expect.stringMatching(/Cluster health.*`Healthy`.*not failed ones/),
  )
})

test('the report does not call a settling cluster healthy', () => {
  const components = [{ name: 'Deployment/dns', state: 'Settling', message: 'broken' }]
  const health = { state: 'Healthy', since, message: 'not settled yet: broken', components }
  expect(reported(complete('a', { health }))).toEqual(
    expect.arrayContaining([
      '- **Cluster health:** `Settling`: `not settled yet: broken`',
      '- **Components that are not up:** `Deployment/dns` (`Settling`)',
    ]),
  )
})

test('text from the status stays text', () => {
  const text = '\u001b[2J\n# @all `[a](b)'
  const plan = complete('a', { ...degraded(text), upcoming: [{ ...coming(since), message: text }] })
  const shown = view(plan)
  for (const line of [...drawn(shown), ...changes(undefined, shown)])
    expect(line).not.toMatch(/\p{Cc}/u)
  const quoted = reported(plan).filter((line) => line.includes('@all'))
  expect(quoted).toEqual([
    expect.stringMatching(/^- \*\*Cluster health:\*\* `Degraded` since `.*`: `` \P{Cc}+ ``$/u),
    expect.stringMatching(/^- `` \P{Cc}+ ``$/u),
  ])
})

test('workloads that did not return come before the summary, and are no trouble', () => {
  const workloadsNotReturned = [{ name: 'Deployment/shop/web', message: 'Web has no pods' }]
  const shown = view(complete('p', { workloads: 'Protect', workloadsNotReturned }))
  expect(shown.say[0]).toMatchObject({ topic: 'NotReturned', more: 'Web has no pods.' })
  expect(shown.plans).toMatchObject([{ workloads: 'Protect', workloadsNotReturned }])
  expect([shown[VERDICT].is, hasTrouble(shown)]).toEqual(['Complete', false])
})

test('a Plan that has nodes to drain says that it protects workloads', () => {
  const { say } = view(aPlan('p', { drain: {} }, { status: { workloads: 'Protect' } }))
  expect(say.map(({ topic }) => topic)).toContain('Protected')
})
