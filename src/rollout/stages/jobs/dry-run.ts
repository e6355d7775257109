/** Asks the API server whether it would accept the pod of a Job. */
import type { Job, Pod } from '../../../kube/objects/types.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'

/**
 * Answers expire after an hour. The dry run is repeated earlier, so that the Plan is never without
 * one and seems to wait for no reason.
 */
const ACCEPTED_MAX_AGE_MS = 2_700_000

/** The dry run of a rejected pod is repeated after this long. */
const REJECTED_MAX_AGE_MS = 60_000

export type DryRun =
  | { readonly is: 'accepted' }
  | { readonly is: 'rejected'; readonly error: string }
  /** `error`: the last dry run got no verdict. */
  | { readonly is: 'pending'; readonly error?: string }

/**
 * The first pod that is asked about represents all pods of the same hash and variant.
 * @param variant tells apart the different pods of one Plan
 */
export function dryRunOf(
  rollout: Rollout,
  variant: string,
  build: () => Job,
  reconcile: Reconcile,
): DryRun {
  // Most edits leave the hash as it is.
  const key = `${rollout.key}/${rollout.hash}/${rollout.plan.metadata.generation}${variant}`
  const seen = reconcile.answer('dryRun', key)
  const accepted = seen?.is === 'Ok'
  if (accepted && reconcile.now.mono < seen.at + ACCEPTED_MAX_AGE_MS) return { is: 'accepted' }
  const { metadata, spec } = build()
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...spec?.template.metadata, name: metadata?.name ?? '' },
    spec: spec?.template.spec ?? { containers: [] },
  }
  const maxAgeMs = accepted
    ? ACCEPTED_MAX_AGE_MS
    : seen === undefined
      ? Number.POSITIVE_INFINITY
      : REJECTED_MAX_AGE_MS
  reconcile.ask('dryRun', key, maxAgeMs, { namespace: rollout.ref.namespace, pod })
  if (accepted) return { is: 'accepted' }
  if (seen === undefined) return { is: 'pending' }
  return { is: seen.refused === true ? 'rejected' : 'pending', error: seen.error }
}
