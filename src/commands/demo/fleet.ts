/** `drover demo --fleet`: a good release passes through three rings, and a bad one stops in the first. */
import { answerChannel } from '../../api/releases/channel-protocol.ts'
import { silentLog } from '../../base/log.ts'
import { parseSettings } from '../../controller/public/settings.ts'
import { virtualClock } from '../../sandbox/clock.ts'
import { type RingChannel, ringChannel } from '../channel/channel.ts'
import { poll } from '../../inspect/fleet/members.ts'
import { type ClusterReading, fleetViewOf, rowReader } from '../../inspect/fleet/rows.ts'
import type { FleetView } from '../../inspect/fleet/states.ts'
import { fleetOf, networkOf, type RingCluster, startCluster } from './rings.ts'
import { FROM, NAMESPACE, NEXT_VERSION, TARGET } from './scenario.ts'
import type { DemoVerdict } from './summary.ts'

const BAD = NEXT_VERSION
const RINGS = {
  staging: ['staging'],
  canary: ['canary-1', 'canary-2'],
  shops: ['shop-1', 'shop-2'],
}
const FRAME_MS = 20_000
/** Virtual time after which a phase has failed. */
const LIMIT_MS = 2 * 3_600_000
const ENVIRONMENT = {
  SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s',
  DROVER_VERIFY_TIMEOUT: '3m',
  DROVER_METRICS_ADDRESS: '',
}

export const FLEET_INTRODUCTION = [
  'Three rings of simulated clusters: upstream > staging > canary > shops.',
  'Each ring follows the "drover channel" of the one before it, and soaks a release for 3 minutes.',
  'Shortened: time runs fast, channels are polled every minute, and a node fails after 3 minutes.',
  '',
]

/** `show` gets each frame, and may take its time. */
export async function fleetDemo(
  show: (view: FleetView, notes: readonly string[]) => Promise<void>,
  signal: AbortSignal,
): Promise<DemoVerdict[]> {
  const clock = virtualClock()
  const { settings } = parseSettings(ENVIRONMENT, [])
  const upstream = { stable: FROM }
  const channels = new Map<string, Pick<RingChannel, 'answer'>>()
  const world = { clock, settings, outside: networkOf(channels) }
  const clusters: RingCluster[] = []
  let follows = 'upstream'
  for (const [ring, names] of Object.entries(RINGS)) {
    for (const name of names) {
      const spec = {
        name,
        seed: clusters.length + 1,
        version: FROM,
        follows,
        policy: { release: { soak: '3m' } },
      }
      clusters.push(await startCluster(spec, world))
      clusters.at(-1)?.sandbox.releases.set(BAD, 'crash')
    }
    const members = fleetOf(clusters.slice(-names.length), clock, settings)
    channels.set(ring, ringChannel(members, { tolerate: 0, log: silentLog }, signal))
    follows = ring
  }
  channels.set('upstream', { answer: (method, path) => answerChannel(upstream, method, path) })
  const fleet = fleetOf(clusters, clock, settings)
  const prefixes = () => ({ command: 'drover', kubectl: 'kubectl' })
  const rows = poll<ClusterReading>(fleet, rowReader(fleet, settings, prefixes), signal)
  const view = (): FleetView => fleetViewOf(rows.readings(), clock.wall())
  const play = async (note: string, isOver: () => boolean): Promise<boolean> => {
    const end = clock.mono() + LIMIT_MS
    while (!isOver() && clock.mono() < end) {
      await clock.run({ limitMs: FRAME_MS })
      if (note !== '') await show(view(), [note, ''])
    }
    return isOver()
  }
  const on = (version: string) => view().clusters.filter((row) => row.target === version)
  const seen = (version: string) =>
    `${version} in ${on(version)
      .map((row) => row.cluster)
      .join(', ')}`
  const isDone = (version: string) => () =>
    on(version).filter(({ state }) => state === 'Done').length === clusters.length
  await play('', isDone(FROM))
  upstream.stable = TARGET
  const ok = await play(`Upstream releases ${TARGET}.`, isDone(TARGET))
  const good = { what: 'the good release reached every ring', ok, seen: seen(TARGET) }
  upstream.stable = BAD
  const hasFailed = () => 'Failed' in view().states
  await play(`Upstream releases ${BAD}, which does not start.`, hasFailed)
  const end = clock.mono() + 5 * 60_000
  await play(`Staging has failed, so its channel stays at ${TARGET}.`, () => clock.mono() >= end)
  const hasStopped = hasFailed() && on(TARGET).length === clusters.length - 1
  return [good, { what: 'the bad release stopped in the first', ok: hasStopped, seen: seen(BAD) }]
}
