/** Sets a layout up on a simulated machine, and copies that machine to where a shell can run. */
import * as fs from 'node:fs'
import { posix } from 'node:path'
import { serviceName } from '../../../../src/payload/rollback/rollback-commands.ts'
import {
  createMachine,
  imagesOf,
  type Machine,
  type Program,
  program,
  sha256,
} from '../../../support/payload/machine.ts'
import { launcher, pathOf, write } from '../rollback/shell-machine.ts'
import { type Layout, VERSIONS } from './layouts.ts'

export const programOf = ({ command }: Layout): string => command.split(' ')[0] ?? ''

export const serviceOf = ({ service, distribution, role }: Layout): string =>
  service ?? serviceName({ distribution, role: role ?? 'server' })

export const releaseOf = ({ distribution, withoutLauncher }: Layout, version: string): Program =>
  distribution === 'k3s' && !withoutLauncher ? { version, carries: sha256(version) } : { version }

export function install(layout: Layout): Machine {
  const { distribution, role = 'server', environ = '' } = layout
  const version = VERSIONS[distribution].old
  const machine = createMachine()
  placeFiles(machine, layout)
  if (role === 'server')
    machine.file(`/var/lib/rancher/${distribution}/server/db/etcd/member/wal/0.wal`, 'entries')
  if (distribution === 'rke2' && role === 'server') machine.state.pods = ['etcd', 'kube-apiserver']
  for (const image of Object.values(imagesOf({ version })))
    machine.state.images.add(`${machine.state.registry}${image}`)
  machine.serve({
    binary: programOf(layout),
    cmdline: `${programOf(layout)} ${role}\0`,
    environ: `HOME=/root\0PATH=/usr/bin\0${environ}`,
    ...supervise(machine, layout),
  })
  machine.advance(10_000)
  machine.state.readOnly = [...(layout.readOnly ?? [])]
  return machine
}

function placeFiles(machine: Machine, layout: Layout): void {
  const { file = programOf(layout), hardLinks = [], groupWritable = {} } = layout
  machine.file(file, program(releaseOf(layout, VERSIONS[layout.distribution].old)))
  for (const path of hardLinks) machine.host.machine.hardLink(file, path)
  for (const [path, target] of Object.entries(layout.symlinks ?? {})) machine.symlink(path, target)
  for (const [path, text] of Object.entries(layout.files ?? {})) machine.file(path, text)
  for (const [path, group] of Object.entries(groupWritable))
    machine.state.access.set(path, { user: 0, group, mode: 0o1775 })
  machine.state.steps = []
}

function supervise(machine: Machine, layout: Layout): { unit: string } | { parent: number } {
  const { init, command, mounts = [] } = layout
  const service = serviceOf(layout)
  const mountinfo = [['/', 'ext4'], ['/run', 'tmpfs'], ...mounts]
    .map(([point, type, options = 'a']) => `9 1 8:1 / ${point} rw - ${type} x rw,${options}\n`)
    .join('')
  const exe = init === 'openrc' ? '/sbin/init' : '/usr/lib/systemd/systemd'
  machine.addProcess({ pid: 1, parent: 0, comm: posix.basename(exe), exe, cmdline: '', mountinfo })
  if (init !== 'openrc') {
    const path = `${init?.unitFolder ?? '/etc/systemd/system'}/${service}.service`
    machine.file(path, `[Service]\nExecStart=${command}\n`)
    return { unit: `${service}.service` }
  }
  const words = [
    'supervise-daemon',
    service,
    '--start',
    ...command.split(' ').toSpliced(1, 0, '--'),
  ]
  const daemon = { comm: 'supervise-daemo', exe: '/sbin/supervise-daemon' }
  return { parent: machine.addProcess({ ...daemon, parent: 1, cmdline: `${words.join('\0')}\0` }) }
}

/** Replaces the shell's machine. Each release becomes a script that reports what it is asked. */
export function copyToShell(machine: Machine): void {
  const files = machine.host.machine
  const firstNames = new Map<string, string>()
  const copy = (path: string): void => {
    const [link, stat] = [files.link(path), files.stat(path)]
    const first = firstNames.get(stat?.identity ?? '')
    fs.mkdirSync(posix.dirname(pathOf(path)), { recursive: true })
    if (link !== undefined) fs.symlinkSync(link.startsWith('/') ? pathOf(link) : link, pathOf(path))
    else if (stat?.kind !== 'file') files.list(path)?.forEach((name) => copy(`${path}/${name}`))
    else if (first !== undefined) fs.linkSync(pathOf(first), pathOf(path))
    else {
      const text = files.text(path) ?? ''
      const version = text.startsWith('\x7fELF') ? /"version":"(.*?)"/.exec(text)?.[1] : undefined
      write(path, version === undefined ? text : launcher(version, sha256(version)))
      firstNames.set(stat.identity, path)
    }
  }
  for (const folder of ['/etc', '/opt', '/usr', '/var']) {
    fs.rmSync(pathOf(folder), { recursive: true, force: true })
    copy(folder)
  }
}
