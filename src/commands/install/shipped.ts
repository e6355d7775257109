/** What the build puts beside the program for `drover install`. See tools/install-files.ts. */
import type { Build } from './build.ts'
import type { InstallObject } from './manifest.ts'

/** The folders of manifests/components. */
export const PARTS = [
  'admission',
  'any-node',
  'channel',
  'kured',
  'monitoring',
  'network-policy',
] as const

export type Part = (typeof PARTS)[number]

export interface Kustomization {
  readonly objects: readonly InstallObject[]
  /** Merge patches, each for the object that it names. */
  readonly patches: readonly InstallObject[]
}

export interface Description {
  readonly build: Build
  /** The official Node.js image, with a tag and a digest. */
  readonly baseImage: string
  /** The objects of manifests/, in the order in which they can be created. */
  readonly core: readonly InstallObject[]
  readonly parts: Readonly<Record<Part, Kustomization>>
}

export interface Shipped extends Description {
  readonly bundle: Uint8Array
}

export const DESCRIPTION_FILE = 'install.json'
export const BUNDLE_FILE = 'bundle.br'
