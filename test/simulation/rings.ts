/**
 * Plays a random fleet on virtual time: rings of clusters that follow each other's channel, with
 * good and bad releases, and outages of clusters, controllers and channels. The checks read only
 * the API servers' writes and the channels' responses.
 *
 * No node may start a version that the previous ring has not qualified, or more than a poll after
 * that ring has revoked it. No channel may go back, and the last good release must reach every
 * cluster.
 */
import { answerChannel } from '../../src/api/releases/channel-protocol.ts'
import { toReleaseForm } from '../../src/api/releases/version.ts'
import { TransportError } from '../../src/base/errors.ts'
import { silentLog } from '../../src/base/log.ts'
import { seededRandom } from '../../src/base/random.ts'
import { type RingChannel, ringChannel } from '../../src/commands/channel/channel.ts'
import {
  fleetOf,
  networkOf,
  type RingCluster,
  startCluster,
} from '../../src/commands/demo/rings.ts'
import { NAMESPACE } from '../../src/commands/demo/scenario.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { createClient } from '../../src/kube/client/client.ts'
import { virtualClock } from '../../src/sandbox/clock.ts'
import { apply } from '../../src/sandbox/standard-cluster.ts'
import { MINUTE } from '../support/time.ts'
import { recordOf, type SeenNode } from './checkers/seen.ts'
import { rankOf } from './checkers/versions.ts'
import { isSupervisedSeed, SUPERVISED_ENV } from './supervision.ts'

const FROM = 'v1.33.4+rke2r1'

/** One poll of the ring and one of its channel, with time for the writes between them. */
const STOP_MS = 100_000
/** After an outage, a controller may wait this long before it asks a channel again. */
const BACKOFF_MS = 6 * MINUTE
const PLANS = ['server-plan', 'agent-plan']

const ENV = {
  SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s',
  DROVER_SELF_CHECK: 'false',
}

const GATE = {
  name: 'alerts',
  at: ['PlanEnd'],
  object: {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    namespace: 'default',
    name: 'alerts',
    expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
  },
}

interface Status {
  readonly latestVersion?: string
  readonly qualified?: readonly { readonly version: string; readonly revoked?: string }[]
}

interface Ring {
  readonly name: string
  readonly clusters: readonly RingCluster[]
  readonly tolerate: number
}

export interface FleetResult {
  readonly violations: readonly string[]
  /** How often each check applied, and each kind of trouble occurred. */
  readonly counters: Readonly<Record<string, number>>
}

