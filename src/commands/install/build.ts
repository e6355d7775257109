/** Identifies and orders builds of Drover, many of which have the same version. */
import compare from 'semver/functions/compare.js'
import valid from 'semver/functions/valid.js'
import type { PodTemplateSpec } from '../../kube/objects/types.ts'

export interface Build {
  readonly version: string
  /** Missing if the source was built outside of Git. */
  readonly commit?: { readonly hash: string; readonly time: string }
}

/** On the pods that `drover install` writes: the command's build, as `VERSION [HASH TIME]`. */
export const ANNOTATION_BUILD = 'drover.io/build'

export const buildAnnotation = ({ version, commit }: Build): string =>
  commit === undefined ? version : `${version} ${commit.hash} ${commit.time}`

export function buildOf(pod: Pick<PodTemplateSpec, 'metadata'> | undefined): Build | undefined {
  const [version = '', hash, time = ''] =
    pod?.metadata?.annotations?.[ANNOTATION_BUILD]?.split(' ') ?? []
  if (valid(version) === null) return undefined
  const hasCommit = hash !== undefined && !Number.isNaN(Date.parse(time))
  return hasCommit ? { version, commit: { hash, time } } : { version }
}

/** Without both commits, only the versions count. */
export function isOlderBuild(build: Build, than: Build): boolean {
  const order = compare(build.version, than.version)
  if (order !== 0 || build.commit === undefined || than.commit === undefined) return order < 0
  return Date.parse(build.commit.time) < Date.parse(than.commit.time)
}

/** Such as `0.1.0 (1232dfaa, 2026-12-28)`. */
export const buildText = ({ version, commit }: Build): string =>
  commit === undefined ? version : `${version} (${commit.hash}, ${commit.time.slice(0, 10)})`

/** The build that an image's tag names, if that is a version. */
export function releaseBuild(tag: string | undefined): Build | undefined {
  const version = valid(tag)
  return version === null ? undefined : { version }
}
