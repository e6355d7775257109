/**
 * Decides whether a server can be rolled back. Kubernetes and etcd read data of older versions, but
 * not of newer ones. A rollback is safe while etcd's cluster version is unchanged, and no API server
 * of a later minor version has served on this machine.
 */
import { createHash } from 'node:crypto'
import type { OneWayReason } from '../../api/releases/reversibility.ts'
import { canEtcdGoBack } from '../etcd/etcd-cluster-version.ts'
import { type Datastore, findDatastore } from '../find/find-datastore.ts'
import { staticPodManifestPath } from '../find/static-pods.ts'
import type { Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { ApiServerWatch } from './api-server-starts.ts'
import { oneWayReasons } from './one-way.ts'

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
  apiServer: ApiServerWatch,
): Promise<string | undefined> {
  if (journal.role !== 'server') return undefined
  const reasons = oneWayReasons({ from: journal.from.version, to: journal.to.version })
  const isRke2 = journal.distribution === 'rke2'
  const etcd = isRke2
    ? await rke2EtcdChange(machine, journal)
    : await k3sEtcdChange(machine, journal, reasons, goneAt)
  if (etcd !== undefined || !reasons.some(({ kind }) => kind === 'KubernetesMinor')) return etcd
  const writes = isRke2 ? rke2Writes(machine, journal) : k3sWrites(machine, journal, goneAt)
  return writes === undefined || (await apiServer.neverServed()) ? undefined : writes
}

/** The manifests also show an etcd that the configuration selects. */
async function rke2EtcdChange(
  machine: MachineFiles,
  { dataDir, datastore = '/' }: Journal,
): Promise<string | undefined> {
  const [before = ''] = datastore.split('/')
  const [after = ''] = datastoreFingerprint(machine, dataDir).split('/')
  if (before === after || (await canEtcdGoBack(machine, dataDir, before))) return undefined
  return `the upgrade changed etcd from ${before || 'an unknown version'} to ${after || 'an unknown version'}`
}

/** K3s links etcd into its binary. */
async function k3sEtcdChange(
  machine: MachineFiles,
  { dataDir, to, etcdVersion }: Journal,
  reasons: readonly OneWayReason[],
  goneAt: number | undefined,
): Promise<string | undefined> {
  const hasRun = goneAt !== undefined && etcdWrittenAt(machine, dataDir) >= goneAt
  if (!hasRun || reasons.every(({ kind }) => kind === 'BundledCrd')) return undefined
  const known = reasons.find((reason) => reason.kind === 'EtcdMinor')
  const before = known === undefined ? etcdVersion : `v${known.from}`
  if (await canEtcdGoBack(machine, dataDir, before ?? '')) return undefined
  const writer = known === undefined ? to.version : `${to.version} includes etcd ${known.to}, which`
  return `${writer} has already written to the cluster's datastore`
}

function rke2Writes(
  machine: MachineFiles,
  { dataDir, datastore, to }: Journal,
): string | undefined {
  return datastoreFingerprint(machine, dataDir) === datastore
    ? undefined
    : `the API server of ${to.version} may already have written to the cluster's datastore`
}

function k3sWrites(
  machine: MachineFiles,
  journal: Journal,
  goneAt: number | undefined,
): string | undefined {
  if (goneAt === undefined) return undefined
  const { dataDir, to } = journal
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
