/** What `rehearse`, `status`, `explain` and `report` say about releases, with a real controller. */
import { expect } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import type { JsonObject } from '../../../../src/base/json.ts'
import type { Outside } from '../../../../src/base/process.ts'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { readHoldSources } from '../../../../src/operate/actions/holds.ts'
import {
  isIncomplete,
  type Rehearsal,
  rehearse,
} from '../../../../src/inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { rehearsalText } from '../../../../src/inspect/rehearsal/text.ts'
import { withManifests } from '../../../../src/inspect/rehearsal/unapplied-manifests.ts'
import { follow } from '../../../../src/inspect/view/follow.ts'
import { outcomeOf, type ViewWithVerdict } from '../../../../src/inspect/view/outcome.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import { decideOnce } from '../../../../src/controller/decide-once.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { explainPlan } from '../../../support/cli/explain.ts'
import { agentPlan, serverPlan, settingsFor } from '../../../support/controller/harness.ts'
import { calm, NEW, OLD, story, type Story } from '../../../support/controller/story.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { DAY, HOUR, MINUTE } from '../../../support/time.ts'

const NEXT = 'v1.33.5+rke2r1'
const settings = settingsFor()
const byChannel = { version: undefined, channel: 'https://channels.test/channels/stable' }
const plans = [serverPlan(byChannel), agentPlan(byChannel)]
const nightly = [{ start: '0 22 * * *', duration: '1h', timeZone: 'UTC' }]

type Channels = Record<string, string | undefined>

function scenario(name: string, tell: (s: Story, channels: Channels) => Promise<void>): void {
  const channels: Channels = { stable: OLD }
  const outside: Pick<Outside, 'get'> = {
    async get(url) {
      const version = channels[url.slice(url.lastIndexOf('/') + 1)]
      if (version === undefined)
        return { status: 404, statusLine: 'HTTP/1.1 404 Not Found', headers: {}, body: '' }
      const headers = { location: `/releases/tag/${version}` }
      return { status: 302, statusLine: 'HTTP/1.1 302 Found', headers, body: '' }
    },
  }
  const options = { cluster: { servers: 1, agents: 2 }, sandbox: calm, outside: outside as Outside }
  story(name, options, (s) => tell(s, channels))
}

/** Ends with complete Plans. */
async function install(s: Story, spec: object): Promise<void> {
  await s.begin('drover-1', { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '2m' })
  for (const plan of plans) await s.apply(plan)
  await s.until('the Plans are complete', () => s.complete('agent-plan'))
  await s.apply(rolloutPolicy(spec))
}

const operator = ({ sandbox }: Story) => sandbox.process('operator')

async function rehearsed(s: Story, ...objects: object[]): Promise<Rehearsal> {
  const planned = JSON.parse(JSON.stringify(objects)) as JsonObject[]
  const read = readSnapshot(operator(s), settings, (state) => withManifests(state, planned))
  return rehearse(await s.sandbox.finish(read))
}

async function status(s: Story): Promise<ViewWithVerdict> {
  const end = new AbortController()
  const process = operator(s)
  const client = createClient(process, { signal: end.signal })
  const options = { settings, plans: [], prefixes: { command: 'drover', kubectl: 'kubectl' } }
  const view = (await s.sandbox.finish(follow(process, client, options, end.signal))).view()
  end.abort()
  return view
}

const textOf = (rehearsal: Rehearsal): string =>
  rehearsalText(rehearsal).join('\n').replaceAll('\n  ', ' ')
const versionsOf = ({ upgrades }: Rehearsal, node: string) =>
  upgrades.filter((one) => one.node === node).map(({ version }) => version)
const startOf = ({ upgrades }: Rehearsal): number => upgrades[0]?.takenAt ?? Number.NaN

/** The first 22:00 at or after that time. */
const nightAfter = (ms: number): number => Math.ceil((ms - 22 * HOUR) / DAY) * DAY + 22 * HOUR

