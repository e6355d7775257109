/**
 * Judges a rollout only by the API server's audit log: nodes are claimed first, limits hold, each
 * node is upgraded once. It reads Plans, Nodes and Jobs, and none of the controller's own records.
 *
 * Writes are ordered by their resource versions, which is etcd's order.
 */
import type { Job, Node } from '../../../src/kube/objects/types.ts'
import { type AuditEntry, auditEntries } from './audit.ts'
import { type SeenPlan, slotsOf } from '../../simulation/checkers/seen.ts'

export interface JudgeOptions {
  /** The most nodes that may be cordoned or not Ready when another one is admitted. */
  readonly maxUnavailable: number
  /**
   * When an API server was killed, in milliseconds since 1970. The log may lack the writes just
   * before. Default: none.
   */
  readonly killedAt?: readonly number[]
  /**
   * A node that has been not Ready for less than this does not count, because the controller may
   * not know yet. In milliseconds, default 0.
   */
  readonly noticedAfterMs?: number
}

export interface Verdict {
  /** One sentence for each violation. */
  readonly broken: readonly string[]
  /** How many nodes were touched after a claim, which is how often the limits were checked. */
  readonly admitted: number
  readonly mostInFlight: number
  /** The most unavailable nodes at an admission. */
  readonly mostUnavailable: number
  /** How many upgrade Jobs were started, by node. */
  readonly started: ReadonlyMap<string, number>
  /** Cordons and claims that remain after the last write. */
  readonly left: readonly string[]
}

interface Moment {
  readonly version: number
  readonly received: number
  readonly answered: number
  readonly user: string
}
type Fact = Moment &
  (
    | {
        readonly kind: 'plan'
        readonly name: string
        readonly concurrency: number
        readonly applying: readonly string[]
      }
    | {
        readonly kind: 'node'
        readonly name: string
        readonly hostname: string
        readonly unschedulable: boolean
        readonly ready: boolean
        /** Values of the labels that mark a node as done, by Plan. */
        readonly done: ReadonlyMap<string, string>
      }
    | {
        readonly kind: 'job'
        readonly uid: string
        readonly node: string
        readonly plan: string
        /** The Job's pods may run. */
        readonly runs: boolean
      }
  )
type Of<K extends Fact['kind']> = Extract<Fact, { kind: K }>

const DONE = 'plan.upgrade.cattle.io/'

/** Reads and judges a whole log. */
export async function judgeLog(file: string, options: JudgeOptions): Promise<Verdict> {
  const entries: AuditEntry[] = []
  for await (const entry of auditEntries(file)) if (isWrite(entry)) entries.push(entry)
  return judge(entries, options)
}

export function judge(entries: Iterable<AuditEntry>, options: JudgeOptions): Verdict {
  const facts: Fact[] = []
  for (const entry of entries) {
    const fact = factOf(entry)
    if (fact !== undefined) facts.push(fact)
  }
  const court = createCourt(options)
  for (const fact of facts.toSorted((a, b) => a.version - b.version || a.answered - b.answered))
    court.see(fact)
  return court.verdict()
}

