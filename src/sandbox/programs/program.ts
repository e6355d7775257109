import type { Clock } from '../../base/clock.ts'
import type { Transport } from '../../base/process.ts'
import type { Container } from '../../kube/objects/types.ts'
import type { ImageRegistry } from '../machines/images.ts'

/** What a program gets besides its machine. */
export interface ProgramIo {
  readonly container: Container
  /** Command and args, with `$(VARIABLE)` expanded. */
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Tag of the image. */
  readonly version: string
  /** The API, as the pod's ServiceAccount. */
  readonly api: Transport
  /** Missing where every image can be pulled. */
  readonly registry?: ImageRegistry
  readonly clock: Clock
  readonly random: () => number
  /** Appends a line to the container's log. */
  readonly log: (line: string) => void
  /** Sets what the readiness probe finds after its initial delay. Default: true. */
  readonly setServing?: (isServing: boolean) => void
  /** Sets the container's termination message. */
  readonly leaveMessage: (text: string) => void
  /** Aborts on SIGTERM. A program that keeps running is killed when the grace period is over. */
  readonly killed: AbortSignal
  /** Aborts on SIGKILL and when the machine loses power. Missing where neither happens. */
  readonly sigkill?: AbortSignal
  /** Returns the text of a file from a mounted Secret, ConfigMap or downward API volume. */
  read(path: string): Promise<string | undefined>
}
