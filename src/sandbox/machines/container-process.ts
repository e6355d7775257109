/** The process in a container: a program registered for its image, or an idle workload. */
import { messageOf } from '../../base/errors.ts'
import type { Container, Pod } from '../../kube/objects/types.ts'
import type { Stored } from '../kinds.ts'
import { pause } from '../timers.ts'
import { expand, readMounted } from './container-env.ts'
import { splitImage } from './images.ts'
import type { ImageProgram, MachineFleet, PodHost } from './model.ts'

/** Exit code after SIGKILL. */
export const KILLED = 137
/**
 * For containers without a program: time from SIGTERM to the exit, and from the start to Ready, in
 * milliseconds.
 */
const WORKLOAD_STOP_MS = [200, 1500] as const
const WORKLOAD_READY_MS = [1000, 3000] as const

/** One run of a container. */
interface ContainerRun {
  readonly host: PodHost
  readonly pod: Stored<Pod>
  readonly spec: Container
  readonly env: Readonly<Record<string, string>>
  readonly sigterm: AbortSignal
  readonly sigkill: AbortSignal
  /** True once the pod is gone or the machine has lost power. Later output is dropped. */
  readonly isDead: () => boolean
  readonly leaveMessage: (text: string) => void
  readonly setServing: (isServing: boolean) => void
}

/** Resolves with the exit code. */
export async function runContainerProgram(
  { host, pod, spec, env, sigterm, sigkill, isDead, leaveMessage, setServing }: ContainerRun,
  program: ImageProgram,
): Promise<number> {
  const { fleet, client } = host
  const image = splitImage(spec.image ?? '')
  const args = [...(spec.command ?? []), ...(spec.args ?? [])].map((arg) => expand(arg, env))
  const log = (line: string): void => {
    if (!isDead()) fleet.appendLog(pod.metadata.uid, spec.name, line)
  }
  host.note('programStart', `${image.repository} ${args.join(' ')}`)
  try {
    return await program(pod, host.machine, {
      container: spec,
      args,
      env,
      version: image.tag,
      api: fleet.podTransport(pod),
      registry: fleet.images,
      clock: fleet.clock,
      random: fleet.random,
      log,
      leaveMessage,
      setServing,
      killed: sigterm,
      sigkill,
      read: (path) => readMounted(client, pod, spec, path),
    })
  } catch (error) {
    if (sigterm.aborted) return 143
    log(messageOf(error))
    return 1
  } finally {
    host.note('programEnd', image.repository)
  }
}

/** Runs until SIGTERM, then takes a moment to exit. */
export async function runWorkload({ host, sigterm, sigkill }: ContainerRun): Promise<number> {
  await new Promise<void>((resolve) => {
    if (sigterm.aborted) resolve()
    else sigterm.addEventListener('abort', () => resolve(), { once: true })
  })
  await pause(host.fleet.clock, between(host.fleet.random, WORKLOAD_STOP_MS), sigkill)
  return 0
}

/** Stops listening once the container has exited, because all runs in a pod share the signal. */
export function whenKilled({ sigkill }: ContainerRun, exited: Promise<number>): Promise<number> {
  return new Promise((resolve) => {
    const onKill = (): void => resolve(KILLED)
    const stopListening = (): void => sigkill.removeEventListener('abort', onKill)
    if (sigkill.aborted) onKill()
    else sigkill.addEventListener('abort', onKill, { once: true })
    exited.then(stopListening, stopListening)
  })
}

export function readyDelay({ random }: MachineFleet, spec: Container, isProgram: boolean): number {
  const probe = spec.readinessProbe
  if (probe !== undefined) return (probe.initialDelaySeconds ?? 0) * 1000
  return isProgram ? 0 : between(random, WORKLOAD_READY_MS)
}

/** Whether the command is one that no image contains. */
export function isMissing(command: string | undefined): boolean {
  return command?.startsWith('/does-not-exist') === true
}

export function between(random: () => number, [least, most]: readonly [number, number]): number {
  return least + random() * (most - least)
}

export function hex(random: () => number): string {
  return Math.floor(random() * 0x1_0000_0000)
    .toString(16)
    .padStart(8, '0')
}
