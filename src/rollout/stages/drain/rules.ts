/**
 * The policy's `drain.rules`, applied to kubectl's choice of pods: which are skipped, which may run
 * to completion, and which go first.
 */
import type { DrainRule } from '../../../api/policy/policy.ts'
import { matchesSelector } from '../../../kube/objects/selector.ts'
import { compiledSelector } from '../../policy/select.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { DrainVerdict } from './filters.ts'

/**
 * A pod that may run to completion, until the wall-clock time `untilMs` at the latest. Undefined
 * means that it has no limit of its own.
 */
export type Completing = {
  readonly pod: DrainPod
  readonly is: 'complete'
  readonly untilMs: number | undefined
}

/** Pods of a lower order must be gone before those of the next order are evicted. */
export type RuledVerdict = (DrainVerdict | Completing) & { readonly order: number }

/** The elapsed time of a drain; undefined before the cordon. */
export interface DrainClock {
  /** Wall-clock milliseconds from which the rules' timeouts count. */
  readonly startedAtMs: number
  /** The drain has timed out. */
  readonly over: boolean
  readonly nowMs: number
}

/**
 * The first rule that selects a pod applies to it. A rule never evicts a pod that the drain would
 * leave alone.
 */
export function applyRules(
  verdicts: readonly DrainVerdict[],
  rules: readonly DrainRule[],
  clock: DrainClock | undefined,
): RuledVerdict[] {
  return verdicts.map((verdict) => {
    const rule = rules.find(({ podSelector }) => selectsPod(podSelector, verdict.pod))
    return { ...applyRule(verdict, rule, clock), order: rule?.order ?? 0 }
  })
}

function applyRule(
  verdict: DrainVerdict,
  rule: DrainRule | undefined,
  clock: DrainClock | undefined,
): DrainVerdict | Completing {
  const { pod, is } = verdict
  if (rule === undefined || rule.behavior === 'Evict' || is === 'leave' || is === 'wait')
    return verdict
  if (rule.behavior === 'Skip')
    return {
      pod,
      is: 'leave',
      reason: 'a drain rule in the RolloutPolicy excludes the pod from the drain',
    }
  if (pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed') return verdict
  const limitMs = rule.timeoutMs ?? 0
  const untilMs = clock === undefined || limitMs === 0 ? undefined : clock.startedAtMs + limitMs
  const waits =
    clock === undefined || !(clock.over || (untilMs !== undefined && clock.nowMs >= untilMs))
  return waits ? { pod, is: 'complete', untilMs } : verdict
}

export function selectsPod(podSelector: DrainRule['podSelector'], pod: DrainPod): boolean {
  const compiled = compiledSelector(podSelector)
  return compiled.is === 'Ok' && matchesSelector(compiled.selector, pod.metadata?.labels)
}
