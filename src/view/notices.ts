/** What to tell people, the most important first. */
import { adviceOn } from '../api/advice.ts'
import { ANNOTATION_PAUSED } from '../api/names.ts'
import type { Plan } from '../api/plan.ts'
import { type EndedBy, BLOCKER_REASONS, type BlockerReason, isRoutine } from '../api/reasons.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import type { NodeView } from '../rollout/reconcile/cluster-state.ts'
import type { Notice } from './view.ts'

/** Longest list; a Plan of 1,000 nodes may have hundreds of holds. */
const MAX_NOTICES = 6

/** What holds the Plan or one of its nodes, without the order of work. */
export function noticesOf(plan: Plan, nodes: ReadonlyMap<string, NodeView>): Notice[] {
  const { status, metadata } = plan
  const { leadingHold, nodeStatuses = [] } = status
  const found = new Map<string, Notice>()
  /** @param taken the hold is the node's own, not that of all nodes that are still to be taken */
  const add = (
    held: {
      readonly reason: string
      readonly message?: string
      readonly endedBy?: string
      readonly since?: string
      readonly node?: string
      readonly blockedBy?: string
      readonly retryAt?: string
    },
    taken: boolean,
  ): void => {
    const { message = '', node, ...more } = held
    if (isRoutine(held.reason) || !(held.reason in BLOCKER_REASONS)) return
    // One budget may hold many nodes.
    const budget = budgetIn(message)
    const key = `${held.reason} ${budget ?? node ?? ''}`
    const same = found.get(key)
    if (same !== undefined) {
      if (node !== undefined && node !== same.node)
        found.set(key, { ...same, alsoNodes: [...(same.alsoNodes ?? []), node] })
      return
    }
    const reason = held.reason as BlockerReason
    const blockedBy = held.blockedBy ?? budget
    const endedBy = (held.endedBy ?? BLOCKER_REASONS[reason].endedBy) as EndedBy
    const advice = adviceOn(
      { reason, endedBy, retryAt: held.retryAt, ...(blockedBy === undefined ? {} : { blockedBy }) },
      { namespace: metadata.namespace, plan: metadata.name, node },
    )
    const past =
      node === undefined
        ? undefined
        : recordOf(nodes.get(node) ?? NO_NODE).past?.[`${metadata.namespace}/${metadata.name}`]
    found.set(key, {
      ...more,
      endedBy,
      ...(blockedBy === undefined ? {} : { blockedBy }),
      ...(node === undefined || !(taken || (advice.text ?? message).includes(node))
        ? {}
        : { node }),
      ...(reason === 'PreviousFailure' ? { failed: true as const } : {}),
      text: advice.text ?? sentence(message, node),
      ...(advice.text === undefined
        ? {}
        : { more: `${sentence(message, node).replace(BY_HAND, '')}.` }),
      ...(reason === 'PreviousFailure' && past?.log !== undefined ? { log: past.log } : {}),
      ...(advice.run === undefined ? {} : { run: [advice.run] }),
    })
  }
  const atWork = nodeStatuses.filter(({ phase }) => phase !== 'Pending')
  if (leadingHold !== undefined)
    add(
      leadingHold,
      atWork.some(({ name }) => name === leadingHold.node),
    )
  // Without a leader, the status does not report a pause.
  if (isPaused(plan) && leadingHold?.reason !== 'Paused')
    add({ reason: 'Paused', message: `annotation ${ANNOTATION_PAUSED} is set` }, false)
  for (const { name, phase: _phase, failsAt: _failsAt, reason, ...status } of atWork)
    if (reason !== undefined) add({ ...status, reason, node: name }, true)
  const sorted = [...found.values()].toSorted((a, b) => rank(a) - rank(b))
  return sorted.slice(0, MAX_NOTICES).map((notice) => ({ ...notice, ...othersIn(notice) }))
}

export const isPaused = ({ metadata, status }: Plan): boolean =>
  (metadata.annotations[ANNOTATION_PAUSED] ?? 'false') !== 'false' ||
  status.leadingHold?.reason === 'Paused'

/** Messages end with the annotation to set. Here the command for it stands beside them. */
const BY_HAND = /[;:] [^;:]*\bset (?:annotation )?drover\.io\/.*$/

function othersIn({ more = '', alsoNodes = [] }: Notice): Pick<Notice, 'more'> {
  const [first, ...others] = alsoNodes
  if (first === undefined) return {}
  const all =
    others.length === 0
      ? first
      : `${first} and ${others.length} more ${others.length === 1 ? 'node' : 'nodes'}`
  return { more: `${more} It also holds ${all}.`.trim() }
}

/**
 * Messages are made to follow the name of a reason. Here they stand alone, beside the node's name.
 */
function sentence(message: string, node: string | undefined): string {
  const text = message.replace(`node ${node}: `, '')
  return `${text.slice(0, 1).toUpperCase()}${text.slice(1)}`
}

/** The status names it beside the message for the leading hold only. */
function budgetIn(message: string): string | undefined {
  const [, budget] = /PodDisruptionBudget ([\w.-]+\/[\w.-]+)/.exec(message) ?? []
  return budget === undefined ? undefined : `PodDisruptionBudget/${budget}`
}

const NO_NODE = { uid: '', record: undefined } as unknown as NodeView

/** Failed, then who can end it: a person, the cluster, time. */
export const rank = ({ failed, endedBy }: Notice): number =>
  failed === true
    ? 0
    : endedBy === 'person'
      ? 1
      : endedBy === 'cluster'
        ? 2
        : endedBy === 'time'
          ? 3
          : 4
