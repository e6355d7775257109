/** Builds the files that `drover install` and `drover version` need beside the program. */
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { brotliCompressSync, constants } from 'node:zlib'
import { parse, parseAllDocuments } from 'yaml'
import { BUILD_FILE } from '../src/base/version.ts'
import type { Build } from '../src/commands/install/build.ts'
import type { InstallObject } from '../src/commands/install/manifest.ts'
import {
  BUNDLE_FILE,
  DESCRIPTION_FILE,
  type Description,
  type Kustomization,
  PARTS,
} from '../src/commands/install/shipped.ts'
import { lastCommit } from './checkout.js'

export interface OutputFile {
  readonly path: string
  readonly contents: Uint8Array | string
}

/** Level 11 saves a tenth, but takes ten times as long. */
const BROTLI = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 }

/** @param files the other files in `outdir`, all of which are text */
export function installFiles(
  root: string,
  outdir: string,
  files: readonly OutputFile[],
): readonly OutputFile[] {
  const description = descriptionOf(root)
  const build = { path: join(outdir, BUILD_FILE), contents: JSON.stringify(description.build) }
  return [
    build,
    { path: join(outdir, BUNDLE_FILE), contents: packBundle([...files, build]) },
    { path: join(outdir, DESCRIPTION_FILE), contents: JSON.stringify(description) },
  ]
}

/** The script in src/api/pods/bundle.ts unpacks it. */
export function packBundle(files: readonly OutputFile[]): Uint8Array {
  const texts = files.map(({ path, contents }) => [
    `dist/${basename(path)}`,
    Buffer.from(contents).toString(),
  ])
  const all = { 'package.json': '{"type":"module"}\n', ...Object.fromEntries(texts) } as object
  return brotliCompressSync(JSON.stringify(all), { params: BROTLI })
}

export function descriptionOf(root: string): Description {
  const baseImage = /^ARG NODE_IMAGE=(\S+)/m.exec(read(root, 'Dockerfile'))?.[1]
  if (baseImage === undefined) throw new Error('the Dockerfile has no default for NODE_IMAGE')
  const parts = PARTS.map((part) => [part, kustomization(join(root, 'manifests/components', part))])
  return {
    build: buildOf(root),
    baseImage,
    core: kustomization(join(root, 'manifests')).objects,
    parts: Object.fromEntries(parts) as Description['parts'],
  }
}

const read = (...path: readonly string[]): string => readFileSync(join(...path), 'utf8')

function kustomization(folder: string): Kustomization {
  const { resources = [], patches = [] } = parse(read(folder, 'kustomization.yaml')) as {
    readonly resources?: readonly string[]
    readonly patches?: readonly { readonly patch: string }[]
  }
  const objectsIn = (resource: string): readonly InstallObject[] =>
    resource.endsWith('.yaml')
      ? parseAllDocuments(read(folder, resource)).map(
          (document) => document.toJS() as InstallObject,
        )
      : kustomization(join(folder, resource)).objects
  return {
    objects: resources.flatMap(objectsIn),
    patches: patches.map(({ patch }) => parse(patch) as InstallObject),
  }
}

function buildOf(root: string): Build {
  const { version } = JSON.parse(read(root, 'package.json')) as Build
  const [hash, seconds] = lastCommit(root)?.split(' ') ?? []
  if (hash === undefined) return { version }
  const time = new Date(Number(seconds) * 1000).toISOString().replace('.000', '')
  return { version, commit: { hash: hash.slice(0, 8), time } }
}
