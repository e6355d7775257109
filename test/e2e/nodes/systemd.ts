/** Files of a machine whose process 1 is the distribution's systemd. */
import { copyFileSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { root as project } from '../../support/root.ts'
import { packaged, place, placeLibraries, whereIs } from './programs.ts'

const FILES = join(project, 'test/e2e/nodes/machine/files')
/**
 * Only what services depend on by default, and the journal. The units that set up a machine, such
 * as systemd-sysctl, would change the host.
 */
const UNITS = [
  'basic.target',
  'multi-user.target',
  'shutdown.target',
  'sysinit.target',
  'systemd-journald.service',
  'systemd-journald.socket',
]

/** Creates the files that all such machines have. */
export function prepareSystemd(folder: string, packages: string): void {
  const programs = {
    'lib/systemd': ['systemd', 'systemd-journald'].map((name) =>
      packaged(packages, `systemd/${name}`),
    ),
    'usr/bin': [
      ...['journalctl', 'systemctl', 'systemd-run'].map((name) => packaged(packages, name)),
      ...['chattr', 'nsenter'].map(whereIs),
    ],
  }
  for (const [to, files] of Object.entries(programs))
    for (const file of files) place(file, join(folder, to, basename(file)))
  placeLibraries(Object.values(programs).flat(), folder, packages)
  for (const unit of UNITS)
    place(packaged(packages, `systemd/system/${unit}`), join(folder, 'lib/systemd/system', unit))
}

/** Adds them to a machine's root folder, with RKE2's unit enabled. */
export function installSystemd(prepared: string, root: string, role: 'server' | 'agent'): void {
  cpSync(prepared, root, { recursive: true })
  const unit = `/usr/local/lib/systemd/system/rke2-${role}.service`
  writeFileSync(
    join(root, unit),
    readFileSync(join(FILES, 'rke2.service'), 'utf8').replace('ROLE', role),
  )
  const wanted = join(root, 'etc/systemd/system/multi-user.target.wants')
  mkdirSync(wanted, { recursive: true })
  for (const file of [unit, '/lib/systemd/system/systemd-journald.service'])
    symlinkSync(file, join(wanted, basename(file)))
  // The kernel's log is the host's.
  writeFileSync(join(root, 'etc/systemd/journald.conf'), '[Journal]\nReadKMsg=no\n')
  copyFileSync(join(FILES, 'rke2-killall.sh'), join(root, 'usr/local/bin/rke2-killall.sh'))
}
