import { type Phase, PHASES } from './phases.ts'
import { LIKENESS } from './realistic.ts'
import { STRIKES } from './scenario.ts'

/** What a run exercised, by name. For several runs, the sums. */
export type Counters = Readonly<Record<string, number>>

export interface Counting {
  readonly add: (name: string, by?: number) => void
  /** Counts once for each phase that some node is in. */
  readonly addByPhase: (name: string, phases: Iterable<Phase>) => void
  readonly counters: Counters
}

export function counting(): Counting {
  const counters: Record<string, number> = {}
  const add = (name: string, by = 1) => {
    counters[name] = (counters[name] ?? 0) + by
  }
  return {
    counters,
    add,
    addByPhase(name, phases) {
      for (const phase of phases) add(`${name} × ${phase}`)
    },
  }
}

export function sumCounters(all: readonly Counters[]): Counters {
  const { counters, add } = counting()
  for (const one of all) for (const [name, count] of Object.entries(one)) add(name, count)
  return counters
}

/** Kills, and faults of single requests or watch events, must occur in every phase. */
const BY_PHASE = [
  'fault conflict',
  'fault throttled',
  'fault serverError',
  'fault resetBefore',
  'fault hang',
  'fault answerLost',
  'fault outage',
  'fault watchLag',
  'fault watchCut',
  'fault watchGone',
  'fault watchSilent',
  'kill',
]

const EVENTS = [
  'crashController',
  'crashAroundWrite',
  'stallController',
  'apiOutage',
  'compact',
  'powerCut',
  'reboot',
  'flap',
  'notReady',
  'removeMachine',
  'recreateMachine',
  'slowKubelet',
  'failProgram',
  'dieAfterReplace',
  'hangProgram',
  'badRelease',
  'imageMissing',
  'editPlan',
  'deletePlan',
  'annotatePlan',
  'abortPlan',
  'holdNode',
  'holdNamespace',
  'cordon',
  'uncordon',
  'taint',
  'disableNode',
  'rotateSecret',
  'deleteJob',
  'moveChannel',
  'disturbChannel',
  'startRelease',
  'breakAddOn',
  'repairAddOn',
  'turnGate',
  'operator retry',
  'operator approve',
  'editPolicy',
  'pausePolicy',
  'breakPolicy',
  'rivalPolicy',
  'deletePolicy',
  'excused policyRetry',
  'webhook answered',
  'webhook lost',
  'split brain',
  'recordon',
  'silentWatches',
  'gateRed',
  'kuredLock',
  'etcdSnapshot',
  ...[...new Set(STRIKES)].map((strike) => `ambush ${strike}`),
  ...LIKENESS.map((name) => `world ${name}`),
  'excused refused',
]

/** Situations that must have come up. */
const SEEN = [
  'own snapshot',
  'drain complete',
  'drain complete without a spare node',
  'drained node rebooted during its Job',
  'drained node rebooted after its Job',
  'Job without a deadline completed after an hour',
  'drain Release',
  'drain Quarantine',
  'drain Proceed',
  'drain rule Evict',
  'drain rule WaitCompleted',
  'drain rule WaitCompleted, pod at its end',
  'gate PlanStart',
  'gate NodeStart',
  'gate NodeEnd',
  'gate WaveEnd',
  'hook before',
  'hook after',
  'kured lock taken',
  'kured lock given back',
  'snapshot required',
  'etcd replaced after the new version',
  'upgraded without machines that are off',
  'upgraded after weeks',
  'release withdrawn before its rollout',
  'release withdrawn during its rollout',
  'release withdrawn after its rollout',
  'release blocked',
  'release started early by an operator',
  'release of an intermediate minor version',
  'release taken in time',
  'release list full',
  'health degraded by damage',
  'soak passed after trouble',
  'soak failed for good',
  'soak kept a release waiting',
]

/**
 * One world in seven has releases, and fewer than a quarter of those have each of these. A few
 * hundred random seeds would miss one of them too often.
 */
export const RARE: ReadonlySet<string> = new Set([
  'startRelease',
  'breakAddOn',
  'repairAddOn',
  'turnGate',
  'check release blocked',
  'check release not withdrawn',
  'check release no way back',
  'check health no false alarm',
  'check health stop',
  'check soak undisturbed',
  'check soak ends',
  'hold ReleaseWithdrawn',
  'hold ReleaseBlocked',
  'hold ClusterDegraded',
  'seen release withdrawn before its rollout',
  'seen release withdrawn during its rollout',
  'seen release withdrawn after its rollout',
  'seen release started early by an operator',
  'seen release of an intermediate minor version',
  'seen release list full',
  'seen health degraded by damage',
  'seen soak passed after trouble',
  'seen soak failed for good',
  'seen soak kept a release waiting',
])

/** Everything that a large run must exercise at least once. */
export function required(
  checks: readonly string[],
  holds: readonly string[],
  phases: readonly string[],
): readonly string[] {
  return [
    ...BY_PHASE.flatMap((name) => PHASES.map((phase) => `${name} × ${phase}`)),
    ...EVENTS,
    ...checks.map((promise) => `check ${promise}`),
    ...holds.map((reason) => `hold ${reason}`),
    ...phases.map((phase) => `phase ${phase}`),
    ...SEEN.map((what) => `seen ${what}`),
  ]
}

export function missing(counters: Counters, names: readonly string[]): readonly string[] {
  return names.filter((name) => (counters[name] ?? 0) === 0)
}
