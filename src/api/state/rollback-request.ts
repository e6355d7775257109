/** The value of the annotation drover.io/rollback, which takes a Plan back to an older release. */
import { ANNOTATION_ROLLBACK, ANNOTATION_ROLLBACK_ALL } from '../names.ts'
import { classify } from '../plan/classify.ts'
import type { Plan } from '../plan/plan.ts'
import {
  compareVersions,
  parseVersion,
  runsExactly,
  toReleaseForm,
  type Version,
} from '../releases/version.ts'

/** Both versions are named as their releases are, with `+`. */
export interface RollbackStep {
  /** The bad release. */
  readonly from: Version
  readonly to: Version
  /** The releases between the two are taken back too. */
  readonly includesOlder?: boolean | undefined
}

export interface RollbackOptions {
  /** The rollback waits for a maintenance window. */
  readonly inWindow: boolean
  /** It does not evaluate the policy's NodeStart and NodeEnd gates. */
  readonly skipsGates: boolean
}

export interface RollbackRequest extends RollbackStep, RollbackOptions {
  /** As written. A request is served once, so a repeated one needs another value. */
  readonly value: string
}

const FORMAT = /^([^\s>/@]{1,63}) *> *([^\s>/@]{1,63})(\/window)?(\/skip-gates)?(?:@\d{1,20})?$/
const MAX_QUOTED = 160

/** @param serial makes the value differ from an earlier one for the same step */
export function createRollbackRequest(
  { from, to, includesOlder }: RollbackStep,
  { inWindow, skipsGates }: RollbackOptions,
  serial: number | undefined,
): RollbackRequest {
  const value = [
    `${from.text}>${to.text}`,
    inWindow ? '/window' : '',
    skipsGates ? '/skip-gates' : '',
    serial === undefined ? '' : `@${serial}`,
  ].join('')
  return { from, to, includesOlder, inWindow, skipsGates, value }
}

export const parseRelease = (text: string): Version | undefined => parseVersion(toReleaseForm(text))

/** Undefined unless the text names two releases of one distribution, the newer one first. */
export function parseRollbackRequest(text: string): RollbackRequest | undefined {
  const value = text.trim()
  const [, first = '', second = '', window, gates] = FORMAT.exec(value) ?? []
  const [from, to] = [parseRelease(first), parseRelease(second)]
  if (from === undefined || to === undefined) return undefined
  if (from.distribution !== to.distribution || compareVersions(to, from) >= 0) return undefined
  return { from, to, inWindow: window !== undefined, skipsGates: gates !== undefined, value }
}

export function rollbackRequestOf({ metadata }: Plan): RollbackRequest | undefined {
  const text = metadata.annotations[ANNOTATION_ROLLBACK]
  const request = text === undefined ? undefined : parseRollbackRequest(text)
  const range = parseRollbackRequest(metadata.annotations[ANNOTATION_ROLLBACK_ALL] ?? '')
  return request && isSameStep(request, range) ? { ...request, includesOlder: true } : request
}

/** A mistyped request makes the Plan invalid, because it would otherwise install the bad release. */
export function rollbackRequestError({ metadata }: Plan): string | undefined {
  const text = metadata.annotations[ANNOTATION_ROLLBACK]
  if (text === undefined || parseRollbackRequest(text) !== undefined) return undefined
  return (
    `annotation ${ANNOTATION_ROLLBACK} must name the bad release and then an older one, such as ` +
    `v1.35.6+rke2r1>v1.35.5+rke2r1, got ${JSON.stringify(text.slice(0, MAX_QUOTED))}`
  )
}

/** The release that the step takes back from a node with this version, if any. */
export function releaseUndoneBy(step: RollbackStep, version: string): Version | undefined {
  const { from, to, includesOlder } = step
  if (runsExactly(toReleaseForm(version), from.text)) return from
  const release = includesOlder === true ? parseRelease(version) : undefined
  if (release?.distribution !== from.distribution) return undefined
  return compareVersions(to, release) < 0 && compareVersions(release, from) < 0
    ? release
    : undefined
}

export const isSameStep = (a: RollbackStep, b: RollbackStep | undefined): boolean =>
  a.from.text === b?.from.text && a.to.text === b.to.text

/** Whether to suggest `drover rollback` for the Plan's current rollout. */
export function canUndo(plan: Plan): boolean {
  const { latestVersion } = plan.status
  const isRollback = rollbackRequestOf(plan)?.to.text === toReleaseForm(latestVersion)
  const isRanchers = plan.metadata.labels['rancher-managed'] === 'true'
  return classify(plan, latestVersion).kubernetesUpgrade && !isRollback && !isRanchers
}
