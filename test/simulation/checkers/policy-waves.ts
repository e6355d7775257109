import { createHash } from 'node:crypto'
import { type Admission, policyChecker } from './admission.ts'
import { installsKubernetes } from './classify.ts'
import { type Checker, type Fact, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isDisruptive, type Truth } from './plans.ts'
import { isUnsettled, membersOf, nodesChangedAfter, overLimit } from './policy-budget.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { lengthOf, type SeenWave, shareOf } from './policy-seen.ts'
import {
  isReady,
  isServer,
  kubeletOf,
  recordOf,
  type SeenNode,
  type SeenPlan,
  selects,
} from './seen.ts'

/**
 * The waves as stored in the Plan's rollout annotation. Their members are fixed once for each hash.
 */
interface LaidOut {
  readonly hash: string
  readonly of: readonly {
    readonly name: string
    readonly members: readonly string[]
    readonly doneAt?: string
  }[]
}

/** Controllers store times in whole seconds. */
const ROUNDING_MS = 2_000

const REPLACED_AFTER_MS = 600_000

const PASSED_AFTER_MS = 3_600_000

/**
 * Waves go one after the other. A node is admitted only when all members of the waves before its
 * own are done, and these waves have soaked and are approved where the policy requires it. A wave's
 * `maxUnavailable` holds.
 *
 * Agents wait for all servers, so servers do not wait for waves in which only agents are to go.
 *
 * The members must be those that the policy's sizes and selectors yield, Ready nodes first, and
 * among them servers. A member may lose its place only when it is gone or not Ready for ten
 * minutes. After an hour the next wave need not wait for a node that is not Ready.
 */
