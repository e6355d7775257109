/**
 * Rings of simulated clusters on one virtual clock. The first follows an upstream channel, and each
 * other one the channel of the ring before it.
 */
import { plansPath, policiesPath } from '../../api/names.ts'
import { TransportError } from '../../base/errors.ts'
import { silentLog } from '../../base/log.ts'
import { noOutsideAccess } from '../../base/no-outside-access.ts'
import type { Outside } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { runController } from '../../controller/public/run.ts'
import { createClient } from '../../kube/client/client.ts'
import type { VirtualClock } from '../../sandbox/clock.ts'
import { createSandbox, type Sandbox } from '../../sandbox/cluster.ts'
import { openToUser } from '../../sandbox/interactive.ts'
import type { Spawned } from '../../sandbox/spawn.ts'
import { standardCluster } from '../../sandbox/standard-cluster.ts'
import type { RingChannel } from '../channel/channel.ts'
import type { Fleet } from '../../inspect/fleet/members.ts'
import { NAMESPACE, plans } from './scenario.ts'

export interface RingCluster {
  readonly name: string
  readonly sandbox: Sandbox
  /** Starts one more controller. */
  lead(): Spawned
  readonly first: Spawned
}

export interface ClusterSpec {
  readonly name: string
  readonly seed: number
  readonly version: string
  /** The host name of its channel. */
  readonly follows: string
  /** The spec of its RolloutPolicy. */
  readonly policy: object
}

/** The network between the clusters and the channels, by host name. A missing one is down. */
export const networkOf = (channels: ReadonlyMap<string, Pick<RingChannel, 'answer'>>): Outside => ({
  ...noOutsideAccess,
  async get(url, headers) {
    const { hostname, pathname } = new URL(url)
    const answer = channels
      .get(hostname)
      ?.answer('GET', pathname, headers['X-SUC-Latest-Version'] ?? '')
    if (answer === undefined)
      throw new TransportError('ConnectionFailed', `cannot reach ${hostname}`)
    return { ...answer, statusLine: `HTTP/1.1 ${answer.status}` }
  },
})

/** Creates a cluster of one server and one agent, with a controller, a policy and two Plans. */
export async function startCluster(
  { name, seed, version, follows, policy }: ClusterSpec,
  { clock, outside, settings }: { clock: VirtualClock; outside: Outside; settings: Settings },
): Promise<RingCluster> {
  const sandbox = createSandbox({ clock, seed, outside })
  await standardCluster(sandbox, { servers: 1, agents: 1, version })
  openToUser(sandbox, () => undefined)
  let count = 0
  const lead = (): Spawned =>
    sandbox.spawn((own, ended) => runController(own, settings, ended), {
      name: `drover-${++count}`,
      user: 'drover',
    })
  const first = lead()
  // The controller installs the CRDs before it acquires the Lease.
  await sandbox.run(
    () => sandbox.server.peek('leases', settings.name, NAMESPACE) !== undefined,
    60_000,
  )
  const client = createClient(sandbox.process('admin'))
  const metadata = { name: 'default', namespace: NAMESPACE }
  const rollout = {
    apiVersion: 'drover.io/v1alpha1',
    kind: 'RolloutPolicy',
    metadata,
    spec: policy,
  }
  await sandbox.finish(client.create(policiesPath(NAMESPACE), rollout))
  for (const plan of plans({ channel: `https://${follows}/v1-release/channels/stable` }))
    await sandbox.finish(client.create(plansPath(NAMESPACE), plan))
  return { name, sandbox, lead, first }
}

export const fleetOf = (
  clusters: readonly RingCluster[],
  clock: VirtualClock,
  settings: Settings,
): Fleet => ({
  members: clusters.map(({ name, sandbox }) => ({
    name,
    connect: async () => ({ ...sandbox.process('reader'), log: silentLog }),
  })),
  clock,
  namespace: NAMESPACE,
  controller: settings.name,
  plans: [],
  timeoutMs: 5_000,
})
