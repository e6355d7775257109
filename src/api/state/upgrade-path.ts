/**
 * The value of the annotation upgrade.drover.io/path: the releases that a Plan installs one after
 * another, such as `v1.33.7+rke2r3,v1.34.12+rke2r1,v1.35.9+rke2r2/or-lower`.
 */
import { cachedByObject } from '../../base/cached.ts'
import { bounded } from '../../base/plain-text.ts'
import { ANNOTATION_PATH } from '../names.ts'
import type { Plan } from '../plan/plan.ts'
import { isSameVersion } from '../policy/release.ts'
import { compareVersions, type Version } from '../releases/version.ts'
import { parseRelease } from './rollback-request.ts'

/** More than twice the supported minor versions. */
const MAX_PATH_RELEASES = 32

/** Leaves room for the target, and for the steps that etcd and older agents need. */
export const MAX_NAMED_STEPS = 24

export interface PathRelease {
  readonly version: Version
  /** `OrLower`: Drover chose it, so a lower revision may replace one that has no image. */
  readonly revision: 'Exact' | 'OrLower'
}

export interface UpgradePath {
  /** The releases before the target, oldest first. */
  readonly steps: readonly PathRelease[]
  readonly target: PathRelease
}

type ParsedPath =
  | { readonly is: 'Valid'; readonly path: UpgradePath }
  | { readonly is: 'Invalid'; readonly error: string }
  | { readonly is: 'Absent' }

const ENTRY = /^([^/]{1,63})(\/or-lower)?$/

export const formatPath = ({ steps, target }: UpgradePath): string =>
  [...steps, target].map(formatEntry).join(',')

const formatEntry = ({ version, revision }: PathRelease): string =>
  revision === 'OrLower' ? `${version.text}/or-lower` : version.text

function parseEntry(text: string): PathRelease | undefined {
  const [, name = '', orLower] = ENTRY.exec(text) ?? []
  const version = parseRelease(name)
  return version && { version, revision: orLower === undefined ? 'Exact' : 'OrLower' }
}

const invalid = (error: string): ParsedPath => ({ is: 'Invalid', error })

function parsePath(text: string): ParsedPath {
  const entries = text.split(/[\s,]+/).filter((entry) => entry !== '')
  if (entries.length > MAX_PATH_RELEASES)
    return invalid(`it has more than ${MAX_PATH_RELEASES} releases`)
  const steps: PathRelease[] = []
  for (const entry of entries) {
    const step = parseEntry(entry)
    if (step === undefined)
      return invalid(`${JSON.stringify(bounded(entry, 100))} is not a release of RKE2 or K3s`)
    const before = steps.at(-1)?.version
    if (before !== undefined && !canFollow(before, step.version))
      return invalid(`${step.version.text} cannot follow ${before.text}`)
    steps.push(step)
  }
  const target = steps.pop()
  if (target === undefined) return invalid('it is empty')
  return { is: 'Valid', path: { steps, target } }
}

export const canFollow = (earlier: Version, later: Version): boolean =>
  earlier.distribution === later.distribution && compareVersions(earlier, later) < 0

const pathIn = cachedByObject((annotations: Readonly<Record<string, string>>): ParsedPath => {
  const text = annotations[ANNOTATION_PATH]
  return text === undefined ? { is: 'Absent' } : parsePath(text)
})

/** A path to another version than the Plan's is left over from an earlier upgrade. */
export function pathOf({ metadata, spec }: Plan): UpgradePath | undefined {
  const parsed = pathIn(metadata.annotations)
  if (parsed.is !== 'Valid') return undefined
  const isLeftOver = spec.version && !isSameVersion(spec.version, parsed.path.target.version.text)
  return isLeftOver ? undefined : parsed.path
}

export const hasListedSteps = (plan: Plan): boolean => (pathOf(plan)?.steps.length ?? 0) > 0

/** The Plan's status is about a step, and not yet about the target. */
export function isAtListedStep(plan: Plan): boolean {
  const last = pathOf(plan)?.steps.at(-1)
  const current = parseRelease(plan.status.latestVersion)
  return last !== undefined && current !== undefined && !canFollow(last.version, current)
}

/** A mistyped path makes the Plan invalid, because it would otherwise skip its steps. */
export function pathError({ metadata }: Plan): string | undefined {
  const parsed = pathIn(metadata.annotations)
  if (parsed.is !== 'Invalid') return undefined
  return `annotation ${ANNOTATION_PATH} must list the steps and then the target, oldest first, but ${parsed.error}`
}
