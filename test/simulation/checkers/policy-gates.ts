import { type Admission, admissionOf } from './admission.ts'
import { type Checker, type Fact, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { membersOf } from './policy-budget.ts'
import { WATCH_LAG_MS } from './policy-past.ts'
import { lengthOf, type Rule, type SeenGate } from './policy-seen.ts'
import { wavesOf } from './policy-waves.ts'
import {
  hostnameOf,
  recordOf,
  type SeenNode,
  type SeenPlan,
  type SeenRecord,
  slotsOf,
} from './seen.ts'
import { type Witness, witnessing } from './witness.ts'

/**
 * The controller uses a gate's result for at most 30 seconds. The rest is time for the write that
 * follows.
 */
const NOTICE_MS = 45_000

/**
 * Whenever the object cannot be read, `stableFor` begins anew. The controller has seen it through,
 * very likely, after so many times its length.
 */
const STABLE_TRIES = 4

interface Stretch {
  readonly state: string
  readonly since: number
}

/**
 * Gates of a policy that look at an object.
 *
 * - No node is admitted or completed while the object has been in the wrong state for longer than
 *   the controller needs to notice, or in the right state for less than `stableFor`.
 * - The next wave waits until the object was in the right state at least once after the wave before
 *   was done.
 */
export function policyGates(mirror: Mirror, witness: Witness = witnessing()): Checker {
  /** The states that each object had, by namespace and name. */
  const pasts = new Map<string, Stretch[]>()
  /** Plan UIDs and hashes for which a node has been admitted. */
  const begun = new Set<string>()
  /** By node UID: whether every possible policy had a `NodeEnd` gate when the node was admitted. */
  const gated = new Map<string, ReadonlySet<string>>()
  /** When each wave was first recorded as done, by Plan UID, hash and name. */
  const wavesDone = new Map<string, number>()
  /** When a controller last wrote each Plan, by UID, and since when the Plan has had its hash. */
  const written = new Map<
    string,
    { readonly mono: number; readonly hash: string | undefined; readonly since: number }
  >()
  /**
   * When each node was last claimed while another one had a slot, or in its place, by Plan UID and
   * hostname.
   */
  const joined = new Map<string, number>()
  /**
   * When a node last lost a label, by the label's key and value. Nodes that are done may be deleted
   * or disabled.
   */
  const unlabelled = new Map<string, number>()
  let checks = 0

  const stalls = (mono: number) => mirror.policies.slack(mono) - WATCH_LAG_MS
  const pastOf = ({ object }: SeenGate) => pasts.get(`${object?.namespace}/${object?.name}`)
  const isMet = ({ object }: SeenGate, { state }: Stretch) =>
    object?.expect[0]?.values.includes(state) === true

  /**
   * Returns true when the gate may have timed out: the controller has waited for it all along since
   * `from`, and need not have seen it met for as long as `stableFor`. Before that, something else
   * may have held the Plan, and nobody looked.
   */
  function mayBePassedOver(gate: SeenGate, past: readonly Stretch[], mono: number): boolean {
    if (gate.onTimeout !== 'Continue') return false
    const from = mono - lengthOf(gate.timeout ?? '')
    const noticed =
      Math.max(STABLE_TRIES * lengthOf(gate.stableFor ?? ''), NOTICE_MS) + stalls(mono)
    const metMs = (stretch: Stretch, index: number) =>
      isMet(gate, stretch)
        ? Math.min(past[index + 1]?.since ?? mono, mono) - Math.max(stretch.since, from)
        : 0
    return (
      from >= (past[0]?.since ?? mono) &&
      past.every((stretch, index) => metMs(stretch, index) < noticed)
    )
  }

  /** Why the gate cannot have been met at `mono`. Undefined when it may have been. */
  function unmet(gate: SeenGate, mono: number): string | undefined {
    const past = pastOf(gate)
    if (past === undefined || mayBePassedOver(gate, past, mono)) return undefined
    const slack = NOTICE_MS + stalls(mono)
    const stable = lengthOf(gate.stableFor ?? '')
    for (const [index, stretch] of past.entries()) {
      const end = Math.min(past[index + 1]?.since ?? mono, mono)
      if (stretch.since > mono || isMet(gate, stretch)) continue
      const red = end - stretch.since
      if (end === mono && red > slack)
        return `gate ${gate.name} has not been met for ${Math.round(red / 1000)} s`
      if (end < mono && red > slack && mono < end + stable)
        return `gate ${gate.name} has been met for less than ${gate.stableFor}`
    }
    return undefined
  }

  /** Returns true when the object was in the right state at some time since `from`. */
  function metSince(gate: SeenGate, from: number, mono: number): boolean {
    const past = pastOf(gate)
    if (past === undefined || gate.onTimeout === 'Continue') return true
    return past.some(
      (stretch, index) =>
        isMet(gate, stretch) &&
        stretch.since <= mono &&
        (past[index + 1]?.since ?? mono) >= from - NOTICE_MS - stalls(mono),
    )
  }

  function judge(
    plan: SeenPlan,
    mono: number,
    at: string,
    why: (gate: SeenGate) => string | undefined,
  ): string | undefined {
    const words = mirror.policies.rules(plan, mono).map((rule) => {
      const gates = gatesOf(rule, at)
      if (gates.length === 0) return null
      return gates.map(why).find((word) => word !== undefined)
    })
    if (words.every((word) => word !== null)) {
      checks += 1
      witness.add(`gate ${at}`)
    }
    return words.every((word) => typeof word === 'string') ? (words.at(-1) ?? undefined) : undefined
  }

  function judgeAdmission(admission: Admission): readonly string[] {
    const { plan, node, hash, key, write, again } = admission
    const claimed = claimedFor(admission)
    const first = !begun.has(`${plan.metadata.uid}|${hash}`) && isFirst(admission)
    begun.add(`${plan.metadata.uid}|${hash}`)
    const rules = mirror.policies.rules(plan, write.mono)
    gated.set(
      node.metadata.uid,
      new Set(['NodeEnd'].filter((at) => rules.every((rule) => gatesOf(rule, at).length > 0))),
    )
    const found = [
      first ? judge(plan, claimed, 'PlanStart', (gate) => unmet(gate, claimed)) : undefined,
      // A failed node keeps its claim, so its retry does not pass NodeStart again.
      again ? undefined : judge(plan, claimed, 'NodeStart', (gate) => unmet(gate, claimed)),
      judgeWave({ ...admission, claimed }),
    ]
    return found.flatMap((word) =>
      word === undefined ? [] : [`${node.metadata.name} is taken for ${key}: ${word}`],
    )
  }

  /**
   * A node may keep its slot from an earlier hash. It was claimed for this one with the last write
   * of the Plan's status at the latest.
   */
  function claimedFor({ plan, claimed }: Admission): number {
    const last = written.get(plan.metadata.uid)
    return last !== undefined && claimed < last.since ? last.mono : claimed
  }

  /**
   * Returns true when no node has been admitted or found done for the hash, no other node keeps an
   * older slot or had one at the claim, and SUC was not at work.
   */
  function isFirst({ plan, node, key, hash, claimed }: Admission): boolean {
    // Another controller may have withdrawn that slot since. A claim for an earlier hash says
    // nothing about this one.
    const isOfHash = claimed >= (written.get(plan.metadata.uid)?.since ?? 0)
    if (isOfHash && joined.get(`${plan.metadata.uid}|${hostnameOf(node)}`) === claimed) return false
    const label = `plan.upgrade.cattle.io/${plan.metadata.name}`
    if (
      [...mirror.plan(key).claims.values()].some(({ mono, by }) => mono < claimed || by === 'suc')
    )
      return false
    if (
      (unlabelled.get(`${label}=${hash}`) ?? Number.NEGATIVE_INFINITY) >=
      mirror.policies.known(claimed)
    )
      return false
    return !membersOf(plan, mirror).some(({ metadata }) => metadata.labels?.[label] === hash)
  }

  function judgeWave({ plan, node, hash, claimed, again }: Admission): string | undefined {
    const laidOut = wavesOf(plan)
    if (laidOut?.hash !== hash || again) return undefined
    const own = laidOut.of.findIndex(({ members }) => members.includes(node.metadata.name))
    const before = own === -1 ? laidOut.of : laidOut.of.slice(0, own)
    for (const { name } of before) {
      const done = wavesDone.get(`${plan.metadata.uid}|${hash}|${name}`)
      // The agents of a wave may end it just after a server was claimed, which does not wait for
      // them.
      if (done === undefined || done >= claimed) continue
      const word = judge(plan, claimed, 'WaveEnd', (gate) =>
        metSince(gate, done, claimed)
          ? undefined
          : `gate ${gate.name} was not met once since wave ${name} was done`,
      )
      if (word !== undefined) return word
    }
    return undefined
  }

  /** Judges the write that ends a proven node's work or begins its soak. */
  function judgeEnd(write: HistoryWrite): readonly string[] {
    const ended = endedBy(write)
    const plan = ended === undefined ? undefined : planOf(ended.work, mirror)
    if (
      ended === undefined ||
      plan === undefined ||
      gated.get(ended.node.metadata.uid)?.has('NodeEnd') !== true
    )
      return []
    const word = judge(plan, write.mono, 'NodeEnd', (gate) => unmet(gate, write.mono))
    return word === undefined
      ? []
      : [`${ended.node.metadata.name} is ended for ${ended.work.plan}: ${word}`]
  }

  function note(write: HistoryWrite): void {
    if (write.ref.resource === 'configmaps') {
      const state = (write.after as { data?: { state?: string } } | undefined)?.data?.state ?? ''
      const key = `${write.ref.namespace}/${write.ref.name}`
      const past = pasts.get(key) ?? []
      if (past.at(-1)?.state !== state) pasts.set(key, [...past, { state, since: write.mono }])
    }
    if (write.ref.resource === 'nodes') {
      const [before, now] = [write.before, write.after].map(
        (node) => (node as SeenNode | undefined)?.metadata.labels ?? {},
      )
      for (const [key, value] of Object.entries(before ?? {}))
        if (now?.[key] !== value) unlabelled.set(`${key}=${value}`, write.mono)
    }
    if (write.ref.resource !== 'plans') return
    const plan = write.after as SeenPlan | undefined
    const slots = slotsOf(write.before as SeenPlan | undefined)
    for (const hostname of slotsOf(plan))
      if (slots.length > 0 && !slots.includes(hostname))
        joined.set(`${plan?.metadata.uid}|${hostname}`, write.mono)
    if (plan !== undefined && whoIs(write.user) === 'drover') {
      const { mono } = write
      const hash = plan.status?.latestHash
      const last = written.get(plan.metadata.uid)
      written.set(plan.metadata.uid, {
        mono,
        hash,
        since: last !== undefined && last.hash === hash ? last.since : mono,
      })
    }
    const laidOut = wavesOf(plan)
    for (const { name, doneAt } of laidOut?.of ?? []) {
      const key = `${plan?.metadata.uid}|${laidOut?.hash}|${name}`
      if (doneAt !== undefined && !wavesDone.has(key)) wavesDone.set(key, write.mono)
    }
  }

  return {
    promise: '1 policy gates',
    checks: () => checks,
    see(fact: Fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      note(fact.write)
      const admission = admissionOf(fact.write, mirror)
      return [
        ...(admission === undefined ? [] : judgeAdmission(admission)),
        ...judgeEnd(fact.write),
      ]
    },
  }
}

/**
 * The Plan that took the node. When that is deleted, its policy no longer counts. Whether the
 * policy of a new Plan of the same name does, depends on when the controller hears of it.
 */
export function planOf(
  { plan, planUID }: NonNullable<SeenRecord['work']>,
  mirror: Mirror,
): SeenPlan | undefined {
  const found = mirror.plans.get(plan)
  return found?.metadata.uid === planUID ? found : undefined
}

/**
 * Returns the node and its work if this write ends the work of a proven node or begins its soak.
 * All NodeEnd gates and `after` hooks must have passed by then.
 */
export function endedBy(write: HistoryWrite):
  | {
      readonly node: SeenNode
      readonly work: NonNullable<NonNullable<ReturnType<typeof recordOf>>['work']>
    }
  | undefined {
  if (write.ref.resource !== 'nodes' || whoIs(write.user) !== 'drover' || !took(write))
    return undefined
  const node = write.after as SeenNode | undefined
  const work = recordOf(write.before as SeenNode | undefined)?.work
  if (node === undefined || work?.startedAt === undefined || work.provenAt !== undefined)
    return undefined
  const now = recordOf(node)?.work
  const label =
    node.metadata.labels?.[`plan.upgrade.cattle.io/${work.plan.slice(work.plan.indexOf('/') + 1)}`]
  const ended = now === undefined ? label === work.hash : now.provenAt !== undefined
  return ended ? { node, work } : undefined
}

function gatesOf(rule: Rule, at: string): readonly SeenGate[] {
  if (rule.kind !== 'policy') return []
  return (rule.policy.spec?.gates ?? []).filter(
    (gate) => gate.object !== undefined && gate.at.includes(at),
  )
}
