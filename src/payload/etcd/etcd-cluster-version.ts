/**
 * Reads etcd's cluster version from a member's database, which also works while etcd is down. etcd
 * raises that version once all members run a new minor version, and an older etcd then exits
 * (`MustDetectDowngrade` in etcd's server/etcdserver/version).
 */
import type { MachineFiles } from '../machine/host.ts'

export const etcdDatabase = (dataDir: string): string => `${dataDir}/server/db/etcd/member/snap/db`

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
    return (await machine.find(etcdDatabase(dataDir), pattern)) !== undefined
  }
  try {
    return (await has(`3\\.${minor}`)) && !(await has(`3\\.(?:[^0-${minor}]|\\d\\d)`))
  } catch {
    return false
  }
}

/** Such as `v3.6`; undefined when the database does not show it. */
export async function etcdClusterVersion(
  machine: MachineFiles,
  dataDir: string,
): Promise<string | undefined> {
  let minor: string | undefined
  for (;;) {
    const higher = new RegExp(`(?<=clusterVersion3\\.)(?![0-${minor ?? 0}])\\d(?=\\.0)`)
    const found = await machine.find(etcdDatabase(dataDir), higher).catch(() => undefined)
    if (found === undefined) return minor && `v3.${minor}`
    minor = found
  }
}
