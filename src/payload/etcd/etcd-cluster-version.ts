/**
 * Reads etcd's cluster version from a member's database, which also works while etcd is down. etcd
 * raises that version once all members run a new minor version, and an older etcd then exits
 * (`MustDetectDowngrade` in etcd's server/etcdserver/version).
 */
import type { MachineFiles } from '../machine/host.ts'

/**
 * Returns true only if the database shows that etcd of this minor version, such as `v3.5`, can
 * still start. Free pages keep earlier values, so any higher one counts.
 */
export async function canEtcdGoBack(
  machine: MachineFiles,
  dataDir: string,
  etcdMinor: string,
): Promise<boolean> {
  const [, minor] = /^v3\.(\d)$/.exec(etcdMinor) ?? []
  if (minor === undefined) return false
  const has = async (version: string): Promise<boolean> => {
    const pattern = new RegExp(`clusterVersion${version}\\.0`)
    return (await machine.find(`${dataDir}/server/db/etcd/member/snap/db`, pattern)) !== undefined
  }
  try {
    return (await has(`3\\.${minor}`)) && !(await has(`3\\.(?:[^0-${minor}]|\\d\\d)`))
  } catch {
    return false
  }
}
