/**
 * The network probe before an upgrade runs beside the check Job. An agent that needs no such Job
 * would wait for the probe alone, so it is probed ahead.
 */
import { PROBE_CHECKS } from '../../../api/pods/probe.ts'
import { helperPods } from '../../helper-pods/runner.ts'
import { wantsProbe } from '../../probe/evaluate.ts'
import { probePodName, type ProbeRun, runProbePod } from '../../probe/run-pod.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { isServer } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { ClaimedNode, Stage } from '../stage.ts'
import { aheadPodName } from './pod.ts'
import { isRecent } from './result.ts'

const runOf = (rollout: Rollout, node: NodeView, reconcile: Reconcile): ProbeRun => ({
  node,
  occasion: aheadPodName(rollout, node, reconcile),
  checks: PROBE_CHECKS,
  tryMs: 5_000,
  startMs: undefined,
  rejectedMs: 0,
})

export const aheadProbeName = (rollout: Rollout, node: NodeView, reconcile: Reconcile): string =>
  probePodName(runOf(rollout, node, reconcile))

/** Only behind the Plan's own agents: the servers bring new charts, which change the network. */
export function probeAhead(rollout: Rollout, node: NodeView, reconcile: Reconcile): void {
  const inProgress = reconcile.nodesInSlots(rollout.key)
  if (wantsProbe(rollout) && inProgress.length > 0 && !inProgress.some(isServer))
    runProbePod(runOf(rollout, node, reconcile), reconcile)
}

/** A check that has not passed may have depended on the node in progress, so it is tried again. */
export const useBaselineFromAhead: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (work.probe !== undefined || !wantsProbe(rollout)) return undefined
  const pod = helperPods(reconcile).get(aheadProbeName(rollout, node, reconcile))
  if (pod?.node !== node.name || !isRecent(pod, reconcile)) return undefined
  const passed = pod.probeResult?.passed ?? []
  if (PROBE_CHECKS.every((check) => passed.includes(check)))
    visit.work = { ...work, probe: { passed } }
  return undefined
}
