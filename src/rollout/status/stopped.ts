/** The status of Plans for which nothing can be decided: it says why. */
import { hold, type Hold } from '../../api/reasons.ts'
import type { PlanKey } from '../../api/record.ts'
import { cannotRead } from '../guards/plan.ts'
import type { Action, Step } from '../pass/decision.ts'
import { planEvent } from '../pass/events.ts'
import type { Pass } from '../pass/pass.ts'
import { isComplete } from '../pass/rollout.ts'
import type { PlanView, Ref, World } from '../pass/world.ts'
import { dated, isSameCondition, NOT_READY, leadingHold, type Wanted } from './conditions.ts'

/** Not everything that a decision needs can be read, so nothing is decided. Each Plan that is not complete says so. */
export function reportRefusal(world: Pick<World, 'plans' | 'refusal' | 'settings' | 'now'>): readonly Step[] {
  const { plans, refusal, settings } = world
  if (refusal === undefined) return []
  return plans.flatMap((view) => {
    const write = view.namespace === settings.namespace ? writeStopped(view, cannotRead(refusal), world) : undefined
    return write === undefined ? [] : [{ about: `plan ${view.key}`, actions: [write] }]
  })
}

/** An error in Drover stops the turn of one Plan. The others go on. */
export function reportDefect(plan: PlanKey, error: string, pass: Pass): void {
  const found = hold('InternalError', error)
  pass.planHold(plan, found)
  const view = pass.planNamed(plan)
  const write = view?.plan === undefined ? undefined : writeStopped(view, found, pass.world)
  if (write !== undefined) pass.step(`plan ${plan}`, [write])
}

/** Plans that cannot be decoded. */
export function reportUnreadable(pass: Pass): void {
  const { plans, settings } = pass.world
  for (const view of plans) {
    if (view.namespace !== settings.namespace || view.plan !== undefined) continue
    const found = hold('PlanUnreadable', view.error)
    pass.planHold(view.key, found)
    const wanted = [not('Validated', 'Error', view.error), not('Complete', 'NotReady', NOT_READY)]
    const write = writeConditions(view, wanted, found, pass.world)
    const first = pass.timers.isNew('warned', `${view.uid} ${view.error}`)
    if (write === undefined) continue
    pass.step(`plan ${view.key}`, [write])
    // A step of its own: before Kubernetes 1.30 an API server refuses any status of an object that does not fit its schema.
    if (first) pass.step(`unreadable ${view.key}`, [planEvent(view, 'Warning', 'ValidateFailed', view.error)])
  }
}

type Context = Pick<World, 'settings' | 'now'>

const refOf = ({ namespace, name, uid }: PlanView): Ref => ({ namespace, name, uid })

const not = (type: string, reason: string, message: string): Wanted => ({ type, status: 'False', reason, message })

const writeStopped = (view: PlanView, why: Hold, context: Context): Action | undefined =>
  isComplete(view) ? undefined : writeConditions(view, [not('Complete', why.reason, why.message)], why, context)

/** Adds the conditions to the status and keeps the node that is next in line. Returns undefined when nothing would change. */
function writeConditions(view: PlanView, own: readonly Wanted[], why: Hold, { settings, now }: Context): Action | undefined {
  const old = view.plan === undefined ? view : { ...view.plan.status, generation: view.plan.metadata.generation }
  const wanted = [...own, ...(settings.kstatus ? kstatusConditions(why) : [])]
  const isStored = wanted.every((condition) => old.conditions.some((other) => isSameCondition(other, condition)))
  // Also when an edit has changed nothing else: programs wait for the generation to be observed.
  const isObserved = old.observedGeneration === old.generation
  if (isStored && isObserved) return undefined
  const kept = old.conditions.filter((condition) => !wanted.some((other) => other.type === condition.type))
  const changes = {
    conditions: [...kept, ...wanted.map((condition) => dated(condition, old.conditions, now))],
    leadingHold: leadingHold(why, undefined, undefined, now),
    queued: old.queued,
  }
  const status = { ...(isStored ? {} : changes), ...(isObserved ? {} : { observedGeneration: old.generation }) }
  return { do: 'writeStatus', plan: refOf(view), resourceVersion: view.resourceVersion, status, confirm: [] }
}

/** The Plan is stalled if an operator has to act, and reconciling if the cluster or time unblocks it. */
function kstatusConditions({ reason, message, endedBy }: Hold): Wanted[] {
  const condition = (type: string, applies: boolean): Wanted =>
    applies ? { type, status: 'True', reason, message } : not(type, reason, '')
  return [not('Ready', reason, message), condition('Reconciling', endedBy !== 'person'), condition('Stalled', endedBy === 'person')]
}
