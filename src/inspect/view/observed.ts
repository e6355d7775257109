/** Nodes and static pods with the details that the view shows and the controller does not keep. */
import type { JsonObject } from '../../base/json.ts'
import { nodeView, staticPodView } from '../../controller/public/reads.ts'
import type { Node, Pod } from '../../kube/objects/types.ts'
import type { NodeView, StaticPodView } from '../../rollout/public/state.ts'

/** A condition that is not True. */
export interface UnmetCondition {
  /** In milliseconds since the epoch; undefined when the condition has no valid time. */
  readonly since?: number | undefined
  readonly message?: string | undefined
}

export interface ObservedNode extends NodeView {
  readonly notReady?: UnmetCondition | undefined
  readonly notVoter?: UnmetCondition | undefined
}

export interface ObservedStaticPod extends StaticPodView {
  readonly notReady?: UnmetCondition | undefined
}

export function observedNode(raw: JsonObject): ObservedNode | undefined {
  const view = nodeView(raw)
  const conditions = (raw as Node).status?.conditions
  return (
    view && {
      ...view,
      notReady: unmet(conditions, 'Ready'),
      notVoter: unmet(conditions, 'EtcdIsVoter'),
    }
  )
}

export function observedStaticPod(raw: JsonObject): ObservedStaticPod | undefined {
  const view = staticPodView(raw)
  return view && { ...view, notReady: unmet((raw as Pod).status?.conditions, 'Ready') }
}

interface Condition {
  readonly type: string
  readonly status: string
  readonly lastTransitionTime?: string
  readonly message?: string
}

function unmet(
  conditions: readonly Condition[] | undefined,
  type: string,
): UnmetCondition | undefined {
  const condition = conditions?.find((candidate) => candidate.type === type)
  if (condition === undefined || condition.status === 'True') return undefined
  const since = Date.parse(condition.lastTransitionTime ?? '')
  return { since: Number.isNaN(since) ? undefined : since, message: condition.message }
}
