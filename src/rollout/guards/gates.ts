/**
 * Evaluates the gates of a RolloutPolicy (`spec.gates`): conditions outside Drover that must be met
 * before a rollout continues. Checks cost API requests, so they run only when nothing else blocks.
 * A gate blocks when it cannot be evaluated or its last result is too old.
 */
import type { GateCheck, GatePosition, GateSpec } from '../../api/policy/gates-and-hooks.ts'
import { type Blocker, blocker, type EndedBy } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import type { Rules } from '../policy/rules.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import { claimKey, isLeftBySuc, recordOf } from '../reconcile/node.ts'
import type { GateSeen } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import { isRetryRequested } from './failures.ts'
import type { PlanGuard } from './guard.ts'

/** How often a gate is evaluated while a rollout waits for it. */
const POLL_MS = 10_000

/** A result is ignored when the next one is this late. */
const LATE_MS = 20_000

/** Where in a rollout gates are evaluated. */
interface GateContext {
  readonly at: GatePosition
  readonly plan: PlanKey
  readonly rules: Rules
  /** For NodeStart and NodeEnd. */
  readonly node?: NodeView
  /** Distinguishes waves and attempts. */
  readonly about?: string
  /** Monotonic time before which results do not count. */
  readonly since?: number
  /** Default: POLL_MS. */
  readonly pollMs?: number
}

type FailedGate = { readonly name: string; readonly message: string }

interface GateResult {
  readonly blockers: readonly Blocker[]
  /** Gates that were not met in time and have `onTimeout: Fail`. */
  readonly failed: readonly FailedGate[]
}

/** Evaluates all gates at the position. They are met when there are no blockers and no failures. */
function evaluateGates(context: GateContext, reconcile: Reconcile): GateResult {
  const blockers: Blocker[] = []
  const failed: FailedGate[] = []
  for (const gate of context.rules.gates) {
    if (!gate.at.includes(context.at)) continue
    const found = evaluateGate(gate, context, reconcile)
    if (found === undefined) continue
    if ('reason' in found) blockers.push(found)
    else failed.push(found)
  }
  return { blockers, failed }
}

export const hasGates = ({ gates }: Rules, at: GatePosition): boolean =>
  gates.some((gate) => gate.at.includes(at))

function evaluateGate(
  gate: GateSpec,
  context: GateContext,
  reconcile: Reconcile,
): Blocker | FailedGate | undefined {
  const title = `gate "${gate.name}" of RolloutPolicy ${context.rules.policy?.name}`
  const found = checkGate(gate, context, reconcile)
  if (found.met === true) return undefined
  const subject = `${context.plan} ${gate.name} ${context.at} ${context.about ?? ''} ${context.node?.uid ?? ''}`
  reconcile.timers.keepRunning('gateUnmet', subject)
  // The timeout does not apply until there is a first result; that request has its own deadline.
  if (
    gate.timeoutMs === undefined ||
    found.met === 'unknown' ||
    !reconcile.timers.keepAndCheckElapsed('gateUnmet', subject, gate.timeoutMs)
  )
    return blocker('GatePending', `waiting for ${title}: ${found.why}`, {
      ...found.more,
      ...blockedBy(gate.check),
    })
  const message = `${title} was not met within ${formatMs(gate.timeoutMs)}: ${found.why}`
  switch (gate.onTimeout) {
    case 'Pause':
      return blocker('GateFailed', message, {
        ...blockedBy(gate.check),
        ...(found.more?.blockedBy && { blockedBy: found.more.blockedBy }),
      })
    case 'Fail':
      return { name: gate.name, message }
    case 'Continue':
      reportSkippedGate(context, subject, message, reconcile)
      return undefined
  }
}

interface GateState {
  readonly met: boolean | 'unknown'
  readonly why: string
  readonly more?: {
    readonly retryAt?: number
    readonly endedBy?: EndedBy
    readonly blockedBy?: string
  }
}

