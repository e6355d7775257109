/** How a screen spells versions. A printed command needs the full name, which selects one release. */
import { toReleaseForm } from './version.ts'

const withoutRevision = (release: string): string => release.replace(/\+(?:rke2r|k3s)\d+$/, '')

/**
 * `v1.33.4` for `v1.33.4+rke2r1`. A vendor's build keeps its full name.
 * @param beside the other versions on the screen. If one differs only in its revision, that stays.
 */
export function shortVersion(version: string, beside: readonly string[] = []): string {
  const release = toReleaseForm(version)
  const short = withoutRevision(release)
  const isAmbiguous = beside
    .map(toReleaseForm)
    .some((other) => other !== release && other.startsWith(`${short}+`))
  return isAmbiguous ? release : short
}

/** Not the value of a flag or an annotation, which must stay exact. */
const RELEASE_IN_PROSE = /(?<=^|[ (])(?<!--[a-z]+ )v\d+\.\d+\.\d+\+(?:rke2r|k3s)\d+(?![\w+-]|\.\w)/g

export const releasesNamedIn = (text: string): string[] => text.match(RELEASE_IN_PROSE) ?? []

/** Applies `shortVersion` within a sentence. */
export function shortenReleases(text: string, beside: readonly string[] = []): string {
  const all = [...beside, ...releasesNamedIn(text)]
  return text.replace(RELEASE_IN_PROSE, (release) => shortVersion(release, all))
}
