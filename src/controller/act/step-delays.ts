/**
 * Delays a step after it has failed, when it is repeated unchanged, and right after its node was
 * cordoned.
 */
import { DroverError } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { ApiError, isConflict, isNotFound } from '../../kube/client/api-error.ts'
import { type Backoff, createBackoff } from '../../kube/client/backoff.ts'
import { CORDON_TAINT } from '../../kube/objects/taints.ts'
import type { Step } from '../../rollout/reconcile/decision.ts'
import type { Caches } from '../watch/caches.ts'

/** After a conflict, only the cache has to catch up. */
const CONFLICT_RETRY_MS = 250

export const BLOCKED_RETRY_MS = 10_000

export const NOT_LEADING = 'this replica is no longer the leader'

/** Delay before a successful step is repeated unchanged. It doubles each time. */
const REPEAT_MS = 500

const REPEAT_MAX_MS = 60_000

/**
 * Kubernetes taints a node a moment after it is cordoned. A patch in progress at that moment
 * conflicts, which costs two more requests. So the next patch waits for the taint, but no longer
 * than this, because the controller manager may be down. A busy one takes seconds for 50 nodes.
 */
const TAINT_TIMEOUT_MS = 5_000

/** The history of a step is dropped when the step has not run for this long. */
const FORGET_MS = 600_000

/** Stops a step because a check found a blocker. */
export class StepBlocked extends DroverError {
  constructor(message: string) {
    super('Held', message, { retry: 'backoff' })
  }
}

/** All times are monotonic. */
export interface StepDelays {
  /** Returns the time until which the step waits; undefined when it may run now. */
  until(step: Step, now: number): number | undefined
  succeeded(step: Step): void
  /**
   * Returns how long the step waits, and whether the error is part of normal operation: a conflict
   * or a blocker.
   */
  failed(step: Step, error: unknown): { readonly waitMs: number; readonly expected: boolean }
  /** Drops expired entries. */
  forget(now: number): void
}

export function createStepDelays({ clock, random }: Process, nodes: Caches['nodes']): StepDelays {
  /**
   * `conflicting`: the resource versions that caused a conflict. The step is not delayed once it
   * has other versions.
   */
  const backoffs = new Map<
    string,
    { readonly backoff: Backoff; readonly until: number; readonly conflicting: string | undefined }
  >()
  const repeats = new Map<
    string,
    { readonly signature: string; readonly count: number; readonly at: number }
  >()
  /** Nodes that were just cordoned, with the deadline for their taint to appear. */
  const cordoned = new Map<string, number>()

  function afterFailure(step: Step): number {
    const last = backoffs.get(step.about)
    return last !== undefined &&
      (last.conflicting === undefined || last.conflicting === versionsOf(step))
      ? last.until
      : NO_WAIT
  }

  /**
   * When a step recurs unchanged, the caches do not show its effect yet, or never will, so a faster
   * retry would not help.
   */
  function afterSuccess(step: Step): number {
    // Evictions have their own retry interval, and a refused one is meant to recur unchanged.
    const last = step.actions.some((action) => action.is === 'evict')
      ? undefined
      : repeats.get(step.about)
    if (last === undefined || last.signature !== signatureOf(step)) return NO_WAIT
    return last.at + Math.min(REPEAT_MAX_MS, REPEAT_MS * 2 ** Math.min(last.count, 10))
  }

  function afterCordon(step: Step): number {
    const name = nodePatchOf(step)?.node ?? ''
    const until = cordoned.get(name)
    if (until === undefined) return NO_WAIT
    const node = nodes.get(name)
    return node?.unschedulable === true && !node.taints.some(({ key }) => key === CORDON_TAINT)
      ? until
      : NO_WAIT
  }

  return {
    until(step, now) {
      const until = Math.max(afterFailure(step), afterSuccess(step), afterCordon(step))
      return until > now ? until : undefined
    },
    succeeded(step) {
      backoffs.delete(step.about)
      const signature = signatureOf(step)
      const before = repeats.get(step.about)
      repeats.set(step.about, {
        signature,
        count: before?.signature === signature ? before.count + 1 : 0,
        at: clock.mono(),
      })
      const patch = nodePatchOf(step)
      if (patch?.unschedulable === true) cordoned.set(patch.node, clock.mono() + TAINT_TIMEOUT_MS)
    },
    failed(step, error) {
      const before = backoffs.get(step.about)
      const backoff = before?.backoff ?? createBackoff({ baseMs: 1000, maxMs: 60_000, random })
      const conflict = error instanceof ApiError && (isConflict(error) || isNotFound(error))
      const retryAfterMs = error instanceof DroverError ? (error.retryAfterMs ?? 0) : 0
      const waitMs = Math.max(
        retryAfterMs,
        error instanceof StepBlocked
          ? BLOCKED_RETRY_MS
          : conflict && before === undefined
            ? CONFLICT_RETRY_MS
            : backoff.next(),
      )
      backoffs.set(step.about, {
        backoff,
        until: clock.mono() + waitMs,
        conflicting: conflict ? versionsOf(step) : undefined,
      })
      return { waitMs, expected: conflict || error instanceof StepBlocked }
    },
    forget(now) {
      for (const [about, { until }] of backoffs) if (until + FORGET_MS < now) backoffs.delete(about)
      for (const [about, { at }] of repeats) if (at + FORGET_MS < now) repeats.delete(about)
      for (const [node, until] of cordoned) if (until < now) cordoned.delete(node)
    },
  }
}

const NO_WAIT = Number.NEGATIVE_INFINITY

const nodePatchOf = (step: Step) => step.actions.find((action) => action.is === 'patchNode')

/** Returns the resource versions that the step expects; undefined when it expects none. */
function versionsOf(step: Step): string | undefined {
  const versions = step.actions.flatMap((action) =>
    'resourceVersion' in action ? [action.resourceVersion] : [],
  )
  return versions.length === 0 ? undefined : versions.join(' ')
}

const signatureOf = (step: Step): string => JSON.stringify(step.actions)