function createCourt({ maxUnavailable, killedAt = [], noticedAfterMs = 0 }: JudgeOptions) {
  const broken: string[] = []
  const plans = new Map<string, { fact: Of<'plan'>; readonly claims: Map<string, Moment> }>()
  const nodes = new Map<string, Of<'node'>>()
  /**
   * When the response was sent that first showed the node as not Ready, in microseconds since 1970.
   */
  const notReadySince = new Map<string, number>()
  const jobs = new Map<string, Of<'job'>>()
  /** The Plan that a node was admitted for and is not done with. */
  const touched = new Map<string, string>()
  const started = new Map<string, number>()
  /**
   * Nodes that were touched although the log shows no claim. The claim may have been lost when an
   * API server was killed, so the Plan's next write must show it.
   */
  const owed = new Map<string, { readonly plan: string; readonly what: string }>()
  let admitted = 0
  let mostInFlight = 0
  let mostUnavailable = 0

  const hostnameOf = (node: string): string => nodes.get(node)?.hostname ?? node
  const missing = (since: number, until: number): boolean =>
    killedAt.some((at) => since <= at * 1000 && at * 1000 <= until)
  /** Returns true when the log may lack the node's last write, so that its state is unknown. */
  const unknown = (node: string, { received }: Fact): boolean =>
    missing(nodes.get(node)?.answered ?? 0, received)

  function inFlight(plan: string, fact: Fact): ReadonlySet<string> {
    const names = new Set(plans.get(plan)?.fact.applying)
    for (const [node, by] of touched)
      if (by === plan && !unknown(node, fact)) names.add(hostnameOf(node))
    mostInFlight = Math.max(mostInFlight, names.size)
    return names
  }

  function checkConcurrency(plan: string, what: string, fact: Fact): void {
    const limit = plans.get(plan)?.fact.concurrency ?? 0
    const names = inFlight(plan, fact)
    if (names.size > limit)
      broken.push(
        `${what}: ${names.size} nodes in flight, concurrency ${limit}: ${[...names].toSorted().join(', ')}`,
      )
  }

  function checkUnavailable(what: string, fact: Fact): void {
    const noticed = (name: string): boolean =>
      (notReadySince.get(name) ?? Infinity) + noticedAfterMs * 1000 <= fact.received
    const down = [...nodes.values()]
      .filter(({ name, unschedulable }) => (unschedulable || noticed(name)) && !unknown(name, fact))
      .map(({ name }) => name)
    mostUnavailable = Math.max(mostUnavailable, down.length)
    if (down.length > maxUnavailable)
      broken.push(
        `${what}: ${down.length} nodes unavailable, allowed ${maxUnavailable}: ${down.join(', ')}`,
      )
  }

  /**
   * Handles a write that touches a node; only the first one after a claim is an admission. `named`:
   * the Plan that the write names.
   */
  function touch(node: string, named: string | undefined, what: string, fact: Fact): void {
    const known = touched.get(node)
    if (known !== undefined) {
      if (named !== undefined && named !== known)
        broken.push(`${what} for Plan ${named} while Plan ${known} works on ${node}`)
      return
    }
    admitted += 1
    const hostname = hostnameOf(node)
    const claimants = [...plans.values()].filter(({ claims }) => claims.has(hostname))
    if (claimants.length > 1) broken.push(`${what}: ${claimants.length} Plans claim ${node}`)
    const plan = named ?? claimants[0]?.fact.name ?? lostClaimant(fact)
    if (plan === undefined) {
      broken.push(`${what}: no Plan had claimed ${node}`)
      return
    }
    touched.set(node, plan)
    const story = plans.get(plan)
    const claim = story?.claims.get(hostname)
    if (claim !== undefined && claim.answered > fact.received) {
      broken.push(
        `${what}: it was asked for ${fact.received - claim.answered} µs after the answer to the claim`,
      )
    } else if (claim === undefined) {
      if (story !== undefined && missing(story.fact.answered, fact.received))
        owed.set(hostname, { plan, what })
      else broken.push(`${what}: Plan ${plan} had not claimed ${node}`)
    }
    checkConcurrency(plan, what, fact)
    checkUnavailable(what, fact)
  }

  /** Returns the Plan whose last writes may be missing in the log, if there is exactly one. */
  function lostClaimant({ received }: Fact): string | undefined {
    const suspects = [...plans.values()].filter(({ fact }) => missing(fact.answered, received))
    return suspects.length === 1 ? suspects[0]?.fact.name : undefined
  }

  function seePlan(fact: Of<'plan'>): void {
    const before = plans.get(fact.name)
    if (before !== undefined && before.fact.version >= fact.version) return
    const claims = new Map(
      fact.applying.map((hostname) => [hostname, before?.claims.get(hostname) ?? fact]),
    )
    plans.set(fact.name, { fact, claims })
    for (const [hostname, { plan, what }] of owed) {
      if (plan !== fact.name) continue
      owed.delete(hostname)
      if (!claims.has(hostname)) broken.push(`${what}: Plan ${plan} had not claimed ${hostname}`)
    }
    checkConcurrency(fact.name, `write ${fact.version} of Plan ${fact.name}`, fact)
  }

  function seeNode(fact: Of<'node'>): void {
    const before = nodes.get(fact.name)
    if (before !== undefined && before.version >= fact.version) return
    nodes.set(fact.name, fact)
    if (fact.ready) notReadySince.delete(fact.name)
    else if (!notReadySince.has(fact.name)) notReadySince.set(fact.name, fact.answered)
    if (before === undefined) return
    const plan = touched.get(fact.name)
    if (plan !== undefined) {
      const value = fact.done.get(plan)
      const labelled = value !== undefined && value !== before.done.get(plan)
      const backedOut = before.unschedulable && !fact.unschedulable && !started.has(fact.name)
      if (labelled || backedOut) touched.delete(fact.name)
    }
    if (fact.unschedulable && !before.unschedulable)
      touch(fact.name, undefined, `cordon of ${fact.name} (write ${fact.version})`, fact)
  }

  function seeJob(fact: Of<'job'>): void {
    const before = jobs.get(fact.uid)
    if (before !== undefined && before.version >= fact.version) return
    jobs.set(fact.uid, fact)
    // The request of a former leader may arrive when the node is done and its Job is gone. Such a
    // Job is paused and is removed; it must never run.
    const isLate = !fact.runs && nodes.get(fact.node)?.done.has(fact.plan) === true
    const begins = fact.runs && before?.runs !== true
    if (begins || (before === undefined && !isLate))
      touch(fact.node, fact.plan, `upgrade Job for ${fact.node} (write ${fact.version})`, fact)
    if (!begins) return
    const times = (started.get(fact.node) ?? 0) + 1
    started.set(fact.node, times)
    if (times > 1)
      broken.push(
        `upgrade Job for ${fact.node} (write ${fact.version}): it is the ${times}. that was started there`,
      )
  }

  return {
    see(fact: Fact): void {
      switch (fact.kind) {
        case 'plan':
          return seePlan(fact)
        case 'node':
          return seeNode(fact)
        case 'job':
          return seeJob(fact)
      }
    },
    verdict(): Verdict {
      const cordoned = [...nodes.values()]
        .filter(({ unschedulable }) => unschedulable)
        .map(({ name }) => `${name} is cordoned`)
      const claimed = [...plans.values()].flatMap(({ fact }) =>
        fact.applying.map((hostname) => `Plan ${fact.name} holds ${hostname}`),
      )
      const unproven = [...owed.values()].map(
        ({ what, plan }) => `${what}: no later write shows the claim of Plan ${plan}`,
      )
      return {
        broken: [...broken, ...unproven],
        admitted,
        mostInFlight,
        mostUnavailable,
        started,
        left: [
          ...cordoned,
          ...claimed,
          ...[...touched.keys()].map((node) => `${node} is not done`),
        ],
      }
    },
  }
}

