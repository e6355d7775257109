/** The status of Plans for which nothing can be decided: it says why. */
import type { PlanCondition, PlanStatus } from '../../api/plan.ts'
import { hold, type Hold } from '../../api/reasons.ts'
import type { PlanKey } from '../../api/record.ts'
import type { Settings } from '../../base/settings.ts'
import { cannotRead } from '../guards/plan.ts'
import type { Action, Step } from '../pass/decision.ts'
import { planEvent } from '../pass/events.ts'
import type { Pass } from '../pass/pass.ts'
import { isComplete } from '../pass/rollout.ts'
import type { Moment, PlanView, Ref, World } from '../pass/world.ts'
import { dated, NOT_READY, leadingHold, type Wanted } from './conditions.ts'

/** Not everything that a decision needs can be read, so nothing is decided. Each Plan that is not complete says so. */
export function reportRefusal({ plans, refusal, settings, now }: Pick<World, 'plans' | 'refusal' | 'settings' | 'now'>): readonly Step[] {
  if (refusal === undefined) return []
  const steps: Step[] = []
  for (const view of plans) {
    if (view.namespace !== settings.namespace) continue
    if (isComplete(view)) continue
    const status = stoppedStatus(knownOf(view), cannotRead(refusal), settings, now)
    if (status !== undefined) steps.push({ about: `plan ${view.key}`, actions: [writeOf(view, status)] })
  }
  return steps
}

/** An error in Drover stops the turn of one Plan. The others go on. */
export function reportDefect(plan: PlanKey, error: string, pass: Pass): void {
  const found = hold('InternalError', error)
  pass.planHold(plan, found)
  const view = pass.world.plans.find(({ key }) => key === plan)
  if (view?.plan === undefined || isComplete(view)) return
  const status = stoppedStatus(knownOf(view), found, pass.world.settings, pass.now)
  if (status !== undefined) pass.step(`plan ${plan}`, [writeOf(view, status)])
}

const refOf = ({ namespace, name, uid }: PlanView): Ref => ({ namespace, name, uid })

const writeOf = (view: PlanView, status: Partial<PlanStatus>): Action => ({
  do: 'writeStatus',
  plan: refOf(view),
  resourceVersion: view.resourceVersion,
  status,
  confirm: [],
})

const knownOf = (view: PlanView): Undecided =>
  view.plan === undefined ? view : { ...view.plan.status, generation: view.plan.metadata.generation }

/** What is known of the status of such a Plan. */
interface Undecided {
  readonly generation: number
  readonly observedGeneration?: number | undefined
  readonly conditions: readonly PlanCondition[]
}

/** Plans that cannot be decoded. */
export function reportUnreadable(pass: Pass): void {
  const { plans, settings } = pass.world
  for (const view of plans) {
    if (view.namespace !== settings.namespace || view.plan !== undefined) continue
    pass.planHold(view.key, hold('PlanUnreadable', view.error))
    const status = unreadableStatus(view, settings, pass.now)
    const first = pass.timers.isNew('warned', `${view.uid} ${view.error}`)
    if (status === undefined) continue
    pass.step(`plan ${view.key}`, [writeOf(view, status)])
    // A step of its own: before Kubernetes 1.30 an API server refuses any status of an object that does not fit its schema.
    if (first) pass.step(`unreadable ${view.key}`, [planEvent(refOf(view), 'Warning', 'ValidateFailed', view.error)])
  }
}

/** Conditions of a Plan that cannot be decoded, or undefined when they are there already. */
function unreadableStatus(view: Undecided & { readonly error: string }, settings: Settings, now: Moment): Partial<PlanStatus> | undefined {
  const not = (type: string, reason: string, message: string): Wanted => ({ type, status: 'False', reason, message })
  const wanted = [not('Validated', 'Error', view.error), not('Complete', 'NotReady', NOT_READY)]
  return undecided(view, wanted, hold('PlanUnreadable', view.error), settings, now)
}

/** Conditions of an incomplete Plan for which nothing can be decided, or undefined when they are there already. */
function stoppedStatus(view: Undecided, why: Hold, settings: Settings, now: Moment): Partial<PlanStatus> | undefined {
  const { reason, message } = why
  return undecided(view, [{ type: 'Complete', status: 'False', reason, message }], why, settings, now)
}

function undecided(view: Undecided, wanted: Wanted[], why: Hold, settings: Settings, now: Moment): Partial<PlanStatus> | undefined {
  const kstatus = settings.kstatus ? (why.endedBy === 'person' ? stuck : waiting)(why.reason, why.message) : []
  const conditions = changed(view.conditions, now, [...wanted, ...kstatus])
  // Also when an edit has changed nothing else: programs wait for the generation to be observed.
  const observed = view.observedGeneration === view.generation ? {} : { observedGeneration: view.generation }
  if (conditions === undefined && Object.keys(observed).length === 0) return undefined
  return conditions === undefined ? observed : { ...conditions, ...observed, leadingHold: leadingHold(why, undefined, undefined, now) }
}

const stuck = (reason: string, message: string): Wanted[] => [
  { type: 'Ready', status: 'False', reason, message },
  { type: 'Reconciling', status: 'False', reason, message: '' },
  { type: 'Stalled', status: 'True', reason, message },
]

/** The cluster or time ends it. */
const waiting = (reason: string, message: string): Wanted[] => [
  { type: 'Ready', status: 'False', reason, message },
  { type: 'Reconciling', status: 'True', reason, message },
  { type: 'Stalled', status: 'False', reason, message: '' },
]

/** The conditions with the wanted ones, or undefined when those are there already. */
function changed(old: readonly PlanCondition[], now: Moment, wanted: readonly Wanted[]): Partial<PlanStatus> | undefined {
  const says = (condition: Wanted) =>
    old.some(
      (c) =>
        c.type === condition.type &&
        c.status === condition.status &&
        (c.reason ?? '') === condition.reason &&
        (c.message ?? '') === condition.message,
    )
  if (wanted.every(says)) return undefined
  const kept = old.filter((condition) => !wanted.some((other) => other.type === condition.type))
  return { conditions: [...kept, ...wanted.map((condition) => dated(condition, old, now))] }
}
