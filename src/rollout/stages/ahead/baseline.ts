/**
 * The network probe before an upgrade runs beside the check Job. An agent that needs no such Job
 * would wait for the probe alone, so it is probed ahead.
 */
import { PROBE_CHECKS } from '../../../api/pods/probe.ts'
import { helperPods } from '../../helper-pods/runner.ts'
import { probeBaselineOf, wantsProbe } from '../../probe/evaluate.ts'
import { possibleChecks } from '../../probe/probe-node.ts'
import { probePodName, type ProbeRun, runProbePod } from '../../probe/run-pod.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { isServer } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { BASELINE_TRY_MS } from '../probing.ts'
import type { ClaimedNode, Stage } from '../stage.ts'
import { aheadPodName } from './pod.ts'
import { isRecent } from './result.ts'

const runOf = (rollout: Rollout, node: NodeView, reconcile: Reconcile): ProbeRun => ({
  node,
  occasion: aheadPodName(rollout, node, reconcile),
  checks: PROBE_CHECKS,
  tryMs: BASELINE_TRY_MS,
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

/**
 * A check that has not passed may have depended on the node in progress, so the probe is repeated
 * if it could try that check now.
 */
export const useBaselineFromAhead: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (work.probe !== undefined || !wantsProbe(rollout)) return undefined
  const pod = helperPods(reconcile).get(aheadProbeName(rollout, node, reconcile))
  if (pod?.node !== node.name || !isRecent(pod, reconcile)) return undefined
  if (pod.probeResult === undefined) return undefined
  const { passed } = pod.probeResult
  const missing = PROBE_CHECKS.filter((check) => !passed.includes(check))
  if (missing.length > 0) {
    const possible = possibleChecks(node, reconcile)
    if (possible === undefined) {
      // No new probe starts before the DNS pods are read either.
      reconcile.wantedPods.add(pod.name)
      return undefined
    }
    if (missing.some((check) => possible.includes(check))) return undefined
  }
  const probe = probeBaselineOf({ is: 'Finished', result: { passed, failed: [] } }, PROBE_CHECKS)
  visit.work = { ...work, probe }
  return undefined
}
