/** What a machine needs to run these tests. */
import { spawnSync } from 'node:child_process'
import { accessSync, constants, existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { CGROUPS, hasOnlyCgroupV2 } from './cgroups.ts'

const PROGRAMS = [
  'apt-get',
  'chattr',
  'dpkg-deb',
  'flock',
  'go',
  'ip',
  'ldd',
  'nsenter',
  'setpriv',
  'tar',
  'unshare',
]
/** The cgroup controllers that a node's kubelet uses. */
const CONTROLLERS = {
  v1: ['cpu', 'cpuacct', 'cpuset', 'devices', 'freezer', 'memory', 'pids', 'systemd'],
  v2: ['cpu', 'cpuset', 'memory', 'pids'],
}

/** The missing requirements. Empty when everything is there. */
export function missing(morePrograms: readonly string[]): readonly string[] {
  if (process.platform !== 'linux') return ['Linux']
  if (process.getuid?.() !== 0) return ['root']
  const programs = [...PROGRAMS, ...morePrograms]
    .filter((name) => !onPath(name))
    .map((name) => `${name} on the PATH`)
  const go = /go(\d+)\.(\d+)/.exec(spawnSync('go', ['version'], { encoding: 'utf8' }).stdout ?? '')
  const old = go !== null && Number(go[1]) === 1 && Number(go[2]) < 26 ? ['Go 1.26 or newer'] : []
  const found = [...programs, ...old, ...missingCgroups()]
  if (found.length > 0) return found
  const unshared = spawnSync(
    'unshare',
    [
      '--pid',
      '--mount',
      '--net',
      '--ipc',
      '--uts',
      '--cgroup',
      '--fork',
      'ip',
      'link',
      'add',
      'name',
      'br0',
      'type',
      'bridge',
    ],
    { encoding: 'utf8' },
  )
  return unshared.status === 0
    ? []
    : [`the right to make namespaces and a network bridge (${unshared.stderr.trim()})`]
}

export const missingCgroups = (): readonly string[] =>
  hasOnlyCgroupV2() ? missingOfCgroupV2() : missingOfCgroupV1()

function missingOfCgroupV1(): readonly string[] {
  const lacking = CONTROLLERS.v1.filter((name) => !writable(join(CGROUPS, name, 'cgroup.procs')))
  return lacking.length === 0 ? [] : [`cgroup v1 hierarchies at ${CGROUPS}/{${lacking.join(',')}}`]
}

function missingOfCgroupV2(): readonly string[] {
  const read = (file: string): string => readFileSync(join(CGROUPS, file), 'utf8').trim()
  if (!writable(join(CGROUPS, 'cgroup.subtree_control'))) return [`a writable ${CGROUPS}`]
  // Only the host's root group, which has no type, can have processes and pass controllers on.
  if (existsSync(join(CGROUPS, 'cgroup.type')) && read('cgroup.procs') !== '')
    return ["the host's cgroup namespace (docker run --cgroupns=host)"]
  const available = read('cgroup.controllers').split(' ')
  return CONTROLLERS.v2
    .filter((name) => !available.includes(name))
    .map((name) => `the cgroup controller ${name}`)
}

const onPath = (name: string): boolean =>
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .some((folder) => can(join(folder, name), constants.X_OK))

const writable = (path: string): boolean => can(path, constants.W_OK)

function can(path: string, mode: number): boolean {
  try {
    accessSync(path, mode)
    return true
  } catch {
    return false
  }
}
