import type { Clock } from '../../base/clock.ts'
import { etcdMinorIn } from './release-order.ts'

/** A change of the membership and the state after it. */
export interface EtcdMoment {
  /** Monotonic milliseconds. */
  readonly at: number
  readonly member: string
  readonly up: boolean
  readonly total: number
  readonly healthy: number
  readonly quorum: boolean
}

/**
 * The etcd cluster of the simulated machines: its members, which of them are up, and whether there
 * was a quorum at any moment.
 */
export interface Etcd {
  readonly members: ReadonlyMap<string, { readonly up: boolean }>
  readonly timeline: readonly EtcdMoment[]
  readonly hasQuorum: boolean
  /** How often quorum was lost. */
  readonly lost: number
  /** The lowest minor version of etcd 3 among the members. Undefined without members. */
  readonly clusterMinor: number | undefined
  /** Notes the release of RKE2 or K3s that a member has started. */
  setRelease(member: string, release: string): void
  /** Adds a member, or marks it as up or down. */
  set(member: string, up: boolean): void
  /** Removes a member. */
  remove(member: string): void
}

export function createEtcd(clock: Clock): Etcd {
  const members = new Map<string, { up: boolean }>()
  const timeline: EtcdMoment[] = []
  const minors = new Map<string, number>()
  let quorum = true
  let lost = 0

  function note(member: string, up: boolean): void {
    let healthy = 0
    for (const member of members.values()) if (member.up) healthy++
    const had = quorum
    quorum = members.size === 0 || healthy > Math.floor(members.size / 2)
    if (had && !quorum) lost++
    timeline.push({ at: clock.mono(), member, up, total: members.size, healthy, quorum })
  }

  return {
    members,
    timeline,
    get hasQuorum() {
      return quorum
    },
    get lost() {
      return lost
    },
    get clusterMinor() {
      return minors.size === 0 ? undefined : Math.min(...minors.values())
    },
    setRelease(member, release) {
      minors.set(member, etcdMinorIn(release))
    },
    set(member, up) {
      if (members.get(member)?.up === up) return
      members.set(member, { up })
      note(member, up)
    },
    remove(member) {
      minors.delete(member)
      if (members.delete(member)) note(member, false)
    },
  }
}
