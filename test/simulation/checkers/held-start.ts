import { type Checker, type HistoryWrite, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isEtcd, keyOf, recordOf, type SeenNode, type SeenPlan } from './seen.ts'
import { placeOf, touchesOf } from './touch.ts'

/**
 * No node passes the point of no return while an operator holds it.
 *
 * - A hold on the Node always counts: the PATCH names the Node's resource version, so it fails if
 *   the hold came in between.
 * - A pause of the Plan, or an abort of this hash, counts for an etcd member if it came before the
 *   apply Job that is started was created, because the controller reads the Plan again after that.
 *   Another controller that leads, too, may have made the Job anew since. For other nodes it counts
 *   once the watch must have shown it.
 */
export function heldStart(mirror: Mirror): Checker {
  const stopped = new Map<string, { readonly since: number; readonly how: string }>()
  /** When each apply Job was created, by UID. */
  const made = new Map<string, number>()
  let checks = 0

  function notePlan(write: HistoryWrite): void {
    const plan = (write.after ?? write.before) as SeenPlan | undefined
    if (plan === undefined) return
    const key = keyOf(plan.metadata)
    const how = write.after === undefined ? undefined : stopOf(plan)
    if (how === undefined) stopped.delete(key)
    else if (stopped.get(key)?.how !== how) stopped.set(key, { since: write.mono, how })
  }

  function judge(write: HistoryWrite, node: SeenNode, plan: string): readonly string[] {
    checks += 1
    const broken: string[] = []
    if (isHeld((write.before as SeenNode | undefined)?.metadata.annotations?.['drover.io/hold']))
      broken.push(`begin of ${node.metadata.name}, which people hold`)
    const stop = stopped.get(plan)
    const known = isEtcd(node)
      ? (made.get(recordOf(node)?.work?.jobUID ?? '') ?? write.mono)
      : mirror.policies.known(write.mono)
    const meant =
      stop !== undefined &&
      (stop.how === 'paused' || recordOf(node)?.work?.hash?.startsWith(stop.how) === true)
    if (stop !== undefined && meant && stop.since <= known)
      broken.push(
        `begin of ${node.metadata.name} for ${plan}, stopped by people (${stop.how}) ${Math.round(write.mono - stop.since)} ms before`,
      )
    return broken
  }

  return {
    promise: '4.5 no start while held',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { write } = fact
      if (write.ref.resource === 'plans') notePlan(write)
      if (write.ref.resource === 'jobs' && write.verb === 'create') {
        const job = mirror.jobs.get(`${write.ref.namespace}/${write.ref.name}`)
        const place = job === undefined ? undefined : placeOf(job, mirror)
        if (job !== undefined && place?.prepares === false) made.set(job.metadata.uid, write.mono)
      }
      const touch = touchesOf(write, mirror).find(({ what }) => what === 'begin')
      const node = touch === undefined ? undefined : mirror.nodes.get(touch.node)
      // SUC has started the upgrade. Drover only looks after it.
      const isAdopted = recordOf(node)?.work?.adopted === true
      return touch?.plan === undefined || node === undefined || isAdopted
        ? []
        : judge(write, node, touch.plan)
    },
  }
}

/** Returns `paused`, or the aborted hash. */
function stopOf(plan: SeenPlan): string | undefined {
  if (isHeld(plan.metadata.annotations?.['drover.io/paused'])) return 'paused'
  return plan.metadata.annotations?.['drover.io/abort']
}

function isHeld(value: string | undefined): boolean {
  return value !== undefined && value !== 'false'
}
