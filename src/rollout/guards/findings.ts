/**
 * Finds what is wrong with the cluster: add-ons that are worse than in the baseline and, during a
 * soak, nodes, the control plane and PlanEnd gates. Upgrades disturb all of these for a while, so a
 * finding counts only when it has lasted and no node in progress explains it.
 */
import type { HealthState } from '../../api/memory.ts'
import { planLabel } from '../../api/names.ts'
import { untoleratedTaints } from '../../kube/objects/taints.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentDown } from '../reconcile/control-plane.ts'
import { isAvailable, recordOf } from '../reconcile/node.ts'
import type { AddOnFault } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { unmetPlanEndGates } from './gates.ts'

export interface Finding {
  /** Such as `Deployment/coredns`, `Node/agent-1` or `Gate/alerts`. */
  readonly id: string
  readonly message: string
  /** `Explained`: by nodes in progress. `Recent`: it may still pass. */
  readonly standing: 'Explained' | 'Recent' | 'Lasting'
}

/** As long as Kubernetes gives a Deployment to make progress by default. */
const ADD_ON_GRACE_MS = 600_000

/** A fault that returns within this time has not ended. Longer than a soak's poll interval. */
const PAUSE_MS = 180_000

/** For nodes, the control plane and gates. Long enough for a reboot. */
const GRACE_MS = 300_000

/** The persisted state has a bounded size. */
const MAX_ID_LENGTH = 80

const shortened = (id: string): string => id.slice(0, MAX_ID_LENGTH)

export const idOf = ({ kind, name }: AddOnFault): string => shortened(`${kind}/${name}`)

export const isAddOn = (id: string): boolean => !/^(Node|Gate)\//.test(id)

export const isIgnored = (id: string, { rules }: Rollout): boolean =>
  rules.health.ignore.some((one) => shortened(one) === id)

/** The nodes that any Plan has taken out of service. They are few. */
const nodesAway = (reconcile: Reconcile): readonly NodeView[] =>
  reconcile.recorded.filter((node) => recordOf(node).work !== undefined && !isAvailable(node))

/**
 * Whether a DaemonSet's status counts the node. It leaves out one that is off unless the pods
 * tolerate its NoSchedule taint (kubernetes/pkg/controller/daemon, NodeShouldRunDaemonPod).
 */
const wantsPodOn = ({ nodeSelector = {}, tolerations }: AddOnFault, node: NodeView): boolean =>
  Object.entries(nodeSelector).every(([key, value]) => node.labels[key] === value) &&
  untoleratedTaints(node.taints, tolerations).every(
    ({ key, effect }) => effect !== 'NoSchedule' || !/\/(not-ready|unreachable)$/.test(key),
  )

/** How many pods are missing, except those of a DaemonSet on nodes that are off or new. */
export function shortfallOf(fault: AddOnFault, reconcile: Reconcile): number {
  const { kind, missing, available } = fault
  if (kind !== 'DaemonSet' || available === 0) return missing
  const { cluster, now } = reconcile
  const joinedSince = now.wall + (now.skew ?? 0) - ADD_ON_GRACE_MS
  const isAbsent = (node: NodeView): boolean =>
    node.ready === 'True' ? node.createdAt > joinedSince : recordOf(node).work === undefined
  const absent = reconcile.once('absent nodes', () => cluster.nodes.filter(isAbsent))
  return Math.max(0, missing - absent.filter((node) => wantsPodOn(fault, node)).length)
}

export function isWorse(
  fault: AddOnFault,
  baseline: NonNullable<HealthState['baseline']>,
  reconcile: Reconcile,
): boolean {
  const before = baseline[idOf(fault)] ?? 0
  return before !== 'all' && (fault.available === 0 || shortfallOf(fault, reconcile) > before)
}

/**
 * Keeps the timers of faults running that have just gone, because a pod that keeps crashing is
 * available now and then. Not while nodes are in progress: each of them causes a brief fault.
 */
