/** The pod that runs the payload's `prepare` on a node whose turn has not come. */
import { createHash } from 'node:crypto'
import { AHEAD_ROLE, LABEL_ROLE } from '../../../api/names.ts'
import type { Pod } from '../../../kube/objects/types.ts'
import { isAllowedStep } from '../../guards/versions.ts'
import { helperPod, helperPodName, helperPods } from '../../helper-pods/runner.ts'
import type { NodeView, PodView } from '../../reconcile/cluster-state.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { retryOf, type Rollout } from '../../reconcile/rollout.ts'
import { payloadImageOf } from '../../supervision/payload-image.ts'
import { jobInputOf, supervisorOf } from '../jobs/apply-job.ts'
import { checkJob } from '../jobs/prepare-job.ts'

/** Covers the payload's limits for its pulls and its export. */
const DEADLINE_SECONDS = 900

const sha256 = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex')

export function aheadPodName(rollout: Rollout, node: NodeView, reconcile: Reconcile): string {
  const { key, ref, plan, hash } = rollout
  const { job, superviseRpm } = reconcile.cluster.settings
  const ofPlan = reconcile.once(`ahead ${key}`, () =>
    sha256([
      ref.uid,
      plan.spec,
      hash,
      retryOf(rollout),
      payloadImageOf(reconcile),
      job,
      superviseRpm,
    ]),
  )
  const ofNode = [node.uid, node.bootID, node.kubeletVersion, isAllowedStep(rollout, node)]
  return helperPodName('ahead', node, JSON.stringify([ofPlan, ofNode]))
}

export function findAheadPod(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): PodView | undefined {
  const pods = helperPods(reconcile)
  // The name costs a hash.
  const hasAny = reconcile.once('has ahead pods', () =>
    [...pods.values()].some(({ labels }) => labels[LABEL_ROLE] === AHEAD_ROLE),
  )
  return hasAny ? pods.get(aheadPodName(rollout, node, reconcile)) : undefined
}

/**
 * The pod of the check Job. It has no token, and lacks the Plan's priority, with which it could
 * evict pods of a node that is not claimed. Its labels name no Plan or node, so that a rejection is
 * not reported as their blocker. Undefined when Drover's image is unknown.
 */
export function aheadPod(rollout: Rollout, node: NodeView, reconcile: Reconcile): Pod | undefined {
  const supervisor = supervisorOf(rollout, node, reconcile)
  if (supervisor === undefined) return undefined
  const attempt = { planUID: rollout.ref.uid, attempt: 1, retry: retryOf(rollout) }
  const job = checkJob({ ...jobInputOf(rollout, node, reconcile), attempt, supervisor })
  const { metadata, spec } = job.spec?.template ?? {}
  if (spec === undefined) return undefined
  const name = aheadPodName(rollout, node, reconcile)
  return helperPod(AHEAD_ROLE, { ...metadata, name, labels: {} }, reconcile.cluster.settings, {
    ...spec,
    priorityClassName: '',
    automountServiceAccountToken: false,
    activeDeadlineSeconds: DEADLINE_SECONDS,
    containers: spec.containers.map((own) => ({
      ...own,
      args: [...(own.args ?? []), '--ahead'],
    })),
  })
}
