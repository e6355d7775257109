import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Truth } from './plans.ts'
import {
  isLive,
  isReady,
  jobEnd,
  recordOf,
  type SeenJob,
  type SeenNode,
  type SeenPod,
} from './seen.ts'
import { placeOf } from './touch.ts'
import { type Witness, witnessing } from './witness.ts'

const HOUR_MS = 3_600_000

/**
 * An apply Job without a deadline may take as long as it needs. While its pod runs on a healthy
 * node, no controller suspends or deletes the Job, gives it a deadline, or ends the work on the
 * node. The pod and the node's health count once a controller must know of them.
 */
export function noDeadline(mirror: Mirror, truth: Truth, witness: Witness = witnessing()): Checker {
  /** The last pod of each Job that was seen Running, and since when, by Job UID. */
  const running = new Map<string, { readonly pod: string; readonly since: number }>()
  let checks = 0

  const isUnlimited = (job: SeenJob | undefined): boolean =>
    isLive(job) && job?.spec.activeDeadlineSeconds === undefined

  function notePod({ before, after, mono }: HistoryWrite): void {
    const { uid, ownerReferences = [] } = ((after ?? before) as SeenPod | undefined)?.metadata ?? {}
    const job = ownerReferences.find(({ kind }) => kind === 'Job')?.uid
    if (uid === undefined || job === undefined) return
    const pod = after as SeenPod | undefined
    const runs = pod?.status?.phase === 'Running' && pod.metadata.deletionTimestamp === undefined
    const isNoted = running.get(job)?.pod === uid
    if (runs && !isNoted) running.set(job, { pod: uid, since: mono })
    if (!runs && isNoted) running.delete(job)
  }

  /** `node` is the Node before the write. */
  function judge(
    job: SeenJob,
    node: SeenNode | undefined,
    mono: number,
    what: string,
  ): readonly string[] {
    const since = running.get(job.metadata.uid)?.since
    if (
      node === undefined ||
      since === undefined ||
      recordOf(node)?.work?.jobUID !== job.metadata.uid
    )
      return []
    const { name, uid } = node.metadata
    if (
      !isReady(node) ||
      !truth.well(name) ||
      Math.max(since, mirror.node(uid).readyChanged) >= mirror.policies.known(mono)
    )
      return []
    const minutes = Math.floor((mono - since) / 60_000)
    return [
      `${what} after ${minutes} min, though Job ${job.metadata.name} has no deadline and ${name} is healthy`,
    ]
  }

  function seeJob({ user, mono, ...write }: HistoryWrite): readonly string[] {
    const [before, after] = [write.before, write.after] as readonly (SeenJob | undefined)[]
    if (before === undefined || !isUnlimited(before) || isUnlimited(after)) return []
    const place = placeOf(before, mirror)
    if (place === undefined || place.prepares) return []
    checks += 1
    const age = mono - (mirror.jobsMade.get(before.metadata.uid)?.mono ?? mono)
    if (after !== undefined && jobEnd(after) === 'Complete' && age > HOUR_MS)
      witness.add('Job without a deadline completed after an hour')
    return whoIs(user) === 'drover'
      ? judge(before, mirror.nodes.get(place.node), mono, 'the Job is stopped')
      : []
  }

  function seeNode({ user, mono, ...write }: HistoryWrite): readonly string[] {
    if (whoIs(user) !== 'drover') return []
    const [before, after] = [write.before, write.after] as readonly (SeenNode | undefined)[]
    const jobUID = recordOf(before)?.work?.jobUID
    if (jobUID === undefined || recordOf(after)?.work?.jobUID === jobUID) return []
    const job = [...mirror.jobs.values()].find(({ metadata }) => metadata.uid === jobUID)
    return job !== undefined && isUnlimited(job)
      ? judge(job, before, mono, 'the work is ended')
      : []
  }

  return {
    promise: '10 no deadline',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { write } = fact
      if (write.ref.resource === 'pods') notePod(write)
      if (write.ref.resource === 'jobs') return seeJob(write)
      return write.ref.resource === 'nodes' ? seeNode(write) : []
    },
  }
}
