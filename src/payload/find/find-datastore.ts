/** Finds out where a server keeps the cluster's data. */
import { posix } from 'node:path'
import * as z from 'zod'
import type { Distribution } from '../../api/releases/version.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { MachineProcess } from '../machine/processes.ts'
import type { ServiceRole } from './find-service.ts'
import type { Configuration } from './service-config.ts'

export const datastoreSchema = z.discriminatedUnion('kind', [
  /** This server is a member of the embedded etcd. */
  z.object({ kind: z.literal('Etcd') }),
  z.object({ kind: z.literal('SQLite'), file: z.string() }),
  z.object({ kind: z.literal('External') }),
  /** The embedded etcd runs on other servers. */
  z.object({ kind: z.literal('EtcdElsewhere') }),
  /** Not on this machine, and configured where the payload cannot see it, such as in a script. */
  z.object({ kind: z.literal('Unknown') }),
  /** An agent. */
  z.object({ kind: z.literal('None') }),
])

export type Datastore = Readonly<z.infer<typeof datastoreSchema>>

interface DatastoreUser {
  readonly distribution: Distribution
  readonly role: ServiceRole
  readonly configuration: Pick<Configuration, 'dataDir' | 'externalDatastore' | 'datastoreSettings'>
  readonly processes: readonly Pick<MachineProcess, 'pid'>[]
}

/**
 * Follows `assignManagedDriver` in K3s' pkg/cluster/managed.go, and `initStaticPodExecutor` in
 * RKE2's pkg/rke2/rke2_linux.go.
 */
export function findDatastore(
  machine: MachineFiles,
  { distribution, role, configuration, processes }: DatastoreUser,
): Datastore {
  if (role !== 'server') return { kind: 'None' }
  const open = openDatabase(machine, processes)
  if (open !== undefined) return { kind: 'SQLite', file: open }

  const { dataDir, externalDatastore, datastoreSettings } = configuration
  const { sqlitePath, etcdDisabled, joins, complete } = datastoreSettings
  const hasEndpoint = externalDatastore || sqlitePath !== undefined
  // K3s prefers an existing etcd to an endpoint. RKE2 does the opposite.
  const ignoresEtcd = distribution === 'rke2' && (hasEndpoint || (etcdDisabled && !joins))
  if (!ignoresEtcd) {
    if (etcdDisabled) return { kind: 'EtcdElsewhere' }
    // `IsInitialized` in K3s' pkg/etcd/etcd.go. `etcd/name` exists with any datastore, and a failed
    // restore leaves `member/snap/db` behind.
    if (machine.stat(`${dataDir}/server/db/etcd/member/wal`)?.kind === 'directory')
      return { kind: 'Etcd' }
  }
  if (externalDatastore) return { kind: 'External' }
  // Unless the settings are known, a database that the service has not opened may be a leftover.
  const file = posix.resolve(`${dataDir}/server`, sqlitePath || 'db/state.db')
  return (complete || hasEndpoint) && machine.stat(file) !== undefined
    ? { kind: 'SQLite', file: machine.real(file) }
    : { kind: 'Unknown' }
}

/** kine runs inside the service, and keeps the database and its write-ahead log open. */
function openDatabase(
  machine: MachineFiles,
  processes: DatastoreUser['processes'],
): string | undefined {
  const files = new Set(
    processes.flatMap(({ pid }) =>
      (machine.list(`/proc/${pid}/fd`) ?? []).flatMap(
        (descriptor) => machine.link(`/proc/${pid}/fd/${descriptor}`) ?? [],
      ),
    ),
  )
  return [...files].find((file) => files.has(`${file}-wal`))
}
