/** Collects the notices of several Plans. */
import type { Prefixes } from '../../api/reasons/advice.ts'
import { waveToApprove } from '../../rollout/public/decisions.ts'
import {
  isComplete,
  type NodeView,
  type PlanView,
  type Reconcile,
} from '../../rollout/public/state.ts'
import { isOutdated, type ReadPlan } from './node-rows.ts'
import { noticesOf, unreadableNotice, urgencyOf } from './notices.ts'
import { stopsOf } from './stops.ts'
import type { Notice } from './view.ts'

interface Sources {
  readonly reconcile: Reconcile
  readonly nodes: ReadonlyMap<string, NodeView>
  readonly prefixes: Prefixes
}

export function withAwaitedPlans(plans: readonly PlanView[], reconcile: Reconcile): PlanView[] {
  const all = new Map(plans.map((view) => [view.key, view]))
  // The loop also visits the Plans that it adds.
  for (const view of all.values()) {
    const other = awaitedBy(view, reconcile)
    if (other !== undefined && !isComplete(other) && !all.has(other.key)) all.set(other.key, other)
  }
  return [...all.values()]
}

/** What blocks these Plans, or the Plans that they wait for. The most urgent comes first. */
export function planNotices(plans: readonly PlanView[], sources: Sources): Notice[] {
  return withAwaitedPlans(plans, sources.reconcile)
    .flatMap((view) => noticesOfPlan(view, sources))
    .toSorted((a, b) => urgencyOf(a) - urgencyOf(b))
}

/** A pause of a complete Plan blocks nothing now, but will block its next rollout. */
export const pausesOf = (complete: readonly ReadPlan[], sources: Sources): Notice[] =>
  complete.flatMap((view) =>
    noticesOfPlan(view, sources).filter(({ reason }) => reason === 'Paused'),
  )

/** For when no controller may be running. Otherwise a Plan is outdated only for a moment. */
export const outdatedNotices = (plans: readonly ReadPlan[]): Notice[] =>
  plans
    .filter((view) => isOutdated(view) && view.plan.status.latestHash !== '')
    .map(({ name }) => ({
      plan: name,
      endedBy: 'cluster',
      text: `The controller has not seen the latest change to Plan ${name}`,
      more: 'The version and progress shown here are from before that change.',
    }))

function noticesOfPlan(view: PlanView, { reconcile, nodes, prefixes }: Sources): Notice[] {
  if (view.plan === undefined) return [unreadableNotice(view, prefixes)]
  const other = awaitedBy(view, reconcile)?.plan
  const rollout = reconcile.rollouts.get(view.key)
  return noticesOf(view.plan, {
    nodes,
    prefixes,
    stops: stopsOf(rollout, reconcile),
    wave: rollout && waveToApprove(rollout, reconcile)?.wave,
    hooks: rollout?.rules.hooks,
    waitsInVain: other?.status.latestVersion !== view.plan.status.latestVersion,
  })
}

function awaitedBy({ plan }: PlanView, { cluster }: Reconcile): PlanView | undefined {
  const { reason, blockedBy } = plan?.status.leadingHold ?? {}
  if (reason !== 'WaitingForPlan') return undefined
  return cluster.plans.find(({ key }) => blockedBy === `Plan/${key}`)
}
