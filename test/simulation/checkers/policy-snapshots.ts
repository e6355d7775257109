import { policyChecker } from './admission.ts'
import { type Checker, type Fact, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { disrupts, type Truth } from './plans.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { lengthOf } from './policy-seen.ts'
import { isEtcd, isServer, recordOf } from './seen.ts'
import { type Witness, witnessing } from './witness.ts'

/**
 * The controller uses a list of snapshots for at most 5 minutes. The rest is time for the write
 * that follows.
 */
const NOTICE_MS = 330_000

interface Snapshot {
  readonly seen: number
  readonly createdAt: number
}

/**
 * `etcdSnapshot.policy: Require`. No server is admitted without a usable snapshot that is young
 * enough by the clock of the controller that admits it. A supervised upgrade of a member takes its
 * own snapshot after the admission, which the checker `supervision` requires.
 */
export function policySnapshots(
  mirror: Mirror,
  truth: Truth,
  witness: Witness = witnessing(),
): Checker {
  const usable: Snapshot[] = []
  return policyChecker(
    '1 policy snapshots',
    mirror,
    ({ etcdSnapshot }, { node, key, write, claimed, again }) => {
      if (
        etcdSnapshot?.policy !== 'Require' ||
        !isServer(node) ||
        !disrupts(mirror, key, claimed) ||
        again
      )
        return null
      if (![...mirror.nodes.values()].some(isEtcd)) return null
      const goal = mirror.version(key, recordOf(node)?.work?.hash ?? '')
      if (truth.isSupervised === true && goal?.installs === true && isEtcd(node)) return null
      witness.add('snapshot required')
      const now = truth.wall?.(write.user, write.mono) ?? 0
      const maxAge =
        lengthOf(etcdSnapshot.maxAge ?? '24h') +
        NOTICE_MS +
        mirror.policies.slack(write.mono) -
        WATCH_LAG_MS
      const found = usable.some(
        ({ seen, createdAt }) => seen <= write.mono && now - createdAt <= maxAge,
      )
      return found ? undefined : `no etcd snapshot is younger than ${etcdSnapshot.maxAge}`
    },
    (fact: Fact) => {
      if (
        fact.kind !== 'write' ||
        fact.write.ref.resource !== 'etcdsnapshotfiles' ||
        !took(fact.write)
      )
        return
      const { status } = fact.write.after as {
        status?: { readyToUse?: boolean; size?: string; creationTime?: string }
      }
      if (status?.readyToUse === true && status.size !== '0')
        usable.push({ seen: fact.write.mono, createdAt: Date.parse(status.creationTime ?? '') })
    },
  )
}
