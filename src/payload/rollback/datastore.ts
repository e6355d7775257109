/**
 * Decides whether a server can be rolled back. Kubernetes and etcd read data of older versions, but
 * not of newer ones. A rollback is safe within one minor version of Kubernetes and of the etcd
 * cluster; across minor versions only if the new program has not touched its datastore yet.
 */
import { createHash } from 'node:crypto'
import { includesEtcd36 } from '../../api/etcd-version.ts'
import { minorsBetween, parseVersion } from '../../api/version.ts'
import { canEtcdGoBack } from '../etcd/etcd-cluster-version.ts'
import { type Datastore, findDatastore } from '../find/find-datastore.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { Journal } from '../journal/journal.ts'
import { staticPodManifestPath } from '../find/static-pods.ts'

/**
 * RKE2 runs etcd and the API server as static pods. Changed manifests are the first sign that the
 * new version has taken them over.
 */
export function datastoreFingerprint(machine: MachineFiles, dataDir: string): string {
  const manifests = ['etcd', 'kube-apiserver'].map(
    (pod) => machine.text(staticPodManifestPath(dataDir, pod)) ?? '',
  )
  const sum = createHash('sha256').update(manifests.join('\0')).digest('hex').slice(0, 16)
  return `${etcdMinor(manifests[0] ?? '')}/${sum}`
}

/**
 * Returns why the server's datastore prevents a rollback; undefined when nothing does.
 * `goneAt`: when the old process was seen to be gone; undefined while it still runs.
 */
export async function datastoreChange(
  machine: MachineFiles,
  journal: Journal,
  goneAt: number | undefined,
): Promise<string | undefined> {
  if (journal.role !== 'server') return undefined
  const { dataDir, from, to, datastore = '/' } = journal
  const [old, next] = [parseVersion(from.version), parseVersion(to.version)]
  const newMinor = old === undefined || next === undefined || minorsBetween(old, next) !== 0
  if (journal.distribution === 'rke2') {
    const now = datastoreFingerprint(machine, dataDir)
    if (now === datastore) return undefined
    const [before = '', after = ''] = [datastore.split('/')[0], now.split('/')[0]]
    if (before !== after && (newMinor || !(await canEtcdGoBack(machine, dataDir, before))))
      return `the upgrade changed etcd from ${before || 'an unknown version'} to ${after || 'an unknown version'}`
    return newMinor
      ? `${to.version} has already rewritten the static pod manifests of etcd and the API server`
      : undefined
  }
  if (goneAt === undefined) return undefined
  if (!newMinor) {
    // K3s links etcd into its binary, and a patch release changed it to 3.6.
    const hasRun36 =
      includesEtcd36(next) && !includesEtcd36(old) && etcdWrittenAt(machine, dataDir) >= goneAt
    return hasRun36 && !(await canEtcdGoBack(machine, dataDir, 'v3.5'))
      ? `${to.version} includes etcd 3.6, which has already written to the cluster's datastore`
      : undefined
  }
  const storage = datastoreOf(machine, journal)
  if (storage.kind === 'External')
    return `${to.version} may already have written to the external datastore`
  if (storage.kind !== 'Etcd' && storage.kind !== 'SQLite')
    return `${to.version} may already have written to the cluster's datastore, which is not on this machine`
  const files = storage.kind === 'SQLite' ? [storage.file, `${storage.file}-wal`] : []
  // With a new `cluster-init` in its configuration, K3s moves from SQLite to etcd when it starts.
  const written = Math.max(
    ...files.map((file) => machine.stat(file)?.modifiedAt ?? 0),
    etcdWrittenAt(machine, dataDir),
  )
  return written >= goneAt
    ? `${to.version} has already written to the cluster's datastore`
    : undefined
}

/** Returns 0 on a server without etcd. */
function etcdWrittenAt(machine: MachineFiles, dataDir: string): number {
  const member = `${dataDir}/server/db/etcd/member`
  const files = ['snap/db', ...(machine.list(`${member}/wal`) ?? []).map((name) => `wal/${name}`)]
  return Math.max(...files.map((name) => machine.stat(`${member}/${name}`)?.modifiedAt ?? 0))
}

/** The journal of an earlier payload says only whether an external endpoint was set. */
export function datastoreOf(
  machine: MachineFiles,
  journal: Pick<Journal, 'storage' | 'distribution' | 'role' | 'dataDir' | 'externalDatastore'>,
): Datastore {
  if (journal.storage !== undefined) return journal.storage
  const datastoreSettings = {
    sqlitePath: undefined,
    etcdDisabled: false,
    joins: false,
    complete: true,
  }
  return findDatastore(machine, {
    ...journal,
    configuration: { ...journal, datastoreSettings },
    processes: [],
  })
}

/** Returns the minor version of the etcd image in the manifest, such as `v3.5`. */
function etcdMinor(manifest: string): string {
  return /image:\s*\S*etcd\S*:(v\d+\.\d+)/.exec(manifest)?.[1] ?? ''
}
