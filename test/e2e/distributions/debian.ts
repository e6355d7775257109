/** The root folder of the machines: a minimal Debian, built once. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cacheFolder, finishFolder } from '../../support/cache.ts'

/** Newer versions of systemd do not start with cgroup v1. */
const SUITE = 'bookworm'
const PACKAGES = ['dbus', 'e2fsprogs', 'iproute2', 'iptables', 'procps', 'systemd']
/** For the machines that install RKE2 from packages. They get these files in addition. */
export const RPM_PACKAGES = ['createrepo-c', 'dnf', 'gnupg', 'rpm']
/** The other units that start by default, such as systemd-sysctl, would change the host. */
const ENABLED = [
  'dbus.service',
  'dbus.socket',
  'systemd-journald.service',
  'systemd-journald.socket',
]
const BUILD_MS = 600_000

export const cachedRoot = (packages: readonly string[]): string =>
  join(cacheFolder(), [SUITE, process.arch, ...packages].join('-'))

export const debianRoot = (): string => cachedRoot(PACKAGES)

export function buildDebian(say: (text: string) => void): void {
  bootstrapDebian(PACKAGES, say, (root) => {
    for (const units of ['etc/systemd/system', 'lib/systemd/system'])
      disableUnits(join(root, units))
    // The kernel's log is the host's.
    writeFileSync(join(root, 'etc/systemd/journald.conf'), '[Journal]\nReadKMsg=no\n')
  })
}

/** Builds `cachedRoot(packages)`, unless it exists. */
export function bootstrapDebian(
  packages: readonly string[],
  say: (text: string) => void,
  adjust?: (root: string) => void,
): void {
  const root = cachedRoot(packages)
  if (existsSync(root)) return
  say(`building a minimal Debian in ${root} (once)`)
  mkdirSync(cacheFolder(), { recursive: true })
  const unfinished = `${root}.${process.pid}`
  const options = ['--variant=essential', '--format=directory', `--include=${packages.join(',')}`]
  try {
    // Its mounts end with the namespace, also if it is killed.
    execFileSync('unshare', ['--mount', 'mmdebstrap', ...options, SUITE, unfinished], {
      timeout: BUILD_MS,
      stdio: 'pipe',
    })
    adjust?.(unfinished)
    finishFolder(unfinished, root)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
}

function disableUnits(folder: string): void {
  for (const wants of readdirSync(folder).filter((name) => name.endsWith('.wants'))) {
    for (const unit of readdirSync(join(folder, wants)))
      if (!ENABLED.includes(unit)) rmSync(join(folder, wants, unit))
  }
}
