/**
 * The payload runs programs of the machine as root, and replaces one. A program that another user
 * can change would make that user root, so it is refused. docs/reference/hosts.md describes the rules.
 */
import { posix } from 'node:path'
import type { Service } from '../find/find-service.ts'
import type { FileStat, MachineFiles } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'
import { requireWritableBinary } from './host-system.ts'

/**
 * The tarballs of some RKE2 releases make this user the owner of /usr/local/bin. The binary in it
 * belongs to root.
 */
const ARCHIVE_USER = 1001
/**
 * Debian's `staff`, which can write to /usr/local. It has no members by default, and they may
 * install programs for root.
 */
const STAFF = 50
const [GROUP_WRITES, OTHERS_WRITE] = [0o020, 0o002]

/**
 * Call this before a program of the service is run or replaced.
 * @throws Refusal `WritableByOthers`, `ReadOnly`
 */
export function checkPrograms(
  machine: MachineFiles,
  { distribution, role, binary, configuration }: Service,
): void {
  // The group that builds packages may write to Nix's store, but the mount is read-only. Neither
  // chown nor the stock script, which follows `WritableByOthers`, would work there.
  if (!isSafeToRun(machine, binary)) requireWritableBinary(machine, { distribution, binary })
  checkOwners(machine, binary)
  if (distribution !== 'rke2' || role !== 'server') return
  // The payload does not run kubectl, but operators run it as root.
  for (const tool of ['crictl', 'kubectl'])
    checkOwners(machine, `${configuration.dataDir}/bin/${tool}`)
}

/**
 * @throws Refusal `WritableByOthers` that names the program or the folder above it that a user
 *   other than root can change
 */
export function checkOwners(machine: MachineFiles, program: string): void {
  // A symbolic link's mode is always world-writable, so only its target counts.
  for (let path = machine.real(program); ; path = posix.dirname(path)) {
    const stat = machine.stat(path)
    const who = stat === undefined ? undefined : whoElseWrites(stat)
    if (stat !== undefined && who !== undefined) {
      const access = `owner ${stat.user}:${stat.group}, mode ${stat.mode.toString(8).padStart(4, '0')}`
      throw new Refusal(
        'WritableByOthers',
        `refusing to run ${program} as root because ${path} (${access}) can be changed by ${who}; check that the binary has not been tampered with, then run: chown root:root ${path} && chmod go-w ${path}`,
      )
    }
    if (path === '/') return
  }
}

export function isSafeToRun(machine: MachineFiles, program: string): boolean {
  try {
    checkOwners(machine, program)
    return true
  } catch (error) {
    if (error instanceof Refusal) return false
    throw error
  }
}

/** Returns who can write besides root, in words for a message. */
function whoElseWrites({ kind, user, group, mode }: FileStat): string | undefined {
  if ((mode & OTHERS_WRITE) !== 0) return 'every user'
  if (user !== 0 && !(user === ARCHIVE_USER && kind === 'directory')) return `user ${user}`
  return (mode & GROUP_WRITES) === 0 || group === 0 || group === STAFF
    ? undefined
    : `group ${group}`
}
