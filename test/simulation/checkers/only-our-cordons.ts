import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { hostnameOf, isCordoned, recordOf, type SeenNode } from './seen.ts'

/**
 * Promise 3. A controller removes only cordons that a controller set, or that SUC or its Job set
 * and the record shows as adopted. Once anyone else has changed the cordon, it is theirs.
 *
 * A cordon and its record are written in one PATCH, and no record may claim a cordon that someone
 * else set. Where SUC was at work, nobody can tell whose cordon it is, so the first that is found
 * there counts as SUC's.
 */
export function onlyOurCordons(mirror: Mirror): Checker {
  let checks = 0
  /**
   * Who set the present cordon, by node UID. The mirror already forgets it at the write that
   * removes the cordon.
   */
  const owners = new Map<string, string>()
  /** Nodes that SUC has cordoned, and that no record has claimed since. */
  const ofSUC = new Set<string>()

  function judge(write: HistoryWrite, before: SeenNode, after: SeenNode): readonly string[] {
    const { name, uid } = after.metadata
    const owner = owners.get(uid)
    const old = recordOf(before)
    const now = recordOf(after)
    if (isCordoned(before) && !isCordoned(after)) {
      checks += 1
      const adopted = old?.cordon?.adopted !== undefined && owner === 'suc'
      if (owner !== 'drover' && !adopted)
        return [
          `uncordon of ${name}, which was cordoned by ${owner ?? 'somebody before the rollout'}`,
        ]
      if (old?.cordon === undefined) return [`uncordon of ${name}, whose record names no cordon`]
      return []
    }
    if (!isCordoned(before) && isCordoned(after)) {
      checks += 1
      return now?.cordon === undefined || write.verb !== 'patch'
        ? [`cordon of ${name} without its record in the same PATCH`]
        : []
    }
    if (now?.cordon !== undefined && old?.cordon === undefined && isCordoned(before)) {
      checks += 1
      const adopted = now.cordon.adopted !== undefined
      const right = adopted ? ofSUC.delete(uid) : owner === 'drover'
      if (right && adopted) owners.set(uid, 'suc')
      return right
        ? []
        : [
            `the record of ${name} (${hostnameOf(after)}) claims a cordon set by ${owner ?? 'somebody before the rollout'}`,
          ]
    }
    return []
  }

  return {
    promise: '3 only our cordons',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || fact.write.ref.resource !== 'nodes' || !took(fact.write))
        return []
      const before = fact.write.before as SeenNode | undefined
      const after = fact.write.after as SeenNode | undefined
      if (after === undefined) return []
      const who = whoIs(fact.write.user)
      const broken =
        who === 'drover' && before !== undefined ? judge(fact.write, before, after) : []
      if (!isCordoned(after)) owners.delete(after.metadata.uid)
      else if (!isCordoned(before)) {
        owners.set(after.metadata.uid, mirror.node(after.metadata.uid).cordon?.by ?? who)
        if (who === 'suc') ofSUC.add(after.metadata.uid)
      }
      return broken
    },
  }
}
