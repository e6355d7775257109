/**
 * Detects binaries that belong to RPM packages. The package manager must replace them, or the
 * package database, units and SELinux rules become outdated.
 */
import type { Version } from '../../api/releases/version.ts'
import type { Service } from '../find/find-service.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Run, Success } from '../options.ts'
import { Refusal } from '../refusal.ts'

const RPM_MS = 30_000
const RPM = ['/usr/bin/rpm', '/bin/rpm']
/**
 * Where rpm keeps its database: the original folder, the newer one on SUSE and Fedora, the one on
 * ostree systems.
 */
const DATABASES = ['/var/lib/rpm', '/usr/lib/sysimage/rpm', '/usr/share/rpm']
/** File names of the database in Berkeley DB, ndb and SQLite format. */
const DATABASE = /^(?:Packages|Packages\.db|rpmdb\.sqlite)$/
/** The schema of the result allows no more. */
const MAX_WARNING = 512
/** They depend on each other's exact version. `rke2-selinux` does not, and still needs updates. */
export const RKE2_PACKAGES = ['rke2-common', 'rke2-server', 'rke2-agent']

const SYNC_ADVICE =
  'let Drover update the packages (DROVER_SUPERVISE_RPM=sync; see docs/reference/hosts.md)'

type Ownership =
  | { readonly is: 'NotOwned' }
  | { readonly is: 'Owned'; readonly owner: string }
  | { readonly is: 'Unknown'; readonly problem: string }

/**
 * @throws Refusal `OwnedByPackage`, also when the file's owner cannot be determined on a machine
 *   that has packages
 */
export async function checkPackage(host: Host, service: Service, to: Version): Promise<void> {
  const { binary, distribution } = service
  const ownership = await ownershipOf(host, binary)
  if (ownership.is === 'NotOwned') return
  const words =
    ownership.is === 'Owned'
      ? `belongs to the RPM package ${ownership.owner}`
      : `may belong to an RPM package (the rpm query failed: ${ownership.problem})`
  // RKE2's install.sh configures the repository, and its packages restart the unit.
  const steps =
    distribution === 'rke2'
      ? `Installing it restarts the service, so drain the node first. Each RKE2 repository has one minor version, so make sure that the configured one is for ${to.major}.${to.minor}`
      : 'Installing it may restart the service, so drain the node first'
  const option = canSync(host.machine, distribution)
    ? '--rpm=sync to update the packages too, or '
    : ''
  throw new Refusal(
    'OwnedByPackage',
    `${binary} ${words}; either set ${option}--rpm=replace to overwrite the file anyway, or upgrade the package. ${steps}. Then run: ${installCommand(host.machine, service, to)}`,
  )
}

/** Logs that a package update can undo the upgrade, and returns that as a part of the result. */
export async function warnAboutPackage(
  host: Host,
  { options, say }: Run,
  { binary, distribution }: Pick<Service, 'binary' | 'distribution'>,
): Promise<Pick<Success, 'warning'>> {
  if (options.rpm === 'refuse' || (options.rpm === 'sync' && distribution === 'rke2')) return {}
  const ownership = await ownershipOf(host, binary)
  if (ownership.is === 'NotOwned') return {}
  const isOwned = ownership.is === 'Owned'
  const k3sPackage = isOwned ? ownership.owner.replace(/-[^-]+-[^-]+$/, '') : 'k3s'
  const packages = distribution === 'rke2' ? RKE2_PACKAGES.join(' ') : k3sPackage
  const command = excludeCommand(host.machine, packages)
  const option = canSync(host.machine, distribution) ? `${SYNC_ADVICE}, or ` : ''
  const warning = `The ${distribution} binary ${isOwned ? 'belongs' : 'may belong'} to an RPM package, so a package update can undo the upgrade and restart the service. To prevent that, ${option}run this once on the machine: ${command}`
  say(`warning: ${warning}`)
  return { warning: warning.slice(0, MAX_WARNING) }
}

export async function ownershipOf(host: Host, binary: string): Promise<Ownership> {
  const { machine } = host
  if (!RPM.some((path) => machine.stat(path) !== undefined)) return { is: 'NotOwned' }
  const { code, stdout, stderr } = await host.runOnMachine(
    ['rpm', '-qf', '--qf', '%{NAME}-%{VERSION}-%{RELEASE}\\n', binary],
    RPM_MS,
  )
  if (code !== 0 && /is not owned by any package/.test(`${stdout}${stderr}`))
    return { is: 'NotOwned' }
  const owner = code === 0 ? stdout.trim() : ''
  if (owner !== '') return { is: 'Owned', owner }
  // Busybox's rpm can only open package files and answers this query with its usage. Machines that
  // have it have no database to ask.
  if (!hasDatabase(machine)) return { is: 'NotOwned' }
  return { is: 'Unknown', problem: stderr.trim().slice(0, 200) || `exit ${code}` }
}

/**
 * `versionlock` and `config-manager` are plugins that dnf and yum may lack. A later `exclude` line
 * overrides an earlier one, so the command also extends those that exist.
 */
function excludeCommand(machine: MachineFiles, packages: string): string {
  if (!hasDnf(machine) && machine.stat('/usr/bin/zypper') !== undefined)
    return `zypper addlock ${packages}`
  const file = hasDnf(machine) ? '/etc/dnf/dnf.conf' : '/etc/yum.conf'
  return `sed -i -E -e '/^exclude(pkgs)? *=/s/$/ ${packages}/' -e '/^\\[main\\]/a exclude=${packages}' ${file}`
}

export const hasDnf = (machine: MachineFiles): boolean => machine.stat('/usr/bin/dnf') !== undefined

const canSync = (machine: MachineFiles, distribution: Service['distribution']): boolean =>
  distribution === 'rke2' && hasDnf(machine)

const hasDatabase = (machine: MachineFiles): boolean =>
  DATABASES.some((folder) => (machine.list(folder) ?? []).some((name) => DATABASE.test(name)))

function installCommand(
  machine: MachineFiles,
  { distribution, role }: Service,
  to: Version,
): string {
  const name = `${distribution === 'rke2' ? `rke2-${role}` : 'k3s'}-${to.text.replace(/^v/, '').replace('+', '~')}`
  const tools = [
    [
      '/usr/sbin/transactional-update',
      `transactional-update pkg install ${name} (then reboot the machine)`,
    ],
    ['/usr/bin/dnf', `dnf install -y ${name}`],
    ['/usr/bin/zypper', `zypper install -y ${name}`],
  ] as const
  return tools.find(([path]) => machine.stat(path) !== undefined)?.[1] ?? `yum install -y ${name}`
}
