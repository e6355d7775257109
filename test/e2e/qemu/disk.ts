/** The guest's disk: Debian with SELinux, the stand-in for RKE2, and the payload's image. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bootstrapDebian, cachedRoot } from '../distributions/debian.ts'
import { root as project } from '../../support/root.ts'
import { payloadRuntime } from '../nodes/image-roots.ts'
import { buildMachineProgram } from '../nodes/machine-programs.ts'
import { sha256 } from '../nodes/sum.ts'

export const RELEASES = {
  old: { version: 'v1.33.4+rke2r1', fault: '' },
  good: { version: 'v1.33.5+rke2r1', fault: '' },
  broken: { version: 'v1.33.6+rke2r1', fault: 'crash' },
} as const

const PACKAGES = [
  'dbus',
  'linux-image-cloud-amd64',
  'runc',
  'selinux-policy-default',
  'systemd-sysv',
  'udev',
]
const STEP_MS = 600_000

const run = (program: string, ...args: readonly string[]): void =>
  void execFileSync(program, args, { timeout: STEP_MS, stdio: 'pipe' })

/** Creates `root`, and from it `disk`, in the folder. `furnish` adds the test's files to `root`. */
export function buildDisk(
  folder: string,
  say: (text: string) => void,
  furnish: (root: string) => void = (root) => addPayloadWithSelinux(root, folder),
): void {
  const root = join(folder, 'root')
  bootstrapDebian(PACKAGES, say)
  run('cp', '--archive', cachedRoot(PACKAGES), root)
  cpSync(join(project, 'test/e2e/qemu/files'), join(root, 'srv'), { recursive: true })
  cpSync(join(root, 'srv/commands.service'), join(root, 'etc/systemd/system/commands.service'))
  run('chroot', root, 'systemctl', 'enable', 'commands.service')
  // It was copied from this machine, and the guest has no network.
  rmSync(join(root, 'etc/resolv.conf'), { force: true })
  furnish(root)
  run('mke2fs', '-q', '-t', 'ext4', '-d', root, join(folder, 'disk'), '2G')
}

function addPayloadWithSelinux(root: string, folder: string): void {
  addService(root)
  addImage(join(root, 'srv/image'), folder)
  // Overlayfs acts with the rights of the process that mounted it. The policy confines mount, but
  // not this copy, which takes the place of a container runtime.
  cpSync(join(root, 'usr/bin/mount'), join(root, 'usr/local/sbin/unconfined-mount'))
  run('chroot', root, 'semodule', '--noreload', '--install=/srv/pod.cil')
  const contexts = '/etc/selinux/default/contexts/files/file_contexts'
  // setfiles opens the files through /proc.
  run('unshare', `--root=${root}`, '--mount-proc', 'setfiles', '-m', '-F', contexts, '/')
}

function addService(root: string): void {
  for (const [name, values] of Object.entries(RELEASES)) {
    const release = join(root, 'srv/releases', name)
    buildMachineProgram('rke2', join(release, 'rke2'), values)
    writeFileSync(join(release, 'SHA256SUMS'), `${sha256(join(release, 'rke2'))}  rke2\n`)
  }
  cpSync(join(root, 'srv/releases/old/rke2'), join(root, 'usr/local/bin/rke2'))
  for (const name of ['containerd', 'kubelet'])
    buildMachineProgram('idle', join(root, 'var/lib/rancher/rke2/bin', name))
  mkdirSync(join(root, 'etc/rancher/rke2'), { recursive: true })
  writeFileSync(join(root, 'etc/rancher/rke2/kubelet.args'), '')
  const unit = readFileSync(join(project, 'test/e2e/nodes/machine/files/rke2.service'), 'utf8')
  writeFileSync(join(root, 'etc/systemd/system/rke2-agent.service'), unit.replace('ROLE', 'agent'))
}

/** @param packages a folder without libraries, so that those of this machine are used */
function addImage(image: string, packages: string): void {
  payloadRuntime(image, packages)
  cpSync(join(project, 'dist'), join(image, 'drover/dist'), { recursive: true })
  cpSync(join(project, 'package.json'), join(image, 'drover/package.json'))
}
