/**
 * Detects binaries that belong to RPM packages. The package manager must replace them, or the
 * package database, units and SELinux rules become outdated.
 */
import type { Version } from '../api/version.ts'
import type { Service } from './find-service.ts'
import type { Host, MachineFiles } from './host.ts'
import { Refusal } from './refusal.ts'

const RPM_MS = 30_000
const RPM = ['/usr/bin/rpm', '/bin/rpm']
/**
 * Where rpm keeps its database: the original folder, the newer one on SUSE and Fedora, the one on
 * ostree systems.
 */
const DATABASES = ['/var/lib/rpm', '/usr/lib/sysimage/rpm', '/usr/share/rpm']
/** File names of the database in Berkeley DB, ndb and SQLite format. */
const DATABASE = /^(?:Packages|Packages\.db|rpmdb\.sqlite)$/

/**
 * @throws Refusal `OwnedByPackage`, also when the file's owner cannot be determined on a machine
 *   that has packages
 */
export async function checkPackage(host: Host, service: Service, to: Version): Promise<void> {
  const { machine } = host
  if (!RPM.some((path) => machine.stat(path) !== undefined)) return
  const { binary } = service
  const { code, stdout, stderr } = await host.runOnMachine(
    ['rpm', '-qf', '--qf', '%{NAME}-%{VERSION}-%{RELEASE}\\n', binary],
    RPM_MS,
  )
  if (code !== 0 && /is not owned by any package/.test(`${stdout}${stderr}`)) return
  const owner = code === 0 ? stdout.trim() : ''
  // Busybox's rpm can only open package files and answers this query with its usage. Machines that
  // have it have no database to ask.
  if (owner === '' && !hasDatabase(machine)) return
  const words =
    owner === ''
      ? `may belong to an RPM package (the rpm query failed: ${stderr.trim().slice(0, 200) || `exit ${code}`})`
      : `belongs to the RPM package ${owner}`
  throw new Refusal(
    'OwnedByPackage',
    `${binary} ${words}; either set --rpm=replace to overwrite the file anyway, or upgrade the package by running: ${installCommand(machine, service, to)}`,
  )
}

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
