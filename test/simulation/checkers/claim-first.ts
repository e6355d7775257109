import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import {
  hostnameOf,
  isEtcd,
  keyOf,
  recordOf,
  type SeenJob,
  type SeenNode,
  type SeenPlan,
  slotsOf,
} from './seen.ts'
import { isJobUnheard, isTakenUnheard, type Truth } from './plans.ts'
import { liveJobs, type Touch, touchesOf } from './touch.ts'

type Work = NonNullable<ReturnType<typeof recordOf>>['work']

/**
 * The time between a controller's last look at the Plan and the write that follows, in
 * milliseconds.
 */
const LOOKED_AGO_MS = 30_000

/**
 * Promise 2. A write that starts work on a node needs the node's hostname in the Plan's
 * `status.applying`, and no other Plan may have live work or a live Job on the node. The exception
 * is a Plan that was deleted after the point of no return: then the node's record counts.
 *
 * While several controllers lead, one may give back a node that another one has just taken, until
 * its upgrade starts, or withdraw its slot. They hear of that a little later.
 */
export function claimFirst(mirror: Mirror, truth?: Truth): Checker {
  /** When each Plan was last deleted. */
  const gone = new Map<string, number>()
  /** When the last Node of each name was deleted. Its machine may register anew, with its pods. */
  const removed = new Map<string, number>()
  /** The last controller that gave back each node before its upgrade, and when. */
  const givenBack = new Map<string, HistoryWrite>()
  let checks = 0

  /**
   * Work on the node has ended since the prepare Job was made, and the Job is about to be deleted.
   * That takes a while when the API server fails, or when the controller ends and another one has
   * to become leader first. Whether it happens at all is left to `nothingLeft`.
   */
  const isLeftBehind = ({ metadata }: SeenJob, node: SeenNode | undefined): boolean =>
    metadata.labels?.['drover.io/role'] === 'prepare' &&
    (mirror.node(node?.metadata.uid ?? '').idleSince ?? 0) >
      (mirror.jobsMade.get(metadata.uid)?.mono ?? Number.POSITIVE_INFINITY)

  function noteNode(write: HistoryWrite): void {
    if (write.ref.resource !== 'nodes' || !took(write)) return
    if (write.verb === 'delete') removed.set(write.ref.name ?? '', write.mono)
    if (whoIs(write.user) !== 'drover') return
    const work = recordOf(write.before as SeenNode | undefined)?.work
    if (
      work !== undefined &&
      work.startedAt === undefined &&
      recordOf(write.after as SeenNode | undefined)?.work === undefined
    )
      givenBack.set(write.ref.name ?? '', write)
  }

  /**
   * Another controller that leads, too, has given the node back, and this one may not have heard of
   * it.
   */
  function givenBackByOther(node: string, { user, mono }: HistoryWrite): boolean {
    const other = givenBack.get(node)
    return (
      truth?.severalLead === true &&
      other !== undefined &&
      other.user !== user &&
      other.mono >= mirror.policies.known(mono)
    )
  }

  /**
   * Returns true when the Plan was deleted, or another controller withdrew the slot, so recently
   * that the controller's watch may not show it. For an etcd member the controller reads the Plan
   * again right before the point of no return, so there it must know sooner.
   */
  function justGone(touch: Touch, node: SeenNode, { user, mono }: HistoryWrite): boolean {
    const readAnew = isEtcd(node) && (touch.what === 'begin' || touch.what === 'run')
    const other = mirror.plan(touch.plan ?? '').withdrawn.get(hostnameOf(node) ?? '')
    const byOther = truth?.severalLead === true && other !== undefined && other.user !== user
    const since = Math.max(
      gone.get(touch.plan ?? '') ?? Number.NEGATIVE_INFINITY,
      byOther ? other.mono : Number.NEGATIVE_INFINITY,
    )
    return since >= mirror.policies.known(mono, readAnew ? LOOKED_AGO_MS : undefined)
  }

  function notePlan(write: HistoryWrite): void {
    if (
      write.ref.resource !== 'plans' ||
      !took(write) ||
      write.after !== undefined ||
      write.before === undefined
    )
      return
    gone.set(keyOf((write.before as SeenPlan).metadata), write.mono)
  }

  /** A slot may be released only when the node's record shows no live work of that Plan. */
  function releases(write: HistoryWrite): readonly string[] {
    const before = write.before as SeenPlan | undefined
    const after = write.after as SeenPlan | undefined
    if (
      write.ref.resource !== 'plans' ||
      before === undefined ||
      after === undefined ||
      !took(write) ||
      whoIs(write.user) !== 'drover'
    )
      return []
    const kept = new Set(slotsOf(after))
    const broken: string[] = []
    for (const hostname of slotsOf(before)) {
      if (kept.has(hostname)) continue
      checks += 1
      const node = mirror.nodeByHostname(hostname)
      const work = recordOf(node)?.work
      if (truth?.severalLead === true && work?.startedAt === undefined) continue
      if (truth !== undefined && node !== undefined && isTakenUnheard(mirror, truth, node, write))
        continue
      const live =
        work?.planUID === after.metadata.uid && recordOf(node)?.nodeUID === node?.metadata.uid
      if (live)
        broken.push(
          `${keyOf(after.metadata)} gives back the slot of ${hostname}, whose record shows live work`,
        )
    }
    return broken
  }

  return {
    promise: '2 claim first',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write') return []
      notePlan(fact.write)
      noteNode(fact.write)
      const broken: string[] = [...releases(fact.write)]
      for (const touch of touchesOf(fact.write, mirror)) {
        if (!touch.starts) continue
        checks += 1
        const node = mirror.nodes.get(touch.node)
        const before = fact.write.ref.resource === 'nodes' ? (fact.write.before as SeenNode) : node
        const work = recordOf(before)?.work
        if (touch.plan === undefined) {
          const isAnew =
            touch.what === 'evict' &&
            (removed.get(touch.node) ?? Number.NEGATIVE_INFINITY) >=
              mirror.policies.known(fact.write.mono)
          if (!isAnew && !givenBackByOther(touch.node, fact.write))
            broken.push(`${touch.what} of ${touch.node} for no Plan`)
          continue
        }
        if (
          node !== undefined &&
          !stands(mirror, touch.plan, hostnameOf(node)) &&
          !drivenOn(mirror, touch.plan, work, truth) &&
          !justGone(touch, node, fact.write)
        ) {
          broken.push(
            `${touch.what} of ${touch.node} for ${touch.plan}, which does not hold it in status.applying`,
          )
        }
        // Another controller has given the node back, and taken it for another Plan.
        const isLate =
          touch.what === 'prepare' &&
          truth !== undefined &&
          node !== undefined &&
          isTakenUnheard(mirror, truth, node, fact.write)
        if (work !== undefined && work.plan !== touch.plan && !isLate)
          broken.push(
            `${touch.what} of ${touch.node} for ${touch.plan} while ${work.plan} works on it`,
          )
        const other = liveJobs(touch.node, mirror).find(
          ({ job, plan }) =>
            plan !== touch.plan &&
            !isJobUnheard(mirror, truth, job.metadata.uid, fact.write) &&
            !isLeftBehind(job, node),
        )
        if (other !== undefined)
          broken.push(
            `${touch.what} of ${touch.node} for ${touch.plan} while a Job of ${other.plan} runs there`,
          )
      }
      return broken
    },
  }
}

function stands(mirror: Mirror, plan: string, hostname: string | undefined): boolean {
  return hostname !== undefined && mirror.plan(plan).claims.has(hostname)
}

/**
 * The upgrade has started, and goes on although its slot went with the Plan, or was withdrawn by
 * another controller that leads, too.
 */
function drivenOn(mirror: Mirror, plan: string, work: Work, truth: Truth | undefined): boolean {
  return (
    work?.startedAt !== undefined &&
    (truth?.severalLead === true || mirror.plans.get(plan)?.metadata.uid !== work.planUID)
  )
}
