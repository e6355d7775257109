/** Builders of a Plan's history. */
import type {
  PlanHistory,
  RolloutDetails,
  RolloutRecord,
  ServerRecord,
} from '../../../../src/api/state/history.ts'
import { aPlan, hashOf, type KnownPlan, NEW, OLD } from '../../../support/rollout/build.ts'

export const detailsOf = (
  servers: readonly Partial<ServerRecord>[],
  agentVersions: readonly string[] = [],
): RolloutDetails => ({
  servers: servers.map((more) => ({ name: 'a', from: OLD, runs: OLD, state: 'Pending', ...more })),
  agents: {
    from: agentVersions.map((version) => ({ version, count: 1, examples: [] })),
    supervised: 'NotStarted',
  },
  failures: [],
})

/** An upgrade by Plan `p` that has not reached its server `a`. */
export const aRolloutRecord = (more: Partial<RolloutRecord> = {}): RolloutRecord => ({
  id: 'first',
  kind: 'Upgrade',
  kubernetes: true,
  target: NEW,
  from: [OLD],
  hash: hashOf(aPlan('p')),
  startedAt: '2026-03-02T11:00:00Z',
  outcome: 'InProgress',
  nodes: 1,
  failed: 0,
  details: detailsOf([{}]),
  ...more,
})

export function withHistory(
  view: KnownPlan,
  rollouts: readonly RolloutRecord[],
  crds?: PlanHistory['crds'],
): KnownPlan {
  const { metadata } = view.plan
  const history = JSON.stringify({ v: 1, planUID: view.uid, rollouts, crds })
  const annotations = { ...metadata.annotations, 'drover.io/history': history }
  return { ...view, plan: { ...view.plan, metadata: { ...metadata, annotations } } }
}
