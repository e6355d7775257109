/** Lists what operators have stopped: nodes, Plans, or a whole namespace. */
import { ANNOTATION_PAUSED } from '../../api/names.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import { isAborted } from '../../api/state/abort.ts'
import { namespaceView } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { policyInForce } from '../../rollout/public/policies.ts'
import type { NodeView, PlanView } from '../../rollout/public/state.ts'
import { unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { listPlans, listPolicies, named, readNodes } from '../../inspect/cluster/read.ts'

/** All keys are released names. */
export interface Hold {
  readonly kind: 'Namespace' | 'Plan' | 'Node'
  readonly name: string
  readonly state: 'Held' | 'Paused' | 'Aborted'
  readonly reason?: string | undefined
  /** The RolloutPolicy whose `spec.paused` pauses the Plan. */
  readonly policy?: string
}

export interface Holds {
  readonly holds: readonly Hold[]
  /** What could not be checked, as sentences. */
  readonly notes: readonly string[]
}

export interface HoldSources {
  readonly namespace: string
  readonly plans: readonly PlanView[]
  readonly nodes: readonly NodeView[]
  /** Undefined if the caller may not list them. */
  readonly policies: readonly PolicyView[] | undefined
  readonly namespaces: readonly { readonly hold: string | undefined }[] | undefined
}

/** The value of the pause and hold annotations when no reason is given. */
export const NO_REASON = 'true'

/** The value that the controller reads as "not paused" or "not on hold". */
export const NOT_SET = 'false'

/** Whether a pause or hold annotation with this value applies. */
export const isSet = (value: string | undefined): boolean => (value ?? NOT_SET) !== NOT_SET

export const reasonOf = (value: string | undefined): string | undefined =>
  isSet(value) && value !== NO_REASON && value !== '' ? value : undefined

export async function readHoldSources(client: Client, namespace: string): Promise<HoldSources> {
  const [plans, nodes, policies, namespaces] = await Promise.all([
    listPlans(client, namespace),
    readNodes(client),
    unlessForbidden(listPolicies(client, namespace)),
    unlessForbidden(
      listReduced(client, '/api/v1/namespaces', namespaceView, { query: named(namespace) }),
    ),
  ])
  return { namespace, plans, nodes, policies, namespaces }
}

export function holdsOf({ namespace, plans, nodes, policies, namespaces }: HoldSources): Holds {
  const held = (kind: Hold['kind'], name: string, value: string | undefined): Hold[] =>
    isSet(value)
      ? [{ kind, name, state: kind === 'Plan' ? 'Paused' : 'Held', reason: reasonOf(value) }]
      : []
  const ofPlan = ({ name, plan }: PlanView): Hold[] => {
    if (plan === undefined) return []
    const { annotations } = plan.metadata
    const holds = held('Plan', name, annotations[ANNOTATION_PAUSED])
    const selected = policyInForce(plan, policies ?? [])
    if (selected.is === 'Ok' && selected.policy?.spec.paused === true)
      holds.push({ kind: 'Plan', name, state: 'Paused', policy: selected.policy.metadata.name })
    if (isAborted(annotations, plan.status.latestHash))
      holds.push({ kind: 'Plan', name, state: 'Aborted' })
    return holds
  }
  return {
    holds: [
      ...held('Namespace', namespace, namespaces?.[0]?.hold),
      ...plans.flatMap(ofPlan),
      ...nodes.flatMap(({ name, hold }) => held('Node', name, hold)),
    ],
    notes: [
      namespaces === undefined &&
        `A hold on namespace ${namespace} would not be shown: you cannot list namespaces.`,
      namespaces?.length === 0 && `Namespace ${namespace} does not exist.`,
      policies === undefined &&
        'Plans that a RolloutPolicy pauses are not shown: you cannot list RolloutPolicies.',
      ...plans.map(
        (view) =>
          view.plan === undefined &&
          `Plan ${view.name} is left out because it cannot be read: ${view.error}`,
      ),
    ].filter((note) => note !== false),
  }
}
