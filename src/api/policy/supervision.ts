/**
 * Supervision: for a Plan that names a stock upgrade image, Drover's payload installs that image's
 * binary in place of the image's script, so that a release that does not start is rolled back.
 */
import { entrypointArgs, isOwnImage } from '../plan/classify.ts'
import type { ContainerSpec } from '../plan/plan.ts'

export const SUPERVISE_MODES = ['Auto', 'Required', 'Off'] as const

/** Values of the payload's `--rpm`; see docs/reference/hosts.md. */
export const RPM_MODES = ['refuse', 'replace', 'sync'] as const

export type RpmMode = (typeof RPM_MODES)[number]

/** Type of the Plan's condition, which exists only while its upgrades are meant to be supervised. */
export const SUPERVISED = 'Supervised'

/** Something that keeps only the payload from running, not the stock script. */
export interface SupervisionObstacle {
  readonly reason: string
  readonly message: string
}

/** Returns true when the container would run the `upgrade` script of a stock image. */
export function runsStockScript(container: ContainerSpec): boolean {
  const [verb, ...more] = entrypointArgs(container) ?? []
  return !isOwnImage(container.image) && verb === 'upgrade' && more.length === 0
}

/** Returns true when the container runs the payload from one of Drover's own upgrade images. */
export const runsOwnPayload = (container: ContainerSpec): boolean =>
  isOwnImage(container.image) && entrypointArgs(container) !== undefined

/** Returns true when the container's arguments or variables turn off the payload's backups. */
export const skipsBackup = ({ args = [], envs = [] }: ContainerSpec): boolean =>
  /--snapshot[= ]off\b/.test(args.join(' ')) ||
  envs.some(({ name, value }) => name === 'DROVER_PAYLOAD_SNAPSHOT' && value === 'off')

export const BACKUP_OVERRIDE =
  "to upgrade without a backup, set DROVER_PAYLOAD_SNAPSHOT=off in the envs of the Plan's spec.upgrade and spec.prepare"

/** The reason of each warning's event, and its field in the payload's result. */
export const PAYLOAD_WARNINGS = [
  { reason: 'BackupIncomplete', field: 'backupWarning' },
  { reason: 'ConfigurationChanged', field: 'configWarning' },
  { reason: 'PackagesNotSynced', field: 'packageWarning' },
] as const

export type WarningReason = (typeof PAYLOAD_WARNINGS)[number]['reason']

/** How long the payload waits by default for a start that makes no progress. */
export const DEFAULT_TIMEOUT_MS = 240_000

/** How long the payload waits by default for a start that keeps making progress. */
export const DEFAULT_MAX_WAIT_MS = 900_000
