/** Connects the host in memory to a machine of the sandbox, for one process of the payload. */
import type { Clock } from '../../../base/clock.ts'
import type { Host, HttpsResponse, MachineFiles } from '../../../payload/machine/host.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import type { ProgramIo } from '../../../sandbox/programs/program.ts'
import { fileError, type ImageContent } from '../host/memory-files.ts'
import { memoryHost } from '../host/memory-host.ts'
import { bootMirroredMachine } from './boot.ts'
import { answerAsEtcd } from './etcd-answers.ts'
import { MirroredMachine } from './mirrored-machine.ts'
import { sandboxService } from './service.ts'

export interface PayloadProcess
  extends Pick<ProgramIo, 'clock' | 'registry'>,
    Pick<Host, 'leaveMessage' | 'startOutside'> {
  readonly image: ImageContent
  /** Undefined outside a container, where only a power loss kills the process. */
  readonly sigkill?: AbortSignal | undefined
}

/** By the spec, because a test may pass each program another wrapper of the machine. */
const mirrors = new WeakMap<Machine['spec'], MirroredMachine>()

function mirrorOf(machine: Machine, clock: Clock): MirroredMachine {
  const known = mirrors.get(machine.spec)
  if (known !== undefined) return known
  const mirror = new MirroredMachine(machine, clock)
  mirrors.set(machine.spec, mirror)
  machine.onBoot((booted) => bootMirroredMachine(mirror, booted))
  return mirror
}

export function nodeHost(machine: Machine, process: PayloadProcess): Host {
  const { image, sigkill, leaveMessage, startOutside } = process
  const { bootID } = machine
  const isAlive = (): boolean =>
    machine.power === 'on' && machine.bootID === bootID && sigkill?.aborted !== true
  const mirror = mirrorOf(machine, process.clock)
  mirror.refresh()
  const clock: Clock = {
    wall: () => process.clock.wall(),
    mono: () => process.clock.mono(),
    async sleep(ms, signal) {
      try {
        await process.clock.sleep(ms, signal)
      } finally {
        // A process that was killed never wakes up.
        if (!isAlive()) await new Promise(() => {})
        // The machine changes by itself only while the payload waits.
        mirror.refresh()
      }
    },
  }
  const service = sandboxService(machine, mirror, process.registry)
  const host = memoryHost({ clock, machine: mirror, service }, image, {
    leaveMessage,
    startOutside,
    async lock(path, owner) {
      const held = mirror.locks.get(path)
      if (held?.isAlive() === true) return { owner: held.owner }
      mirror.locks.set(path, { owner, isAlive })
      return { release: () => void mirror.locks.delete(path) }
    },
    getHttps: async () => ownNodeOf(machine),
    callGrpc: async (call) => answerAsEtcd(machine.etcd, machine.name, call),
    // Only systemd and the kubelet end the processes of a simulated machine.
    kill: () => false,
  })
  return { ...host, machine: withSwap(host.machine, mirror, machine) }
}

function ownNodeOf({ service, controlPlaneUp, reportedStatus }: Machine): HttpsResponse {
  if (service === 'down' || !controlPlaneUp) throw new Error('connect ECONNREFUSED')
  return { status: 200, body: JSON.stringify({ status: reportedStatus }) }
}

/** Passes a new binary on to the sandbox. */
function withSwap(files: MachineFiles, mirror: MirroredMachine, machine: Machine): MachineFiles {
  return {
    ...files,
    rename(from, to) {
      if (machine.trouble.payloadCopyFails && to === mirror.paths.binary)
        throw fileError('ENOSPC', 'no space left on device')
      files.rename(from, to)
      const installed = to === mirror.paths.binary ? mirror.installedVersion : undefined
      if (installed === undefined) return
      machine.replaceBinary(installed)
      mirror.refresh()
    },
  }
}
