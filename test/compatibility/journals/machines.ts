/**
 * The machines on which a release's payload is killed, and how their state is saved and restored.
 */
import { BINARY, carry, NEW, OLD, podInfo, rke2Machine } from '../../support/payload/kit.ts'
import type { Machine, Program } from '../../support/payload/machine.ts'
import type { KilledPayload, SavedFile } from './states.ts'

export interface Upgrade {
  readonly role: 'agent' | 'server'
  /** The version that is installed, and how it behaves. */
  readonly program: Program
  /** The next start of the service gives the API server a manifest with which it exits. */
  readonly isMisconfigured?: boolean
}

export const UPGRADES: Readonly<Record<string, Upgrade>> = {
  'good agent': { role: 'agent', program: { version: NEW } },
  'bad agent': { role: 'agent', program: { version: NEW, behaviour: 'crash' } },
  'good server': { role: 'server', program: { version: NEW } },
  'bad server': { role: 'server', program: { version: NEW, behaviour: 'crash' } },
  // It rewrites the manifests of the next minor version before it crashes, so it cannot be rolled
  // back.
  'bad minor on a server': {
    role: 'server',
    program: { version: 'v1.34.1+rke2r1', behaviour: 'flaky' },
  },
}

export const GOOD_UPGRADES: readonly string[] = ['good agent', 'good server']

export const RESTARTS: Readonly<Record<string, Upgrade>> = {
  agent: { role: 'agent', program: { version: OLD } },
  server: { role: 'server', program: { version: OLD } },
  'misconfigured server': { role: 'server', program: { version: OLD }, isMisconfigured: true },
}

/** Without a Plan, the payload keeps no list of its backups. */
export const FOR_A_PLAN = { planHash: 'dde62168' }

export const SNAPSHOTS = '/var/lib/rancher/rke2/server/db/snapshots'
export const IMAGES = '/var/lib/rancher/rke2/agent/images'
export const FOLDERS: readonly string[] = [
  '/usr/local/bin',
  '/var/lib/drover',
  IMAGES,
  SNAPSHOTS,
  '/var/lib/rancher/rke2/agent/pod-manifests',
]

/** Time from the end of one pod of a Job to the start of the next. */
export const NEXT_POD_MS = 10_000

/** Returns a machine before its upgrade, and the content of the new binary. */
export function machineFor(name: string): { machine: Machine; next: string } {
  const upgrade = UPGRADES[name] ?? RESTARTS[name]
  if (upgrade === undefined) throw new Error(`unknown upgrade: ${name}`)
  const { role, program } = upgrade
  const machine = rke2Machine(role)
  podInfo(machine, 'uid-1', 1, '')
  // A restart is refused while the data directory is empty.
  if (name in RESTARTS) machine.file('/var/lib/rancher/rke2/agent/client-ca.crt', 'certificate')
  if (upgrade.isMisconfigured) {
    machine.state.pinned['kube-apiserver'] = 'other/apiserver:1'
    machine.state.broken = ['kube-apiserver']
  }
  return {
    machine,
    next: carry(machine, program, 'rke2', { 'rke2-images.linux-amd64.tar.zst': 'new images' }),
  }
}

export function filesOf(machine: Machine): readonly SavedFile[] {
  const paths = FOLDERS.flatMap((folder) =>
    machine.names(folder).map((name) => `${folder}/${name}`),
  )
  return paths.flatMap((path) => {
    const inode = machine.inodeAt(path)
    return inode === undefined ? [] : [{ path, data: inode.data, attributes: inode.attributes }]
  })
}

export async function restoreMachine({
  upgrade,
  wallMs,
  restarted,
  files,
}: KilledPayload): Promise<{ machine: Machine; next: string }> {
  const { machine, next } = machineFor(upgrade)
  const { host } = machine
  // The old binary keeps its inode under each of its names, because the payload compares that with
  // the inode of the running process.
  const oldBinary = '/old-binary'
  host.machine.hardLink(BINARY, oldBinary)
  for (const { path } of filesOf(machine)) host.machine.remove(path)
  for (const { path, data, attributes } of files) {
    if (data === machine.inodeAt(oldBinary)?.data) host.machine.hardLink(oldBinary, path)
    else machine.file(path, data, attributes)
  }
  host.machine.remove(oldBinary)
  machine.advance(Math.max(0, wallMs - host.clock.wall()))
  if (restarted)
    await host.runOnMachine(['systemctl', 'restart', machine.service?.unit ?? ''], NEXT_POD_MS)
  machine.advance(NEXT_POD_MS)
  machine.revive()
  return { machine, next }
}
