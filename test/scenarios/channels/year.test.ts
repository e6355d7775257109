/**
 * One year of the stable channel, for a cluster with examples/automatic-upgrades.yaml.
 *
 * The year is a time-lapse. With DROVER_TEST_FULL_YEAR=1, as in .ci/full, its steps last 4 hours,
 * and the policy is unchanged. Otherwise they last a day, and the soaks, whose steps must be short,
 * take 6 hours instead of 48.
 */
import { expect } from '@jest/globals'
import { ANNOTATION_PLAN_STATE } from '../../../src/api/names.ts'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { toReleaseForm, toTagForm } from '../../../src/api/releases/version.ts'
import type { Outside } from '../../../src/base/process.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import { DAY, HOUR, MINUTE } from '../../support/time.ts'
import { timeLapse, timeLapseSandbox } from './time-lapse.ts'

const IS_FULL = process.env['DROVER_TEST_FULL_YEAR'] === '1'
const STEP_MS = IS_FULL ? 4 * HOUR : DAY
const SOAK_MS = (IS_FULL ? 48 : 6) * HOUR
const EXAMPLE = 'examples/automatic-upgrades.yaml'
const POLICY = '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default'
const PLANS = ['server-plan', 'agent-plan']

const FIRST = 'v1.34.3+rke2r1'
const WITHDRAWN = 'v1.34.5+rke2r1'
const BLOCKED = 'v1.35.4+rke2r1'
const BROKEN = 'v1.36.3+rke2r1'

/** What the channel returns from noon of each day on. */
const CHANNEL: readonly (readonly [day: string, version: string])[] = [
  ['01-21', 'v1.34.4+rke2r1'],
  ['02-18', WITHDRAWN],
  // By now, the release is old enough, and only waits for the window.
  ['02-26', 'v1.34.4+rke2r1'],
  ['03-18', 'v1.35.2+rke2r1'],
  ['04-15', 'v1.35.3+rke2r1'],
  ['05-20', BLOCKED],
  ['06-17', 'v1.35.5+rke2r1'],
  ['07-15', 'v1.36.2+rke2r1'],
  ['08-19', BROKEN],
  ['09-01', 'v1.36.3+rke2r2'],
  // Both are old enough in the same window.
  ['09-16', 'v1.36.4+rke2r1'],
  ['09-18', 'v1.36.4+rke2r2'],
  ['10-14', 'v1.36.5+rke2r1'],
  ['11-18', 'v1.37.1+rke2r1'],
  ['12-09', 'v1.37.2+rke2r1'],
  ['12-28', 'v1.37.3+rke2r1'],
]

/** The Saturdays on which the cluster gets a release that turns out well. */
const UPGRADES = [
  '01-31 v1.34.4+rke2r1',
  '03-28 v1.35.2+rke2r1',
  '04-25 v1.35.3+rke2r1',
  '06-27 v1.35.5+rke2r1',
  '07-25 v1.36.2+rke2r1',
  '09-12 v1.36.3+rke2r2',
  '09-26 v1.36.4+rke2r2',
  '10-24 v1.36.5+rke2r1',
  '11-28 v1.37.1+rke2r1',
  '12-19 v1.37.2+rke2r1',
]

const at = (day: string, time = '12:00'): number => Date.parse(`2026-${day}T${time}Z`)
const dayOf = (time: number | string): string => new Date(time).toISOString().slice(5, 10)

const berlin = new Intl.DateTimeFormat('en-US', {
  timeZone: 'Europe/Berlin',
  weekday: 'short',
  hour: 'numeric',
  hourCycle: 'h23',
})

/** When the policy's window opens, found without the controller's code. */
const OPENINGS = Array.from({ length: 52 }, (_, week) => at('01-03', '20:00') + week * 7 * DAY).map(
  (time) => (berlin.format(time).endsWith('22') ? time : time + HOUR),
)

const SILENCE = [at('06-21'), at('06-22', '23:00')] as const

/** While a release waits, after a withdrawal, in a soak, in the silence, in a rollout, degraded. */
const RESTARTS = [
  at('01-25'),
  at('02-27'),
  at('03-29', '00:00'),
  at('06-22', '01:00'),
  at('07-25', '20:01'),
  at('09-03'),
]

const internet = { now: (): number => 0, received: [] as NotifyMessage[] }

/** The channel server and the webhook. */
const outside: Outside = {
  async get(url) {
    const now = internet.now()
    const name = url.split('/').at(-1)
    const version = [
      FIRST,
      ...CHANNEL.flatMap(([day, one]) => (at(day) <= now ? one : [])),
    ].findLast((one) => name === 'stable' || one.startsWith(`${name}.`))
    const headers = { location: `/releases/tag/${version}` }
    return version === undefined || (now >= SILENCE[0] && now < SILENCE[1])
      ? { status: 503, statusLine: 'HTTP/1.1 503 Service Unavailable', headers: {}, body: '' }
      : { status: 302, statusLine: 'HTTP/1.1 302 Found', headers, body: '' }
  },
  async post(_url, body) {
    internet.received.push(structuredClone(body) as NotifyMessage)
    return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
  },
}

