/**
 * Runs the steps of a decision. Every write has a precondition. A failed step is retried after a
 * backoff and does not affect other steps. The requests themselves are in `write-*.ts`.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { messageOf } from '../../base/errors.ts'
import { type ApiError, isAdmissionDenied, isForbidden } from '../../kube/client/api-error.ts'
import type { Action, Step } from '../../rollout/reconcile/decision.ts'
import { createBursts } from './bursts.ts'
import { perform, recordEvent } from './perform.ts'
import { createStepDelays, NOT_LEADING, StepBlocked } from './step-delays.ts'
import { stepSubjectOf } from './step-subject.ts'
import { isPermanentError, type WriteContext } from './write.ts'

const MAX_CONCURRENT_STEPS = 32

/** The entry of `busy` while claims of any Plan are being confirmed. */
const CONFIRMING = 'confirm'

export interface Act {
  /**
   * Starts each step unless it is delayed or its subject is busy. `ended` is called after
   * each. Returns the monotonic time at which the next delay ends.
   */
  start(steps: readonly Step[], reconcileID: number): number | undefined
  /** Resolves when no step is running. */
  idle(): Promise<void>
}

export interface ActOptions extends WriteContext {
  readonly ended: () => void
}

export function createAct(options: ActOptions): Act {
  const { process, caches, leaderCache, leading, ended } = options
  const { clock, log } = process
  const busy = new Set<string>()
  const delays = createStepDelays(process, caches.nodes)
  const bursts = createBursts()
  let idleWaiters: (() => void)[] = []

  /** `subjects`: the step's entries in `busy`, which are removed before `idle` resolves. */
  async function run(step: Step, reconcileID: number, subjects: readonly string[]): Promise<void> {
    let current: Action | undefined
    try {
      for (const action of step.actions) {
        current = action
        if (!leading()) throw new StepBlocked(NOT_LEADING)
        await perform(options, action)
      }
      delays.succeeded(step)
      leaderCache.writeErrors.delete(step.about)
      log.info('step completed', {
        reconcileID,
        about: step.about,
        actions: step.actions.map((action) => action.is),
      })
    } catch (error) {
      if (isPermanentError(error) && current !== undefined)
        leaderCache.writeErrors.set(step.about, {
          ...stepSubjectOf(step, current, caches),
          blocker: blocker(
            'Refused',
            `the API server rejected a request from Drover: ${error.message}${remedy(current, error)}`,
          ),
          at: clock.mono(),
        })
      const { waitMs, expected } = delays.failed(step, error)
      const fields = {
        reconcileID,
        about: step.about,
        actions: step.actions.map((action) => action.is),
        error: messageOf(error),
        waitMs: Math.round(waitMs),
      }
      if (expected) log.info('step postponed', fields)
      else log.warn('cannot apply a change to the cluster, will retry', fields)
    } finally {
      for (const subject of subjects) busy.delete(subject)
      if (busy.size === 0) {
        for (const resolve of idleWaiters) resolve()
        idleWaiters = []
      }
      ended()
    }
  }

  return {
    start(steps, reconcileID) {
      const now = clock.mono()
      let next: number | undefined
      delays.forget(now)
      let confirming = busy.has(CONFIRMING)
      for (const step of steps) {
        if (!leading()) continue
        if (step.actions.every((action) => action.is === 'event')) {
          // Events change nothing that a decision uses, so no new reconcile is needed. They cannot
          // wait like other steps, because no later reconcile decides them again.
          for (const action of step.actions) if (action.is === 'event') recordEvent(options, action)
          continue
        }
        if (busy.has(step.about) || busy.size >= MAX_CONCURRENT_STEPS) continue
        const until = delays.until(step, now) ?? (step.canWait ? bursts.endsAt(now) : undefined)
        if (until !== undefined) {
          if (next === undefined || until < next) next = until
          continue
        }
        // Claims of several Plans are made one after the other, because each must see the others.
        const claims = step.actions.some(
          (action) => action.is === 'writeStatus' && action.confirm.length > 0,
        )
        if (claims && confirming) continue
        if (claims) confirming = true
        const subjects = claims ? [step.about, CONFIRMING] : [step.about]
        for (const subject of subjects) busy.add(subject)
        if (!step.canWait) bursts.note(now)
        void run(step, reconcileID, subjects)
      }
      return next
    },
    idle: () =>
      busy.size === 0 ? Promise.resolve() : new Promise((resolve) => idleWaiters.push(resolve)),
  }
}

/**
 * The default manifests lack the permission to take kured's lock, so the message names the
 * component that grants it.
 */
const remedy = ({ is: what }: Action, error: ApiError): string =>
  what === 'lockKured' && isForbidden(error) && !isAdmissionDenied(error)
    ? '; grant the permission with: kubectl apply -k manifests/components/kured'
    : ''
