import { createLeaderCache } from '../../../controller/gather/leader-cache.ts'
import type { ClusterState } from '../../../rollout/reconcile/cluster-state.ts'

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
