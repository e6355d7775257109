/**
 * Views to draw: the six states of a rollout that people see most, and an example with all that a
 * view can have.
 */
import { readFileSync } from 'node:fs'
import type { NodeCounts } from '../../../src/api/plan/status.ts'
import type { NodeRow, PlanRow, View } from '../../../src/inspect/view/view.ts'
import type { Phase } from '../../../src/rollout/reconcile/decision.ts'

/** Of real rollouts; test/scenarios/status/status.test.ts writes them. */
export const states = JSON.parse(readFileSync('test/support/view/states.json', 'utf8')) as Readonly<
  Record<'approval' | 'blocked' | 'done' | 'failed' | 'fleet' | 'outsideWindow', View>
>

/** `17T01:31:00` is a time in December 2026. */
const time = (short: string): string => `2026-12-${short}Z`

/**
 * One node a line: name, Plan, phase, steps with their times, and when it is expected to be worked
 * on.
 */
function nodesOf(table: string): NodeRow[] {
  return table
    .trim()
    .split('\n')
    .map((line) => {
      const [name = '', plan = '', phase, ...cells] = line.split(/ {2,}/)
      const pairs = cells.map((cell) => cell.split(' '))
      const steps = pairs.flatMap(([what = '', at = '']) =>
        what === 'expected' ? [] : [[what, time(at)] as const],
      )
      const expected = pairs.find(([what]) => what === 'expected')
      const since = steps.at(-1)?.[1]
      return {
        name,
        plan,
        phase: phase as Phase,
        steps,
        ...(since === undefined || phase === 'Done' ? {} : { since }),
        ...(expected === undefined
          ? {}
          : { expected: [time(expected[1]!), time(expected[2]!)] as const }),
      }
    })
}

const plan = (name: string, concurrency: number, counts: Partial<NodeCounts>): PlanRow => ({
  name,
  concurrency,
  nodeCounts: { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0, ...counts },
})

export const example: View = {
  cluster: 'prod-eu1',
  from: 'v1.33.4',
  to: 'v1.33.5',
  now: time('17T01:57:00'),
  say: [
    {
      reason: 'DrainBlocked',
      endedBy: 'person',
      node: 'agent-1',
      since: time('17T01:48:10'),
      blockedBy: 'PodDisruptionBudget/default/ledger',
      text: 'agent-1 cannot be drained: ledger has only one pod',
      more: 'Its PodDisruptionBudget requires one healthy pod at all times. The upgrade of agent-5 continues in the meantime.',
      run: [['Add a replica', 'kubectl -n default scale deployment/ledger --replicas=2']],
    },
  ],
  end: { minutes: 9, after: 'that' },
  command: 'kubectl drover',
  nodeCounts: { selected: 8, done: 5, inFlight: 2, failed: 0, held: 1 },
  plans: [
    plan('server-plan', 1, { selected: 3, done: 3 }),
    plan('agent-plan', 2, { selected: 5, done: 2, inFlight: 2, held: 1 }),
  ],
  nodes: nodesOf(`
server-3  server-plan  Done       Draining 17T01:31:00  Upgrading 17T01:31:22  Done 17T01:34:27
server-2  server-plan  Done       Draining 17T01:34:30  Upgrading 17T01:34:45  Done 17T01:38:01
server-1  server-plan  Done       Draining 17T01:38:06  Upgrading 17T01:38:20  Done 17T01:41:46
agent-4   agent-plan   Done       Draining 17T01:41:54  Upgrading 17T01:45:24  Done 17T01:47:42
agent-2   agent-plan   Done       Draining 17T01:41:54  Upgrading 17T01:48:30  Done 17T01:50:53
agent-1   agent-plan   Draining   Draining 17T01:47:48  DrainBlocked 17T01:48:10  expected 17T01:57:00 17T02:01:00
agent-5   agent-plan   Upgrading  Draining 17T01:51:00  Upgrading 17T01:54:43  expected 17T01:57:00 17T01:58:30
agent-3   agent-plan   Pending    expected 17T01:58:30 17T02:06:00
`),
}