export function policyWaves(mirror: Mirror, truth: Truth): Checker {
  /** When each wave was first recorded as done, by Plan UID, hash and name. */
  const doneSince = new Map<string, number>()
  /** Members that were still open then, by the same key. */
  const leftOpen = new Map<string, readonly string[]>()
  /** When the waves of each hash made room for those of another, by Plan UID and hash. */
  const replaced = new Map<string, number>()
  const apart = (truth.clocksApartMs ?? 0) + ROUNDING_MS
  const admissions = policyChecker(
    '1 policy waves',
    mirror,
    ({ waves = [] }, admission) => {
      if (waves.length === 0) return null
      // It has failed before the Plan had this hash, or the policy had waves, and earlier waves may
      // wait for it.
      if (admission.again) return undefined
      const { node, key, plan, hash, claimed } = admission
      // Edited since the claim, the Plan may select other nodes than those that were waited for.
      if (mirror.plan(key).earlier.some(({ until }) => until >= claimed)) return undefined
      const laidOut = wavesOf(plan)
      if (laidOut?.hash !== hash) {
        // The Plan has got another hash since the claim.
        return (replaced.get(`${plan.metadata.uid}|${hash}`) ?? 0) > claimed
          ? undefined
          : 'its waves are not laid out'
      }
      const own = laidOut.of.findIndex(({ members }) => members.includes(node.metadata.name))
      let isLeft = false
      for (const wave of own === -1 ? laidOut.of : laidOut.of.slice(0, own)) {
        const spec = waves.find(({ name }) => name === wave.name)
        // The waves after it end only when it has ended, and only servers that do not have the
        // version yet need not wait for that.
        const open = openMembers(wave, plan, hash, admission.write.mono)
        isLeft =
          isLeftToAgents(wave, admission) ||
          (isLeft &&
            !membersOf(plan, mirror).some(
              (one) => leadsAgents(one, plan) && open.includes(one.metadata.name),
            ))
        if (isLeft) continue
        const word = unfinished(wave, spec, admission)
        if (word !== undefined) return `wave ${wave.name} ${word}`
      }
      const limit = waves.find(({ name }) => name === laidOut.of[own]?.name)?.maxUnavailable
      if (limit === undefined || !isDisruptive(admission.plan) || isUnsettled(mirror, admission))
        return undefined
      const members = membersOf(admission.plan, mirror).filter(({ metadata }) =>
        laidOut.of[own]?.members.includes(metadata.name),
      )
      return overLimit(mirror, truth, admission, members, (of) => shareOf(limit, of))
    },
    note,
  )

  function unfinished(
    wave: LaidOut['of'][number],
    spec: SeenWave | undefined,
    { write, plan, hash }: Admission,
  ): string | undefined {
    const slack = mirror.policies.slack(write.mono)
    const key = `${plan.metadata.uid}|${hash}|${wave.name}`
    const open = leftOpen.get(key) ?? openMembers(wave, plan, hash, write.mono)
    if (open.length > 0) return `is not done: ${open.join(', ')}`
    const since = doneSince.get(key)
    if (since === undefined) return 'has not ended'
    if (write.mono + apart + slack - WATCH_LAG_MS < since + lengthOf(spec?.soak ?? ''))
      return 'still soaks'
    const approved = (plan.metadata.annotations?.['drover.io/approve'] ?? '').split(',')
    const short = hash.slice(0, 8)
    const said = approved.includes(short) || approved.includes(`${short}/${wave.name}`)
    return spec?.approval === 'Manual' && !said ? 'is not approved' : undefined
  }

  function isLeftToAgents(
    wave: LaidOut['of'][number],
    { node, plan, hash, write }: Admission,
  ): boolean {
    if (!leadsAgents(node, plan)) return false
    const open = openMembers(wave, plan, hash, write.mono)
    if (open.length === 0) return mayHaveAgents(wave, plan, hash, write.mono)
    return !membersOf(plan, mirror).some((one) => isServer(one) && open.includes(one.metadata.name))
  }

  /**
   * No controller has found the end of the wave, and an agent has just gone, or come, or has been
   * off for an hour: each new leader begins to count anew. Or an agent in quarantine is to be tried
   * again.
   */
  function mayHaveAgents(
    wave: LaidOut['of'][number],
    plan: SeenPlan,
    hash: string,
    mono: number,
  ): boolean {
    if (doneSince.has(`${plan.metadata.uid}|${hash}|${wave.name}`)) return false
    const known = mirror.policies.known(mono)
    const members = membersOf(plan, mirror)
    return wave.members.some((name) => {
      const node = mirror.nodes.get(name)
      if (node === undefined) return mirror.nodeGone() >= known
      if (isServer(node)) return false
      return members.includes(node)
        ? !isDone(node, plan, hash) && (!isQuarantined(node, plan) || isToBeRetried(node, plan))
        : mirror.node(node.metadata.uid).settled >= known
    })
  }

  function openMembers(
    wave: LaidOut['of'][number],
    plan: SeenPlan,
    hash: string,
    mono: number,
  ): readonly string[] {
    const open = membersOf(plan, mirror).filter(
      (member) =>
        wave.members.includes(member.metadata.name) &&
        !isDone(member, plan, hash) &&
        !isQuarantined(member, plan) &&
        mirror.node(member.metadata.uid).settled < mirror.policies.known(mono) &&
        !maySeemOff(member, mono, PASSED_AFTER_MS),
    )
    return open.map(({ metadata }) => metadata.name)
  }

  /**
   * The node has not been Ready for so long, or is back, and the controller may not have heard of
   * it.
   */
  function maySeemOff({ metadata }: SeenNode, mono: number, forMs: number): boolean {
    const { offSince = Number.POSITIVE_INFINITY, away } = mirror.node(metadata.uid)
    if (offSince <= mono - forMs) return true
    return (
      away !== undefined && away.until >= mirror.policies.known(mono) && away.from <= mono - forMs
    )
  }

  function note(fact: Fact): void {
    if (fact.kind !== 'write' || fact.write.ref.resource !== 'plans' || !took(fact.write)) return
    const plan = fact.write.after as SeenPlan | undefined
    const laidOut = plan === undefined ? undefined : wavesOf(plan)
    const before = wavesOf(fact.write.before as SeenPlan | undefined)
    if (before !== undefined && before.hash !== laidOut?.hash)
      replaced.set(`${plan?.metadata.uid}|${before.hash}`, fact.write.mono)
    if (plan === undefined || laidOut === undefined) return
    for (const wave of laidOut.of) {
      const key = `${plan.metadata.uid}|${laidOut.hash}|${wave.name}`
      if (wave.doneAt === undefined || doneSince.has(key)) continue
      doneSince.set(key, fact.write.mono)
      leftOpen.set(key, openMembers(wave, plan, laidOut.hash, fact.write.mono))
    }
  }

  /** New waves must have the members that the policy yields, and existing waves must not change. */
  function judgeLayOut(fact: Fact): readonly string[] {
    if (
      fact.kind !== 'write' ||
      fact.write.ref.resource !== 'plans' ||
      !took(fact.write) ||
      whoIs(fact.write.user) !== 'drover'
    )
      return []
    const { mono } = fact.write
    const plan = fact.write.after as SeenPlan | undefined
    const now = plan === undefined ? undefined : wavesOf(plan)
    const before = wavesOf(fact.write.before as SeenPlan | undefined)
    if (plan === undefined || now === undefined || namesOf(now) === namesOf(before)) return []
    const known = mirror.policies.known(mono)
    if (before?.hash === now.hash) {
      const lost = before.of.flatMap(({ members }, index) =>
        members.filter((name) => placeIn(now, name) > index),
      )
      const wrongly = lost.filter((name) => !mayLeave(name, plan, mono))
      return wrongly.length === 0
        ? []
        : [`${wrongly.join(', ')} of ${plan.metadata.name} lost its place in its wave`]
    }
    // Servers go first that do not have the version yet, as far as the controller knows.
    const isUnheard = ({ metadata }: SeenNode): boolean => {
      const { readyChanged, versions } = mirror.node(metadata.uid)
      return readyChanged >= known || (versions.length > 1 && (versions.at(-1)?.mono ?? 0) >= known)
    }
    if (nodesChangedAfter(mirror, known) || [...mirror.nodes.values()].some(isUnheard)) return []
    // The waves are laid out before the status shows the version. Some servers may have it, or
    // none.
    const versions = new Set(['', ...[...mirror.nodes.values()].filter(isServer).map(kubeletOf)])
    const meant = mirror.policies.rules(plan, mono).flatMap((rule) => {
      const waves = rule.kind === 'policy' ? (rule.policy.spec?.waves ?? []) : []
      return [...versions].map((version) =>
        namesOf({ hash: now.hash, of: layOut(waves, plan, now.hash, version) }),
      )
    })
    return meant.includes(namesOf(now))
      ? []
      : [`the waves of ${plan.metadata.name} are ${namesOf(now)}, ${meant.at(-1)} are meant`]
  }

  function mayLeave(name: string, plan: SeenPlan, mono: number): boolean {
    const node = membersOf(plan, mirror).find(({ metadata }) => metadata.name === name)
    if (node === undefined || maySeemOff(node, mono, REPLACED_AFTER_MS)) return true
    // Another machine has its name, and the controller may not have heard of it.
    return mirror.node(node.metadata.uid).settled >= mirror.policies.known(mono)
  }

  function layOut(
    waves: readonly SeenWave[],
    plan: SeenPlan,
    hash: string,
    version: string,
  ): LaidOut['of'] {
    const place = ({ metadata }: SeenNode) =>
      createHash('sha256')
        .update(metadata.uid + plan.metadata.uid + hash)
        .digest('hex')
    const all = membersOf(plan, mirror)
    const inOrder = all
      .map((node) => ({ node, place: place(node) }))
      .sort((a, b) => (a.place < b.place ? -1 : 1))
    const ready = inOrder.filter(({ node }) => isReady(node))
    let rest = [
      ...ready.filter(({ node }) => leadsAgents(node, plan, version)),
      ...ready.filter(({ node }) => !leadsAgents(node, plan, version)),
      ...inOrder.filter(({ node }) => !isReady(node)),
    ]
    return waves.map(({ name, size, nodeSelector }) => {
      const meant = rest.filter(
        ({ node }) =>
          nodeSelector === undefined || selects(nodeSelector, node.metadata.labels ?? {}),
      )
      const members = meant.slice(
        0,
        size === undefined ? meant.length : Math.max(1, shareOf(size, all.length)),
      )
      rest = rest.filter((one) => !members.includes(one))
      return { name, members: members.map(({ node }) => node.metadata.name) }
    })
  }

  return { ...admissions, see: (fact) => [...admissions.see(fact), ...judgeLayOut(fact)] }
}