function bridgePauses({ key }: Rollout, present: readonly string[], reconcile: Reconcile): void {
  const { timers, recorded } = reconcile
  if (recorded.some((node) => recordOf(node).work !== undefined)) return
  for (const subject of timers.subjects('faultUnexplained')) {
    const [plan, id = ''] = subject.split(' ')
    if (plan !== key || !isAddOn(id) || present.includes(subject)) continue
    if (timers.elapsed('faultGone', subject, PAUSE_MS)) continue
    timers.since('faultUnexplained', subject)
    timers.since('suspicious', key)
  }
}

/** @param readAt when the faults were read, as monotonic time */
export function addOnFindings(
  rollout: Rollout,
  faults: readonly AddOnFault[],
  baseline: NonNullable<HealthState['baseline']>,
  readAt: number,
  reconcile: Reconcile,
): Finding[] {
  const { timers } = reconcile
  // A rolling update gets new time with each pod.
  const subjectOf = (fault: AddOnFault): string =>
    `${rollout.key} ${idOf(fault)} ${fault.updated ?? ''}`
  bridgePauses(rollout, faults.map(subjectOf), reconcile)
  return faults.flatMap((fault): Finding[] => {
    const { message, available, updated } = fault
    const id = idOf(fault)
    if (isIgnored(id, rollout) || !isWorse(fault, baseline, reconcile)) return []
    const subject = subjectOf(fault)
    const firstSeen = timers.since('faultSeen', subject).wall
    const away = nodesAway(reconcile)
    // A large rollout always has a node away, so one that left later explains only a missing
    // replica, not an outage or an update that is stuck.
    const isExplained =
      away.some((node) => Date.parse(recordOf(node).work?.claimedAt ?? '') <= firstSeen) ||
      (available > 0 &&
        updated === undefined &&
        !isWorse({ ...fault, missing: fault.missing - away.length }, baseline, reconcile))
    if (isExplained) return [{ id, message, standing: 'Explained' }]
    const lasts = readAt - timers.since('faultUnexplained', subject).mono >= ADD_ON_GRACE_MS
    return [{ id, message, standing: lasts ? 'Lasting' : 'Recent' }]
  })
}

/** @param offline the nodes that were off before */
export function soakFindings(
  rollout: Rollout,
  offline: readonly string[],
  pollMs: number,
  reconcile: Reconcile,
): Finding[] {
  const { key, label, selected } = rollout
  const troubles = new Map<NodeView, string>()
  for (const node of reconcile.servers) {
    const down = node.ready === 'True' ? componentDown(node, reconcile) : 'it is not Ready'
    if (down !== undefined) troubles.set(node, `server ${node.name} is down: ${down}`)
  }
  // A node without the label has joined, and is not upgraded yet.
  for (const node of selected.values())
    if (node.ready !== 'True' && node.labels[label] !== undefined && !troubles.has(node))
      troubles.set(node, `node ${node.name} is not Ready`)
  const ofNodes = [...troubles].flatMap(([node, message]): Finding[] => {
    const id = shortened(`Node/${node.name}`)
    const isJoining = selected.has(node.name) ? node.labels[label] === undefined : isNew(node)
    if (node.deleting || isJoining || offline.includes(node.name) || isIgnored(id, rollout))
      return []
    if (recordOf(node).work !== undefined) return [{ id, message, standing: 'Explained' }]
    const lasts = reconcile.timers.elapsed('faultUnexplained', `${key} ${id}`, GRACE_MS)
    return [{ id, message, standing: lasts ? 'Lasting' : 'Recent' }]
  })
  const isDisturbed = nodesAway(reconcile).length > 0
  const gates = unmetPlanEndGates(rollout, isDisturbed ? undefined : GRACE_MS, pollMs, reconcile)
  return [
    ...ofNodes,
    ...gates.map(
      ({ name, message, isOverdue }): Finding => ({
        id: `Gate/${name}`,
        message,
        standing: isDisturbed ? 'Explained' : isOverdue ? 'Lasting' : 'Recent',
      }),
    ),
  ]
}

/** No Plan has labeled the node yet. */
const isNew = ({ labels }: NodeView): boolean =>
  !Object.keys(labels).some((key) => key.startsWith(planLabel('')))