const SECRET = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: 'slack',
    namespace: 'system-upgrade',
    labels: { 'drover.io/readable': 'true' },
  },
  data: { url: Buffer.from('https://hooks.slack.example/services/T0').toString('base64') },
}

const INGRESS = 'rke2-ingress-nginx-controller'
const DNS = 'rke2-coredns-rke2-coredns'

/** Replaces all pods of a bundled workload with those of another image. */
async function redeploy(s: Story, name: string, image: string): Promise<void> {
  const resource = name === INGRESS ? 'daemonsets' : 'deployments'
  await s.patch(`/apis/apps/v1/namespaces/kube-system/${resource}/${name}`, {
    spec: { template: { spec: { containers: [{ name: 'main', image }] } } },
  })
  // The sandbox does not update the pods of a DaemonSet.
  if (name === INGRESS)
    for (const { metadata } of s.sandbox.server.peekAll('pods'))
      if (metadata.labels?.['app'] === name)
        await s.remove(`/api/v1/namespaces/kube-system/pods/${metadata.name}`)
}

async function playYear(s: Story): Promise<void> {
  const { machines, images, clock } = s.sandbox
  internet.now = () => clock.wall()
  const lapse = timeLapse(s, STEP_MS)
  lapse.restart()
  await s.wait(MINUTE)
  for (const object of [SECRET, ...objectsIn(EXAMPLE, read(EXAMPLE))]) await s.apply(object)
  if (!IS_FULL) await s.patch(POLICY, { spec: { release: { soak: '6h' } } })

  images.missing.add(`ingress:${toTagForm(BROKEN)}`).add('dns:broken')
  // The first server that runs a release upgrades the bundled charts of the whole cluster.
  const installed = new Set([FIRST])
  async function upgradeCharts(): Promise<void> {
    for (const { running } of machines.values()) {
      if (installed.has(running)) continue
      installed.add(running)
      await redeploy(s, INGRESS, `ingress:${toTagForm(running)}`)
      if (running === BROKEN) lapse.wake(20 * MINUTE)
    }
  }
  const setDNS = (image: string) => async (): Promise<void> => {
    await redeploy(s, DNS, image)
    lapse.wake(20 * MINUTE)
  }
  // A step also ends at these times, and at those of the events.
  const stops = [SILENCE[1], at('06-22', '13:00'), ...OPENINGS, at('12-31')]
  const events: (readonly [number, (() => unknown)?])[] = [
    ...stops.map((time) => [time] as const),
    ...CHANNEL.map(([day]) => [at(day)] as const),
    ...RESTARTS.map((time) => [time, () => lapse.restart()] as const),
    // The controller does not record a brief failure.
    [SILENCE[0], () => lapse.wake(10 * MINUTE)],
    // An outage in the middle of a soak.
    [at('04-25', '23:00'), setDNS('dns:broken')],
    [at('04-26'), setDNS('dns:1')],
    [at('05-22'), () => s.patch(POLICY, { spec: { release: { block: [BLOCKED] } } })],
  ]
  for (const [time, act] of events.toSorted(([a], [b]) => a - b)) {
    await lapse.playUntil(time, upgradeCharts)
    await act?.()
  }
}

interface Cordon {
  readonly at: number
  readonly plan: string
  readonly version: string
}

const statusOf = (s: Story, plan: string) => s.plan(plan)?.status as unknown as PlanStatus

/** Records what the end of the year does not show. */
function observe(s: Story) {
  const seen = { cordons: [] as Cordon[], largestState: 0, readyWhileBroken: false }
  const isCordoned = (node: unknown): boolean =>
    (node as ReturnType<Story['node']> | undefined)?.spec.unschedulable === true
  s.sandbox.server.onWrite(({ ref, before, after }) => {
    if (ref.resource === 'nodes' && !isCordoned(before) && isCordoned(after)) {
      const plan = `${ref.name?.split('-')[0]}-plan`
      const version = toReleaseForm(statusOf(s, plan).latestVersion)
      seen.cordons.push({ at: s.sandbox.clock.wall(), plan, version })
    }
    if (after?.kind !== 'Plan') return
    const state = after.metadata.annotations?.[ANNOTATION_PLAN_STATE] ?? ''
    seen.largestState = Math.max(seen.largestState, state.length)
    const { latestVersion, conditions = [] } = (after['status'] ?? {}) as Partial<PlanStatus>
    seen.readyWhileBroken ||=
      latestVersion === toTagForm(BROKEN) &&
      conditions.some(({ type, status }) => type === 'Ready' && status === 'True')
  })
  return seen
}

