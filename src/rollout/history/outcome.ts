/** The verdict in the words of a rollout's record. */
import type { RolloutRecord } from '../../api/state/history.ts'
import type { Verdict, VerdictState } from '../verdict/verdict.ts'

type Outcome = RolloutRecord['outcome']

/** A record is about the nodes, and has no word for a stall or for damage. */
const OUTCOMES: Readonly<Record<VerdictState, Outcome>> = {
  Failed: 'Failed',
  Unreadable: 'InProgress',
  Aborted: 'Aborted',
  Stalled: 'InProgress',
  NodeLost: 'Failed',
  Held: 'InProgress',
  Unreported: 'InProgress',
  Paused: 'InProgress',
  NamespaceHeld: 'InProgress',
  AwaitingApproval: 'InProgress',
  Running: 'InProgress',
  Waiting: 'InProgress',
  Starting: 'InProgress',
  Degraded: 'Complete',
  Complete: 'Complete',
  Abandoned: 'Aborted',
}

/** A failure that the policy tolerates does not end the rollout. */
export const recordedOutcome = ({ is, isHalted }: Verdict): Outcome =>
  OUTCOMES[is] === 'Failed' && !isHalted ? 'InProgress' : OUTCOMES[is]
