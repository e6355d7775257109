/** Measures how long each component has failed or worked, and how often it has failed lately. */
import { groupedBy } from '../../base/cached.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampOf } from '../reconcile/stamps.ts'
import type { Evidence, Explanation, Extent } from './states.ts'

/** Something that is wrong with a component now. */
export interface ComponentFault {
  readonly id: string
  readonly message: string
  /** How long it may last. */
  readonly graceMs: number
  readonly extent: Extent
  readonly explanation?: Explanation | undefined
  /** The deadline starts again when this changes. */
  readonly progress?: number | undefined
  /** For a fault that has a timeout of its own. */
  readonly isOverdue?: boolean
}

export interface ComponentObservation {
  readonly id: string
  readonly fault: ComponentFault | undefined
  /** Monotonic. */
  readonly at: number
  /** An upgrade may cause brief faults, so they do not add up. */
  readonly isDisturbed: boolean
  /** How long the component must work to leave its stored state. */
  readonly recoveryMs: number
}

/**
 * Failures belong together unless the component works this long between them. That is twice the
 * kubelet's longest back-off for an outage, and less for single pods, which also lack while a
 * workload scales up.
 */
const FORGET_MS: Readonly<Record<Extent, number>> = {
  Partial: 180_000,
  Outage: 600_000,
  // These are not failures.
  AsBefore: 0,
  Unfinished: 0,
}

/** One failure fewer keeps a component Settling. */
const FLAPPING_FAILURES = 3

/** Failures within less time may all belong to one restart. */
const FLAPPING_MS = 300_000

/** A failure is remembered as a timer, whose subject holds these fields. */
interface RecentFailure {
  readonly id: string
  /** Counts the component's failures from 1. */
  readonly number: number
  readonly extent: Extent
}

const subjectOf = ({ id, number, extent }: RecentFailure): string => `${id} ${number} ${extent}`

function parseFailure(subject: string): RecentFailure {
  const [id = '', number, extent] = subject.split(' ')
  return { id, number: Number(number), extent: extent as Extent }
}

/** By ID, oldest first. */
export const recentFailures = (
  reconcile: Reconcile,
): ReadonlyMap<string, readonly RecentFailure[]> =>
  reconcile.once('recent failures', () =>
    groupedBy(reconcile.timers.subjects('failure').toSorted().map(parseFailure), ({ id }) => id),
  )

export function evidenceOf(observation: ComponentObservation, reconcile: Reconcile): Evidence {
  const { id, fault, isDisturbed } = observation
  const failures = isDisturbed ? [] : (recentFailures(reconcile).get(id) ?? [])
  return fault === undefined || fault.extent === 'AsBefore'
    ? whileWorking(observation, failures, reconcile)
    : whileFailing(observation, fault, failures, reconcile)
}

function whileFailing(
  { id, at, isDisturbed }: ComponentObservation,
  fault: ComponentFault,
  earlier: readonly RecentFailure[],
  reconcile: Reconcile,
): Evidence {
  const { timers } = reconcile
  const isNew =
    timers.keepAndCheckNew('faultSeen', id) && !isDisturbed && FORGET_MS[fault.extent] > 0
  if (fault.explanation !== undefined) return { is: 'Explained', by: fault.explanation }
  const failures = isNew ? withFailure(earlier, fault, reconcile) : earlier
  const subject = `${id} ${fault.progress ?? ''}`
  const since = timers.keepAndGetStart('faultUnexplained', subject)
  const deadline = stampOf(since) + fault.graceMs
  if (keepFailures(failures, reconcile)) return { is: 'Flapping', deadline, hasLasted: true }
  const hasLasted =
    timers.keepAndCheckElapsed('faultUnexplained', subject, fault.graceMs) &&
    at - since.mono >= fault.graceMs
  return { is: 'Unavailable', deadline, hasLasted: fault.isOverdue ?? hasLasted }
}

function withFailure(
  failures: readonly RecentFailure[],
  { id, extent }: ComponentFault,
  { timers, now }: Reconcile,
): readonly RecentFailure[] {
  const [first] = failures
  const number = failures.length + 1
  if (number > FLAPPING_FAILURES) return failures
  if (number === FLAPPING_FAILURES && first !== undefined) {
    const spanMs = now.mono - timers.keepAndGetStart('failure', subjectOf(first)).mono
    if (spanMs < FLAPPING_MS) return failures
  }
  return [...failures, { id, number, extent }]
}

/** Keeps their timers running, and returns true when they are too many. */
function keepFailures(failures: readonly RecentFailure[], { timers }: Reconcile): boolean {
  for (const failure of failures) timers.keepRunning('failure', subjectOf(failure))
  return failures.length >= FLAPPING_FAILURES
}

function whileWorking(
  { id, at, fault, recoveryMs }: ComponentObservation,
  failures: readonly RecentFailure[],
  reconcile: Reconcile,
): Evidence {
  const { timers } = reconcile
  const isFlawless = fault === undefined
  const kind = isFlawless ? 'faultGone' : 'faultAsBefore'
  const since = timers.keepAndGetStart(kind, id)
  const lastFailure = failures.at(-1)
  const forgetMs = lastFailure === undefined ? 0 : FORGET_MS[lastFailure.extent]
  if (!timers.keepAndCheckElapsed(kind, id, forgetMs)) {
    const hasLasted = keepFailures(failures, reconcile)
    if (failures.length > 1)
      return { is: 'Flapping', deadline: stampOf(since) + forgetMs, hasLasted }
  }
  // One lucky read is no recovery.
  const hasLasted = timers.keepAndCheckElapsed(kind, id, recoveryMs) && at > since.mono
  return { is: 'Working', hasLasted, isFlawless }
}

/** A read that fails must not start the deadlines again. */
export function keepEvidence(applies: (id: string) => boolean, { timers }: Reconcile): void {
  for (const kind of ['faultSeen', 'faultStep', 'faultUnexplained', 'failure'] as const)
    for (const subject of timers.subjects(kind))
      if (applies(subject)) timers.keepRunning(kind, subject)
}
