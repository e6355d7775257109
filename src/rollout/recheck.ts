/**
 * Runs the guards outside a regular pass: to explain a node, and to check a claim or a start
 * against fresh reads.
 */
import { type Hold, hold } from '../api/reasons.ts'
import type { PlanKey } from '../api/record.ts'
import { NODE_GUARDS, PLAN_GUARDS, START_PLAN_GUARDS } from './guards/chain.ts'
import { notTooManyProblems } from './guards/blocked.ts'
import { checkNode, checkPlan, everyHold } from './guards/guard.ts'
import { isClaimed, recordOf, slotName } from './pass/node.ts'
import { createPass, type Pass } from './pass/pass.ts'
import type { Rollout } from './pass/rollout.ts'
import type { NodeView, World } from './pass/world.ts'
import { readPlans } from './plans/read.ts'

export function passWithPlans(world: World): Pass {
  const pass = createPass(world)
  readPlans(pass)
  return pass
}

/**
 * All holds of the Plan, then of the node; a regular pass stops at a node's first one. Undefined
 * when the Plan does not select the node, or cannot be read. Calls about the same world can share
 * `pass`.
 */
export function allHolds(
  world: World,
  plan: PlanKey,
  node: string,
  pass = passWithPlans(world),
): readonly Hold[] | undefined {
  const rollout = pass.rollouts.get(plan)
  const view = rollout?.selected.get(node)
  if (rollout === undefined || view === undefined) return undefined
  const ofNode = everyHold([...NODE_GUARDS, notTooManyProblems], rollout, view, pass)
  const slots = pass.slots(plan)
  const limit = rollout.plan.spec.concurrency ?? 0
  const full = limit > 0 && slots.size >= limit && !slots.has(slotName(view))
  const turn = full
    ? [hold('ConcurrencyReached', `all ${limit} slots are taken by ${[...slots].join(', ')}`)]
    : []
  return [...checkPlan(PLAN_GUARDS, rollout, pass), ...ofNode, ...turn]
}

/**
 * Checks claims, or the start of an upgrade, against freshly read objects. Returns the first hold
 * of each node that has one. The node's own slot does not count against it, but the Plan's
 * concurrency applies.
 */
export function recheck(
  world: World,
  plan: string,
  nodes: readonly string[],
  hash: string,
): ReadonlyMap<string, Hold> {
  const pass = passWithPlans(world)
  const found = new Map<string, Hold>()
  const rollout = pass.rollouts.get(plan)
  for (const name of nodes) {
    const stop =
      rollout === undefined
        ? hold('PlanUnreadable', `Plan ${plan} is gone or cannot be read`)
        : holdOf(rollout, name, hash, pass)
    if (stop !== undefined) found.set(name, stop)
  }
  return found
}

function holdOf(rollout: Rollout, name: string, hash: string, pass: Pass): Hold | undefined {
  const { key: plan } = rollout
  const node = pass.nodeNamed(name)
  if (rollout.hash !== hash) return hold('VersionUnresolved', `Plan ${plan} has changed meanwhile`)
  if (node === undefined) return hold('NodeDeleting', `node ${name} is gone`)
  if (!rollout.selected.has(name))
    return hold('NodeHeld', `Plan ${plan} no longer selects node ${name}`)
  if (!rollout.plan.status.applying.includes(slotName(node)))
    return hold('ClaimWithdrawn', `node ${name} is no longer in status.applying`)
  const problems = notTooManyProblems(rollout, node, pass)
  if (problems !== undefined) return problems
  const { concurrency = 0 } = rollout.plan.spec
  if (recordOf(node).work === undefined && countInFlightWith(node, rollout, pass) > concurrency)
    return hold(
      'ConcurrencyReached',
      `Plan ${plan} has more nodes in flight than concurrency ${concurrency}`,
    )
  return (
    checkPlan(START_PLAN_GUARDS, rollout, pass)[0] ?? checkNode(NODE_GUARDS, rollout, node, pass)
  )
}

/**
 * How many nodes of the Plan would be in flight with this one. Without a policy, failed nodes keep
 * their slots and count for a new node. A node that failed before already has its slot, so only
 * nodes that are being worked on, or are about to be, count beside it.
 */
function countInFlightWith(node: NodeView, { key: plan, rules }: Rollout, pass: Pass): number {
  const { size } = pass.slots(plan)
  if (recordOf(node).past?.[plan] === undefined && rules.policy === undefined) return size
  const idle = pass.holders(plan).filter((other) => {
    const { past, work } = recordOf(other)
    return (
      other.name !== node.name &&
      past?.[plan] !== undefined &&
      work === undefined &&
      !isClaimed(other, pass.world)
    )
  })
  return size - idle.length
}
