/** The backups of the payload's model. They exist only on the machine, not as API objects. */
import type { Clock } from '../../../base/clock.ts'
import type { Machine } from '../../machines/model.ts'
import { etcdMinorIn, minorStepsOf } from '../../machines/release-order.ts'
import { diskOf } from './disk.ts'
import type { ModelRequest } from './request.ts'

const secondsOn = (clock: Clock): number => Math.floor(clock.wall() / 1000)

/** Returns the name of the etcd snapshot; undefined if the machine takes none. */
export function saveSnapshotOn(
  machine: Machine,
  request: ModelRequest,
  clock: Clock,
): string | undefined {
  if (!request.backsUp || !machine.spec.roles.includes('etcd')) return undefined
  const name = `drover-${machine.name}-${secondsOn(clock)}`
  diskOf(machine).backups.push({ kind: 'Etcd', name, writtenBy: machine.running, request })
  return name
}

/** Copies SQLite. Before a one-way step, takes the etcd snapshot unless `prepare` has. */
export function saveBeforeSwap(machine: Machine, request: ModelRequest, clock: Clock): void {
  const { running: from, spec } = machine
  const { to } = request
  const { backups } = diskOf(machine)
  if (!request.backsUp || spec.role !== 'server' || from === to) return
  if (spec.distro === 'k3s' && machine.etcdClusterMinor === undefined) {
    const name = `drover-${from}-${secondsOn(clock)}.db`
    backups.push({ kind: 'SQLite', name, writtenBy: from, request })
    return
  }
  const isOneWay = minorStepsOf(from, to) > 0 || etcdMinorIn(to) > etcdMinorIn(from)
  const isPrepared = backups.some(
    (backup) => backup.writtenBy === from && backup.request.to === to && !backup.request.backupOnly,
  )
  if (isOneWay && !isPrepared) saveSnapshotOn(machine, request, clock)
}
