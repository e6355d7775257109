/** Finds out whether a rollout cannot continue without manual action. */
import type { OperationName } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isAtListedStep } from '../../api/state/upgrade-path.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import { isWorking, verdictOfPlans, type VerdictState } from '../../rollout/public/state.ts'
import { VERDICT, type ViewWithVerdict } from '../../inspect/view/outcome.ts'
import { LASTING_TROUBLE_MS, NO_CONTROLLER_MS, type PendingEnding } from './ending.ts'

/** Long enough for a registry's hiccup. The controller reports a stall only after hours. */
const NO_IMAGE_MS = 600_000

/** The kubelet names the image five times, and the cause last. */
const MAX_PULL_ERROR = 200

const TROUBLE_WORDS = {
  Failed: 'has failed',
  Aborted: 'was aborted',
  Stalled: 'is stalled',
} as const

/** How the command ends once the rollout has halted. */
const TROUBLE: Readonly<Record<VerdictState, keyof typeof TROUBLE_WORDS | undefined>> = {
  Failed: 'Failed',
  Unreadable: 'Stalled',
  Aborted: 'Aborted',
  Stalled: 'Stalled',
  NodeLost: 'Stalled',
  Held: 'Stalled',
  Unreported: undefined,
  Paused: undefined,
  NamespaceHeld: undefined,
  AwaitingApproval: undefined,
  Running: undefined,
  Waiting: undefined,
  Starting: undefined,
  Degraded: undefined,
  Complete: undefined,
  Abandoned: 'Aborted',
}

export function troubleOf(
  plans: readonly Plan[],
  view: ViewWithVerdict,
  what: OperationName,
): PendingEnding | undefined {
  const noLeader = view.say.find(
    ({ situation }) => situation === 'NoController' || situation === 'NoLeader',
  )
  if (noLeader !== undefined)
    return {
      outcome: 'Stalled',
      message: `The ${what} is stalled: no controller is the leader`,
      notice: noLeader,
      afterMs: NO_CONTROLLER_MS,
    }
  if (plans.some(isWorking)) return undefined
  const { isHalted, why } = verdictOfPlans(plans)
  // The view also knows the Plans that these wait for.
  const outcome = TROUBLE[view[VERDICT].is]
  if (!isHalted || why === undefined || outcome === undefined) return missingImage(plans)
  const failure = view.say.find(({ failed }) => failed === true)
  if (outcome === 'Failed' && failure !== undefined)
    return { outcome, message: failure.text, notice: failure, afterMs: LASTING_TROUBLE_MS }
  return {
    outcome,
    message: `The ${what} ${TROUBLE_WORDS[outcome]}. Plan ${why.plan}: ${why.message}`,
    cause: why.message ?? why.reason,
    notice: view.say.find(({ plan, reason }) => plan === why.plan && reason === why.reason),
    afterMs: LASTING_TROUBLE_MS,
  }
}

/** A version that does not exist shows only as an image that cannot be pulled. */
function missingImage(plans: readonly Plan[]): PendingEnding | undefined {
  const plan = plans.find(({ status }) => status.leadingHold?.reason === 'ImageUnavailable')
  if (plan === undefined) return undefined
  const advice = isAtListedStep(plan)
    ? 'Add that image to the registry, or run this command with other steps in --via'
    : 'If the version is mistyped or has no public image, cancel or name another release, or the Plans will install it if it is ever released'
  const error = plan.status.leadingHold?.message ?? ''
  return {
    outcome: 'Stalled',
    message: `The upgrade is stalled: ${error}. ${advice}`,
    cause: `${shortenLine(error, MAX_PULL_ERROR)}. ${advice}`,
    waitsFor: 'Image',
    afterMs: NO_IMAGE_MS,
  }
}