/** The Plan upgrades Kubernetes, and the node is a server that does not have the version yet. */
export const leadsAgents = (
  node: SeenNode,
  { spec, status }: SeenPlan,
  version = status?.latestVersion ?? '',
): boolean =>
  isServer(node) &&
  installsKubernetes(spec.upgrade) &&
  kubeletOf(node).replaceAll('+', '-') !== version.replaceAll('+', '-')

function isDone({ metadata }: SeenNode, plan: SeenPlan, hash: string): boolean {
  return metadata.labels?.[`plan.upgrade.cattle.io/${plan.metadata.name}`] === hash
}

const isQuarantined = (node: SeenNode, { metadata }: SeenPlan): boolean =>
  recordOf(node)?.blocked?.[`${metadata.namespace}/${metadata.name}`]?.how === 'Quarantine'

/** Somebody has set drover.io/retry or edited the Plan since the node could not be drained. */
function isToBeRetried(node: SeenNode, { metadata }: SeenPlan): boolean {
  const entry = recordOf(node)?.blocked?.[`${metadata.namespace}/${metadata.name}`]
  const retry = metadata.annotations?.['drover.io/retry']
  return (
    entry !== undefined &&
    ((retry !== undefined && retry !== entry.retrySeen) || metadata.generation !== entry.generation)
  )
}

/** The index of the node's wave; Infinity for a node of none, which comes last. */
function placeIn({ of }: LaidOut, name: string): number {
  const found = of.findIndex(({ members }) => members.includes(name))
  return found === -1 ? Number.POSITIVE_INFINITY : found
}

const namesOf = (laidOut: LaidOut | undefined): string =>
  (laidOut?.of ?? []).map(({ name, members }) => `${name}: ${members.join(' ')}`).join('; ')

/** Returns true when the one belongs to a later wave than the other. */
export function comesLater(plan: SeenPlan, one: SeenNode, other: SeenNode): boolean {
  const laidOut = wavesOf(plan)
  return (
    laidOut !== undefined &&
    placeIn(laidOut, one.metadata.name) > placeIn(laidOut, other.metadata.name)
  )
}

export function wavesOf(plan: SeenPlan | undefined): LaidOut | undefined {
  const text = plan?.metadata.annotations?.['drover.io/rollout']
  if (text === undefined) return undefined
  try {
    return (JSON.parse(text) as { waves?: LaidOut }).waves
  } catch {
    return undefined
  }
}
