/** Asks whether a step can be undone, with the facts that one machine knows. */
import { type OneWayReason, reversibilityOf } from '../../api/releases/reversibility.ts'
import { compareVersions, parseVersion } from '../../api/releases/version.ts'
import type { Datastore } from '../find/find-datastore.ts'

export interface VersionChange {
  readonly from: string
  readonly to: string
}

/** None for a downgrade. A version that cannot be read may be of another minor version. */
export function oneWayReasons(
  change: VersionChange,
  datastore?: Datastore,
): readonly OneWayReason[] {
  if (datastore?.kind === 'None') return []
  const [from, to] = [parseVersion(change.from), parseVersion(change.to)]
  if (from === undefined || to === undefined) return [{ kind: 'KubernetesMinor' }]
  if (compareVersions(from, to) >= 0) return []
  const hasEmbeddedEtcd = datastore && datastore.kind === 'Etcd'
  const answer = reversibilityOf({ from, to }, { hasEmbeddedEtcd })
  return answer.kind === 'OneWay' ? answer.reasons : []
}

/** Bundled CRDs do not count, because the payload can keep them; see held-charts.ts. */
export const mayNeedRestore = (change: VersionChange, datastore: Datastore): boolean =>
  oneWayReasons(change, datastore).some(({ kind }) => kind !== 'BundledCrd')