scenario('all commands say when the waiting release starts, and it does', async (s, channels) => {
  await install(s, { release: { minAge: '5m', stagger: '3m' } })
  channels['stable'] = NEW
  await s.wait(5 * MINUTE)

  const view = await status(s)
  const [upcoming] = view.plans[0]?.upcoming ?? []
  const startsAt = Date.parse(upcoming?.startsAt ?? '')
  expect(view.say.map(({ topic, text, run }) => [topic, text, run])).toEqual([
    [undefined, `All 3 nodes run ${OLD}`, undefined],
    ['Upcoming', upcoming?.message, [['Start it now', 'drover start']]],
    ['NoRollback', 'Automatic rollback is off, because upgrades are not supervised', undefined],
  ])
  expect(drawStatus(view, { width: 80, color: false, timeZone: 'UTC' })).toContain(
    `… ${NEW} first seen ${upcoming?.firstSeen.slice(11, 16)}; starts ${upcoming?.startsAt?.slice(11, 16)}`,
  )
  const { cluster, decision } = await s.sandbox.finish(decideOnce(operator(s), settings))
  expect(explainPlan('system-upgrade/agent-plan', cluster, decision)?.slice(1)).toEqual([
    'the rollout is complete',
    upcoming?.message,
    expect.stringContaining('Automatic rollback is off'),
  ])
  const inventory = await s.sandbox.finish(
    readHoldSources(createClient(operator(s)), 'system-upgrade'),
  )
  const report = reportOf(inventory, { settings, plans: [], cluster: undefined, now: startsAt })
  expect(report.outcome).toBe('Complete')
  expect(reportMarkdown(report)).toContain(`- \`${upcoming?.message}\``)

  const rehearsal = await rehearsed(s)
  expect(rehearsal.upgrades.map(({ version }) => version)).toEqual([NEW, NEW, NEW])
  expect(rehearsal.stops.map(({ reason, message }) => [reason, message])).toEqual(
    plans.map(() => ['ReleasePending', upcoming?.message]),
  )
  expect(textOf(rehearsal)).not.toContain('no release dates')
  await s.until('the server is claimed', () => s.slots('server-plan').length > 0, HOUR)
  expect(Math.abs(operator(s).clock.wall() - startOf(rehearsal))).toBeLessThan(MINUTE)
  expect(Math.abs(startsAt - startOf(rehearsal))).toBeLessThan(MINUTE)
})

scenario(
  'a rehearsal waits for weeks and for the window, unless told to start',
  async (s, channels) => {
    await install(s, { release: { minAge: '1440h' }, windows: nightly })
    // The controller has not asked the channel again yet.
    channels['stable'] = NEW
    const waiting = await rehearsed(s)
    expect(Math.floor(startOf(waiting) / MINUTE) * MINUTE).toBe(
      nightAfter(waiting.fromMs + 60 * DAY),
    )
    expect([isIncomplete(waiting), waiting.upgrades.length]).toEqual([false, 3])
    expect(waiting.stops.filter(({ reason }) => reason === 'OutsideWindow')).toHaveLength(2)

    const starting = (value: string) =>
      [serverPlan, agentPlan].map((plan) => plan(byChannel, { 'drover.io/start': value }))
    const now = await rehearsed(s, ...starting(NEW))
    expect((now.end?.atMs ?? Number.NaN) - now.fromMs).toBeLessThan(20 * MINUTE)
    const tonight = await rehearsed(s, ...starting(`${NEW}/window`))
    expect(Math.floor(startOf(tonight) / MINUTE) * MINUTE).toBe(nightAfter(tonight.fromMs))
  },
)

scenario(
  'Plans that are not applied yet wait the full age, and step behind',
  async (s, channels) => {
    Object.assign(channels, {
      stable: 'v1.37.1+rke2r1',
      'v1.36': 'v1.36.4+rke2r1',
      'v1.35': 'v1.35.7+rke2r1',
      'v1.34': 'v1.34.9+rke2r1',
      'v1.33': 'v1.33.9+rke2r1',
    })
    const versionPath = { stepThroughMinors: true }
    const release = { minAge: '168h', minorsBehind: 1 }
    const rehearsal = await rehearsed(s, ...plans, rolloutPolicy({ release, versionPath }))
    const path = ['v1.34.9+rke2r1', 'v1.35.7+rke2r1', 'v1.36.4+rke2r1']
    expect(versionsOf(rehearsal, 'server-1').slice(-3)).toEqual(path)
    expect(versionsOf(rehearsal, 'agent-1').at(-1)).toBe('v1.36.4+rke2r1')
    expect(Math.floor((startOf(rehearsal) - rehearsal.fromMs) / HOUR)).toBe(168)
    expect(isIncomplete(rehearsal)).toBe(false)
    expect(rehearsal.stops.map(({ reason }) => reason)).toEqual([
      'ReleasePending',
      'ReleasePending',
    ])
    expect(textOf(rehearsal)).toContain('A channel gives no release dates')

    const pinned = [serverPlan, agentPlan].map((plan) => plan({ version: 'v1.36.4+rke2r1' }))
    const stepped = await rehearsed(s, ...pinned, rolloutPolicy({ versionPath }))
    expect(versionsOf(stepped, 'server-1').slice(-3)).toEqual(path)
  },
)