function isWrite({ verb, status, resource, uri }: AuditEntry): boolean {
  if (!['create', 'update', 'patch', 'delete'].includes(verb) || status < 200 || status > 299)
    return false
  return /^(plans|nodes|jobs)(\/status)?$/.test(resource) && !uri.includes('dryRun=')
}

/** The object as the write left it. Undefined unless it is a Plan, a Node or an upgrade Job. */
function factOf(entry: AuditEntry): Fact | undefined {
  if (!isWrite(entry)) return undefined
  const [kind] = entry.resource.split('/')
  if (entry.verb === 'delete') {
    // A deleted Job cannot start. Deletions of Plans and Nodes are not supported.
    if (kind === 'jobs') return undefined
    throw new Error(`the log deletes from ${kind}: ${entry.uri}`)
  }
  const { received, answered, user } = entry
  const object = entry.response as
    | { readonly metadata?: { readonly resourceVersion?: string } }
    | undefined
  const version = Number(object?.metadata?.resourceVersion)
  if (!Number.isInteger(version))
    throw new Error(`the log lacks the answer to ${entry.verb} ${entry.uri}`)
  const moment = { version, received, answered, user }
  if (kind === 'plans') {
    const { metadata, spec } = object as Plan
    return {
      ...moment,
      kind: 'plan',
      name: metadata.name,
      concurrency: spec.concurrency ?? 1,
      applying: slotsOf(object as Plan),
    }
  }
  if (kind === 'nodes') return { ...moment, ...nodeOf(object as Node) }
  return jobOf(object as Job, moment)
}

interface Plan extends Pick<SeenPlan, 'status'> {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly concurrency?: number }
}

function nodeOf({ metadata = {}, spec, status }: Node): Omit<Of<'node'>, keyof Moment> {
  const { name = '', labels = {} } = metadata
  const done = Object.entries(labels).filter(([key]) => key.startsWith(DONE))
  return {
    kind: 'node',
    name,
    hostname: labels['kubernetes.io/hostname'] ?? name,
    unschedulable: spec?.unschedulable === true,
    ready:
      status?.conditions?.some(
        ({ type, status: value }) => type === 'Ready' && value === 'True',
      ) === true,
    done: new Map(done.map(([key, value]) => [key.slice(DONE.length), value])),
  }
}

function jobOf({ metadata = {}, spec }: Job, moment: Moment): Fact | undefined {
  const { uid, labels = {} } = metadata
  const [node, plan] = [labels['upgrade.cattle.io/node'], labels['upgrade.cattle.io/plan']]
  if (uid === undefined || node === undefined || plan === undefined) return undefined
  return {
    ...moment,
    kind: 'job',
    uid,
    node,
    plan,
    runs: spec?.suspend !== true && (spec?.parallelism ?? 1) > 0,
  }
}
