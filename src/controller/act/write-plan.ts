/**
 * Writes the status and the state of Plans, and the status of RolloutPolicies. A status
 * write is also what claims nodes.
 */
import {
  ANNOTATION_HISTORY,
  ANNOTATION_PLAN_STATE,
  plansPath,
  policiesPath,
} from '../../api/names.ts'
import { encodeQueued } from '../../api/plan/queued.ts'
import { ADDED_STATUS_FIELDS, type PlanStatus } from '../../api/plan/status.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { formatPlanState } from '../../api/state/plan-state.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Ref } from '../../rollout/reconcile/cluster-state.ts'
import { claimKey, slotName } from '../../rollout/reconcile/node.ts'
import type { PlanAsRead } from './confirm-claims.ts'
import { BLOCKED_RETRY_MS, NOT_LEADING, StepBlocked } from './step-delays.ts'
import { type ActionOf, PATCH_OPTIONS, type WriteContext, writeThrough } from './write.ts'

/**
 * A merge patch keeps the fields that it omits, so those of the previous blocker are cleared
 * explicitly.
 */
const NO_DETAILS = { node: null, blockedBy: null, retryAt: null }

const planPath = (plan: Ref) => `${plansPath(plan.namespace)}/${plan.name}`

/**
 * Writes the status, then confirms the claims in it and withdraws those that are blocked.
 * @throws StepBlocked when a claim is not confirmed
 */
export async function writePlanStatus(
  context: WriteContext,
  action: ActionOf<'writeStatus'>,
): Promise<void> {
  const { client, caches, leaderCache, metrics, confirm, leading, pruned } = context
  const { plan, status } = action
  const key = `${plan.namespace}/${plan.name}`
  const claimed = action.confirm.flatMap((name) => caches.nodes.get(name) ?? [])
  const hash = status.latestHash ?? ''
  const claims = claimed.map((node) => claimKey({ ref: plan, hash }, node))
  for (const claim of claims) leaderCache.confirmed.delete(claim)
  // Retried and adopted nodes already occupy a slot. They keep it whatever the confirmation finds.
  const slotsBefore = new Set(caches.plans.get(key)?.plan?.status.applying ?? [])
  const path = `${planPath(plan)}/status`
  const { leadingHold } = status
  const patched = leadingHold
    ? { ...status, leadingHold: { ...NO_DETAILS, ...leadingHold } }
    : status
  const patch = {
    metadata: { uid: plan.uid, resourceVersion: action.resourceVersion },
    status: encodeQueued(patched),
  }
  await writeThrough(caches.plans, async () => {
    const answer = await client.mergePatch<JsonObject & { status?: Partial<PlanStatus> }>(
      path,
      patch,
      PATCH_OPTIONS,
    )
    const dropped = ADDED_STATUS_FIELDS.filter(
      (field) => (status[field] ?? null) !== null && answer.status?.[field] === undefined,
    )
    for (const field of dropped) leaderCache.prunedFields.add(field)
    if (dropped.length > 0) pruned(() => leaderCache.prunedFields.clear())
    return answer
  })
  if (claimed.length === 0) return
  const { blockers, read } = await confirm.claims(key, hash, claimed)
  // This process may have been frozen since the claim, and another leader may be upgrading the
  // nodes by now.
  if (!leading()) throw new StepBlocked(NOT_LEADING)
  for (const [index, node] of claimed.entries()) {
    const found = blockers.get(node.name)
    if (found === undefined) recordConfirmedClaim(context, key, node.name, claims[index] ?? '')
    else recordWithdrawnClaim(context, key, node.name, found)
  }
  if (blockers.size === 0) return
  metrics.claimWithdrawn()
  const hostnames = claimed.filter((node) => blockers.has(node.name)).map(slotName)
  const withdrawn = new Set(hostnames.filter((hostname) => !slotsBefore.has(hostname)))
  const withdrawal = read === undefined ? undefined : withdrawalPatch(plan, read, withdrawn)
  if (withdrawal !== undefined)
    await writeThrough(caches.plans, () => client.mergePatch(path, withdrawal, PATCH_OPTIONS))
  throw new StepBlocked([...blockers.values()][0]?.message ?? '')
}

function recordConfirmedClaim(
  { leaderCache }: WriteContext,
  plan: string,
  node: string,
  claim: string,
): void {
  leaderCache.confirmed.add(claim)
  leaderCache.rechecks.delete(node)
  leaderCache.writeErrors.delete(`claim ${plan} ${node}`)
}

function recordWithdrawnClaim(
  { process: { clock }, leaderCache }: WriteContext,
  plan: string,
  node: string,
  cause: Blocker,
): void {
  const message =
    `the upgrade was postponed because a final safety check failed: ${cause.message} ` +
    `(${cause.reason})`
  const retryAt = clock.wall() + BLOCKED_RETRY_MS
  leaderCache.writeErrors.set(`claim ${plan} ${node}`, {
    plan,
    node,
    blocker: { ...cause, ...blocker('ClaimWithdrawn', message, { retryAt }) },
    at: clock.mono(),
  })
}

/**
 * Returns the status patch that frees the slots of these hostnames; undefined when they occupy
 * none. It is based on what was read, not on what was written: another leader may have claimed
 * nodes in between.
 */
function withdrawalPatch(plan: Ref, read: PlanAsRead, withdrawn: ReadonlySet<string>) {
  const applying = read.applying.filter((hostname) => !withdrawn.has(hostname))
  if (applying.length === read.applying.length) return undefined
  return {
    metadata: { uid: plan.uid, resourceVersion: read.resourceVersion },
    // An empty list would mean that the Plan has finished, so the first node stays as next in line.
    status: encodeQueued({ applying, conditions: read.conditions, queued: read.applying[0] }),
  }
}

export const sendPlanState = (
  context: WriteContext,
  action: ActionOf<'annotatePlan'>,
): Promise<void> =>
  annotate(context, action, { [ANNOTATION_PLAN_STATE]: formatPlanState(action.state) })

export const sendHistory = (
  context: WriteContext,
  action: ActionOf<'writeHistory'>,
): Promise<void> => annotate(context, action, { [ANNOTATION_HISTORY]: action.text })

function annotate(
  { client, caches }: WriteContext,
  { plan, resourceVersion }: ActionOf<'annotatePlan' | 'writeHistory'>,
  annotations: Readonly<Record<string, string>>,
): Promise<void> {
  const patch = { metadata: { uid: plan.uid, resourceVersion, annotations } }
  return writeThrough(caches.plans, () => client.mergePatch(planPath(plan), patch, PATCH_OPTIONS))
}

export function writePolicyStatus(
  { client, caches }: WriteContext,
  { policy, resourceVersion, status }: ActionOf<'writePolicyStatus'>,
): Promise<void> {
  const policies = policiesPath(policy.namespace)
  const path = `${policies}/${policy.name}/status`
  const patch = { metadata: { uid: policy.uid, resourceVersion }, status }
  return writeThrough(caches.policies, () => client.mergePatch(path, patch, PATCH_OPTIONS))
}
