/**
 * What is healthy before the restart, and so has to be healthy after it. A component that is
 * already broken says nothing about the new release, and a rollback cannot repair it.
 */
import type { Host } from '../machine/host.ts'
import { failedWithoutRollback, type Journal } from '../journal/journal.ts'
import type { Run } from '../options.ts'
import { nodeReadiness } from './node-readiness.ts'
import { podResponds } from './pod-probes.ts'
import { listProcesses, startedAt } from '../machine/processes.ts'
import {
  hasManifest,
  LATE_PODS,
  FIRST_STATIC_PODS,
  type StaticPod,
  staticPodProcess,
} from '../find/static-pods.ts'
import type { TargetService } from '../find/target.ts'
import { isUnitActive } from './unit-state.ts'

export interface Baseline {
  /** Plain strings, so that a journal stays readable when a later payload knows more pods. */
  readonly pods: string[]
  readonly unitActive: boolean
  /** Undefined if the API server could not be asked. */
  readonly nodeReady?: boolean | undefined
}

/** A pod in a crash loop may respond for a moment after each start. */
const MIN_AGE_MS = 5000
/** A healthy pod may be restarting, for example after losing its leader election. */
const RECOVERY_MS = 30_000
const POLL_MS = 1000

/** What a failed release broke stays required of later ones, until an upgrade succeeds. */
export function inheritBaseline(previous: Journal | undefined): Baseline | undefined {
  if (previous === undefined || previous.phase === 'done') return undefined
  return failedWithoutRollback(previous)
    ? requiredOfNewRelease(previous)
    : previous.inheritedBaseline
}

/** A rollback needs only `baseline`, because it restores the release that broke the rest. */
export function requiredOfNewRelease({
  baseline,
  inheritedBaseline,
}: Pick<Journal, 'baseline' | 'inheritedBaseline'>): Baseline | undefined {
  if (baseline === undefined || inheritedBaseline === undefined)
    return baseline ?? inheritedBaseline
  return {
    pods: [...new Set([...baseline.pods, ...inheritedBaseline.pods])],
    unitActive: baseline.unitActive || inheritedBaseline.unitActive,
    nodeReady: baseline.nodeReady || inheritedBaseline.nodeReady,
  }
}

export async function observeBaseline(
  host: Host,
  run: Run,
  { distribution, dataDir, service }: TargetService,
  inherited: Baseline | undefined,
): Promise<Baseline> {
  const { machine, clock } = host
  const { say, signal } = run
  const known = distribution === 'rke2' ? [...FIRST_STATIC_PODS, ...LATE_PODS] : []
  const pods = known.filter((pod) => hasManifest(machine, dataDir, pod))
  const broken = new Set(pods)
  const deadline = clock.mono() + RECOVERY_MS
  for (;;) {
    for (const pod of broken) if (await isHealthy(host, dataDir, pod)) broken.delete(pod)
    if (broken.size === 0 || clock.mono() >= deadline) break
    await clock.sleep(POLL_MS, signal)
  }
  for (const pod of broken)
    if (!inherited?.pods.includes(pod))
      say(`warning: the ${pod} pod is already unhealthy, so it will not be verified`)
  const healthy = pods.filter((pod) => !broken.has(pod))
  // Without etcd or the API server, a restarted RKE2 neither becomes active nor starts the rest.
  if (FIRST_STATIC_PODS.some((pod) => broken.has(pod)))
    return { pods: FIRST_STATIC_PODS.filter((pod) => healthy.includes(pod)), unitActive: false }
  return {
    pods: healthy,
    unitActive: service !== undefined && (await isUnitActive(host, service)),
    nodeReady: await isNodeReady(host, run, dataDir),
  }
}

async function isNodeReady(
  host: Host,
  { say, signal }: Run,
  dataDir: string,
): Promise<boolean | undefined> {
  const deadline = host.clock.mono() + RECOVERY_MS
  let readiness = await nodeReadiness(host, dataDir)
  while (readiness.is === 'NoAnswer' && host.clock.mono() < deadline) {
    await host.clock.sleep(POLL_MS, signal)
    readiness = await nodeReadiness(host, dataDir)
  }
  switch (readiness.is) {
    case 'Ready':
      return true
    case 'NotReady':
      say('warning: the node is already not Ready, so that will not be verified')
      return false
    case 'NoAnswer':
      say(
        `warning: cannot ask whether the node is Ready, so that will not be verified: ${readiness.cause}`,
      )
      return undefined
    case 'NoCredentials':
      return undefined
  }
}

async function isHealthy(host: Host, dataDir: string, pod: StaticPod): Promise<boolean> {
  const process = staticPodProcess(host.machine, dataDir, pod, listProcesses(host))
  if (process === undefined) return false
  const ageMs = host.clock.wall() - (startedAt(host.machine, process) ?? 0)
  return ageMs >= MIN_AGE_MS && (await podResponds(host, dataDir, pod))
}