function checkGate(gate: GateSpec, context: GateContext, reconcile: Reconcile): GateState {
  const { check } = gate
  const namespace = context.plan.slice(0, context.plan.indexOf('/'))
  const key = `${namespace} ${JSON.stringify(check)}`
  const isOld = (reconcile.answer('gate', key)?.at ?? 0) < (context.since ?? 0)
  const { pollMs = POLL_MS } = context
  const seen = reconcile.ask('gate', key, isOld ? 0 : pollMs, { namespace, check })
  if (seen === undefined || isOld) return { met: 'unknown', why: 'not evaluated yet' }
  if (seen.is === 'Failed')
    return {
      met: false,
      why: `cannot evaluate the check: ${seen.error}`,
      more: seen.needsOperator === true ? { endedBy: 'person' } : {},
    }
  const age = reconcile.now.mono - seen.at
  if (age > pollMs + LATE_MS)
    return {
      met: false,
      why: `the last result of the check is too old to use (${Math.round(age / 1000)}s)`,
    }
  const { met, message } = evaluateResult(check, seen.value, context.node)
  if (!met)
    return {
      met,
      why: message,
      more: onNode(check) ? { blockedBy: `Node//${context.node?.name}` } : {},
    }
  const stable =
    reconcile.timers.keepAndGetStart('gateMet', `${key} ${onNode(check) ? context.node?.uid : ''}`)
      .mono + gate.stableForMs
  if (reconcile.now.mono >= stable) return { met: true, why: '' }
  reconcile.wakeAt(stable)
  const retryAt = reconcile.now.wall + stable - reconcile.now.mono
  return {
    met: false,
    why: `the check is passing and must keep passing until ${formatTime(retryAt)}`,
    more: { retryAt },
  }
}

function evaluateResult(
  check: GateCheck,
  seen: GateSeen,
  node: NodeView | undefined,
): { met: boolean; message: string } {
  if (seen.is === 'verdict') return seen
  const present = onNode(check) ? seen.pods.filter((pod) => pod.node === node?.name) : seen.pods
  const [first] = present
  if (first === undefined) return { met: true, message: '' }
  const more = present.length > 1 ? ` and ${present.length - 1} more` : ''
  const where = first.node === '' ? '' : ` on node ${first.node}`
  return {
    met: false,
    message: `pod ${first.namespace}/${first.name}${more} still present${where}`,
  }
}

const onNode = (check: GateCheck): boolean => check.is === 'podsAbsent' && check.onNode

function blockedBy(check: GateCheck): { blockedBy?: string } {
  return check.is === 'object' && check.name !== undefined
    ? { blockedBy: `${check.of}/${check.namespace ?? ''}/${check.name}` }
    : {}
}

/** Reports a gate that timed out with `onTimeout: Continue`, once. */
function reportSkippedGate(
  { plan, node }: GateContext,
  subject: string,
  message: string,
  reconcile: Reconcile,
): void {
  const first = reconcile.timers.keepAndCheckNew('warned', `gate ${subject}`)
  const view = reconcile.planNamed(plan)
  if (!first || view === undefined) return
  const where = node === undefined ? '' : `Node ${node.name}: `
  reconcile.step(`gate ${plan}`, [
    planEvent(
      view,
      'Warning',
      'GatePassedOver',
      `${where}${message}; the rollout continues because the gate sets onTimeout: Continue`,
    ),
  ])
}

/** Evaluates the PlanStart gates, which apply until the first node is claimed for the hash. */
export function planStartBlockers(rollout: Rollout, reconcile: Reconcile): readonly Blocker[] {
  if (rollout.selected.size === 0 || hasBegun(rollout, reconcile)) return []
  return blockersAt(
    rollout,
    { at: 'PlanStart', plan: rollout.key, rules: rollout.rules, about: rollout.hash },
    reconcile,
  )
}

/** Returns true when a node is claimed for the hash (failed ones stay in `applying`) or is done. */
function hasBegun(rollout: Rollout, reconcile: Reconcile): boolean {
  const { key, plan, selected, hash } = rollout
  // Nodes that were claimed for an earlier hash stay in `applying` until they are released, done or
  // retried.
  const isOfHash = (hostname: string): boolean => {
    const node = reconcile.nodeAt(hostname)
    if (node === undefined) return false
    const { work, past } = recordOf(node)
    const claimedHash = work?.plan === key ? work.hash : past?.[key]?.hash
    if (claimedHash !== undefined) return claimedHash === hash
    return reconcile.cluster.confirmed.has(claimKey(rollout, node)) || isLeftBySuc(rollout, node)
  }
  return plan.status.applying.some(isOfHash) || unfinishedOf(rollout).length < selected.size
}

/** Evaluates the NodeStart gates, before a node is claimed. */
export function nodeStartBlockers(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): readonly Blocker[] {
  return blockersAt(
    rollout,
    { at: 'NodeStart', plan: rollout.key, rules: rollout.rules, node, about: rollout.hash },
    reconcile,
  )
}

