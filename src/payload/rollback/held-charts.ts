/**
 * Keeps a server that goes back from applying an older chart, if Helm would then delete CRDs and
 * all their objects. A server applies its manifests at each start, except those that have a `.skip`
 * file (K3s, pkg/deploy/controller.go). Another server may have applied the newer chart, so it does
 * not matter how far the new release has come on this one.
 */
import { messageOf } from '../../base/errors.ts'
import { shellQuote } from '../../base/shell.ts'
import type { Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import { oneWayReasons } from './one-way.ts'

type Upgrade = Pick<Journal, 'role' | 'dataDir' | 'from' | 'to'>

const SKIP = '.skip'
/**
 * Beside each of Drover's `.skip` files is one whose name continues with this and the newer version.
 * Both are empty, so that they fit on a full disk.
 */
const MARK = '.drover-'

const markOf = (path: string, { to }: Upgrade): string => `${path}${MARK}${to.version}`

const folderOf = ({ dataDir }: Upgrade): string => `${dataDir}/server/manifests`

const skipNames = (from: string, to: string): readonly string[] =>
  oneWayReasons({ from, to }).flatMap((reason) =>
    reason.kind === 'BundledCrd' ? `${reason.manifest}${SKIP}` : [],
  )

/** The files that must exist before the old release starts again. */
function skipFiles(upgrade: Upgrade): readonly string[] {
  const { role, from, to } = upgrade
  if (role !== 'server') return []
  return skipNames(from.version, to.version).map((name) => `${folderOf(upgrade)}/${name}`)
}

/** Can be repeated. Throws unless all files exist afterward. */
export function holdCharts(machine: MachineFiles, upgrade: Upgrade): void {
  for (const path of skipFiles(upgrade)) {
    machine.makeDirectory(folderOf(upgrade))
    if (machine.stat(path) === undefined) {
      machine.write(markOf(path, upgrade), '')
      machine.write(path, '')
    }
    machine.sync(folderOf(upgrade))
  }
}

/** The same for a shell. */
export const holdChartsCommands = (upgrade: Upgrade): string[] =>
  skipFiles(upgrade).map((path) => {
    const [file, mark] = [path, markOf(path, upgrade)].map(shellQuote)
    return `{ [ -e ${file} ] || touch ${mark} ${file}; }`
  })

/** For the result of a rollback. Empty if no chart is held. */
export const heldChartsNote = (upgrade: Upgrade): string =>
  skipFiles(upgrade).length === 0
    ? ''
    : '; before another server restarts, see docs/reference/bundled-crds.md'

/**
 * Removes the files that the new release does not need. Call this only once it runs, because the
 * old one would apply its chart within seconds. Never throws.
 */
export function releaseCharts(
  machine: MachineFiles,
  upgrade: Upgrade,
  say: (text: string) => void,
): void {
  const folder = folderOf(upgrade)
  try {
    for (const mark of machine.list(folder) ?? []) {
      const [name = '', kept] = mark.split(MARK)
      if (kept === undefined || !name.endsWith(SKIP)) continue
      if (skipNames(upgrade.to.version, kept).includes(name)) continue
      machine.remove(`${folder}/${name}`)
      machine.remove(`${folder}/${mark}`)
      say(`removed ${folder}/${name}`)
    }
  } catch (error) {
    say(`warning: cannot remove Drover's ${SKIP} files in ${folder}: ${messageOf(error)}`)
  }
}
