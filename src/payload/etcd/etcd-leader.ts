/**
 * Hands etcd's leadership to another member before this one restarts. etcd does that itself only
 * when it is stopped gracefully, but RKE2 removes the old pod's sandbox, which kills it
 * (`checkManifestDeployed` in pkg/executor/staticpod). The others then accept no writes for 5 to
 * 10 s, their randomized election timeout (`ElectionTimeout` in K3s' pkg/etcd/etcd.go).
 */
import { messageOf } from '../../base/errors.ts'
import { datastoreOf } from '../rollback/datastore.ts'
import {
  type EtcdMember,
  LOCAL_ORIGINS,
  leadsEtcd,
  listEtcdMembers,
  moveEtcdLeader,
} from './etcd-members.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'

/** For all requests together. The leader itself abandons a transfer after this time. */
const HANDOVER_MS = 5000

/**
 * Never fails. The leadership returns only through an election, so it stays away until RKE2 stops
 * etcd, unless the new leader fails meanwhile.
 */
export async function handOverLeadership(
  host: Host,
  { say }: Run,
  installation: Parameters<typeof datastoreOf>[1],
): Promise<void> {
  try {
    if (datastoreOf(host.machine, installation).kind !== 'Etcd') return
    const successor = await moveLeadership(host, installation.dataDir)
    if (successor !== undefined) say(`moved the etcd leadership to ${successor.name}`)
  } catch (error) {
    const cause: unknown = error instanceof AggregateError ? error.errors[0] : error
    say(
      `warning: cannot move the etcd leadership, so writes may pause if this server has it: ${messageOf(cause)}`,
    )
  }
}

/** Returns the new leader; undefined when there is nothing to move. */
async function moveLeadership(host: Host, dataDir: string): Promise<EtcdMember | undefined> {
  const deadline = host.clock.mono() + HANDOVER_MS
  const remainingMs = (): number => Math.max(0, Math.round(deadline - host.clock.mono()))
  const local = await Promise.any(
    LOCAL_ORIGINS.map(async (origin) => ({
      origin,
      leads: await leadsEtcd(host, dataDir, origin, remainingMs()),
    })),
  )
  if (!local.leads) return undefined
  const list = await listEtcdMembers(host, dataDir, local.origin, 'serializable', remainingMs())
  const others = list.members.filter(({ id, isLearner }) => !isLearner && id !== list.responder)
  // A single other member has no majority, whichever of the two leads.
  if (others.length < 2) return undefined
  // The leader drops proposals until its successor has caught up (`stepLeader` in etcd's raft), so
  // choose the member that is the first to show that it has.
  const successor = await Promise.any(
    others.map((member) => requireCaughtUp(host, dataDir, member, remainingMs())),
  )
  await moveEtcdLeader(host, dataDir, local.origin, successor.id, remainingMs())
  return successor
}

async function requireCaughtUp(
  host: Host,
  dataDir: string,
  member: EtcdMember,
  timeoutMs: number,
): Promise<EtcdMember> {
  const { id, name, url } = member
  if (url === undefined) throw new Error(`${name} has not started`)
  const { responder } = await listEtcdMembers(host, dataDir, url, 'linearizable', timeoutMs)
  if (responder !== id) throw new Error(`another member than ${name} answers at ${url}`)
  return member
}
