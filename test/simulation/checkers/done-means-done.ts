import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import {
  hostnameOf,
  isLive,
  isReady,
  jobEnd,
  kubeletOf,
  podEnded,
  recordOf,
  type SeenNode,
  type SeenPod,
} from './seen.ts'
import { placeOf } from './touch.ts'
import { disrupts, isJobUnheard, type Truth } from './plans.ts'
import { readVersion, sameVersion } from './versions.ts'

const PREFIX = 'plan.upgrade.cattle.io/'

/**
 * A pod that is younger may not be known to the controller yet: the Job controller sometimes makes
 * one while its Job is being deleted.
 */
const UNHEARD_MS = 1000

/** A node before and after the write that labels it. */
interface Seen {
  readonly before: SeenNode
  readonly after: SeenNode
}

function joinedAhead({ before, after }: Seen, planKey: string, target: string): boolean {
  const [is, goal] = [readVersion(kubeletOf(after)), readVersion(target)]
  const record = recordOf(before)
  if (before.metadata.labels?.[PREFIX + planKey.slice(planKey.indexOf('/') + 1)] !== undefined)
    return false
  if (record?.work?.plan === planKey || record?.past?.[planKey] !== undefined) return false
  return is !== undefined && is.minor === goal?.minor && is.rank > goal.rank
}

/**
 * Promise 4. When a controller labels a node with a Plan's hash, the Node must be Ready, no pod of
 * the Plan's Job may run on it, and a heartbeat must have followed the start of the work. While
 * several controllers lead, one may not have seen the Job of another.
 *
 * For a Kubernetes upgrade the kubelet must report the version of that hash and, if the work
 * started from another version, must have changed to it since the claim. A node on which the Plan
 * has never worked may also be at a newer patch release. For any other Plan a Job for that hash
 * must have succeeded.
 *
 * The etcd and the API server of an upgraded server must run again, unless the Plan disrupts
 * nothing. So must the other static pods of the new release, if this Plan installed it.
 */