/** Evaluates the WaveEnd gates. */
export function waveEndBlockers(
  rollout: Rollout,
  wave: string,
  reconcile: Reconcile,
): readonly Blocker[] {
  return blockersAt(
    rollout,
    { at: 'WaveEnd', plan: rollout.key, rules: rollout.rules, about: `${rollout.hash}/${wave}` },
    reconcile,
  )
}

/**
 * Evaluates the PlanEnd gates. They stop nothing: an overdue gate makes the cluster degraded.
 *
 * @param graceMs the timeout of gates without their own; undefined while no timeout runs
 */
export function unmetPlanEndGates(
  { key: plan, rules }: Rollout,
  graceMs: number | undefined,
  pollMs: number,
  reconcile: Reconcile,
): readonly (FailedGate & { readonly isOverdue: boolean; readonly timeoutMs: number })[] {
  const about = graceMs === undefined ? 'untimed' : ''
  return rules.gates.flatMap((gate) => {
    if (!gate.at.includes('PlanEnd')) return []
    const isOptional = gate.onTimeout === 'Continue' && gate.timeoutMs !== undefined
    // The time for `stableFor` starts again with each leader, which is no fault of the cluster.
    const timeoutMs = (graceMs && (gate.timeoutMs ?? graceMs) + gate.stableForMs) ?? Infinity
    const found = evaluateGate(
      { ...gate, timeoutMs, onTimeout: isOptional ? 'Continue' : 'Fail' },
      { at: 'PlanEnd', plan, rules, about, pollMs },
      reconcile,
    )
    return found
      ? [{ name: gate.name, message: found.message, isOverdue: !('reason' in found), timeoutMs }]
      : []
  })
}

export const hasWaveEnd = (rollout: Rollout): boolean => hasGates(rollout.rules, 'WaveEnd')

/** At these positions there is no node to mark as failed, so a failed gate stops the Plan. */
function blockersAt(
  rollout: Rollout,
  context: GateContext,
  reconcile: Reconcile,
): readonly Blocker[] {
  // Notifications still call this while the Plan is stopped. Evaluating the gates again would write
  // each result, and leave the timeout already expired after drover.io/retry.
  const stopped = requireNoFailedGate(rollout, reconcile)
  if (stopped !== undefined) return [stopped]
  const { blockers, failed } = evaluateGates(context, reconcile)
  const [first] = failed
  if (first === undefined) return blockers
  const { name, message } = first
  const retrySeen = retryOf(rollout)
  const { generation } = rollout.plan.metadata
  const at = formatTime(reconcile.now.wall)
  reconcile.notes(rollout.key).gate = {
    hash: rollout.hash,
    name,
    message: message.slice(0, 512),
    at,
    retrySeen,
    generation,
  }
  return [blocker('GateFailed', message), ...blockers]
}

/** Blocks a Plan that a gate with `onTimeout: Fail` has stopped, while the policy has that gate. */
export const requireNoFailedGate: PlanGuard = (rollout) => {
  const { gate } = rollout.state
  if (gate === undefined || gate.hash !== rollout.hash || isRetryRequested(rollout, gate))
    return undefined
  if (!rollout.rules.gates.some(({ name }) => name === gate.name)) return undefined
  return blocker(
    'GateFailed',
    `${gate.message} (at ${gate.at}); ` +
      'set annotation drover.io/retry on the Plan to a new value to continue',
  )
}

/** Evaluates the NodeEnd gates, after the node is verified. `attempt` identifies its upgrade. */
export function evaluateNodeEndGates(
  plan: PlanKey,
  node: NodeView,
  attempt: string,
  reconcile: Reconcile,
): GateResult {
  // A result from before the upgrade says nothing about the upgraded node.
  const since = reconcile.timers.keepAndGetStart(
    'nodeEndGates',
    `${plan} ${node.uid} ${attempt}`,
  ).mono
  const rules = reconcile.rollouts.get(plan)?.rules ?? reconcile.rules(plan)
  return evaluateGates({ at: 'NodeEnd', plan, rules, node, about: attempt, since }, reconcile)
}

/** Returns true when the policy has gates or hooks between a node's verification and its end. */
export const hasNodeEnd = (rules: Rules): boolean =>
  hasGates(rules, 'NodeEnd') || rules.hooks.after.length > 0
