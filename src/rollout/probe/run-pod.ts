/** Runs one probe pod. The pod holds the result, and is deleted once no reconcile asks for it. */
import { PROBE_ROLE, type ProbeResult } from '../../api/pods/probe.ts'
import {
  createHelperPod,
  creationErrorOf,
  helperPodName,
  helperPods,
} from '../helper-pods/runner.ts'
import { helperPodState } from '../helper-pods/state.ts'
import type { PodView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { payloadImageOf } from '../supervision/payload-image.ts'
import { probePod } from './pod.ts'
import { type ProbeSubject, probeTargets } from './targets.ts'

export interface ProbeRun extends ProbeSubject {
  /** Each value gets a new pod. */
  readonly occasion: string
  readonly tryMs: number
  /** How long the pod may take to start. Undefined while nothing waits for it. */
  readonly startMs: number | undefined
  /** How long the API server has to keep rejecting the pod. */
  readonly rejectedMs: number
}

export type ProbePodState =
  | { readonly is: 'Pending' }
  | { readonly is: 'Finished'; readonly result: ProbeResult }
  /** `Impossible` says nothing about the node. */
  | { readonly is: 'Impossible' | 'Stuck' | 'Crashed'; readonly why: string }

const PENDING: ProbePodState = { is: 'Pending' }

const CREATE_MS = 60_000

export function runProbePod(run: ProbeRun, reconcile: Reconcile): ProbePodState {
  const name = probePodName(run)
  reconcile.wantedPods.add(name)
  const pod = helperPods(reconcile).get(name)
  const state =
    pod?.node === run.node.name ? observe(pod, run, reconcile) : create(name, run, reconcile)
  const limitMs = probeLimitMs(run)
  if (state.is !== 'Pending' || limitMs === undefined) return state
  return reconcile.timers.keepAndCheckElapsed('probing', name, limitMs)
    ? { is: 'Impossible', why: 'the probe pod reported no result' }
    : PENDING
}

/** The deadline of the whole run, because each deletion of the pod restarts the other timers. */
export const probeLimitMs = ({ startMs, tryMs }: ProbeRun): number | undefined =>
  startMs === undefined ? undefined : CREATE_MS + 2 * startMs + tryMs

export const probePodName = ({ node, occasion }: Pick<ProbeRun, 'node' | 'occasion'>): string =>
  helperPodName('probe', node, `${node.uid} ${node.bootID} ${occasion}`)

function create(name: string, run: ProbeRun, reconcile: Reconcile): ProbePodState {
  const { settings } = reconcile.cluster
  const runtime = payloadImageOf(reconcile)
  if (runtime === undefined)
    return { is: 'Impossible', why: "Drover's image is unknown; set DROVER_SUPERVISE_IMAGE" }
  const targets = probeTargets(run, reconcile)
  if (targets !== undefined) {
    const request = { ...targets, tryMs: run.tryMs }
    createHelperPod(probePod({ name, node: run.node.name, request, runtime, settings }), reconcile)
  }
  const refusal = creationErrorOf(PROBE_ROLE, name, reconcile)?.blocker
  if (
    refusal?.endedBy === 'person' &&
    reconcile.timers.keepAndCheckElapsed('probeMissing', name, run.rejectedMs)
  )
    return { is: 'Impossible', why: `the probe pod was rejected: ${refusal.message}` }
  return reconcile.timers.keepAndCheckElapsed('probeMissing', name, CREATE_MS)
    ? { is: 'Impossible', why: 'the probe pod could not be created' }
    : PENDING
}

function observe(pod: PodView, { startMs }: ProbeRun, { timers }: Reconcile): ProbePodState {
  const { probeResult, waiting, phase } = pod
  if (probeResult !== undefined) return { is: 'Finished', result: probeResult }
  if (pod.deleting) return PENDING
  const state = helperPodState(pod)
  const removed = 'the kubelet rejected or evicted the probe pod'
  if (state.is === 'CannotPull')
    return { is: 'Impossible', why: `the probe's image cannot be pulled: ${state.message}` }
  if (state.is === 'Removed') return { is: 'Impossible', why: `${removed}: ${state.message}` }
  if (state.is === 'Ended') return { is: 'Impossible', why: removed }
  if (state.is === 'Crashed')
    return { is: 'Crashed', why: `${state.reason}, exit code ${state.code}` }
  if (pod.ranContainer || startMs === undefined) return PENDING
  return timers.keepAndCheckElapsed('probeStarting', pod.uid, startMs)
    ? { is: 'Stuck', why: `${waiting?.reason ?? phase} for ${startMs / 1000} s` }
    : PENDING
}
