/** A machine with a K3s server, and what the real launcher and datastores leave on its disk. */
import {
  createMachine,
  type Machine,
  type Program,
  program,
} from '../../support/payload/machine.ts'

export const BINARY = '/usr/local/bin/k3s'
export const OLD = 'v1.33.4+k3s1'
export const [A, B] = ['a'.repeat(64), 'b'.repeat(64)]
export const DATA = '/var/lib/rancher/k3s/data'
export const DB = '/var/lib/rancher/k3s/server/db'
export const STATE = `${DB}/state.db`

/** A write-ahead log: a header of 32 bytes with the salt, then the frames. */
export const wal = (salt: number, frames: string): string => `${String(salt).padStart(32)}${frames}`

export interface K3sSetup {
  readonly about?: Partial<Program>
  /** What the service really uses, whatever its settings show. */
  readonly datastore?: 'sqlite' | 'etcd' | 'elsewhere'
  readonly sqliteFile?: string
  readonly args?: string
  readonly environ?: string
  readonly config?: string
  readonly openrc?: boolean
}

export function k3sMachine({
  about = {},
  datastore = 'sqlite',
  sqliteFile = STATE,
  args = '',
  environ = '',
  config = '',
  openrc = false,
}: K3sSetup = {}): Machine {
  const machine = createMachine()
  machine.addProcess({
    pid: 1,
    parent: 0,
    comm: openrc ? 'init' : 'systemd',
    exe: openrc ? '/sbin/init' : '/usr/lib/systemd/systemd',
    cmdline: '/sbin/init\0',
    startTicks: 1,
  })
  machine.file(BINARY, program({ version: OLD, carries: A, ...about }))
  machine.file(
    '/etc/systemd/system/k3s.service',
    `[Service]\nExecStart=${BINARY} \\\n    server ${args} \\\n`,
  )
  machine.file('/etc/rancher/k3s/config.yaml', config)
  // Written with any datastore (`SetControlConfig` in K3s' pkg/etcd/etcd.go).
  machine.file(`${DB}/etcd/name`, 'node-1-0a1b2c3d')
  const files: Readonly<Record<string, string>> = {
    sqlite: {
      [sqliteFile]: 'rows',
      [`${sqliteFile}-shm`]: 'index',
      [`${sqliteFile}-wal`]: wal(1, 'more rows'),
    },
    etcd: { [`${DB}/etcd/member/snap/db`]: 'keys', [`${DB}/etcd/member/wal/0.wal`]: 'entries' },
    elsewhere: {},
  }[datastore]
  for (const [path, data] of Object.entries(files)) machine.file(path, data).modifiedAt -= 3_600_000
  machine.state.onStart = (pid, { carries, behaviour, version }) => {
    unpack(machine, `${DATA}/${carries}`)
    for (const [index, path] of Object.keys(files).entries())
      machine.symlink(`/proc/${pid}/fd/${index + 3}`, path)
    const log = Object.keys(files).at(-1)
    if (behaviour === 'touch' && log !== undefined) machine.file(log, wal(2, version))
  }
  const parent = openrc
    ? machine.addProcess({
        parent: 1,
        comm: 'supervise-daemon',
        exe: '/sbin/supervise-daemon',
        cmdline: 'supervise-daemon\0k3s\0',
      })
    : 1
  machine.serve({
    binary: BINARY,
    cmdline: `${BINARY} server\0\0\0`,
    parent,
    environ: `PATH=/usr/local/bin:/usr/bin\0${environ}`,
    ...(openrc ? {} : { unit: 'k3s.service' }),
  })
  return machine
}

/** The links move only at a release's first start (`extract` in K3s' cmd/k3s/main.go). */
function unpack(machine: Machine, folder: string): void {
  if (machine.inodeAt(`${folder}/bin/cni`) !== undefined) return
  machine.file(`${folder}/bin/cni`, 'plugins')
  const current = machine.host.machine.link(`${DATA}/current`)
  if (current !== undefined) machine.symlink(`${DATA}/previous`, current)
  machine.symlink(`${DATA}/current`, folder)
  for (const name of ['cni', 'flannel']) machine.symlink(`${DATA}/cni/${name}`, `${folder}/bin/cni`)
}
