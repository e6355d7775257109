import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Excuse, Truth } from './plans.ts'
import { isOpen } from './policy-seen.ts'
import {
  hostnameOf,
  isCordoned,
  isServer,
  recordOf,
  type SeenJob,
  type SeenNode,
  type SeenPod,
  type SeenRecord,
} from './seen.ts'
import { placeOf, touchesOf } from './touch.ts'

const PREFIX = 'plan.upgrade.cattle.io/'

/**
 * Promise 9. Whatever crashes, a node runs pods of only one apply Job for a Plan and hash, and is
 * cordoned only once for them.
 *
 * A second Job is allowed after the Plan's inputs changed (spec, hash, retry annotation), after an
 * operator deleted the first Job or removed the node's label, or after a failure that a policy
 * allows to retry. A second cordon is allowed after changed inputs, such a failure, a drain that
 * timed out, or anything outside of Drover that could be the cause. So is one after the window has
 * closed: until its upgrade starts, a node is then given back. Clocks disagree, so a new leader may
 * find it closed right after the old one found it open.
 */
export function neverTwice(
  mirror: Mirror,
  truth?: Truth,
  excused: Map<Excuse, number> = new Map(),
): Checker {
  /** The last apply Job that ran a pod, by node, Plan and hash. */
  const runs = new Map<
    string,
    {
      readonly job: string
      readonly n: number
      readonly retries: number
      readonly work: SeenRecord['work']
    }
  >()
  /**
   * Writes that began the work on a node. What an operator asks for after them is a new request.
   */
  const taken = new Map<string, number>()
  /**
   * The controller that last took each node. While several lead, another one may give it back,
   * because it has not heard of the claim.
   */
  const takers = new Map<string, string>()
  /** Writes that registered Nodes, by UID. */
  const born = new Map<string, number>()
  /**
   * UIDs of Jobs that an operator deleted, who asked for another run, or another controller. What
   * they did to the node is unknown.
   */
  const deletedByOthers = new Set<string>()
  /**
   * Who started each Job, by UID. While several lead, another one may delete it as outdated,
   * because it has not heard of the start.
   */
  const starters = new Map<string, string>()
  /**
   * Last write of an operator that changed a Plan's label on a node, by node and Plan name.
   * Removing the label asks for another run.
   */
  const relabelled = new Map<string, number>()
  /** When a node was last recorded as failed, by node UID and Plan. */
  const failures = new Map<string, number>()
  /**
   * When a node was last released because its drain timed out, or its window had closed. Nothing
   * had been done to it.
   */
  const givenBack = new Map<string, number>()
  const cordons = new Map<string, number>()
  /**
   * Whether something had just changed outside when the node was last cordoned, by the same key.
   */
  const unheardAt = new Map<string, boolean>()
  let lastOutside = 0
  let lastOutsideAt = Number.NEGATIVE_INFINITY
  let seen = 0
  let checks = 0

  function judgeRun(write: HistoryWrite): readonly string[] {
    const pod = write.after as SeenPod | undefined
    const owner = pod?.metadata?.ownerReferences?.find((reference) => reference.kind === 'Job')
    if (pod === undefined || owner === undefined || pod.status?.phase !== 'Running') return []
    const job = mirror.jobs.get(`${pod.metadata.namespace}/${owner.name}`)
    const place = job === undefined ? undefined : placeOf(job, mirror)
    if (job === undefined || place === undefined || place.prepares) return []
    const plan = mirror.plans.get(place.plan)
    const planName = place.plan.slice(place.plan.indexOf('/') + 1)
    const hash = job.metadata.labels?.[`plan.upgrade.cattle.io/${planName}`]
    const nodeUID = mirror.nodes.get(pod.spec?.nodeName ?? '')?.metadata.uid
    // Another machine has registered under the name since the Job was created: no controller chose
    // it.
    const jobMade = mirror.jobsMade.get(owner.uid)?.n
    if (jobMade !== undefined && (born.get(nodeUID ?? '') ?? 0) > jobMade) return []
    const key = `${nodeUID}|${plan?.metadata.uid}|${hash}`
    const before = runs.get(key)
    if (before?.job === owner.uid) return []
    const asked = Math.max(
      mirror.plan(place.plan).inputChanged,
      relabelled.get(`${place.node}|${planName}`) ?? 0,
    )
    const retry = plan?.metadata.annotations?.['drover.io/retry']
    // The request may have come shortly before the first run, and the controller not have seen it.
    // An edit asks for another run, too.
    const seenThen = before?.work
    const unseen =
      (seenThen?.retry !== undefined && retry !== undefined && retry !== seenThen.retry) ||
      (seenThen?.generation !== undefined && plan?.metadata.generation !== seenThen.generation)
    const free =
      before === undefined || asked > before.n || unseen || deletedByOthers.has(before.job)
    const retries = free ? 0 : before.retries + 1
    const n = Math.min(jobMade ?? write.n, taken.get(place.node) ?? write.n)
    runs.set(key, {
      job: owner.uid,
      n,
      retries,
      work: recordOf(mirror.nodes.get(place.node))?.work,
    })
    checks += 1
    if (free) return []
    if (retries <= mirror.policies.mostRetries && hasFailed(nodeUID, place.plan, before.n)) {
      excused.set('policyRetry', (excused.get('policyRetry') ?? 0) + 1)
      return []
    }
    return [
      `${place.node} runs a second Job of ${place.plan} for hash ${hash}; the first was made at write ${before.n}`,
    ]
  }

  function judgeCordon(write: HistoryWrite): readonly string[] {
    const work = recordOf(write.after as SeenNode)?.work
    const uid = (write.after as SeenNode).metadata.uid
    if (work === undefined) return []
    const key = `${uid}|${work.planUID}|${work.hash}`
    const before = cordons.get(key)
    cordons.set(key, taken.get(write.ref.name ?? '') ?? write.n)
    // The controller may have taken the node before it heard of a change, because of which it then
    // gave the node back.
    const unheard = unheardAt.get(key) === true
    unheardAt.set(key, lastOutsideAt > mirror.policies.known(write.mono))
    checks += 1
    if (
      before === undefined ||
      lastOutside >= before ||
      unheard ||
      mirror.plan(work.plan).inputChanged > before
    )
      return []
    if (mirror.policies.mostRetries > 0 && hasFailed(uid, work.plan, before)) return []
    if ((givenBack.get(`${uid}|${work.plan}`) ?? 0) > before) return []
    return [
      `${write.ref.name} is cordoned a second time for ${work.plan} (first at write ${before}) though nothing happened outside`,
    ]
  }

  const hasFailed = (nodeUID: string | undefined, plan: string, since: number) =>
    (failures.get(`${nodeUID}|${plan}`) ?? 0) > since

  /** By the clock of the controller that writes. */
  function isClosed(key: string, { user, mono }: HistoryWrite): boolean {
    const plan = mirror.plans.get(key)
    const wall = truth?.wall?.(user, mono)
    if (plan === undefined || wall === undefined) return false
    const time = new Date(wall).toISOString().slice(11, 16)
    const { startTime = '', endTime = '24:00' } = plan.spec.window ?? {}
    if (time < startTime || time >= endTime) return true
    return mirror.policies
      .rules(plan, mono)
      .some((rule) => rule.kind === 'policy' && !isOpen(rule.policy, wall))
  }

  /**
   * While several controllers lead, a node is given back by one that has not heard of the claim, or
   * by the one that took it: when another has withdrawn its slot, or has taken another server at
   * the same time.
   */
  function isGivenUp(node: SeenNode, plan: string, user: string): boolean {
    if (truth?.severalLead !== true) return false
    const { name } = node.metadata
    if (takers.get(name) !== user) return true
    const hostname = hostnameOf(node) ?? ''
    const { claims, withdrawn } = mirror.plan(plan)
    if (!claims.has(hostname) && (withdrawn.get(hostname)?.user ?? user) !== user) return true
    const isOthers = (other: SeenNode) =>
      other.metadata.name !== name &&
      isServer(other) &&
      recordOf(other)?.work !== undefined &&
      takers.get(other.metadata.name) !== user
    return isServer(node) && [...mirror.nodes.values()].some(isOthers)
  }

  function noteFailures(write: HistoryWrite): void {
    const work = recordOf(write.before as SeenNode | undefined)?.work
    if (
      work !== undefined &&
      work.startedAt === undefined &&
      recordOf(write.after as SeenNode)?.work === undefined &&
      (isClosed(work.plan, write) || isGivenUp(write.after as SeenNode, work.plan, write.user))
    )
      givenBack.set(`${(write.after as SeenNode).metadata.uid}|${work.plan}`, write.n)
    const before = recordOf(write.before as SeenNode | undefined)?.past ?? {}
    const blocked = recordOf(write.before as SeenNode | undefined)?.blocked ?? {}
    const after = write.after as SeenNode | undefined
    for (const [plan, entry] of Object.entries(recordOf(after)?.blocked ?? {}))
      if (JSON.stringify(entry) !== JSON.stringify(blocked[plan]))
        givenBack.set(`${after?.metadata.uid}|${plan}`, write.n)
    for (const [plan, outcome] of Object.entries(recordOf(after)?.past ?? {}))
      if (outcome.result === 'Failed' && JSON.stringify(outcome) !== JSON.stringify(before[plan]))
        failures.set(`${after?.metadata.uid}|${plan}`, write.n)
  }

  function noteDeletion({ user, ...write }: HistoryWrite): void {
    const uid = (write.before as SeenJob | undefined)?.metadata.uid ?? ''
    const byOther =
      truth?.severalLead === true && whoIs(user) === 'drover' && starters.get(uid) !== user
    if (byOther || whoIs(user) === 'person') deletedByOthers.add(uid)
  }

  function noteLabels(write: HistoryWrite): void {
    const before = (write.before as SeenNode | undefined)?.metadata.labels ?? {}
    const after = (write.after as SeenNode | undefined)?.metadata.labels ?? {}
    for (const label of new Set([...Object.keys(before), ...Object.keys(after)])) {
      if (label.startsWith(PREFIX) && before[label] !== after[label])
        relabelled.set(`${write.ref.name}|${label.slice(PREFIX.length)}`, write.n)
    }
  }

  return {
    promise: '9 never twice',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'outside') {
        lastOutside = seen
        lastOutsideAt = fact.mono
      }
      if (fact.kind !== 'write') return []
      seen = fact.write.n
      if (!took(fact.write)) return []
      if (fact.write.ref.resource === 'nodes' && whoIs(fact.write.user) === 'person') {
        noteLabels(fact.write)
        // While the API server is down, the request waits, and may come minutes after the
        // scenario's fact.
        const { before, after } = fact.write as { before?: SeenNode; after?: SeenNode }
        if (isCordoned(before) && !isCordoned(after)) lastOutside = seen
      }
      if (fact.write.ref.resource === 'nodes' && whoIs(fact.write.user) === 'drover')
        noteFailures(fact.write)
      const touches = touchesOf(fact.write, mirror)
      if (touches.some((touch) => touch.what === 'work')) {
        taken.set(fact.write.ref.name ?? '', fact.write.n)
        // After its Job was deleted, whoever leads begins the next attempt, and nobody takes the
        // node.
        if (recordOf(fact.write.before as SeenNode | undefined)?.work === undefined)
          takers.set(fact.write.ref.name ?? '', fact.write.user)
      }
      if (fact.write.ref.resource === 'nodes' && fact.write.verb === 'create')
        born.set((fact.write.after as SeenNode).metadata.uid, fact.write.n)
      if (touches.some((touch) => touch.what === 'run'))
        starters.set((fact.write.after as SeenJob).metadata.uid, fact.write.user)
      if (fact.write.ref.resource === 'jobs' && fact.write.verb === 'delete')
        noteDeletion(fact.write)
      if (fact.write.ref.resource === 'pods') return judgeRun(fact.write)
      return touches.some((touch) => touch.what === 'cordon') ? judgeCordon(fact.write) : []
    },
  }
}
