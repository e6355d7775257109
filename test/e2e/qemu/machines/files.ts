/** The files of two test machines, on each of which a kubelet runs one static pod. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildSync } from 'esbuild'
import { root as project } from '../../../support/root.ts'
import { buildDebian, debianRoot } from '../../distributions/debian.ts'
import { note } from '../../distributions/until.ts'
import { busybox } from '../../nodes/image-roots.ts'
import { writeImages } from '../../nodes/image.ts'
import { layout, OLD, PAUSE_IMAGE } from '../../nodes/layout.ts'
import { buildMachineProgram } from '../../nodes/machine-programs.ts'
import { packaged, place, placeLibraries, unpackPackages } from '../../nodes/programs.ts'

const PROGRAMS = ['containerd', 'containerd-shim-runc-v2', 'ctr', 'runc']

/** Serves the name of its machine and the limits that the kernel has for it. */
const SCRIPT = `cd /sys/fs/cgroup
  echo $(hostname) $(cat memory.max cpu.max) >/tmp/index.html
  exec httpd -f -h /tmp`
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: {
    hostNetwork: true,
    containers: [
      {
        name: 'web',
        image: PAUSE_IMAGE,
        command: ['sh', '-c', SCRIPT],
        resources: { limits: { memory: '64Mi', cpu: '500m' } },
      },
    ],
  },
}

/** Fills the folder with main.js and all that it needs. */
export function prepareMachines(folder: string, kubelet: string): void {
  const paths = layout(folder)
  const packages = unpackPackages(note)
  const programs = PROGRAMS.map((name) => packaged(packages, name))
  for (const name of PROGRAMS) place(packaged(packages, name), join(paths.programs, name))
  place(kubelet, join(paths.programs, 'kubelet'))
  buildMachineProgram('boot', paths.boot)
  const image = join(folder, 'image')
  busybox(packages, image)

  busybox(packages, paths.skeleton)
  placeLibraries([...programs, kubelet], paths.skeleton, packages)
  addService(paths.skeleton, image, 'cgroupfs')

  buildDebian(note)
  execFileSync('cp', ['--archive', debianRoot(), paths.systemd])
  place(packaged(packages, 'busybox'), join(paths.systemd, 'usr/bin/busybox'))
  addService(paths.systemd, image, 'systemd')
  const enable = ['systemctl', '--quiet', 'add-wants', 'multi-user.target', 'rke2-agent.service']
  execFileSync('chroot', [paths.systemd, ...enable])

  buildSync({
    entryPoints: [join(project, 'test/e2e/qemu/machines/main.ts')],
    outdir: join(folder, 'dist'),
    bundle: true,
    format: 'esm',
    platform: 'node',
  })
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}')
}

const template = (name: string): string =>
  readFileSync(join(project, 'test/e2e/nodes/machine/files', name), 'utf8')

function addService(root: string, image: string, driver: 'cgroupfs' | 'systemd'): void {
  const files = {
    'etc/rancher/rke2/containerd.toml': `${template('containerd.toml')}SystemdCgroup = ${driver === 'systemd'}\n`,
    'etc/rancher/rke2/kubelet.yaml': template('kubelet.yaml').replace('cgroupfs', driver),
    'etc/rancher/rke2/kubelet.args': '--config=/etc/rancher/rke2/kubelet.yaml',
    'etc/systemd/system/rke2-agent.service': template('rke2.service').replace('ROLE', 'agent'),
    'var/lib/rancher/rke2/agent/pod-manifests/web.json': JSON.stringify(POD),
    'var/log/kubelet.log': '',
  }
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    writeFileSync(join(root, file), text)
  }
  buildMachineProgram('rke2', join(root, 'usr/local/bin/rke2'), { version: OLD.version })
  const images = join(root, 'var/lib/rancher/rke2/agent/images')
  mkdirSync(images)
  writeImages(join(images, 'base.tar'), [
    { name: PAUSE_IMAGE, layers: [image], entrypoint: ['sleep', '2147483647'] },
  ])
}
