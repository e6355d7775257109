/**
 * Notices that RKE2's kubelet or a static pod keeps exiting with the same error. RKE2 itself keeps
 * running then, so only the logs show it.
 */
import {
  FIRST_STATIC_PODS,
  POD_LOG_BYTES,
  podLogsOf,
  type StaticPod,
  staticPodManifestPath,
} from '../find/static-pods.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { exitErrorIn, REJECTED_OPTION } from './exit-error.ts'
import { kubeletExitReader } from './kubelet-log.ts'
import { type Observation, SERVICE_CHECKS } from './observe.ts'

/**
 * The kubelet restarts a container at once, and then after 10, 20 and 40 seconds, so each further
 * exit would double the wait (`doBackOff` in Kubernetes' pkg/kubelet/kuberuntime).
 */
const EXITS = 3

/** A good release exits with these too: on a starved machine, or while an old pod has its port. */
const MAY_PASS = new RegExp(
  [
    'timeout|timed out|deadline exceeded|context canceled|PostStartHook',
    'connection (?:refused|reset)|no route to host|\\bEOF\\b',
    'unavailable|unable to handle the request|too many requests|forbidden|unauthorized',
    'leader ?election|address already in use|cannot allocate memory',
  ].join('|'),
  'i',
)

interface Exit {
  /** Wall-clock time. */
  readonly at: number
  readonly error: string
}

export interface CrashLoopOptions {
  readonly dataDir: string
  /** Wall-clock time. A manifest from before it may belong to the previous release. */
  readonly restartAt: number
  /** How long ago the first of the exits must have been. */
  readonly minAgeMs: number
}

/** Returns a function that takes each observation, and describes a crash loop once there is one. */
export function crashLoopDetector(
  { machine, clock }: Host,
  { dataDir, restartAt, minAgeMs }: CrashLoopOptions,
): (seen: Observation) => string | undefined {
  const readKubeletErrors = kubeletExitReader(machine, dataDir)
  const kubeletExits: Exit[] = []
  const podExits = podExitReader(machine, dataDir)
  const couldRunSince = dependencyTracker()
  return (seen) => {
    const now = clock.wall()
    const describe = (name: string, series: readonly Exit[]): string | undefined => {
      const [first] = series
      if (first === undefined || series.length < EXITS) return undefined
      if (now - first.at < minAgeMs) return undefined
      return `${name} exited ${series.length} times with the same error: ${first.error}`
    }
    kubeletExits.push(...readKubeletErrors().map((error) => ({ at: now, error })))
    const since = couldRunSince(seen, now)
    // A part that runs at this moment may still come up.
    const { absent } = seen
    if (absent === 'kubelet') return describe('the kubelet', lastSeries(kubeletExits))
    if (absent === undefined) return undefined
    const writtenAt = machine.stat(staticPodManifestPath(dataDir, absent))?.modifiedAt ?? 0
    if (writtenAt < restartAt) return undefined
    const series = lastSeries(podExits(absent).filter(({ at }) => at >= writtenAt))
    return describe(`the new ${absent} pod`, withoutExcused(series, since))
  }
}

/**
 * Drops the exits from before the pod could run. Those for a rejected option stay once it has been
 * rejected again, because the kubelet's back-off would otherwise cost minutes.
 */
function withoutExcused(series: readonly Exit[], couldRunSince: number): readonly Exit[] {
  const later = series.filter(({ at }) => at >= couldRunSince)
  return later.some(({ error }) => new RegExp(REJECTED_OPTION).test(error)) ? series : later
}

/** The exits at the end that have the same error, apart from numbers such as ports and IDs. */
function lastSeries(exits: readonly Exit[]): readonly Exit[] {
  const shapeOf = ({ error }: Exit): string => error.replaceAll(/\d+/g, '0')
  const last = exits.at(-1)
  if (last === undefined || MAY_PASS.test(last.error)) return []
  return exits.slice(exits.findLastIndex((exit) => shapeOf(exit) !== shapeOf(last)) + 1)
}

/**
 * Returns a function that says since when everything has worked that the missing pod needs. Each
 * pod needs the kubelet, and those of FIRST_STATIC_PODS that come before it.
 */
function dependencyTracker(): (seen: Observation, now: number) => number {
  /** For the kubelet, and then for each of FIRST_STATIC_PODS up to the first that does not work. */
  const workingSince: number[] = []
  return ({ checksPassed, pod }, now) => {
    const position = FIRST_STATIC_PODS.findIndex((name) => name === pod)
    const pods = position === -1 ? FIRST_STATIC_PODS.length : position
    const working = checksPassed < SERVICE_CHECKS ? 0 : 1 + pods
    workingSince.splice(working)
    while (workingSince.length < working) workingSince.push(now)
    return workingSince.at(-1) ?? now
  }
}

/** Remembers the exits, because the kubelet keeps only a pod's last two logs. */
function podExitReader(
  machine: MachineFiles,
  dataDir: string,
): (pod: StaticPod) => readonly Exit[] {
  const byPod = new Map<StaticPod, Map<string, Exit>>()
  return (pod) => {
    const byLog = byPod.get(pod) ?? new Map<string, Exit>()
    byPod.set(pod, byLog)
    for (const log of podLogsOf(machine, dataDir, pod).filter((path) => !byLog.has(path))) {
      const lines = (machine.tail(log, POD_LOG_BYTES) ?? '').split('\n')
      const error = lines.map(exitErrorIn).findLast((found) => found !== undefined)
      const at = machine.stat(log)?.modifiedAt
      if (error !== undefined && at !== undefined) byLog.set(log, { at, error })
    }
    return [...byLog.values()]
  }
}
