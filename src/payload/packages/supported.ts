/** Decides whether `--rpm=sync` applies to a machine, and whether it can work there. */
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import type { PayloadOptions } from '../options.ts'
import { hasDnf, ownershipOf } from '../prechecks/rpm.ts'
import { COMMON_PACKAGE } from './database.ts'
import { packageRefusal, QUERY_MS } from './programs.ts'

const FAPOLICYD_CONFIG = '/etc/fapolicyd/fapolicyd.conf'
const ALTERNATIVE = "To replace only the binary, set DROVER_PAYLOAD_RPM=replace in the Plan's envs"

export type InstalledBinary = Pick<Service, 'distribution' | 'binary'>

/** @throws Refusal `PackageRefused` when the binary is packaged in a way that is not supported */
export async function syncsPackages(
  host: Host,
  { rpm }: PayloadOptions,
  { distribution, binary }: InstalledBinary,
): Promise<boolean> {
  if (rpm !== 'sync' || distribution !== 'rke2') return false
  const ownership = await ownershipOf(host, binary)
  if (ownership.is === 'NotOwned') return false
  if (ownership.is === 'Unknown')
    throw packageRefusal(`cannot find out which package owns ${binary}: ${ownership.problem}`)
  if (!ownership.owner.startsWith(`${COMMON_PACKAGE}-`))
    throw packageRefusal(
      `${binary} belongs to ${ownership.owner}, but Drover can only update ${COMMON_PACKAGE}. ${ALTERNATIVE}`,
    )
  if (!hasDnf(host.machine))
    throw packageRefusal(
      `Drover needs dnf to download RKE2's packages, but the machine has none. ${ALTERNATIVE}`,
    )
  return true
}

/**
 * The new binary runs before the database knows it. fapolicyd.conf(5): by default the path of a
 * packaged file is trusted, but with `integrity` also its size or checksum must match.
 */
export async function requireNoIntegrityCheck(host: Host): Promise<void> {
  const config = host.machine.text(FAPOLICYD_CONFIG) ?? ''
  const integrity = /^\s*integrity\s*=\s*(\w+)/m.exec(config)?.[1] ?? 'none'
  if (integrity.toLowerCase() === 'none' || /^\s*permissive\s*=\s*1/m.test(config)) return
  const { code } = await host.runOnMachine(['systemctl', 'is-active', 'fapolicyd'], QUERY_MS)
  if (code !== 0) return
  throw packageRefusal(
    `fapolicyd would not let the new binary start, because ${FAPOLICYD_CONFIG} sets integrity = ${integrity}. Drain the node, and upgrade it with dnf`,
  )
}
