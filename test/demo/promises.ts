/**
 * Checks the demo's upgrade with the invariant checkers of the simulation, which are not part of
 * the `drover` command.
 */
import { NAMESPACE } from '../../src/commands/demo/scenario.ts'
import type { DemoVerdict } from '../../src/commands/demo/summary.ts'
import type { Sandbox } from '../../src/sandbox/cluster.ts'
import { createJudge, type Judge } from '../simulation/checkers/judge.ts'

/** The promises that invariant checkers cover, as docs/reference/promises.md names them. */
export const PROMISES = [
  { number: 1, name: 'Concurrency limit', checkers: ['1 limits'] },
  {
    number: 2,
    name: 'Claim before change',
    checkers: ['2 claim first', '10 applying is not empty'],
  },
  { number: 3, name: 'Foreign cordons', checkers: ['3 only our cordons'] },
  { number: 4, name: 'Verified upgrades', checkers: ['4 done means done'] },
  { number: 5, name: 'etcd quorum', checkers: ['5 quorum'] },
  { number: 6, name: 'Version skew', checkers: ['6 forward only'] },
  { number: 7, name: 'Checks before the cordon', checkers: ['7 look before cordon'] },
  { number: 9, name: 'Safe restarts', checkers: ['9 never twice'] },
  { number: 11, name: 'Bounded time', checkers: ['11 it ends'] },
  { number: 12, name: 'Clean-up', checkers: ['12 nothing left behind'] },
] as const

/** What the other checkers verify. Those of RolloutPolicies are missing: the demo has no policy. */
export const OTHER_CHECKS: Readonly<Record<string, string>> = {
  '4.5 no start while held': 'no upgrade starts on a node on hold or in a paused Plan',
  '8 no hot loop': 'the controller does not write in a loop',
  '10 drained at reboot': 'nodes are drained before they reboot',
  '10 no deadline': 'a Job without a deadline is never stopped',
  '11 says who ends it': 'the status names a pod that can never be evicted',
  supervision: 'a supervised node is checked and backed up first, and runs no stock script',
}

/** This checker of RolloutPolicies applies without a policy too, if workloads are protected. */
const DESCRIPTIONS: typeof OTHER_CHECKS = {
  ...OTHER_CHECKS,
  '1 policy drain': 'drains follow their rules',
}

export const checkPromises = (sandbox: Sandbox, complete: boolean): readonly DemoVerdict[] =>
  verdictsOf(checkHistory(sandbox, complete))

/**
 * Runs the checkers of the simulation over the API server's history and the events of the etcd
 * members.
 */
function checkHistory(sandbox: Sandbox, complete: boolean): Judge {
  const judge = createJudge({
    namespace: NAMESPACE,
    well: (name) => sandbox.machines.get(name)?.service === 'up',
    namespaceHeld: () => false,
  })
  const members = [...sandbox.etcd.timeline]
  for (const write of sandbox.history) {
    for (
      let event = members[0];
      event !== undefined && event.at <= write.mono;
      event = members[0]
    ) {
      judge.see({ kind: 'etcd', mono: event.at, member: event.member, up: event.up })
      members.shift()
    }
    judge.see({ kind: 'write', write })
  }
  // The promises about the end of a rollout apply only if it was not cut short.
  if (complete) judge.see({ kind: 'end', mono: sandbox.clock.mono(), stillWriting: false })
  return judge
}

/** The promises, then the other checks that applied, each with its count or its first violation. */
export function verdictsOf(judge: Pick<Judge, 'checks' | 'violations'>): DemoVerdict[] {
  const counts = judge.checks()
  const verdict = (what: string, checkers: readonly string[]): DemoVerdict[] => {
    const broken = judge.violations.find(({ promise }) => checkers.includes(promise))
    if (broken !== undefined) return [{ what, ok: false, seen: broken.message }]
    const count = checkers.reduce((sum, checker) => sum + (counts[checker] ?? 0), 0)
    const seen = count === 1 ? 'checked once' : `checked ${count} times`
    return count === 0 ? [] : [{ what, ok: true, seen }]
  }
  const numbered = new Set<string>(PROMISES.flatMap(({ checkers }) => checkers))
  const others = Object.keys(counts).filter((checker) => !numbered.has(checker))
  return [
    ...PROMISES.flatMap(({ number, name, checkers }) =>
      verdict(`promise ${number} (${name})`, checkers),
    ),
    ...others.flatMap((checker) =>
      verdict(DESCRIPTIONS[checker] ?? checker.replace(/^[\d.]+ /, ''), [checker]),
    ),
  ]
}