export function doneMeansDone(mirror: Mirror, truth: Truth): Checker {
  /**
   * `<Job namespace>/<plan>|<node>|<hash>` of Jobs that were Complete. The Job may be gone when the
   * label is set.
   */
  const succeeded = new Set<string>()
  const began = new Map<string, number>()
  /** The static pods that did not work when the first attempt began, by node UID. */
  const brokenBefore = new Map<string, readonly string[]>()
  /** The write that claimed the node for its current work, by node UID. */
  const claims = new Map<string, number>()
  /**
   * Labels with a hash that the Plan's status does not show yet. They are judged when it does. It
   * is a violation if it never does although the Plan does not change.
   */
  let unknown: {
    readonly planKey: string
    readonly hash: string
    readonly what: string
    readonly seen: Seen
    readonly n: number
  }[] = []
  /** When each pod was made, by UID. */
  const made = new Map<string, number>()
  /**
   * Pods that were made when their Job was ending or gone, by UID. Nothing but the watch of pods
   * tells of them.
   */
  const strays = new Set<string>()
  let checks = 0

  const isOfUnheardJob = ({ metadata }: SeenPod, write: HistoryWrite): boolean =>
    isJobUnheard(
      mirror,
      truth,
      metadata.ownerReferences?.find(({ kind }) => kind === 'Job')?.uid,
      write,
    )

  function notePod({ metadata }: SeenPod, { mono }: HistoryWrite): void {
    made.set(metadata.uid, mono)
    const owner = metadata.ownerReferences?.find(({ kind }) => kind === 'Job')
    const job = mirror.jobs.get(`${metadata.namespace}/${owner?.name}`)
    if (owner !== undefined && (job?.metadata.uid !== owner.uid || !isLive(job)))
      strays.add(metadata.uid)
  }

  function isKnown({ metadata: { uid } }: SeenPod, mono: number): boolean {
    const since = made.get(uid) ?? Number.NEGATIVE_INFINITY
    return strays.has(uid) ? since < mirror.policies.known(mono) : mono - since > UNHEARD_MS
  }

  function noteJob(write: HistoryWrite): void {
    const job = mirror.jobs.get(`${write.ref.namespace}/${write.ref.name}`)
    const place = job === undefined ? undefined : placeOf(job, mirror)
    if (job === undefined || place === undefined || place.prepares || jobEnd(job) !== 'Complete')
      return
    const hash = job.metadata.labels?.[PREFIX + place.plan.slice(place.plan.indexOf('/') + 1)]
    succeeded.add(`${place.plan}|${mirror.nodes.get(place.node)?.metadata.uid}|${hash}`)
  }

  function judge(
    before: SeenNode,
    after: SeenNode,
    planKey: string,
    hash: string,
    write: HistoryWrite,
  ): readonly string[] {
    const { n, mono } = write
    const { name, uid } = after.metadata
    const what = `label of ${name} as done by ${planKey}`
    const broken: string[] = []
    if (!isReady(before)) broken.push(`${what}: the node is not Ready`)
    const taken = mirror.policies.known(mirror.node(uid).taken?.mono ?? mono)
    if (truth.stillAway?.(name) === true && disrupts(mirror, planKey, taken))
      broken.push(`${what}: its control plane has not come back`)
    const { work, past } = recordOf(before) ?? {}
    const from = (work?.plan === planKey ? work : past?.[planKey])?.from
    if (
      from !== undefined &&
      !sameVersion(from, kubeletOf(after)) &&
      disrupts(mirror, planKey, taken)
    )
      for (const pod of truth.unfinishedPods?.(name) ?? [])
        if (!brokenBefore.get(uid)?.includes(pod))
          broken.push(`${what}: its ${pod} does not run the new release`)
    const planName = planKey.slice(planKey.indexOf('/') + 1)
    for (const pod of mirror.pods.values()) {
      const labels = pod.metadata.labels ?? {}
      const ofJob =
        labels['upgrade.cattle.io/plan'] === planName && labels['drover.io/role'] === undefined
      // Deleted before a container has started, it runs nothing.
      const neverRan =
        pod.status?.phase === 'Pending' && pod.metadata.deletionTimestamp !== undefined
      if (
        ofJob &&
        pod.spec?.nodeName === name &&
        !podEnded(pod) &&
        !neverRan &&
        isKnown(pod, mono) &&
        !isOfUnheardJob(pod, write)
      )
        broken.push(`${what}: its pod ${pod.metadata.name} still runs`)
    }
    const start = began.get(uid)
    if (
      start !== undefined &&
      recordOf(before)?.work?.plan === planKey &&
      mirror.node(uid).beat.n <= start
    )
      broken.push(`${what}: no heartbeat since the work began`)
    const goal = mirror.version(planKey, hash)
    if (goal === undefined) {
      unknown.push({ planKey, hash, what, seen: { before, after }, n })
      return broken
    }
    if (readVersion(goal.version) !== undefined && goal.installs)
      broken.push(...judgeVersion(what, { before, after }, planKey, goal.version))
    else if (!succeeded.has(`${planKey}|${uid}|${hash}`))
      broken.push(`${what}: no Job for that hash succeeded`)
    return broken
  }

  function judgeVersion(
    what: string,
    seen: Seen,
    planKey: string,
    target: string,
  ): readonly string[] {
    const { before, after } = seen
    if (joinedAhead(seen, planKey, target)) return []
    if (!sameVersion(kubeletOf(after), target))
      return [`${what}: its kubelet is at ${kubeletOf(after)}, not at ${target}`]
    const work = recordOf(before)?.work
    if (work?.startedAt === undefined || work.from === undefined || sameVersion(work.from, target))
      return []
    const claim = claims.get(after.metadata.uid)
    const change = mirror
      .node(after.metadata.uid)
      .versions.findLast((entry) => sameVersion(entry.version, target))
    if (claim !== undefined && (change === undefined || change.n < claim))
      return [`${what}: it was not seen to change from ${work.from} since the claim`]
    return []
  }

  function judgeLate(): readonly string[] {
    const broken: string[] = []
    unknown = unknown.filter(({ planKey, hash, what, seen }) => {
      const node = seen.after
      const goal = mirror.version(planKey, hash)
      if (goal === undefined) return true
      const right =
        readVersion(goal.version) !== undefined && goal.installs
          ? sameVersion(kubeletOf(node), goal.version) || joinedAhead(seen, planKey, goal.version)
          : succeeded.has(`${planKey}|${node.metadata.uid}|${hash}`)
      if (!right)
        broken.push(
          `${what}: its kubelet was at ${kubeletOf(node)}, and the hash turned out to be for ${goal.version}`,
        )
      return false
    })
    return broken
  }

  return {
    promise: '4 done means done',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'end') {
        const never = unknown.filter(({ planKey, n }) => mirror.plan(planKey).inputChanged < n)
        return never.map(({ what, hash }) => `${what} with hash ${hash}, which the Plan never had`)
      }
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { write } = fact
      if (write.ref.resource === 'plans' && unknown.length > 0) return judgeLate()
      const pod =
        write.ref.resource === 'pods' && write.verb === 'create'
          ? (write.after as SeenPod | undefined)
          : undefined
      if (pod?.metadata !== undefined && write.ref.subresource === undefined) notePod(pod, write)
      if (write.ref.resource === 'jobs') {
        noteJob(write)
        return []
      }
      const before = write.before as SeenNode | undefined
      const after = write.after as SeenNode | undefined
      if (
        write.ref.resource !== 'nodes' ||
        before === undefined ||
        after === undefined ||
        whoIs(write.user) !== 'drover'
      )
        return []
      if (
        recordOf(after)?.work?.startedAt !== undefined &&
        recordOf(before)?.work?.startedAt === undefined
      ) {
        began.set(after.metadata.uid, write.n)
        if (recordOf(after)?.past?.[recordOf(after)?.work?.plan ?? ''] === undefined)
          brokenBefore.set(after.metadata.uid, truth.unfinishedPods?.(after.metadata.name) ?? [])
      }
      const work = recordOf(after)?.work
      if (work !== undefined && recordOf(before)?.work === undefined) {
        claims.set(
          after.metadata.uid,
          mirror.plan(work.plan).lastClaim.get(`${work.planUID}|${hostnameOf(after)}`)?.n ??
            write.n,
        )
      }
      const broken: string[] = []
      for (const [label, hash] of Object.entries(after.metadata.labels ?? {})) {
        if (
          !label.startsWith(PREFIX) ||
          hash === 'disabled' ||
          hash === before.metadata.labels?.[label]
        )
          continue
        checks += 1
        const name = label.slice(PREFIX.length)
        const work = recordOf(before)?.work
        // The Plan may have been deleted. There may be another one of its name in a namespace where
        // no controller works.
        const planKey =
          work?.plan.endsWith(`/${name}`) === true ? work.plan : `${truth.namespace}/${name}`
        broken.push(...judge(before, after, planKey, hash, write))
      }
      return broken
    },
  }
}