scenario(
  'blocked and withdrawn releases and a silent channel are reported',
  async (s, channels) => {
    await install(s, { release: { minAge: '168h' } })
    channels['stable'] = NEW
    await s.wait(5 * MINUTE)
    const blocked = await rehearsed(s, rolloutPolicy({ release: { minAge: '168h', block: [NEW] } }))
    expect([blocked.upgrades, blocked.stops, isIncomplete(blocked)]).toEqual([[], [], false])
    const sooner = await rehearsed(s, rolloutPolicy({ release: { minAge: '24h' } }))
    expect(sooner.stops[0]?.message).toContain(`starts ${formatTime(startOf(sooner)).slice(0, 13)}`)
    expect(textOf(blocked)).toMatch(
      /- .*-plan, .*-plan: v1.33.4.*; blocked by RolloutPolicy default/,
    )

    channels['stable'] = undefined
    await s.wait(10 * MINUTE)
    expect((await status(s)).say.map(({ topic }) => topic)).toEqual([
      undefined,
      'ChannelSilent',
      'Upcoming',
      'NoRollback',
    ])
    const silent = await rehearsed(s)
    expect(versionsOf(silent, 'server-1')).toEqual([NEW])
    expect(textOf(silent)).toContain('- https://channels.test/channels/stable: ')

    channels['stable'] = OLD
    await s.wait(8 * MINUTE)
    expect((await status(s)).say.slice(1)).toMatchObject([
      { topic: 'Skipped', text: `The channel has withdrawn ${NEW}` },
      { topic: 'NoRollback' },
    ])
    const { upgrades, releases } = await rehearsed(s)
    expect([upgrades, releases?.map(({ version, reason }) => [version, reason])]).toEqual([
      [],
      plans.map(() => [NEW, 'ReleaseWithdrawn']),
    ])

    channels['stable'] = 'v1.33.2+rke2r1'
    await s.wait(5 * MINUTE)
    expect((await status(s)).say[0]).toMatchObject({ topic: 'RunsWithdrawn', release: OLD })
  },
)

scenario('the estimate of a new Plan ends with its own release', async (s, channels) => {
  channels['stable'] = NEW
  await s.begin('drover-1', { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '2m' })
  await s.apply(rolloutPolicy({ release: { minAge: '168h' } }))
  const due = operator(s).clock.wall() + 7 * DAY
  for (const plan of plans) await s.apply(plan)
  await s.wait(15 * MINUTE)
  channels['stable'] = NEXT
  await s.wait(5 * MINUTE)

  const view = await status(s)
  const { say, end } = view
  expect(say[0]).toMatchObject({ reason: 'ReleasePending', endedBy: 'time' })
  const minutes = (Date.parse(end !== undefined && 'at' in end ? end.at : '') - due) / MINUTE
  expect(minutes).toBeGreaterThan(3)
  expect(minutes).toBeLessThan(15)
})

scenario(
  'a release waits for the soak of the last one, and is then qualified',
  async (s, channels) => {
    await install(s, { release: { minAge: '1h', soak: '48h' } })
    await s.wait(MINUTE)
    channels['stable'] = NEW
    await s.wait(5 * MINUTE)
    expect(s.condition('agent-plan', 'Ready')).toMatch(/^False ReleaseSoaking/)

    const view = await status(s)
    expect([outcomeOf(view), view.say.map(({ topic }) => topic)]).toEqual([
      'complete',
      [undefined, 'Soaking', 'Upcoming', 'NoRollback'],
    ])
    const rehearsal = await rehearsed(s)
    const hoursTo = (ms = Number.NaN): number => Math.round((ms - rehearsal.fromMs) / HOUR)
    const ofAgents = rehearsal.releases?.filter(({ plan }) => plan.endsWith('agent-plan'))
    expect(
      ofAgents?.map((one) => [one.version, hoursTo(one.startsAt), hoursTo(one.qualifiedAt)]),
    ).toEqual([
      [NEW, 48, 96],
      [OLD, Number.NaN, 48],
    ])
    expect(rehearsal.stops.map(({ reason }) => reason)).toEqual([
      'ReleaseSoaking',
      'ReleaseSoaking',
    ])
  },
)
