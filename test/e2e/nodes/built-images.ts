/**
 * Builds the images of `Dockerfile` and `upgrade-image/Dockerfile`. Their base images come from a
 * registry, which many machines cannot reach, so stand-ins with this machine's programs take their
 * place.
 */
import { execFileSync, spawnSync } from 'node:child_process'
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
import { dirname, join } from 'node:path'
import { root } from '../../support/root.ts'
import { ARCHITECTURE, type Image, writeImages } from './image.ts'
import { BUILT_PAYLOAD_IMAGE, BUILT_REGISTRY, type Layout, NEW, tagOf } from './layout.ts'
import { placeLibraries, whereIs } from './programs.ts'

const BUILD_MS = 300_000
/**
 * Where the builder finds certificate authorities that this machine trusts in addition to Node's
 * own.
 */
const AUTHORITIES = '/etc/ssl/extra-authorities.crt'

/**
 * `shell`: a root folder with a shell. `carried`: one with the files of the release `NEW` in /opt.
 */
export function buildImages(paths: Layout, shell: string, carried: string, packages: string): void {
  const work = join(paths.folder, 'builder')
  const builder = join(work, 'builder')
  const env = furnishBuilder(builder, packages)
  const base = (name: string, image: Omit<Image, 'name' | 'entrypoint'>): string => {
    const archive = join(work, `${name}.tar`)
    writeImages(archive, [{ name, entrypoint: [], ...image }])
    return `oci-archive:${archive}`
  }
  const node = base('node', { layers: [shell, builder], env })
  const bases = {
    NODE_IMAGE: node,
    DEBIAN_IMAGE: node,
    UPGRADE_IMAGE: base('upgrade', { layers: [carried] }),
  }
  const storage = join(work, 'storage.conf')
  writeFileSync(
    storage,
    `[storage]\ndriver = "overlay"\ngraphroot = "${work}/storage"\nrunroot = "${work}/run"\n`,
  )
  // The builder leaves mounts behind, which end with their namespace.
  const run = (...command: readonly string[]): void => {
    const { status, output } = spawnSync('unshare', ['--mount', ...command], {
      cwd: root,
      env: { ...process.env, CONTAINERS_STORAGE_CONF: storage, CONTAINER_TOOL: 'buildah' },
      timeout: BUILD_MS,
      encoding: 'utf8',
    })
    if (status !== 0)
      throw new Error(`${command.slice(0, 4).join(' ')} failed:\n${output.join('').slice(-4000)}`)
  }
  const task = (
    name: string,
    options: readonly string[],
    values: Readonly<Record<string, string>> = {},
  ): void => {
    const all = Object.entries({ ...bases, ...values }).flatMap(([key, value]) => [
      '--build-arg',
      `${key}=${value}`,
    ])
    run(process.execPath, 'tools/task.js', name, ...options, ...all)
  }
  const platform = `linux/${ARCHITECTURE}`
  task('release', [
    '--registry',
    BUILT_REGISTRY,
    '--archive',
    '--allow-dirty',
    '--platform',
    platform,
    '--out',
    paths.page,
  ])
  mkdirSync(paths.registry)
  const archive = readdirSync(paths.page).find((name) => name.endsWith('-image.tar')) ?? ''
  execFileSync('tar', ['-C', paths.registry, '-xf', join(paths.page, archive)])
  // With layers, this build finds the bundle of the first one.
  const payload = `${BUILT_PAYLOAD_IMAGE}:${tagOf(NEW)}`
  task('image', ['upgrade-image/Dockerfile', '--layers', '-t', payload], {
    SOURCE: 'image',
    DISTRIBUTION: 'rke2',
    VERSION: NEW.version,
  })
  run('buildah', 'push', payload, `oci:${paths.registry}:${payload}`)
  rmSync(work, { recursive: true })
}

/**
 * Creates what the Dockerfiles use of Node's and Debian's images. Returns the environment variables
 * that npm needs.
 */
function furnishBuilder(folder: string, packages: string): readonly string[] {
  const at = (path: string): string => join(folder, path)
  // busybox has these too, but the Dockerfiles need GNU's options, and its shell would prefer its
  // own.
  const programs = {
    'bin/sh': 'sh',
    ...Object.fromEntries(
      ['cp', 'find', 'flock', 'nsenter'].map((name) => [`usr/bin/${name}`, name]),
    ),
  }
  for (const [to, name] of Object.entries(programs)) place(whereIs(name), at(to))
  place(process.execPath, at('usr/local/bin/node'))
  placeLibraries([process.execPath, ...Object.values(programs).map(whereIs)], folder, packages)
  const npm = dirname(dirname(whereIs('npm')))
  cpSync(npm, at('usr/local/lib/node_modules/npm'), { recursive: true, dereference: true })
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', at('usr/local/bin/npm'))
  symlinkSync('/bin/env', at('usr/bin/env'))
  const registry = execFileSync('npm', ['config', 'get', 'registry'], {
    cwd: root,
    encoding: 'utf8',
  }).trim()
  const authorities = process.env['NODE_EXTRA_CA_CERTS']
  if (authorities === undefined) return [`npm_config_registry=${registry}`]
  place(authorities, at(AUTHORITIES))
  return [`npm_config_registry=${registry}`, `NODE_EXTRA_CA_CERTS=${AUTHORITIES}`]
}

function place(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  copyFileSync(from, to)
  chmodSync(to, 0o755)
}
