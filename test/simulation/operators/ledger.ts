/** What has really happened on the machines: each binary that they got, and each etcd snapshot. */
import { formatTime } from '../../../src/base/clock.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import { etcdSnapshot } from '../../../src/sandbox/etcd-snapshots.ts'
import type { ImageProgram, Machine } from '../../../src/sandbox/machines/model.ts'
import { apply } from '../../../src/sandbox/standard-cluster.ts'
import { minorNumber } from './versions.ts'

type Installer = 'Script' | 'Payload'

export interface BinaryChange {
  readonly machine: Machine
  /** `Revert`: the payload has put the binary back that it had just replaced. */
  readonly by: Installer | 'Revert'
  readonly wasOnDisk: string
  readonly wasRunning: string
  readonly version: string
}

interface SavedSnapshot {
  readonly name: string
  readonly server: string
  readonly writtenBy: string
  /** The latest minor version that any API server had served by then. */
  readonly dataMinor: number
}

export interface MachineLedger {
  /** Oldest first. Without the operator's own repairs. */
  readonly changes: readonly BinaryChange[]
  readonly snapshots: readonly SavedSnapshot[]
  /** The machines on which an installer runs. */
  readonly busy: ReadonlySet<Machine>
  saveSnapshot(server: Machine, name: string): void
}

export const isServerMachine = ({ spec }: Machine): boolean => spec.role === 'server'

export function startLedger(sandbox: Sandbox, note: (text: string) => void): MachineLedger {
  const changes: BinaryChange[] = []
  const snapshots: SavedSnapshot[] = []
  const busy = new Set<Machine>()
  /** Those of them whose binary that installer has replaced. */
  const swapped = new Set<Machine>()

  function saveSnapshot(server: Machine, name: string): void {
    const writtenBy = server.running
    snapshots.push({ name, server: server.name, writtenBy, dataMinor: servedMinor(sandbox) })
    note(`${server.name} saves snapshot ${name} with ${writtenBy}`)
    const object = etcdSnapshot(name, formatTime(sandbox.clock.wall()))
    object.spec.nodeName = server.name
    void apply(sandbox, object)
  }

  function withRecordedChanges(machine: Machine, installer: Installer): Machine {
    const replaceBinary = (version: string): void => {
      const by = installer === 'Payload' && swapped.has(machine) ? 'Revert' : installer
      changes.push({ machine, by, wasOnDisk: machine.onDisk, wasRunning: machine.running, version })
      note(`${machine.name}: ${machine.onDisk} -> ${version} (${by})`)
      swapped.add(machine)
      machine.replaceBinary(version)
    }
    return Object.assign(Object.create(machine), { replaceBinary })
  }

  function observed(program: ImageProgram, installer: Installer): ImageProgram {
    // The payload's model finds a machine's disk by the object's identity.
    const standIns = new Map<Machine, Machine>()
    return (pod, machine, io) => {
      const standIn = standIns.get(machine) ?? withRecordedChanges(machine, installer)
      standIns.set(machine, standIn)
      const leaveMessage = (text: string): void => {
        const { snapshot } = JSON.parse(text) as { snapshot?: string }
        if (snapshot !== undefined && !snapshots.some(({ name }) => name === snapshot))
          saveSnapshot(machine, snapshot)
        io.leaveMessage(text)
      }
      busy.add(machine)
      return program(pod, standIn, { ...io, leaveMessage }).finally(() => {
        busy.delete(machine)
        swapped.delete(machine)
      })
    }
  }

  for (const [image, program] of sandbox.programs) {
    if (image === 'drover') sandbox.programs.set(image, observed(program, 'Payload'))
    if (image.endsWith('-upgrade')) sandbox.programs.set(image, observed(program, 'Script'))
  }
  return { changes, snapshots, busy, saveSnapshot }
}

/** The latest minor version that may have written to the datastore. */
function servedMinor({ machines, releases }: Sandbox): number {
  const starts = [...machines.values()]
    .filter(isServerMachine)
    .flatMap(({ timeline }) => timeline)
    .filter(({ what, detail }) => what === 'serviceUp' && releases.get(detail) !== 'apiServer')
  return Math.max(...starts.map(({ detail }) => minorNumber(detail)))
}
