/**
 * The part of a restore script for `--rpm=sync`. With the new minor version's repository,
 * `dnf update` would upgrade the restored machine again. The packages themselves need a download,
 * on which a restore must not depend.
 */
import { shellQuote } from '../../../base/shell.ts'
import type { Journal } from '../../journal/journal.ts'
import type { MachineFiles } from '../../machine/host.ts'
import { downloadedFiles } from '../../packages/download.ts'
import { planRepositories, REPOSITORY_FOLDER } from '../../packages/repositories.ts'
import { sh } from './sh.ts'

export const reinstallAdvice = (version: string): string =>
  `install the RPM packages of ${version}, as "When the packages do not follow" in docs/reference/hosts.md shows.`

/** Its arguments are the path, the old text and the new one. An operator's later edit stays. */
const RESTORE_REPOSITORY = sh`
has_text() { [ "$(cat "$1"; echo .)" = "$2." ]; }
restore_repository() {
  if has_text "$1" "$3"; then printf %s "$2" > "$1"; fi
  has_text "$1" "$2" || echo "Cannot put $1 back. Set the old minor version in it, or dnf update will upgrade this machine again." >&2
}
`

/**
 * Defines `restore_packages`. Call this after the download and before the sync.
 * @returns undefined if no packages follow this upgrade
 */
export function packagesFunction(
  machine: MachineFiles,
  { binary, from, to }: Journal,
): string | undefined {
  if (downloadedFiles(machine).length === 0) return undefined
  const { changes } = planRepositories(machine, { ...to, binary })
  const calls = [...changes].map(([file, switched]) => {
    const path = `${REPOSITORY_FOLDER}/${file}`
    return ['restore_repository', path, machine.text(path) ?? '', switched]
      .map(shellQuote)
      .join(' ')
  })
  return sh`
${RESTORE_REPOSITORY}
restore_packages() {
  ${calls.join('\n  ')}
  echo ${shellQuote(`After the restore, ${reinstallAdvice(from.version)}`)}
}
`
}
