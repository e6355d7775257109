/** Runs one probe pod. The pod holds the result, and is deleted once no reconcile asks for it. */
import { createHash } from 'node:crypto'
import { PROBE_ROLE, type ProbeResult } from '../../api/pods/probe.ts'
import { safeName } from '../../suc/names.ts'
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
  const name = nameOf(run)
  reconcile.wantedProbes.add(name)
  const pods = reconcile.once(
    'pods by name',
    () => new Map(reconcile.cluster.pods.map((pod) => [pod.name, pod])),
  )
  const pod = pods.get(name)
  const state =
    pod?.node === run.node.name ? observe(pod, run, reconcile) : create(name, run, reconcile)
  const limitMs = probeLimitMs(run)
  if (state.is !== 'Pending' || limitMs === undefined) return state
  return reconcile.timers.elapsed('probing', name, limitMs)
    ? { is: 'Impossible', why: 'the probe pod reported no result' }
    : PENDING
}

/** The deadline of the whole run, because each deletion of the pod restarts the other timers. */
export const probeLimitMs = ({ startMs, tryMs }: ProbeRun): number | undefined =>
  startMs === undefined ? undefined : CREATE_MS + 2 * startMs + tryMs

function nameOf({ node, occasion }: ProbeRun): string {
  const id = createHash('sha256').update(`${node.uid} ${node.bootID} ${occasion}`).digest('hex')
  return safeName('probe', id.slice(0, 10), 'on', node.name.replaceAll('.', '-'))
}

function create(name: string, run: ProbeRun, reconcile: Reconcile): ProbePodState {
  const { settings, observed } = reconcile.cluster
  const runtime = payloadImageOf(reconcile)
  if (runtime === undefined)
    return { is: 'Impossible', why: "Drover's image is unknown; set DROVER_SUPERVISE_IMAGE" }
  const about = `${PROBE_ROLE} ${name}`
  const targets = probeTargets(run, reconcile)
  if (targets !== undefined && !reconcile.hasStep(about)) {
    const request = { ...targets, tryMs: run.tryMs }
    const pod = probePod({ name, node: run.node.name, request, runtime, settings })
    reconcile.step(about, [{ do: 'createPod', pod }])
  }
  const refusal = observed.writeErrors.get(about)?.blocker
  if (
    refusal?.endedBy === 'person' &&
    reconcile.timers.elapsed('probeMissing', name, run.rejectedMs)
  )
    return { is: 'Impossible', why: `the probe pod was rejected: ${refusal.message}` }
  return reconcile.timers.elapsed('probeMissing', name, CREATE_MS)
    ? { is: 'Impossible', why: 'the probe pod could not be created' }
    : PENDING
}

function observe(pod: PodView, { startMs }: ProbeRun, { timers }: Reconcile): ProbePodState {
  const { probeResult, waiting, exit, phase } = pod
  if (probeResult !== undefined) return { is: 'Finished', result: probeResult }
  if (pod.deleting) return PENDING
  if (pod.cannotPull === true)
    return { is: 'Impossible', why: `the probe's image cannot be pulled: ${waiting?.message}` }
  if (pod.removal !== undefined)
    return {
      is: 'Impossible',
      why: `the kubelet rejected or evicted the probe pod: ${pod.removal.message}`,
    }
  if (exit !== undefined && exit.reason !== 'ContainerStatusUnknown')
    return { is: 'Crashed', why: `${exit.reason}, exit code ${exit.code}` }
  if (phase === 'Failed' || phase === 'Succeeded')
    return { is: 'Impossible', why: 'the kubelet rejected or evicted the probe pod' }
  if (pod.ranContainer || startMs === undefined) return PENDING
  return timers.elapsed('probeStarting', pod.uid, startMs)
    ? { is: 'Stuck', why: `${waiting?.reason ?? phase} for ${startMs / 1000} s` }
    : PENDING
}
