/** The proposed Plans as manifests. */
import {
  ANNOTATION_ABORT,
  ANNOTATION_APPROVE,
  ANNOTATION_HISTORY,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_PAUSED,
  ANNOTATION_POLICY,
  ANNOTATION_RETRY,
  ANNOTATION_START,
  PLAN_API_VERSION,
} from '../../api/names.ts'
import type { JsonObject } from '../../base/json.ts'
import { isAddedByTool } from '../planning/owner.ts'
import type { PlanChange } from '../planning/propose.ts'
import { missingAnnotations, specHasTarget, type Target, targetField } from '../planning/target.ts'

/** What the controller and the commands record about the current rollout. */
const STATE: ReadonlySet<string> = new Set([
  ANNOTATION_HISTORY,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_ABORT,
  ANNOTATION_APPROVE,
  ANNOTATION_PAUSED,
  ANNOTATION_POLICY,
  ANNOTATION_RETRY,
  ANNOTATION_START,
])

/** The Plan as it will be in the cluster, without its status and the server's metadata. */
export const manifestOf = (change: PlanChange, target: Target): JsonObject =>
  manifestWith(change, target, () => true)

/** Also leaves out what belongs to one cluster or one rollout. */
export const manifestForGit = (change: PlanChange, target: Target): JsonObject =>
  manifestWith(change, target, (key) => !STATE.has(key) && !isAddedByTool(key))

function manifestWith(
  { plan, raw }: PlanChange,
  target: Target,
  keep: (key: string) => boolean,
): JsonObject {
  const { name, namespace, labels } = plan.metadata
  const annotations = {
    ...plan.metadata.annotations,
    ...missingAnnotations(plan, target),
  }
  const maps = Object.entries({ labels, annotations }).flatMap(([field, map]) => {
    const entries = Object.entries(map).filter(([key, value]) => value !== null && keep(key))
    return entries.length === 0 ? [] : [[field, Object.fromEntries(entries)] as const]
  })
  // The stored spec, because decoding normalizes values and drops unknown fields.
  const spec = raw?.spec ?? (plan.spec as unknown as JsonObject)
  const { version: _version, channel: _channel, ...rest } = spec
  return {
    apiVersion: PLAN_API_VERSION,
    kind: 'Plan',
    metadata: { name, namespace, ...Object.fromEntries(maps) },
    spec: specHasTarget(plan.spec, target)
      ? spec
      : ({ ...rest, ...targetField(target) } as JsonObject),
  }
}
