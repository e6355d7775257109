import { createLeaderCache } from '../../controller/public/reads.ts'
import type { ClusterState } from '../../rollout/public/state.ts'

type Known = Pick<ClusterState, 'settings' | 'now' | 'plans' | 'policies' | 'nodes'> &
  Partial<ClusterState>

/** What a command has read, as the state that a controller would have right after its start. */
export function clusterStateOf(known: Known): ClusterState {
  const { since, confirmed, answers, ...observed } = createLeaderCache()
  return {
    jobs: [],
    pods: [],
    staticPods: [],
    namespaceHold: undefined,
    observed: { ...observed, heartbeats: new Map() },
    answers,
    timers: since,
    confirmed,
    ...known,
  }
}
