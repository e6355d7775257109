/** The payload's `Host` for a simulated RKE2 machine. It touches nothing outside the sandbox. */
import type { Clock } from '../../../base/clock.ts'
import type { Host, MachineFiles } from '../../../payload/machine/host.ts'
import type { Sandbox } from '../../../sandbox/cluster.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import { answerAsEtcd } from './etcd-answers.ts'
import { NO_SUCH_PROGRAM, runMachineCommand } from './machine-commands.ts'
import type { MemoryFiles } from './memory-files.ts'
import { createRke2Files, RKE2_BINARY, type Rke2Files, versionInBinary } from './rke2-files.ts'

export interface PayloadContainer {
  readonly clock: Clock
  readonly image: MemoryFiles
  readonly leaveMessage: (text: string) => void
  readonly isAlive: () => boolean
}

/** What outlasts a container. */
interface HostState extends Rke2Files {
  readonly locks: Map<string, { readonly owner: string; readonly container: PayloadContainer }>
}

const ETCD_HEALTH_PORT = '2381'

const states = new WeakMap<Machine, HostState>()

export function simulatedHost(
  sandbox: Sandbox,
  machine: Machine,
  container: PayloadContainer,
): Host {
  const { clock, image, leaveMessage } = container
  const state: HostState = states.get(machine) ?? {
    ...createRke2Files(machine, sandbox.clock),
    locks: new Map(),
  }
  states.set(machine, state)
  const { files, refresh, locks } = state
  refresh()
  return {
    // The machine changes only while the payload waits, or runs a program.
    clock: { ...clock, sleep: (ms, signal) => clock.sleep(ms, signal).finally(refresh) },
    machine: machineFilesOf(state, machine, image),
    image,
    leaveMessage,
    async runOnMachine(command) {
      const result = runMachineCommand(command, { sandbox, machine, files })
      refresh()
      return result
    },
    async runBinary(where, path, name) {
      const version = versionInBinary((where === 'image' ? image : files).text(path))
      if (version === undefined) return NO_SUCH_PROGRAM
      return { code: 0, stdout: `${name} version ${version} (simulated)\n`, stderr: '' }
    },
    async lock(path, owner) {
      const held = locks.get(path)
      if (held?.container.isAlive() === true) return { owner: held.owner }
      locks.set(path, { owner, container })
      return { release: () => void locks.delete(path) }
    },
    async httpStatus(url) {
      const isEtcd = new URL(url).port === ETCD_HEALTH_PORT
      const isUp = isEtcd ? sandbox.etcd.members.get(machine.name)?.up : machine.service === 'up'
      return isUp ? 200 : undefined
    },
    accepts: async () => machine.service === 'up',
    callGrpc: async (call) => answerAsEtcd(sandbox.etcd, machine.name, call),
    // Only systemd and the kubelet end the processes of a simulated machine.
    kill: () => false,
    getHttps: () => Promise.reject(new Error('a simulated machine has no certificates')),
    startOutside: () => Promise.reject(new Error('a simulated machine runs only containers')),
  }
}

function machineFilesOf(
  { files, refresh }: Rke2Files,
  machine: Machine,
  image: MemoryFiles,
): MachineFiles {
  return {
    ...files,
    async copyIn(imagePath, path) {
      if (machine.trouble.programFailures > 0) {
        machine.trouble.programFailures--
        throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
      }
      files.put(path, image.bytes(imagePath))
      return files.sha256(path)
    },
    rename(from, to) {
      files.rename(from, to)
      const installed = versionInBinary(files.text(RKE2_BINARY))
      if (installed === undefined || installed === machine.onDisk) return
      machine.replaceBinary(installed)
      refresh()
    },
  }
}