export async function playFleet(seed: number, trace = (_line: string) => {}): Promise<FleetResult> {
  const { settings } = parseSettings(
    isSupervisedSeed(seed) ? { ...ENV, ...SUPERVISED_ENV } : ENV,
    [],
  )
  const random = seededRandom(seed ^ 0xf1ee7)
  const pick = <T>(...all: readonly T[]): T => all[Math.floor(random() * all.length)] as T
  const minutes = (from: number, to: number): number => (from + random() * (to - from)) * MINUTE
  const clock = virtualClock({ random: seededRandom(seed) })
  const violations: string[] = []
  const counters: Record<string, number> = {}
  const note = (what: string, details = ''): void => {
    counters[what] = (counters[what] ?? 0) + 1
    trace(`${(clock.mono() / MINUTE).toFixed(2).padStart(7)} ${what} ${details}`)
  }
  const broken = (message: string): void => {
    violations.push(message)
    trace(`BROKEN ${message}`)
  }
  const later = (ms: number, work: () => void) => clock.at(clock.mono() + ms, work)

  const upstream = { stable: FROM }
  const channels = new Map<string, Pick<RingChannel, 'answer'>>([
    ['upstream', { answer: (method, path) => answerChannel(upstream, method, path) }],
  ])
  const world = { clock, settings, outside: networkOf(channels) }
  const rings: Ring[] = []
  for (const [index, size] of pick(
    [1, 1],
    [2, 1],
    [2, 1],
    [3, 1],
    [1, 2, 1],
    [2, 1, 1],
  ).entries()) {
    const release = { soak: '3m', minAge: index === 0 ? '0s' : pick('0s', '0s', '4m', '9m') }
    const clusters: RingCluster[] = []
    for (let i = 0; i < size; i++) {
      const name = `ring${index}-${i}`
      const policy = { release: { ...release, stagger: pick('0s', '3m') }, gates: [GATE] }
      const follows = rings.at(-1)?.name ?? 'upstream'
      const cluster = await startCluster(
        { name, seed: seed * 16 + index * 4 + i, version: FROM, follows, policy },
        world,
      )
      const metadata = { name: 'alerts', namespace: 'default' }
      const alerts = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { state: 'green' } }
      await cluster.sandbox.finish(apply(cluster.sandbox, alerts))
      clusters.push(cluster)
    }
    rings.push({ name: `ring${index}`, clusters, tolerate: size > 1 ? pick(0, 1) : 0 })
  }
  const all = rings.flatMap(({ clusters }) => clusters)
  const statusOf = ({ sandbox }: RingCluster, plan: string) =>
    (sandbox.server.peek('plans', plan, NAMESPACE)?.['status'] ?? {}) as Status
  const hasQualified = (cluster: RingCluster, version: string): boolean =>
    PLANS.every((plan) => statusOf(cluster, plan).qualified?.some((one) => one.version === version))
  const runs = ({ sandbox }: RingCluster, version: string): boolean =>
    [...sandbox.machines.values()].every(({ running }) => running === version)

  // ---- Channels
  const cutUntil = new Map<string, number>()
  const wasAway = new Set<string>()
  const processes = new Map<string, AbortController>()
  const highestEver = new Map<string, number>()
  function serve({ name, clusters, tolerate }: Ring): void {
    processes.get(name)?.abort()
    const life = new AbortController()
    processes.set(name, life)
    const fleet = fleetOf(clusters, clock, settings)
    const members = fleet.members.map((member) => ({
      ...member,
      async connect() {
        if (clock.mono() >= (cutUntil.get(member.name) ?? 0)) return member.connect()
        throw new TransportError('ConnectionFailed', 'cut off')
      },
    }))
    const channel = ringChannel({ ...fleet, members }, { tolerate, log: silentLog }, life.signal)
    let highest = 0
    channels.set(name, {
      answer(method, path, known) {
        const reply = channel.answer(method, path, known)
        const version = reply.headers['location']?.split('/').at(-1)
        if (version === undefined) return reply
        // Only a restart can make it forget what it served while it tolerated a cluster.
        const floor = Math.max(
          highest,
          rankOf(known),
          tolerate === 0 ? (highestEver.get(name) ?? 0) : 0,
        )
        if (rankOf(version) < floor) broken(`the channel of ${name} goes back to ${version}`)
        highest = Math.max(highest, rankOf(version))
        highestEver.set(name, Math.max(highest, highestEver.get(name) ?? 0))
        return reply
      },
    })
  }
  for (const ring of rings.slice(0, -1)) serve(ring)

  // ---- Checks
  let quietFrom = 0
  /** Since when a ring has shown a version as revoked, without a break. */
  const revoked = new Map<string, number>()
  function noteRevocations({ name, clusters }: Ring): void {
    const now = clusters
      .flatMap((cluster) => PLANS.flatMap((plan) => statusOf(cluster, plan).qualified ?? []))
      .flatMap((one) => (one.revoked === undefined ? [] : `${name} ${one.version}`))
    for (const key of revoked.keys())
      if (key.startsWith(name) && !now.includes(key)) revoked.delete(key)
    for (const key of now)
      if (!revoked.has(key)) {
        revoked.set(key, clock.mono())
        note('revoked', key)
      }
  }
  function checkStart(cluster: RingCluster, before: Ring, version: string): void {
    note('start checked', `${cluster.name} ${version}`)
    const lacking = before.clusters.filter((one) => !hasQualified(one, version))
    if (lacking.length > 0) note('start with a tolerated cluster')
    if (lacking.length > before.tolerate || lacking.some(({ name }) => !wasAway.has(name)))
      broken(`${cluster.name} starts ${version}, which ${before.name} has not qualified`)
    const since = revoked.get(`${before.name} ${version}`) ?? Number.POSITIVE_INFINITY
    if (clock.mono() - Math.max(since, quietFrom) > STOP_MS)
      broken(`${cluster.name} starts ${version} long after ${before.name} has revoked it`)
  }
  for (const [index, ring] of rings.entries())
    for (const cluster of ring.clusters)
      cluster.sandbox.server.onWrite(({ ref, before, after, status }) => {
        if (status >= 300) return
        if (ref.resource === 'plans') noteRevocations(ring)
        const [was, is] = [before, after].map((node) =>
          ref.resource === 'nodes' ? recordOf(node as unknown as SeenNode)?.work : undefined,
        )
        const previous = rings[index - 1]
        if (is?.startedAt === undefined || was?.startedAt !== undefined || !previous) return
        const { latestVersion = '' } = statusOf(cluster, is.plan.split('/')[1] ?? '')
        checkStart(cluster, previous, toReleaseForm(latestVersion))
      })

  // ---- Releases
  const wait = (until: () => boolean, limitMs: number) => pollUntil(clock, until, limitMs)
  const setAlerts = async ({ sandbox }: RingCluster, state: string): Promise<void> => {
    const client = createClient(sandbox.process('admin'))
    const patch = () =>
      client.mergePatch('/api/v1/namespaces/default/configmaps/alerts', { data: { state } })
    while (!(await patch().catch(() => undefined))) await clock.sleep(10_000)
  }
  async function spoil(cluster: RingCluster, version: string, isLate: boolean): Promise<void> {
    const isDue = () =>
      isLate
        ? hasQualified(cluster, version)
        : cluster.sandbox.machines.get('server-1')?.running === version
    if (!(await wait(isDue, 40 * MINUTE))) return
    note(isLate ? 'late failure' : 'early failure', `${cluster.name} ${version}`)
    await setAlerts(cluster, 'red')
    await wait(() => cluster.sandbox.machines.get('server-1')?.running !== version, 40 * MINUTE)
    await setAlerts(cluster, 'green')
  }
  let patch = 4
  const publish = (): string => {
    note('release', (upstream.stable = `v1.33.${++patch}+rke2r1`))
    return upstream.stable
  }

  // ---- Outages
  const leaders = new Map(all.map((one) => [one.name, one.first]))
  function disturb(): void {
    const [ms, cluster, ring] = [minutes(0.5, 12), pick(...all), pick(...rings.slice(0, -1))]
    const kind = pick(
      'cluster cut off',
      'cluster cut off',
      'API outage',
      'channel down',
      'controller crash',
    )
    note(
      kind,
      `${kind === 'channel down' ? ring.name : cluster.name} for ${(ms / MINUTE).toFixed(1)}`,
    )
    quietFrom = Math.max(quietFrom, clock.mono() + ms + BACKOFF_MS)
    if (kind === 'channel down') {
      channels.delete(ring.name)
      later(ms, () => serve(ring))
    } else if (kind === 'controller crash') {
      leaders.get(cluster.name)?.crash()
      later(ms, () => {
        leaders.get(cluster.name)?.crash()
        leaders.set(cluster.name, cluster.lead())
      })
    } else {
      wasAway.add(cluster.name)
      if (kind === 'API outage') cluster.sandbox.faults.outage(Math.min(ms, 4 * MINUTE))
      else cutUntil.set(cluster.name, clock.mono() + ms)
    }
  }

  for (let count = pick(1, 2, 2); count > 0; count--) {
    const [version, lastsMs] = [publish(), minutes(14, 28)]
    const fate = pick('good', 'early', 'late', 'late', 'withdrawn')
    const victim = pick(...(rings[pick(0, 0, rings.length - 2)]?.clusters ?? []))
    if (fate === 'early' || fate === 'late') void spoil(victim, version, fate === 'late')
    if (fate === 'withdrawn')
      later(minutes(2, 10), () =>
        note('withdrawal', (upstream.stable = `v1.33.${patch - 1}+rke2r1`)),
      )
    for (let outages = pick(0, 1, 2, 3); outages > 0; outages--) later(random() * lastsMs, disturb)
    await clock.run({ limitMs: lastsMs })
  }
  const last = publish()
  let hasArrived: boolean | undefined
  void wait(() => all.every((one) => runs(one, last)), 150 * MINUTE).then((is) => (hasArrived = is))
  await clock.run({ until: () => hasArrived !== undefined, limitMs: 151 * MINUTE })
  if (hasArrived !== true)
    for (const cluster of all.filter((one) => !runs(one, last)))
      broken(
        `${cluster.name} never gets ${last}: ${JSON.stringify(statusOf(cluster, 'agent-plan'))}`,
      )
  for (const life of processes.values()) life.abort()
  for (const leader of leaders.values()) leader.crash()
  for (const { sandbox } of all) await sandbox.stop()
  return { violations, counters }
}

async function pollUntil(
  clock: ReturnType<typeof virtualClock>,
  isDone: () => boolean,
  limitMs: number,
): Promise<boolean> {
  const end = clock.mono() + limitMs
  while (!isDone() && clock.mono() < end) await clock.sleep(5_000)
  return isDone()
}
