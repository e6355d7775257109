/** Checks that a server's datastore still works with an older release. */
import { includesEtcd36 } from '../../api/releases/etcd-version.ts'
import { compareVersions, minorsBetween, type Version } from '../../api/releases/version.ts'
import { canEtcdGoBack } from '../etcd/etcd-cluster-version.ts'
import { findDatastore } from '../find/find-datastore.ts'
import type { Service } from '../find/find-service.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { PayloadOptions } from '../options.ts'
import { Refusal } from '../refusal.ts'

export const isRollback = (
  { rollbackFrom }: PayloadOptions,
  running: Version | undefined,
  to: Version,
): boolean =>
  rollbackFrom !== undefined && running !== undefined && compareVersions(to, running) < 0

/** @throws Refusal `Downgrade` */
export async function checkWayBack(
  machine: MachineFiles,
  options: PayloadOptions,
  service: Service,
  { from, to }: { readonly from: Version; readonly to: Version },
): Promise<void> {
  if (service.role !== 'server' || compareVersions(to, from) >= 0) return
  const refuse = (why: string): Refusal =>
    new Refusal('Downgrade', `only a restore can take this server back to ${to.text}: ${why}`)
  // --allow-downgrade accepts this risk. An older etcd is certain not to start.
  if (isRollback(options, from, to) && minorsBetween(to, from) !== 0)
    throw refuse(`it runs ${from.text}, a later minor version`)
  if (!includesEtcd36(from) || includesEtcd36(to)) return
  if (findDatastore(machine, service).kind !== 'Etcd') return
  if (!(await canEtcdGoBack(machine, service.configuration.dataDir, 'v3.5')))
    throw refuse("that release includes etcd 3.5, but etcd's cluster version is no longer 3.5")
}
