/** Which nodes of a proposal keep their pods. The controller decides when it claims each one. */
import type { Plan } from '../../api/plan/plan.ts'
import { runsExactly } from '../../api/releases/version.ts'
import { keepsMinorVersion, patchesInPlace } from '../../rollout/public/drains.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import type { PlanChange } from './propose.ts'
import { missingAnnotations, type Target, targetField } from './target.ts'

function withTarget(plan: Plan, target: Target): Plan {
  const edited = { ...plan.metadata.annotations, ...missingAnnotations(plan, target) }
  const annotations = Object.fromEntries(
    Object.entries(edited).flatMap(([key, value]) => (value === null ? [] : [[key, value]])),
  )
  const { version: _version, ...spec } = plan.spec
  return {
    ...plan,
    metadata: { ...plan.metadata, annotations },
    spec: { ...spec, ...targetField(target) },
  }
}

/** Once it is written, the Plan drains only for a minor version. */
export const willPatchInPlace = ({ plan, rules }: PlanChange, target: Target): boolean =>
  plan.spec.drain !== undefined &&
  patchesInPlace(
    { plan: withTarget(plan, target), rules, rollingBack: target.rollback },
    target.version.text,
  )

export function nodesToDrain(change: PlanChange, target: Target): readonly NodeView[] {
  if (change.plan.spec.drain === undefined) return []
  if (!willPatchInPlace(change, target)) return change.nodes
  return change.nodes.filter((node) => !keepsMinorVersion(node, { to: target.version }))
}

export const drainsAnyNode = (changes: readonly PlanChange[], target: Target): boolean =>
  changes
    .flatMap((change) => nodesToDrain(change, target))
    .some(({ kubeletVersion }) => !runsExactly(kubeletVersion, target.version.text))
