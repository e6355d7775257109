/**
 * Plans that follow the same channel, such as one for the servers and one for the agents, are peers.
 * They install one release together, so what one of them has begun binds the others.
 */
import { planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { selectedBy } from './node-selector.ts'

export interface Peer {
  readonly key: PlanKey
  readonly plan: Plan
  /** As stored. */
  readonly state: PlanState
}

/** Includes the Plan that asks. */
export function peersOn(url: string, reconcile: Reconcile): readonly Peer[] {
  const { plans, settings } = reconcile.cluster
  return reconcile.once(`peers ${url}`, () =>
    plans.flatMap((view) =>
      view.namespace === settings.namespace &&
      view.plan !== undefined &&
      view.plan.spec.channel === url &&
      (view.plan.spec.version ?? '') === '' &&
      view.plan.metadata.deletionTimestamp === undefined &&
      view.state.is === 'Ok'
        ? [{ key: view.key, plan: view.plan, state: view.state.value ?? { v: 1 } }]
        : [],
    ),
  )
}

/**
 * The version in the Plan's status, if a node has been claimed for it, has failed with it, or has
 * completed it.
 */
export function startedVersion(plan: Plan, reconcile: Reconcile): string | undefined {
  const { metadata, status } = plan
  const key = `${metadata.namespace}/${metadata.name}`
  const label = planLabel(metadata.name)
  const hash = status.latestHash
  const hasStarted = (): boolean =>
    // A slot without a record is a new claim, or one of SUC.
    reconcile.nodesInSlots(key).some((node) => {
      const { work, past } = recordOf(node)
      return ((work?.plan === key ? work : past?.[key])?.hash ?? hash) === hash
    }) || [...selectedBy(plan, reconcile).selected.values()].some((n) => n.labels[label] === hash)
  return hash !== '' && reconcile.once(`started ${key}`, hasStarted)
    ? status.latestVersion
    : undefined
}
