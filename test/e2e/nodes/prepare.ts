/**
 * Builds what the nodes consist of: programs, releases, images. The first run needs the network;
 * the tests do not.
 */
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { buildKube } from '../kubernetes/binary.ts'
import { root } from '../../support/root.ts'
import { buildImages } from './built-images.ts'
import { busybox, payloadRuntime } from './image-roots.ts'
import { writeImages } from './image.ts'
import {
  APISERVER_IMAGE,
  CHANGED_ETCD_IMAGE,
  ETCD_IMAGE,
  type Layout,
  NEW,
  PAUSE_IMAGE,
  PAYLOAD_IMAGE,
  type Release,
  RELEASES,
  tagOf,
  TOOLS_IMAGE,
  UPSTREAM_IMAGE,
} from './layout.ts'
import { buildMachineProgram } from './machine-programs.ts'
import { packaged, place, placeLibraries, unpackPackages } from './programs.ts'
import { writeServerTls } from './server-tls.ts'
import { POD_NAMES } from './static-pods.ts'
import { sha256 } from './sum.ts'
import { prepareSystemd } from './systemd.ts'

const NODE_PROGRAMS = [
  'containerd',
  'containerd-shim-runc-v2',
  'ctr',
  'etcdctl',
  'host-local',
  'loopback',
  'ptp',
  'runc',
]
const FOREIGN_ARCHITECTURE = process.arch === 'x64' ? 'arm64' : 'amd64'

/** `dockerfiles`: also build the images of the Dockerfiles. */
export async function prepare(
  paths: Layout,
  dockerfiles: boolean,
  say: (text: string) => void,
): Promise<void> {
  const kube = await buildKube(say)
  const packages = unpackPackages(say)
  for (const name of NODE_PROGRAMS) place(packaged(packages, name), join(paths.programs, name))
  // The program that it is depends on the name by which it is called.
  for (const name of ['kube', 'kubelet', 'etcd', 'kube-apiserver'])
    place(kube, join(paths.programs, name))
  copyFileSync(
    join(root, 'test/e2e/nodes/machine/files/kubectl.sh'),
    join(paths.programs, 'kubectl'),
  )
  busybox(packages, paths.skeleton)
  placeLibraries(
    NODE_PROGRAMS.map((name) => join(paths.programs, name)),
    paths.skeleton,
    packages,
  )
  prepareSystemd(paths.systemd, packages)
  writeServerTls(paths.serverTls)
  buildMachineProgram('readyz', join(paths.programs, 'readyz'))
  buildMachineProgram('boot', paths.boot)
  for (const release of RELEASES) buildRelease(release, paths.release(release))
  images(paths, packages, dockerfiles)
}

function buildRelease({ version, fault }: Release, file: string): void {
  const env: Record<string, string> = fault === 'foreign' ? { GOARCH: FOREIGN_ARCHITECTURE } : {}
  buildMachineProgram(
    'rke2',
    file,
    { version, fault: fault === 'foreign' || fault === 'truncated' ? '' : (fault ?? '') },
    env,
  )
}

function images(paths: Layout, packages: string, dockerfiles: boolean): void {
  const work = join(paths.folder, 'image-roots')
  const base = join(work, 'base')
  busybox(packages, base)
  mkdirSync(paths.images, { recursive: true })
  const pods = join(work, 'static-pods')
  for (const folder of ['bin', 'www']) mkdirSync(join(pods, folder), { recursive: true })
  for (const name of POD_NAMES) {
    copyFileSync(join(root, 'test/e2e/nodes/static-pod.sh'), join(pods, 'bin', name))
    chmodSync(join(pods, 'bin', name), 0o755)
  }
  writeFileSync(join(pods, 'www/health'), 'ok')
  writeImages(join(paths.images, 'base.tar'), [
    { name: PAUSE_IMAGE, layers: [base], entrypoint: ['/bin/busybox', 'sleep', '2147483647'] },
    { name: TOOLS_IMAGE, layers: [base], entrypoint: ['/bin/sh'] },
  ])
  const podImages = RELEASES.flatMap((release) =>
    [CHANGED_ETCD_IMAGE, APISERVER_IMAGE].map((name) => name.replace('RELEASE', tagOf(release))),
  )
  writeImages(
    join(paths.images, 'static-pods.tar'),
    // The argument makes each image another one, which a registry has to be asked for.
    [ETCD_IMAGE, ...podImages].map((name) => ({
      name,
      layers: [base, pods],
      entrypoint: [],
      cmd: [name],
    })),
  )
  const script = join(work, 'stand-in')
  mkdirSync(join(script, 'bin'), { recursive: true })
  copyFileSync(join(root, 'test/e2e/nodes/stand-in.sh'), join(script, 'bin/upgrade.sh'))
  chmodSync(join(script, 'bin/upgrade.sh'), 0o755)
  const carried = new Map(
    RELEASES.map((release) => [release, carry(paths, release, join(work, tagOf(release)))]),
  )
  writeImages(
    join(paths.images, 'upstream.tar'),
    [...carried].map(([release, folder]) => ({
      name: `${UPSTREAM_IMAGE}:${tagOf(release)}`,
      layers: [base, script, folder],
      entrypoint: ['/bin/upgrade.sh'],
      cmd: ['upgrade'],
    })),
  )
  const [runtime, drover] = [join(work, 'runtime'), join(work, 'drover')]
  payloadRuntime(runtime, packages)
  mkdirSync(join(drover, 'drover/dist'), { recursive: true })
  for (const name of readdirSync(join(root, 'dist'))) {
    if (name.endsWith('.js'))
      copyFileSync(join(root, 'dist', name), join(drover, 'drover/dist', name))
  }
  copyFileSync(join(root, 'package.json'), join(drover, 'drover/package.json'))
  writeImages(
    join(paths.images, 'payload.tar'),
    [...carried].map(([release, folder]) => ({
      name: `${PAYLOAD_IMAGE}:${tagOf(release)}`,
      layers: [base, runtime, drover, folder],
      entrypoint: ['node', '/drover/dist/main.js', 'payload'],
      cmd: ['upgrade'],
    })),
  )
  if (dockerfiles) buildImages(paths, base, carried.get(NEW) as string, packages)
  rmSync(work, { recursive: true })
}

/** Files that both kinds of images have in /opt. */
function carry(paths: Layout, release: Release, folder: string): string {
  const file = join(folder, 'opt/rke2')
  mkdirSync(join(folder, 'opt'), { recursive: true })
  copyFileSync(paths.release(release), file)
  writeFileSync(join(folder, 'opt/SHA256SUMS'), `${sha256(file)}  rke2\n`)
  if (release.fault === 'truncated') truncateSync(file, Math.floor(statSync(file).size / 2))
  return folder
}
