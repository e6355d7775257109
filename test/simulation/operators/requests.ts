/** How far the machines are from what was asked for. */
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import type { OperatedCluster } from './cluster.ts'
import { isUnrepaired } from './damage.ts'
import { isServerMachine } from './ledger.ts'
import { markOn, RESTART_PLAN, writtenPlan } from './plans.ts'
import { isLaterRelease } from './versions.ts'

export const planOf = (machine: Machine): string =>
  isServerMachine(machine) ? 'server-plan' : 'agent-plan'

export const requestedAt = ({ orders }: OperatedCluster, name: string): number | undefined =>
  orders.findLast(({ kind, plan }) => kind === 'Request' && plan === name)?.at

interface Target {
  readonly version: string
  /** The release that a rollback removes. */
  readonly undoes?: string | undefined
}

/** The final target, whatever the steps. */
export function targetOf(
  { sandbox, published }: OperatedCluster,
  name: string,
): Target | undefined {
  const plan = writtenPlan(sandbox, name)
  const version = plan && (plan.spec.version ?? published.at(-1))
  if (version === undefined) return undefined
  const [from, to] = markOn(plan, 'rollback')?.split('>') ?? []
  const isRolledBack = to !== undefined && [from, to].includes(version)
  return isRolledBack ? { version: to, undoes: from } : { version }
}

/** Those that have yet to run their Plan's target. */
export const dueMachines = (cluster: OperatedCluster): Machine[] =>
  cluster.machines().filter((machine) => {
    const target = targetOf(cluster, planOf(machine))
    if (target === undefined) return false
    return machine.running === target.undoes || isLaterRelease(target.version, machine.running)
  })

export function isRestarting(cluster: OperatedCluster): boolean {
  const plan = writtenPlan(cluster.sandbox, RESTART_PLAN)
  return (
    plan !== undefined && markOn(plan, 'abort') === undefined && !cluster.complete(RESTART_PLAN)
  )
}

export const isUpgradeUnfinished = (cluster: OperatedCluster): boolean =>
  dueMachines(cluster).length > 0 || cluster.harms.damage.some(isUnrepaired)

export const isUnfinished = (cluster: OperatedCluster): boolean =>
  isUpgradeUnfinished(cluster) || isRestarting(cluster)
