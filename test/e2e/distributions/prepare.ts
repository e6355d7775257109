/** Prepares the machines' files, the registry and the command. Only this step uses the network. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { CONTROLLER_COMMAND, CONTROLLER_ENV } from '../../../src/commands/install/runtime.ts'
import { buildRelease } from '../../compatibility/build-release.ts'
import { installFromGit, runIn } from '../install/install.ts'
import { root } from '../../support/root.ts'
import { busybox, payloadRuntime } from '../nodes/image-roots.ts'
import type { Image } from '../nodes/image.ts'
import { type Layout, TOOLS_IMAGE } from '../nodes/layout.ts'
import { buildMachineProgram } from '../nodes/machine-programs.ts'
import { packaged, place, unpackPackages } from '../nodes/programs.ts'
import { sha256 } from '../nodes/sum.ts'
import { buildDebian } from './debian.ts'
import { addSavedImages, createStore } from './image-store.ts'
import { copyPostgres, hasPostgres } from './postgres.ts'
import {
  CONTROLLER_IMAGE,
  manifestFile,
  NODE_IMAGE,
  npmPrefix,
  payloadImage,
  POSTGRES_IMAGE,
  TRAFFIC_IMAGE,
  unpacked,
} from './prepared.ts'
import { FILES, imageArchivesOf, officialNodeImage, type RealRelease } from './releases.ts'

/** RKE2's own CNIs come as charts, which most scenarios turn off. */
const CNI_PLUGINS = ['bridge', 'host-local', 'loopback', 'ptp']
const TAR_MS = 120_000

export async function prepareDistributions(
  paths: Layout,
  releases: readonly RealRelease[],
  say: (text: string) => void,
): Promise<void> {
  buildDebian(say)
  buildMachineProgram('boot', paths.boot)
  const packages = unpackPackages(say)
  for (const name of CNI_PLUGINS) place(packaged(packages, name), join(paths.programs, name))
  const commit = process.env['DROVER_TEST_COMMIT']
  if (commit) say(`testing Drover ${commit} instead of this checkout`)
  await installDrover(paths, commit ? await buildRelease(commit) : root)
  for (const release of releases) unpack(release, unpacked(paths, release))
  const work = join(paths.folder, 'image-roots')
  createStore(paths.registry, ownImages(paths, releases, packages, work))
  rmSync(work, { recursive: true })
  for (const archive of releases.flatMap(imageArchivesOf)) addSavedImages(paths.registry, archive)
  // It is pulled by its digest, so it needs no name.
  const node = officialNodeImage()
  if (node !== undefined)
    cpSync(join(node, 'blobs'), join(paths.registry, 'blobs'), { recursive: true })
}

async function installCommand(paths: Layout, checkout: string): Promise<void> {
  if (process.env['DROVER_TEST_FROM_GIT']) return void (await installFromGit(npmPrefix(paths)))
  await runIn(checkout, 'npm', 'pack', '--ignore-scripts', '--pack-destination', paths.folder)
  const tarball = readdirSync(paths.folder).find((name) => name.endsWith('.tgz'))
  const prefix = npmPrefix(paths)
  await runIn(paths.folder, 'npm', 'install', '--global', '--prefix', prefix, `./${tarball}`)
}

/** Installs the command with npm, and renders the manifests. */
async function installDrover(paths: Layout, checkout: string): Promise<void> {
  await installCommand(paths, checkout)
  const manifests = await runIn(checkout, 'kubectl', 'kustomize', 'manifests')
  writeFileSync(
    manifestFile(paths),
    manifests.replace(/image: drover:.*/, `image: ${CONTROLLER_IMAGE}`),
  )
}

function unpack({ distribution, folder }: RealRelease, to: string): void {
  const program = join(folder, FILES[distribution].program)
  mkdirSync(join(to, 'bin'), { recursive: true })
  if (distribution === 'rke2') {
    execFileSync('tar', ['-C', to, '--no-same-owner', '-xf', program], { timeout: TAR_MS })
    return
  }
  copyFileSync(program, join(to, 'bin/k3s'))
  chmodSync(join(to, 'bin/k3s'), 0o755)
}

/** Like the images of the Dockerfiles, with this machine's Node.js in place of their base images. */
function ownImages(
  paths: Layout,
  releases: readonly RealRelease[],
  packages: string,
  work: string,
): readonly Image[] {
  const shell = join(work, 'shell')
  const node = join(work, 'node')
  const drover = join(work, 'drover')
  const traffic = trafficImage(join(work, 'traffic'))
  busybox(packages, shell)
  payloadRuntime(node, packages)
  cpSync(join(npmPrefix(paths), 'lib/node_modules/drover'), join(drover, 'drover'), {
    recursive: true,
  })
  // Supervised Jobs start Node.js by this path.
  mkdirSync(join(drover, 'nodejs/bin'), { recursive: true })
  symlinkSync('/usr/bin/node', join(drover, 'nodejs/bin/node'))
  const command = ['node', '/drover/dist/main.js']
  const payloads = releases.map((release): Image => {
    const { distribution, version } = release
    const carried = join(work, version)
    const binary = join(carried, 'opt', distribution)
    place(join(unpacked(paths, release), 'bin', distribution), binary)
    writeFileSync(join(carried, 'opt/SHA256SUMS'), `${sha256(binary)}  ${distribution}\n`)
    return {
      name: `${payloadImage(distribution)}:${toTagForm(version)}`,
      layers: [shell, node, drover, carried],
      entrypoint: [...command, 'payload'],
      cmd: ['upgrade'],
    }
  })
  return [
    { name: TOOLS_IMAGE, layers: [shell], entrypoint: ['/bin/sh'] },
    { name: NODE_IMAGE, layers: [shell, node], entrypoint: ['node'] },
    {
      name: CONTROLLER_IMAGE,
      layers: [shell, node, drover],
      entrypoint: CONTROLLER_COMMAND,
      env: CONTROLLER_ENV.map(({ name, value }) => `${name}=${value}`),
      user: '65534:65534',
    },
    traffic,
    ...postgresImages([shell, ...traffic.layers], join(work, 'postgres'), packages),
    ...payloads,
  ]
}

/** Without PostgreSQL, only the scenarios that need it fail, and they say why. */
function postgresImages(
  base: readonly string[],
  folder: string,
  packages: string,
): readonly Image[] {
  if (!hasPostgres()) return []
  copyPostgres(folder, packages)
  const layers = [...base, folder]
  return [{ name: POSTGRES_IMAGE, layers, entrypoint: ['/bin/sh', '-ec'], user: '65534:65534' }]
}

function trafficImage(folder: string): Image {
  buildMachineProgram('application', join(folder, 'application'))
  buildMachineProgram('client', join(folder, 'client'))
  buildMachineProgram('leader', join(folder, 'leader'))
  return { name: TRAFFIC_IMAGE, layers: [folder], entrypoint: ['/application'] }
}
