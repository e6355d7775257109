/**
 * The annotation upgrade.drover.io/in-place names the target of one request, so it means nothing to
 * the next one.
 */
import { bounded } from '../../base/plain-text.ts'
import { ANNOTATION_IN_PLACE } from '../names.ts'
import type { Plan } from '../plan/plan.ts'
import { isSameVersion } from '../policy/release.ts'
import { compareVersionTexts } from '../releases/version.ts'
import { parseRelease, type RollbackStep } from './rollback-request.ts'

/**
 * Lower releases belong to the request too: its steps, a revision that replaces one without an
 * image, and what a channel installs first. A rollback goes back the way that the release came.
 */
export function isInPlaceRequested(
  { metadata, spec }: Plan,
  target: string,
  rollback: RollbackStep | undefined,
): boolean {
  const named = metadata.annotations[ANNOTATION_IN_PLACE]
  if (named === undefined) return false
  const covers = (release: string): boolean => (compareVersionTexts(release, named) ?? 1) <= 0
  if (rollback !== undefined) return covers(rollback.from.text)
  const isLeftOver = spec.version && !isSameVersion(spec.version, named)
  return !isLeftOver && covers(target)
}

/** A mistyped value makes the Plan invalid, because it would otherwise drain. */
export function inPlaceError({ metadata }: Plan): string | undefined {
  const text = metadata.annotations[ANNOTATION_IN_PLACE]
  if (text === undefined || parseRelease(text) !== undefined) return undefined
  return (
    `annotation ${ANNOTATION_IN_PLACE} must name the release to upgrade to, such as ` +
    `v1.35.6+rke2r1, got ${JSON.stringify(bounded(text, 100))}`
  )
}
