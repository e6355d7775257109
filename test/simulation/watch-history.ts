import { createHash } from 'node:crypto'
import type { Sandbox } from '../../src/sandbox/cluster.ts'
import { type HistoryWrite, whoIs } from './checkers/fact.ts'
import type { Judge } from './checkers/judge.ts'
import { isReady, kubeletOf, type SeenNode, type SeenPlan } from './checkers/seen.ts'
import { phasesOf } from './phases.ts'
import { KURED_LOCK } from './surroundings.ts'
import { type Tracing, traceWrite } from './trace.ts'

export interface Watching {
  /** When a controller last wrote anything other than its Lease and kured's lock. */
  lastControllerWrite(): number
  /** When a node was last labelled as done. */
  lastDone(): number
  /** The phases that nodes are in now. */
  phases(): ReturnType<typeof phasesOf>
  hash(): string
}

/** Passes every write to the judge, and before it the changes of etcd members that preceded it. */
export function watchHistory(
  sandbox: Sandbox,
  judge: Judge,
  add: (name: string) => void,
  { trace, describe = traceWrite }: Tracing,
  onControllerWrite: (write: HistoryWrite) => void,
): Watching {
  const hash = createHash('sha256')
  let etcdSeen = 0
  let last = 0
  let lastDone = 0
  let phases: ReturnType<typeof phasesOf> | undefined
  /**
   * RKE2's kubelet reports the new version through the old API server, and replaces etcd a moment
   * later.
   */
  const isReplaced = (member: string): boolean => {
    const node = judge.mirror.nodes.get(member)
    const machine = sandbox.machines.get(member)
    const upgraded =
      node !== undefined &&
      judge.mirror.node(node.metadata.uid).versions.length > 1 &&
      isReady(node)
    return upgraded && machine?.service === 'up' && kubeletOf(node) === machine.running
  }
  sandbox.server.onWrite((write) => {
    for (; etcdSeen < sandbox.etcd.timeline.length; etcdSeen += 1) {
      const event = sandbox.etcd.timeline[etcdSeen]
      if (event === undefined) continue
      judge.see({ kind: 'etcd', mono: event.at, member: event.member, up: event.up })
      if (!event.up && isReplaced(event.member)) add('seen etcd replaced after the new version')
    }
    const seen: HistoryWrite = write
    if (write.ref.resource !== 'leases')
      hash.update(
        `${write.n}|${write.mono}|${write.user}|${write.verb}|${write.ref.resource}|${write.ref.name}|${write.status}|${write.after?.metadata.resourceVersion}|${JSON.stringify(write.body)}\n`,
      )
    const before = judge.violations.length
    judge.see({ kind: 'write', write: seen })
    const line = trace === undefined ? undefined : describe(seen, judge.mirror)
    if (line !== undefined) trace?.(line)
    for (const violation of judge.violations.slice(before))
      trace?.(`!!!!!! promise ${violation.promise}: ${violation.message}`)
    if (whoIs(write.user) !== 'drover' || write.ref.resource === 'leases') return
    if (!seen.dryRun && !renewsKured(write)) last = write.mono
    if (isNewlyDone(write)) lastDone = write.mono
    phases = undefined
    onControllerWrite(seen)
    if (write.ref.resource === 'plans' && write.ref.subresource === 'status')
      for (const shown of shownIn(write.after as unknown as SeenPlan | undefined)) add(shown)
  })
  return {
    lastControllerWrite: () => last,
    lastDone: () => lastDone,
    phases() {
      phases ??= phasesOf(judge.mirror)
      return phases
    },
    hash: () => hash.digest('hex'),
  }
}

/**
 * While a node is in flight Drover keeps kured's lock as it keeps its Lease, however long a person
 * takes to end what holds the node.
 */
const renewsKured = ({ ref, before, after }: HistoryWrite): boolean =>
  ref.resource === 'daemonsets' &&
  [before, after].every((seen) => kuredHolder(seen).startsWith('drover/'))

function kuredHolder(seen: unknown): string {
  const lock = (seen as { metadata?: { annotations?: Record<string, string> } } | undefined)
    ?.metadata?.annotations?.[KURED_LOCK]
  return lock === undefined ? '' : ((JSON.parse(lock) as { nodeID?: string }).nodeID ?? '')
}

function isNewlyDone({ ref, before, after }: HistoryWrite): boolean {
  const labels = (seen: unknown) =>
    Object.entries((seen as SeenNode | undefined)?.metadata.labels ?? {})
  const known = new Map(labels(before))
  return (
    ref.resource === 'nodes' &&
    labels(after).some(
      ([name, value]) => name.startsWith('plan.upgrade.cattle.io/') && known.get(name) !== value,
    )
  )
}

/** What a Plan's status shows: the reasons of its conditions and the phases of its nodes. */
function shownIn(plan: SeenPlan | undefined): readonly string[] {
  const status = plan?.status as
    | {
        readonly conditions?: readonly { readonly reason?: string }[]
        readonly nodeStatuses?: readonly { readonly phase?: string }[]
      }
    | undefined
  const reasons = (status?.conditions ?? []).map(({ reason }) => `hold ${reason}`)
  const phases = (status?.nodeStatuses ?? []).map(({ phase }) => `phase ${phase}`)
  return [...new Set([...reasons, ...phases])]
}
