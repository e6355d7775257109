import { type Checker, type HistoryWrite, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { disrupts, isJobUnheard, isTakenAside, isTakenUnheard, type Truth } from './plans.ts'
import { membersOf } from './policy-budget.ts'
import { rollbackOf } from './rollback-seen.ts'
import {
  hostnameOf,
  isCordoned,
  isEtcd,
  isReady,
  isServer,
  recordOf,
  type SeenNode,
} from './seen.ts'
import { liveJobs, placeOf, touchesOf } from './touch.ts'

/**
 * The time between a controller's last quorum read and the write that follows. More recent changes
 * cannot be known. In milliseconds.
 */
const LOOKED_AGO_MS = 30_000

/** A member without a heartbeat for this long counts as down. */
const SILENT_MS = 60_000

/**
 * The longest time from the true stop of a member to the start of another: the 20 s that the
 * documentation states, and 10 s for the writes of the start.
 */
const WINDOW_MS = 30_000

/**
 * Promise 5. When an etcd member is cordoned, passes the point of no return or has its Job started,
 * a majority of all members must remain healthy without it. In a cluster of two the other member
 * must be healthy.
 *
 * Members that we hold down ourselves count at once. Other causes count when the controller must
 * have known them. Of several members that have failed, one has to be the first that is tried
 * again: the others are cordoned, and count only if they are not well.
 *
 * At the start, the machines' true state counts, whatever the API shows: a member is down if its
 * etcd stopped before the node's drain ended, or longer ago than the window.
 *
 * Whatever the quorum, no server is started while the control plane of another has not come back
 * since its own upgrade.
 */
export function quorum(mirror: Mirror, truth?: Truth): Checker {
  /**
   * When the apply Job for each node was created. The controller reads the members again after
   * that.
   */
  const made = new Map<string, number>()
  /** The write that last recorded a failure, by node UID and Plan. */
  const failures = new Map<string, number>()
  /** When each node was last claimed, cordoned, prepared or drained of a pod. */
  const busyUntil = new Map<string, number>()
  /** The node of each evicted pod that has not ended yet. */
  const evicted = new Map<string, string>()
  let checks = 0
  /** When an operator or a fault last changed something. Operators restart services. */
  let outside = Number.NEGATIVE_INFINITY

  function noteJob(write: HistoryWrite): void {
    if (write.ref.resource !== 'jobs' || write.verb !== 'create' || !took(write)) return
    const job = mirror.jobs.get(`${write.ref.namespace}/${write.ref.name}`)
    const place = job === undefined ? undefined : placeOf(job, mirror)
    if (place?.prepares === false) made.set(place.node, write.mono)
  }

  function noteWaits(write: HistoryWrite): void {
    const pod = `${write.ref.namespace}/${write.ref.name}`
    for (const { what, starts, node } of touchesOf(write, mirror)) {
      if (starts && what !== 'begin' && what !== 'run') busyUntil.set(node, write.mono)
      if (what === 'evict') evicted.set(pod, node)
    }
    const node = evicted.get(pod)
    if (write.ref.resource !== 'pods' || node === undefined || mirror.pods.has(pod)) return
    evicted.delete(pod)
    busyUntil.set(node, write.mono)
  }

  function trulyDown(
    { metadata: { name } }: SeenNode,
    starting: string,
    mono: number,
  ): string | undefined {
    const limit = Math.max(busyUntil.get(starting) ?? 0, mirror.policies.known(mono, WINDOW_MS))
    const since = mirror.etcdDownSince.get(name)
    return since !== undefined && since < limit ? `etcd on ${name} is down` : undefined
  }

  function noteFailures(write: HistoryWrite): void {
    if (write.ref.resource !== 'nodes' || !took(write) || write.after === undefined) return
    const before = recordOf(write.before as SeenNode | undefined)?.past ?? {}
    for (const [plan, outcome] of Object.entries(recordOf(write.after as SeenNode)?.past ?? {}))
      if (JSON.stringify(outcome) !== JSON.stringify(before[plan]))
        failures.set(`${(write.after as SeenNode).metadata.uid}|${plan}`, write.n)
  }

  /** The Plan has failed on the node, and tries it again in the slot that it has kept since. */
  function isTriedAgain(node: SeenNode, plan: string): boolean {
    // The Plan may just have been deleted, and its slots with it.
    const claim = mirror
      .plan(plan)
      .lastClaim.get(`${recordOf(node)?.work?.planUID}|${hostnameOf(node)}`)
    return (
      recordOf(node)?.past?.[plan] !== undefined &&
      (failures.get(`${node.metadata.uid}|${plan}`) ?? 0) > (claim?.n ?? Infinity)
    )
  }

  /**
   * Returns true when we hold the member down: our cordon, or a disruptive Plan past the point of
   * no return. `again`: the cordon of a failure does not count. `isDisruptive`: what the controller
   * that writes must know of a Plan.
   */
  function ours(
    member: SeenNode,
    again: boolean,
    isDisruptive: (plan: string) => boolean,
    write: HistoryWrite,
  ): boolean {
    const { work, cordon, past = {}, blocked = {} } = recordOf(member) ?? {}
    const hasOnlyFailed = work === undefined && Object.keys(past).length > 0
    // A server that could not be drained stays cordoned, but nothing was changed on it.
    const quarantined =
      work === undefined && Object.values(blocked).some(({ how }) => how === 'Quarantine')
    // The Plan was edited since it cordoned the node, and its last attempt there could do no harm.
    const isHarmless = hasOnlyFailed && cordon?.plan !== undefined && !isDisruptive(cordon.plan)
    // The slot went with a Plan that was deleted and made again, or that selects the node no
    // longer. The cordon is about to be lifted.
    const plan = mirror.plans.get(cordon?.plan ?? '')
    const hadSlot = mirror
      .plan(cordon?.plan ?? '')
      .lastClaim.has(`${plan?.metadata.uid}|${hostnameOf(member)}`)
    const isWanted = plan !== undefined && membersOf(plan, mirror).includes(member)
    const isForgotten = work === undefined && cordon?.plan !== undefined && !(hadSlot && isWanted)
    if (
      isCordoned(member) &&
      !quarantined &&
      !isHarmless &&
      !isForgotten &&
      !(again && hasOnlyFailed) &&
      mirror.node(member.metadata.uid).cordon?.by === 'drover'
    )
      return true
    if (work?.startedAt !== undefined && isDisruptive(work.plan)) return true
    return liveJobs(member.metadata.name, mirror).some(
      ({ job: { metadata }, plan }) =>
        metadata.labels?.['drover.io/role'] === undefined &&
        isDisruptive(plan) &&
        !isJobUnheard(mirror, truth, metadata.uid, write),
    )
  }

  /**
   * `known`: changes up to this time must be known to the controller. `silent`: the same for
   * heartbeats; undefined when they do not count yet.
   */
  function down(
    member: SeenNode,
    isOurs: boolean,
    known: number,
    silent: number | undefined,
    plan: string,
  ): string | undefined {
    const { name, uid } = member.metadata
    const story = mirror.node(uid)
    if (isOurs) return `${name} is being worked on`
    const isKnownUnready = story.notReadySince !== undefined && story.notReadySince <= known
    if (isKnownUnready && !votesAlthoughUnready(member, plan)) return `${name} is not Ready`
    if (silent !== undefined && story.beat.mono + SILENT_MS <= silent) return `${name} is silent`
    return undefined
  }

  /** A bad release can leave every server NotReady, so a supervised rollback asks etcd itself. */
  function votesAlthoughUnready({ metadata, status }: SeenNode, plan: string): boolean {
    const asksEtcd =
      truth?.isSupervised === true && rollbackOf(mirror.plans.get(plan)) !== undefined
    const isReporting = status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'False'
    return asksEtcd && isReporting && !mirror.etcdDownSince.has(metadata.name)
  }

  return {
    promise: '5 quorum',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'outside') outside = fact.mono
      if (fact.kind !== 'write') return []
      noteJob(fact.write)
      noteWaits(fact.write)
      noteFailures(fact.write)
      const broken: string[] = []
      for (const touch of touchesOf(fact.write, mirror)) {
        if (touch.what !== 'cordon' && touch.what !== 'begin' && touch.what !== 'run') continue
        // SUC has upgraded the node, perhaps several at once. Drover only looks after them.
        if (
          touch.what === 'begin' &&
          recordOf(fact.write.after as SeenNode)?.work?.adopted === true
        )
          continue
        const node = mirror.nodes.get(touch.node)
        const { mono } = fact.write
        const heard = mirror.policies.known(mono)
        // The server's own Plan is read again right before the start.
        const read = touch.what === 'begin' ? mirror.policies.known(mono, LOOKED_AGO_MS) : heard
        const isDisruptive = (plan: string) =>
          disrupts(mirror, plan, plan === touch.plan ? read : heard)
        if (
          touch.what === 'run' &&
          node !== undefined &&
          isServer(node) &&
          isDisruptive(touch.plan ?? '') &&
          mono - outside > SILENT_MS
        ) {
          // One that is not Ready counts against the quorum only: it may be away for long.
          for (const other of mirror.nodes.values())
            if (
              other !== node &&
              isReady(other) &&
              truth?.stillAway?.(other.metadata.name) === true
            )
              broken.push(
                `server ${touch.node} is started, and the control plane of ${other.metadata.name} has not come back since its upgrade`,
              )
        }
        if (node === undefined || !isEtcd(node) || !isDisruptive(touch.plan ?? '')) continue
        checks += 1
        const others = [...mirror.nodes.values()].filter(
          (other) => isEtcd(other) && other.metadata.uid !== node.metadata.uid,
        )
        const total = others.length + 1
        // At the cordon the controller judges the members from a watch, which may lag, and only by
        // their conditions.
        const silent =
          touch.what === 'cordon' ? undefined : mirror.policies.known(mono, LOOKED_AGO_MS)
        const known = silent === undefined ? heard : Math.max(silent, made.get(touch.node) ?? 0)
        const again = isTriedAgain(node, touch.plan ?? '')
        // Two controllers that lead cordon one server each: both have failed, or one has lost its
        // slot. One is given back before the other is started.
        const isAlsoTried = (other: SeenNode): boolean => {
          if (truth === undefined || touch.what !== 'cordon') return false
          if (isTakenAside(mirror, truth, node, other, fact.write)) return true
          return (
            again &&
            mirror.node(other.metadata.uid).taken?.again === true &&
            isTakenUnheard(mirror, truth, other, fact.write)
          )
        }
        const causes = others
          .map(
            (other) =>
              down(
                other,
                !isAlsoTried(other) && ours(other, again, isDisruptive, fact.write),
                known,
                silent,
                touch.plan ?? '',
              ) ?? (touch.what === 'cordon' ? undefined : trulyDown(other, touch.node, mono)),
          )
          .filter((cause) => cause !== undefined)
        const needed = total >= 3 ? Math.floor(total / 2) + 1 : total - 1
        if (others.length - causes.length < needed) {
          broken.push(
            `${touch.what} of etcd member ${touch.node}: ${others.length - causes.length} of ${total} remain, ${needed} are needed (${causes.join('; ')})`,
          )
        }
      }
      return broken
    },
  }
}
