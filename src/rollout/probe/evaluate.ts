/** Finds out what works on a node before a change, and whether it still works afterward. */
import { ANNOTATION_SKIP_PROBE } from '../../api/names.ts'
import {
  MAX_UNCHECKED_LENGTH,
  type NodeProbe,
  PROBE_CHECKS,
  type ProbeCheck,
  type ProbeResult,
} from '../../api/pods/probe.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { probeNode } from './probe-node.ts'
import type { ProbePodState } from './run-pod.ts'

/** Each round has a new pod and the current peers. Together they outlast a restart of kube-proxy. */
const ROUNDS = 3
const ROUND_MS = 40_000

/** The CNI's own pod may have to restart first. */
const START_MS = 180_000

/** The pod was admitted before the upgrade. An API server that is starting rejects it for a moment. */
const REJECTED_MS = 45_000

const ACTIVITY: Readonly<Record<ProbeCheck, string>> = {
  Start: 'start',
  Service: 'reach the kubernetes Service',
  DNS: 'resolve names',
  Peer: 'reach a pod on another node',
}

const activities = (checks: readonly ProbeCheck[]): string =>
  PROBE_CHECKS.filter((check) => checks.includes(check))
    .map((check) => ACTIVITY[check])
    .join(' or ')

/** For a node that has a baseline. An unreadable policy is no request to skip the probe. */
export function isProbeEnabled({ rules, plan }: Rollout, version: string): boolean {
  const skipped = plan.metadata.annotations[ANNOTATION_SKIP_PROBE]
  if (skipped !== undefined && isSameVersion(skipped, version)) return false
  return rules.workloads === 'Protect' || rules.problem !== undefined
}

/** A rollback is never probed: the node's peers may be the broken ones. */
export const wantsProbe = (rollout: Rollout): boolean =>
  rollout.rules.workloads === 'Protect' &&
  rollout.disruptive &&
  !rollout.operation.repairs &&
  isProbeEnabled(rollout, rollout.version)

/** Undefined until the pod has ended. */
export function probeBaselineOf(
  state: ProbePodState,
  wanted: readonly ProbeCheck[],
): NodeProbe | undefined {
  if (state.is === 'Pending') return undefined
  if (state.is === 'Impossible') return { passed: [], unchecked: uncheckedText([state.why]) }
  if (state.is !== 'Finished')
    return { passed: [], unchecked: `the probe pod did not run before the upgrade (${state.why})` }
  const { passed, failed } = state.result
  const gaps = untried(wanted, state.result)
  if (failed.length > 0) gaps.push(`a pod could not ${activities(failed)} before the upgrade`)
  return { passed, unchecked: uncheckedText(gaps) }
}

function untried(wanted: readonly ProbeCheck[], { passed, failed }: ProbeResult): string[] {
  const missing = wanted.filter((check) => !passed.includes(check) && !failed.includes(check))
  if (missing.length === 0) return []
  if (missing.includes('DNS')) return ['no DNS pod was available']
  return [`no other node was available to check that pods ${activities(missing)}`]
}

const uncheckedText = (gaps: readonly string[]): string | undefined =>
  gaps.length === 0 ? undefined : gaps.join(', and ').slice(0, MAX_UNCHECKED_LENGTH)

export type ProbeVerdict =
  | { readonly is: 'Pending' | 'Failed'; readonly message: string }
  | { readonly is: 'Done'; readonly unchecked: string | undefined }

/** @param checks those that passed before, because no others can fail */
export function verifyNetwork(
  node: NodeView,
  occasion: string,
  checks: readonly ProbeCheck[],
  reconcile: Reconcile,
): ProbeVerdict {
  const run = { node, checks, tryMs: ROUND_MS, startMs: START_MS, rejectedMs: REJECTED_MS }
  const cannot = `a new pod on node ${node.name} cannot`
  let message = `checking the pod network of node ${node.name} with a new pod`
  for (let round = 1; round <= ROUNDS; round++) {
    const state = probeNode({ ...run, occasion: `${occasion} ${round}` }, reconcile)
    if (state.is === 'Pending') return { is: 'Pending', message }
    if (state.is === 'Impossible') return { is: 'Done', unchecked: uncheckedText([state.why]) }
    if (state.is === 'Finished') {
      const { result } = state
      if (result.failed.length === 0)
        return { is: 'Done', unchecked: uncheckedText(untried(checks, result)) }
      message = `${cannot} ${activities(result.failed)}`
      continue
    }
    message = `${cannot} start (${state.why})`
    const isFinal = state.is === 'Stuck' || round === ROUNDS
    if (isFinal) break
    // Pods that crash would use up all rounds within seconds.
    if (
      !reconcile.timers.keepAndCheckElapsed(
        'probeCrashed',
        `${node.uid} ${occasion} ${round}`,
        ROUND_MS,
      )
    )
      return { is: 'Pending', message }
  }
  return { is: 'Failed', message: `${message}, which worked before the upgrade` }
}
