/** What has really happened on the machines: each start, binary and etcd snapshot. */
import { formatTime } from '../../../src/base/clock.ts'
import type { Node } from '../../../src/kube/objects/types.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import { etcdSnapshot } from '../../../src/sandbox/etcd-snapshots.ts'
import type { ImageProgram, Machine } from '../../../src/sandbox/machines/model.ts'
import { apply } from '../../../src/sandbox/standard-cluster.ts'
import { minorNumber, releaseOfTag } from './versions.ts'

type Installer = 'Script' | 'Payload'

export interface BinaryChange {
  readonly machine: Machine
  /** `Revert`: the payload has put the binary back that it had just replaced. */
  readonly by: Installer | 'Revert'
  readonly wasOnDisk: string
  readonly wasRunning: string
  readonly version: string
}

/** A Job has begun to upgrade or restart a machine. */
export interface NodeStart {
  readonly machine: string
  readonly plan: string
  readonly version: string
  /** When the Job was created, which is the point of no return. */
  readonly at: number
  readonly cordonedAt: number
  /** It takes the first server to a new minor version. */
  readonly isOneWay: boolean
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
  readonly starts: readonly NodeStart[]
  readonly snapshots: readonly SavedSnapshot[]
  /** The machines on which an installer runs. */
  readonly busy: ReadonlySet<Machine>
  saveSnapshot(server: Machine, name: string): void
  onChange(listener: (change: BinaryChange) => void): void
  onStart(listener: (start: NodeStart) => void): void
}

export const isServerMachine = ({ spec }: Machine): boolean => spec.role === 'server'

export function startLedger(sandbox: Sandbox, note: (text: string) => void): MachineLedger {
  const changes: BinaryChange[] = []
  const snapshots: SavedSnapshot[] = []
  const starts: NodeStart[] = []
  const changeListeners: ((change: BinaryChange) => void)[] = []
  const startListeners: ((start: NodeStart) => void)[] = []
  const busy = new Set<Machine>()

  function saveSnapshot(server: Machine, name: string): void {
    const writtenBy = server.running
    snapshots.push({ name, server: server.name, writtenBy, dataMinor: servedMinor(sandbox) })
    note(`${server.name} saves snapshot ${name} with ${writtenBy}`)
    const object = etcdSnapshot(name, formatTime(sandbox.clock.wall()))
    object.spec.nodeName = server.name
    void apply(sandbox, object)
  }

  function withRecordedChanges(machine: Machine, installer: Installer): Machine {
    let hasSwapped = false
    const replaceBinary = (version: string): void => {
      const by = installer === 'Payload' && hasSwapped ? 'Revert' : installer
      const change: BinaryChange = {
        machine,
        by,
        wasOnDisk: machine.onDisk,
        wasRunning: machine.running,
        version,
      }
      changes.push(change)
      note(`${machine.name}: ${machine.onDisk} -> ${version} (${by})`)
      hasSwapped = true
      machine.replaceBinary(version)
      for (const listener of changeListeners) listener(change)
    }
    return Object.assign(Object.create(machine), { replaceBinary })
  }

  function recordStart(start: NodeStart): void {
    // A Job can have several pods.
    if (starts.some(({ machine, at }) => machine === start.machine && at === start.at)) return
    starts.push(start)
    note(`${start.machine}: ${start.plan} starts ${start.version}`)
    for (const listener of startListeners) listener(start)
  }

  function observed(program: ImageProgram, installer: Installer): ImageProgram {
    return (pod, machine, io) => {
      const standIn = withRecordedChanges(machine, installer)
      const leaveMessage = (text: string): void => {
        const { snapshot } = JSON.parse(text) as { snapshot?: string }
        if (snapshot !== undefined && !snapshots.some(({ name }) => name === snapshot))
          saveSnapshot(machine, snapshot)
        io.leaveMessage(text)
      }
      if (changesMachine(installer, io.args))
        recordStart(startOf(sandbox, machine, pod.metadata.labels))
      busy.add(machine)
      return program(pod, standIn, { ...io, leaveMessage }).finally(() => busy.delete(machine))
    }
  }

  for (const [image, program] of sandbox.programs) {
    if (image === 'drover') sandbox.programs.set(image, observed(program, 'Payload'))
    if (image.endsWith('-upgrade')) sandbox.programs.set(image, observed(program, 'Script'))
  }
  return {
    changes,
    starts,
    snapshots,
    busy,
    saveSnapshot,
    onChange: (listener) => void changeListeners.push(listener),
    onStart: (listener) => void startListeners.push(listener),
  }
}

const changesMachine = (installer: Installer, words: readonly string[]): boolean =>
  installer === 'Script'
    ? words.length === 0 || words.includes('upgrade')
    : words.includes('upgrade') || words.includes('restart')

function startOf(
  sandbox: Sandbox,
  machine: Machine,
  labels: Readonly<Record<string, string>> = {},
): NodeStart {
  const { history } = sandbox
  const job = history.find(({ after }) => after && after.metadata.uid === labels['controller-uid'])
  if (job === undefined) throw new Error(`an installer runs on ${machine.name} without a Job`)
  const isCordoned = (node: unknown): boolean =>
    (node as Node | undefined)?.spec?.unschedulable === true
  const cordon = history.findLast(
    ({ ref, before, after }) =>
      ref.name === machine.name && isCordoned(after) && !isCordoned(before),
  )
  const version = releaseOfTag(labels['upgrade.cattle.io/version'] ?? '')
  return {
    machine: machine.name,
    plan: labels['upgrade.cattle.io/plan'] ?? '',
    version,
    at: job.at,
    cordonedAt: (cordon ?? job).at,
    isOneWay: isServerMachine(machine) && minorNumber(version) > servedMinor(sandbox),
  }
}

/** The latest minor version that may have written to the datastore. */
function servedMinor({ machines, releases }: Sandbox): number {
  const starts = [...machines.values()]
    .filter(isServerMachine)
    .flatMap(({ timeline }) => timeline)
    .filter(({ what, detail }) => what === 'serviceUp' && releases.get(detail) !== 'apiServer')
  return Math.max(...starts.map(({ detail }) => minorNumber(detail)))
}
