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
import type { PayloadOptions } from '../options.ts'
import { exitErrorIn, quoteExitError, REJECTED_OPTION } from './exit-error.ts'
import { kubeletExitReader } from './kubelet-log.ts'
import { type Observation, SERVICE_CHECKS } from './observe.ts'

/**
 * Enough for a rejected option. The kubelet restarts a container at once, and then after 10, 20 and
 * 40 seconds, so each further exit would double the wait (`doBackOff` in Kubernetes'
 * pkg/kubelet/kuberuntime).
 */
const MIN_EXITS = 2

/** A good release exits with these too: on a starved machine, or while an old pod has its port. */
const MAY_PASS = new RegExp(
  [
    'timeout|timed out|deadline exceeded|context canceled|PostStartHook',
    'connection (?:refused|reset)|no route to host|unreachable|no such host|\\bEOF\\b',
    'unavailable|unable to handle the request|too many requests|forbidden|unauthorized',
    'not initialized|unable to find data in memory cache|etcdserver:',
    'leader ?election|address already in use|cannot allocate memory',
  ].join('|'),
  'i',
)

interface Exit {
  /** Wall-clock time. */
  readonly at: number
  readonly error: string
}

/** The exits of one part of the service, the oldest first. */
interface ExitsOf {
  readonly part: string
  readonly exits: readonly Exit[]
}

export interface CrashLoopOptions extends Pick<PayloadOptions, 'maxCrashes' | 'downMs'> {
  readonly dataDir: string
  /** Wall-clock time. A manifest from before it may belong to the previous release. */
  readonly restartAt: number
}

const isRejectedOption = ({ error }: Exit): boolean => new RegExp(REJECTED_OPTION).test(error)

/** Returns a function that takes each observation, and describes a crash loop once there is one. */
export function crashLoopDetector(
  host: Host,
  options: CrashLoopOptions,
): (seen: Observation) => string | undefined {
  const watches = [watchKubelet(host, options), watchMissingPod(host, options)]
  return (seen) =>
    watches
      .flatMap((watch) => watch(seen) ?? [])
      .map((found) => describeLoop(found, host.clock.wall(), options))
      .find((text) => text !== undefined)
}

function describeLoop(
  { part, exits }: ExitsOf,
  now: number,
  { maxCrashes, downMs }: CrashLoopOptions,
): string | undefined {
  const series = lastSeries(exits)
  const [first] = series
  if (first === undefined || now - first.at < downMs) return undefined
  const isCertain = isRejectedOption(first)
  if (!isCertain && MAY_PASS.test(first.error)) return undefined
  const needed = isCertain ? MIN_EXITS : Math.max(MIN_EXITS, maxCrashes)
  if (series.length < needed) return undefined
  return `${part} exited ${series.length} times with the same error: ${quoteExitError(first.error)}`
}

/** The exits at the end that have the same error, apart from numbers such as ports and IDs. */
function lastSeries(exits: readonly Exit[]): readonly Exit[] {
  const shapes = exits.map(({ error }) => error.replaceAll(/\d+/g, '0'))
  return exits.slice(shapes.findLastIndex((shape) => shape !== shapes.at(-1)) + 1)
}

/** Takes each observation. Returns the exits only while the part is down after the last of them. */
type Watch = (seen: Observation) => ExitsOf | undefined

function watchKubelet({ machine, clock }: Host, { dataDir }: CrashLoopOptions): Watch {
  const readExit = kubeletExitReader(machine, dataDir)
  let exits: readonly Exit[] = []
  return ({ old, kubelet }) => {
    const error = readExit()
    // A kubelet that responds has made progress.
    if (old || kubelet !== undefined) exits = []
    if (error === undefined) return undefined
    exits = [...exits, { at: clock.wall(), error }]
    return { part: 'the kubelet', exits }
  }
}

function watchMissingPod({ machine, clock }: Host, options: CrashLoopOptions): Watch {
  const { dataDir, restartAt } = options
  const exitsOf = podExitReader(machine, dataDir)
  const couldRunSince = dependencyTracker()
  return (seen) => {
    const since = couldRunSince(seen, clock.wall())
    const pod = seen.stoppedPod
    if (pod === undefined) return undefined
    const writtenAt = machine.stat(staticPodManifestPath(dataDir, pod))?.modifiedAt ?? 0
    if (writtenAt < restartAt) return undefined
    const all = exitsOf(pod).filter(({ at }) => at >= writtenAt)
    const counted = all.filter(({ at }) => at >= since)
    // Once it rejects an option again, the earlier exits were not for lack of another pod.
    return { part: `the new ${pod} pod`, exits: counted.some(isRejectedOption) ? all : counted }
  }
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

/**
 * Remembers the exits, because the kubelet keeps the log of only one container that has ended.
 * Gives none if the latest container has logged no such error.
 */
function podExitReader(
  machine: MachineFiles,
  dataDir: string,
): (pod: StaticPod) => readonly Exit[] {
  const byPod = new Map<StaticPod, Map<string, Exit>>()
  return (pod) => {
    const byLog = byPod.get(pod) ?? new Map<string, Exit>()
    byPod.set(pod, byLog)
    const logs = podLogsOf(machine, dataDir, pod)
    for (const log of logs.filter((path) => !byLog.has(path))) {
      const lines = (machine.tail(log, POD_LOG_BYTES) ?? '').split('\n')
      const error = lines.map(exitErrorIn).findLast((found) => found !== undefined)
      const at = machine.stat(log)?.modifiedAt
      if (error !== undefined && at !== undefined) byLog.set(log, { at, error })
    }
    return byLog.has(logs.at(-1) ?? '') ? [...byLog.values()] : []
  }
}
