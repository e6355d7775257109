/**
 * The condition Supervised. A node's record is removed when the node is done, so the Plan's
 * Plan's state keeps what there is to say about it.
 */
import { disabledIn, limitedPromise } from '../../api/messages/rollback.ts'
import type { PlanCondition } from '../../api/plan/status.ts'
import { PAYLOAD_WARNINGS, SUPERVISED } from '../../api/policy/supervision.ts'
import { reversibilityOf } from '../../api/releases/reversibility.ts'
import type { PlanState, SupervisionNote } from '../../api/state/plan-state.ts'
import type { Supervision } from '../../api/state/record.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import { isTrustedEtcdMember, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout } from '../reconcile/rollout.ts'
import { planObstacle, wantsSupervision } from '../supervision/obstacles.ts'

const PACKAGE_NOTE = 'PackageInstalled'

/** The other notes are warnings. */
export const isFallbackNote = ({ reason }: Pick<SupervisionNote, 'reason'>): boolean =>
  reason !== PACKAGE_NOTE && !PAYLOAD_WARNINGS.some((warning) => warning.reason === reason)

/** Each name costs a write of the Plan. One more than this is kept, to show that there are more. */
const MAX_NAMES = 5

/** There are fewer reasons, but a kubelet can write any into its record. */
const MAX_NOTES = 12

const notesOf = ({ state, hash }: Rollout): readonly SupervisionNote[] =>
  state.supervision?.hash === hash ? state.supervision.notes : []

/** The new value of `supervision` in the Plan's state; undefined when it does not change. */
export function supervisionToStore(
  rollout: Rollout,
  reconcile: Reconcile,
): PlanState['supervision'] {
  const before = notesOf(rollout)
  let notes = before
  for (const node of reconcile.nodesInSlots(rollout.key)) {
    const work = workOn(node, rollout.key)
    if (work?.hash !== rollout.hash) continue
    const remark = remarkOn(work.supervision)
    if (remark !== undefined) notes = withNode(notes, remark, node.name)
    for (const { reason } of PAYLOAD_WARNINGS) {
      const message = work.warnings?.[reason]
      if (message !== undefined) notes = withNode(notes, { reason, message }, node.name)
    }
  }
  return notes === before ? undefined : { hash: rollout.hash, notes: [...notes] }
}

type Remark = Pick<SupervisionNote, 'reason' | 'message'>

function remarkOn(supervision: Supervision | undefined): Remark | undefined {
  if (supervision?.state === 'Unsupervised')
    return { reason: supervision.reason, message: supervision.message }
  const warning = supervision?.warning
  return warning === undefined ? undefined : { reason: PACKAGE_NOTE, message: warning }
}

function withNode(
  notes: readonly SupervisionNote[],
  remark: Remark,
  name: string,
): readonly SupervisionNote[] {
  const note = notes.find(({ reason }) => reason === remark.reason)
  if (note === undefined)
    return notes.length < MAX_NOTES ? [...notes, { ...remark, nodes: [name] }] : notes
  if (note.nodes.includes(name) || note.nodes.length > MAX_NAMES) return notes
  return notes.with(notes.indexOf(note), { ...note, nodes: [...note.nodes, name] })
}

/** Undefined when the Plan's upgrades are not meant to be supervised. */
export function supervisedCondition(
  rollout: Rollout,
  reconcile: Reconcile,
): PlanCondition | undefined {
  const { plan, rules } = rollout
  if (rules.problem !== undefined)
    return plan.status.conditions.find(({ type }) => type === SUPERVISED)
  if (!wantsSupervision(rollout) || !rollout.operation.changesSoftware) return undefined
  const obstacle = planObstacle(rollout, reconcile)
  if (obstacle !== undefined) {
    const message = `upgrades are not supervised and cannot roll back automatically: ${obstacle.message}`
    return { type: SUPERVISED, status: 'False', reason: obstacle.reason, message }
  }
  const notes = notesOf(rollout)
  const fallback = notes.find(isFallbackNote)
  return {
    type: SUPERVISED,
    status: fallback === undefined ? 'True' : 'False',
    reason: (fallback ?? notes[0])?.reason ?? SUPERVISED,
    message: [...notes.map(supervisionNoteText), ...limitOfRollback(rollout, reconcile)].join('; '),
  }
}

/** A server that fails in a one-way step may be unable to report that, so the limit is stated before. */
function limitOfRollback(rollout: Rollout, { servers }: Reconcile): string[] {
  const to = parseRelease(rollout.version)
  if (to === undefined || disabledIn(rollout.plan.spec.upgrade) !== undefined) return []
  const facts = { hasEmbeddedEtcd: servers.some(isTrustedEtcdMember), charts: [] }
  for (const server of servers) {
    if (!rollout.selected.has(server.name) || isDone(rollout, server)) continue
    const attempt = workOn(server, rollout.key) ?? recordOf(server).past?.[rollout.key]
    const from = parseRelease(attempt?.from ?? server.kubeletVersion)
    const limit = from && limitedPromise(reversibilityOf({ from, to }, facts))
    if (limit !== undefined) return [limit]
  }
  return []
}

export function supervisionNoteText({ reason, message, nodes }: SupervisionNote): string {
  const names = nodes.slice(0, MAX_NAMES).join(', ')
  const subject = nodes.length > MAX_NAMES ? `${names} and others` : names
  if (!isFallbackNote({ reason })) return `on ${subject}, ${message}`
  return `${subject} ${nodes.length === 1 ? 'was' : 'were'} not supervised and cannot roll back: ${message}`
}