/** What the webhook got from a Plan, as days and versions for each event. */
function notificationsOf(name: string): Record<string, string[]> {
  const byEvent: Record<string, string[]> = {}
  for (const { plan, event, at: time, release, version } of internet.received)
    if (plan.name === name)
      (byEvent[event] ??= []).push(`${dayOf(time)} ${release ?? toReleaseForm(version)}`)
  return byEvent
}

story(
  'a year of automatic upgrades',
  {
    outside,
    sandbox: timeLapseSandbox(STEP_MS),
    cluster: {
      servers: 3,
      agents: 2,
      version: FIRST,
      workloads: [
        { namespace: 'kube-system', name: INGRESS, kind: 'DaemonSet', replicas: 0 },
        { namespace: 'kube-system', name: DNS, replicas: 2 },
      ],
    },
  },
  async (s) => {
    const seen = observe(s)
    await playYear(s)

    // No node gets the withdrawn or the blocked release, and only one gets the broken one.
    const installs = [...s.sandbox.machines.values()].map(({ timeline }) =>
      timeline
        .filter(({ what }) => what === 'replaced')
        .map((one) => `${dayOf(at('01-01', '00:00') + one.at)} ${one.detail}`),
    )
    const withBroken = [...UPGRADES, `08-29 ${BROKEN}`].toSorted()
    expect(installs.toSorted((a, b) => b.length - a.length)).toEqual([
      withBroken,
      ...Array(4).fill(UPGRADES),
    ])
    expect(
      s.nodes().map(({ spec, status }) => [status.nodeInfo.kubeletVersion, spec.unschedulable]),
    ).toEqual(Array(5).fill(['v1.37.2+rke2r1', undefined]))

    // Each upgrade begins in the window that was announced a week or more before.
    expect(seen.cordons).toHaveLength(installs.flat().length)
    for (const cordon of seen.cordons) {
      const announced = internet.received.find(
        ({ event, plan, release }) =>
          event === 'ReleaseAnnounced' && plan.name === cordon.plan && release === cordon.version,
      )
      const opening = OPENINGS.findLast((time) => time <= cordon.at) ?? 0
      expect({
        ...cordon,
        startsAt: Date.parse(announced?.startsAt ?? ''),
        inWindow: cordon.at - opening < 6 * HOUR,
        oldEnough: cordon.at - Date.parse(announced?.at ?? '') >= 7 * DAY,
      }).toEqual({ ...cordon, startsAt: opening, inWindow: true, oldEnough: true })
    }

    // The Plans begin by labeling the nodes, in the first window. Trouble restarts a soak.
    const rollouts = [`01-03 ${FIRST}`, ...UPGRADES]
    const qualified = rollouts.map((one) => {
      const [day = '', version] = one.split(' ')
      const healthySince = day === '04-25' ? at('04-26') : at(day, '21:00')
      return `${dayOf(healthySince + SOAK_MS)} ${version}`
    })
    const common = {
      ReleaseAnnounced: CHANNEL.filter(([day]) => day !== '02-26').map((one) => one.join(' ')),
      ReleaseWithdrawn: [`02-26 ${WITHDRAWN}`],
      ChannelSilent: ['06-22 v1.35.3+rke2r1'],
      ClusterDegraded: ['04-25 v1.35.3+rke2r1', `08-29 ${BROKEN}`],
      ClusterRecovered: ['04-26 v1.35.3+rke2r1', '09-12 v1.36.3+rke2r2'],
      RolloutComplete: rollouts,
      ReleaseQualified: qualified,
      RolloutStalled: [`08-29 ${BROKEN}`],
    }
    expect(PLANS.map(notificationsOf)).toEqual([
      { ...common, RolloutStarted: [...rollouts, `08-29 ${BROKEN}`].toSorted() },
      { ...common, RolloutStarted: rollouts },
    ])

    expect(seen.readyWhileBroken).toBe(false)
    for (const plan of PLANS) {
      expect(s.condition(plan, 'Ready')).toMatch(/^True/)
      const { qualified: last = [], upcoming } = statusOf(s, plan)
      expect(last.map((one) => `${dayOf(one.qualifiedAt)} ${one.version}`)).toEqual(
        qualified.slice(-10),
      )
      for (const { healthySince, qualifiedAt } of last)
        expect(Date.parse(qualifiedAt) - Date.parse(healthySince)).toBeGreaterThanOrEqual(SOAK_MS)
      expect(upcoming).toMatchObject([
        { version: 'v1.37.3+rke2r1', startsAt: '2027-01-09T21:00:00Z' },
      ])
    }
    expect(seen.largestState).toBeLessThan(4096)
  },
  (IS_FULL ? 30 : 5) * MINUTE,
)
