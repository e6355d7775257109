/**
 * The judge decides whether a simulated rollout kept Drover's promises. It receives facts
 * (fact.ts), mostly the API server's writes. The mirror (mirror.ts) rebuilds the cluster's state
 * and past from them, and each checker compares one promise with it.
 *
 * - Most checkers judge each write of a controller when it happens. What must be true in the end,
 *   such as promises 11 and 12, is judged once, on the final state.
 * - Controllers act on watches, which lag. So a checker ignores changes that are too recent for a
 *   controller to know; its constants say how recent.
 * - A node may rightly remain without its upgrade, for example because an operator cordoned it.
 *   excuses.ts lists these reasons.
 * - Checkers count what they compared. A large run fails if one of them never compared anything.
 *
 * Limits: many rules allow a controller to miss the last 195 seconds, plus any stall or outage.
 * Overlapping leaders may cordon or upgrade a node twice. Nothing checks that an excused rollout
 * would otherwise finish. Waits for releases and soaks last minutes, and `stagger` only has to
 * delay a release by no more than its length. A scheduled reboot is not checked if the machine has
 * booted since its Job started.
 *
 * Promise 8 has no checker. Promise 10 has checkers only for drains at reboots, Jobs without a
 * deadline and an empty `status.applying`. Ordinary tests and SUC's recorded cases cover the rest.
 */
import { claimFirst } from './claim-first.ts'
import { doneMeansDone } from './done-means-done.ts'
import { drainedAtReboot } from './drained-at-reboot.ts'
import type { Checker, Fact, Violation } from './fact.ts'
import { forwardOnly } from './forward-only.ts'
import { noFalseAlarm, stopsWhenDegraded } from './health.ts'
import { heldStart } from './held-start.ts'
import { itEnds } from './it-ends.ts'
import { limits } from './limits.ts'
import { lookBeforeCordon } from './look-before-cordon.ts'
import { createMirror, type Mirror } from './mirror.ts'
import { neverEmpty } from './never-empty.ts'
import { neverTwice } from './never-twice.ts'
import { noDeadline } from './no-deadline.ts'
import { noHotLoop } from './no-hot-loop.ts'
import { nothingLeft } from './nothing-left.ts'
import { onlyOurCordons } from './only-our-cordons.ts'
import type { Excuse, Truth } from './plans.ts'
import { policyAfter } from './policy-after.ts'
import { policyBudget } from './policy-budget.ts'
import { policyDrain, policyGivenBack } from './policy-drain.ts'
import { policyFailures } from './policy-failures.ts'
import { policyGates } from './policy-gates.ts'
import { policyHooks } from './policy-hooks.ts'
import { policyKured } from './policy-kured.ts'
import { policySnapshots } from './policy-snapshots.ts'
import { policyTime } from './policy-time.ts'
import { policyWaves } from './policy-waves.ts'
import { policyWord } from './policy-word.ts'
import { quorum } from './quorum.ts'
import { releaseEnds } from './release-ends.ts'
import { releaseStarts } from './release-starts.ts'
import { boundedState, noFalseWithdrawal, noWayBack } from './release-status.ts'
import { rollbacks } from './rollback.ts'
import { saysSo } from './says-so.ts'
import { soaks } from './soak.ts'
import { supervision } from './supervision.ts'
import { type Witness, witnessing } from './witness.ts'

/** All checkers over one mirror. Pass it every fact in order. */
export interface Judge {
  readonly mirror: Mirror
  readonly violations: readonly Violation[]
  /** How many comparisons each checker made, by promise. */
  checks(): Readonly<Record<string, number>>
  /** How often each reason for not upgrading a node or Plan applied at the end. */
  readonly excused: ReadonlyMap<Excuse, number>
  /** How often checkers met the situations that they are for, by name. */
  readonly witnessed: Witness['counts']
  see(fact: Fact): void
}

/** @param releases whether the facts include the channels' responses and the damage to add-ons */
export function createJudge(truth: Truth, { releases = false } = {}): Judge {
  const mirror = createMirror()
  const excused = new Map<Excuse, number>()
  const witness = witnessing()
  const checkers: readonly Checker[] = [
    limits(mirror, truth),
    claimFirst(mirror, truth),
    heldStart(mirror),
    noHotLoop(),
    neverTwice(mirror, truth, excused),
    itEnds(mirror, truth, excused),
    saysSo(mirror, truth),
    nothingLeft(mirror, truth),
    onlyOurCordons(mirror),
    doneMeansDone(mirror, truth),
    quorum(mirror, truth),
    forwardOnly(mirror),
    lookBeforeCordon(mirror),
    supervision(mirror, truth, witness),
    drainedAtReboot(mirror, witness),
    noDeadline(mirror, truth, witness),
    neverEmpty(mirror, truth),
    policyWord(mirror),
    policyBudget(mirror, truth),
    policyWaves(mirror, truth),
    policyTime(mirror, truth),
    policyAfter(mirror),
    policyFailures(mirror),
    policyDrain(mirror, truth, witness),
    policyGivenBack(mirror, truth, witness),
    policyGates(mirror, witness),
    policyHooks(mirror, witness, truth),
    policyKured(mirror, witness),
    policySnapshots(mirror, truth, witness),
    ...(releases
      ? [
          ...releaseStarts(mirror, witness),
          releaseEnds(mirror, truth, witness),
          noFalseWithdrawal(mirror),
          noWayBack(mirror),
          boundedState(witness),
          noFalseAlarm(mirror, witness),
          stopsWhenDegraded(mirror),
          rollbacks(mirror, truth, witness),
          ...soaks(mirror, truth, witness),
        ]
      : []),
  ]
  const violations: Violation[] = []
  let write = 0
  return {
    mirror,
    violations,
    excused,
    witnessed: witness.counts,
    checks: () =>
      Object.fromEntries(checkers.map((checker) => [checker.promise, checker.checks()])),
    see(fact) {
      mirror.take(fact)
      if (fact.kind === 'write') write = fact.write.n
      // Most writes are heartbeats. They only tell the mirror that a machine lives.
      if (fact.kind === 'write' && fact.write.ref.resource === 'leases') return
      for (const checker of checkers)
        for (const message of checker.see(fact))
          violations.push({ promise: checker.promise, write, message })
    },
  }
}
