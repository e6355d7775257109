/**
 * Checks the demo's upgrade with the invariant checkers of the simulation, which are not part of
 * the `drover` command.
 */
import { NAMESPACE } from '../src/demo/scenario.ts'
import type { Verdict } from '../src/demo/summary.ts'
import type { Sandbox } from '../src/sandbox/cluster.ts'
import { createJudge, type Judge } from '../test/simulation/checkers/judge.ts'

export const checkPromises = (sandbox: Sandbox, complete: boolean): readonly Verdict[] =>
  promises(judgeHistory(sandbox, complete))

/**
 * Runs the checkers of the simulation over the API server's history and the events of the etcd
 * members.
 */
function judgeHistory(sandbox: Sandbox, complete: boolean): Judge {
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

/** Returns the promises that applied, with the number of checks, or with the first violation. */
function promises(judge: Judge): Verdict[] {
  const inOrder = Object.entries(judge.checks()).toSorted(
    ([a], [b]) => Number.parseFloat(a) - Number.parseFloat(b),
  )
  return inOrder.flatMap(([what, checks]): Verdict[] => {
    const broken = judge.violations.find(({ promise }) => promise === what)
    if (broken !== undefined) return [{ what, ok: false, seen: broken.message }]
    return checks === 0 ? [] : [{ what, ok: true, seen: `checked ${checks} times` }]
  })
}
