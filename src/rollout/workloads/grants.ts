/** The evictions that drains may send. They count against a workload until a read shows them. */
import { getOrSet } from '../../base/cached.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { WorkloadID } from '../reconcile/workload.ts'

/** Nothing is evicted on the strength of an older read. */
export const MAX_WORKLOAD_AGE_MS = 20_000

/** Covers a request whose response is lost, and a read from just before it. */
const GRANT_MS = MAX_WORKLOAD_AGE_MS + 20_000

/** Monotonic times by pod UID. */
type Grants = Map<string, number>

const allGrants = (reconcile: Reconcile): Map<WorkloadID, Grants> =>
  reconcile.once('grants', () => {
    const { timers, now } = reconcile
    const all = new Map<WorkloadID, Grants>()
    for (const subject of timers.subjects('evictionGranted')) {
      const [id = '', uid = ''] = subject.split(' ')
      const at = timers.peek('evictionGranted', subject)?.mono ?? now.mono
      getOrSet(all, id, () => new Map()).set(uid, at)
      if (now.mono - at < GRANT_MS) timers.keepRunning('evictionGranted', subject)
    }
    return all
  })

/** Call it in every reconcile while the workload is being moved. */
export const grantsOf = (id: WorkloadID, reconcile: Reconcile): Grants =>
  getOrSet(allGrants(reconcile), id, () => new Map())

export function grantEviction(id: WorkloadID, uid: string, reconcile: Reconcile): void {
  grantsOf(id, reconcile).set(
    uid,
    reconcile.timers.keepAndGetStart('evictionGranted', `${id} ${uid}`).mono,
  )
}
