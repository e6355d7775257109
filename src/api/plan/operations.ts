/**
 * What a Plan can do to its nodes. Code asks for a word or a trait, not for the name, so that a rule
 * covers every operation that does the same thing to a machine.
 */
import type { PayloadCommand } from '../pods/payload-result.ts'
import { compareToTarget, toReleaseForm } from '../releases/version.ts'
import { isRestartPlan } from '../state/restart.ts'
import { rollbackRequestOf } from '../state/rollback-request.ts'
import type { Plan } from './plan.ts'

/** Also the noun in messages, and the command that asks for it. */
export type OperationName = 'upgrade' | 'rollback' | 'restart'

export interface Operation {
  readonly name: OperationName
  /** In the record of a rollout, and in JSON output. */
  readonly kind: Capitalize<OperationName>
  readonly words: { readonly verb: string; readonly doing: string; readonly done: string }
  /** The `outcome` of its command when all went well. */
  readonly success: 'Upgraded' | 'RolledBack' | 'Restarted'
  /** What the payload runs before the cordon, and after the drain. */
  readonly payload: { readonly check: PayloadCommand; readonly apply: PayloadCommand }
  /**
   * Nodes get the Plan's version from the Plan's image. Otherwise only Drover's image runs, each
   * node starts the release that it has, and there is nothing to pull, back up or put back.
   */
  readonly changesSoftware: boolean
  /** It repairs a cluster that may be broken, so it does not wait for signs that all is well. */
  readonly repairs: boolean
  /** One Plan has servers and agents, and must order them itself. */
  readonly ordersRoles: boolean
  /** Whatever broke one node is on the others too, so a policy cannot tolerate failures. */
  readonly stopsAtFirstFailure: boolean
}

export const OPERATIONS: Readonly<Record<OperationName, Operation>> = {
  upgrade: {
    name: 'upgrade',
    kind: 'Upgrade',
    words: { verb: 'upgrade', doing: 'upgrading', done: 'upgraded' },
    success: 'Upgraded',
    payload: { check: 'prepare', apply: 'upgrade' },
    changesSoftware: true,
    repairs: false,
    ordersRoles: false,
    stopsAtFirstFailure: false,
  },
  rollback: {
    name: 'rollback',
    kind: 'Rollback',
    words: { verb: 'roll back', doing: 'rolling back', done: 'rolled back' },
    success: 'RolledBack',
    payload: { check: 'prepare', apply: 'upgrade' },
    changesSoftware: true,
    repairs: true,
    ordersRoles: false,
    stopsAtFirstFailure: false,
  },
  restart: {
    name: 'restart',
    kind: 'Restart',
    words: { verb: 'restart', doing: 'restarting', done: 'restarted' },
    success: 'Restarted',
    payload: { check: 'prepare-restart', apply: 'restart' },
    changesSoftware: false,
    repairs: false,
    ordersRoles: true,
    stopsAtFirstFailure: true,
  },
}

export const operationOfKind = (kind: Operation['kind'] | undefined): Operation =>
  Object.values(OPERATIONS).find((operation) => operation.kind === kind) ?? OPERATIONS.upgrade

/** What the Plan does unless it is rolling back, which `Rollout.operation` also knows. */
export const usualOperationOf = (plan: Plan | undefined): Operation =>
  isRestartPlan(plan) ? OPERATIONS.restart : OPERATIONS.upgrade

/** The work or the failure in a node record. */
interface NodeChange {
  readonly from?: string | undefined
  readonly target: string
  readonly restart?: boolean | undefined
}

/** Clusters may share their Plans, so for a node that is further behind, a request is an upgrade. */
export function operationOnNode(
  plan: Plan | undefined,
  { from = '', target, restart }: NodeChange,
): Operation {
  if (restart === true) return OPERATIONS.restart
  const request = plan && rollbackRequestOf(plan)
  const goesBack =
    request?.to.text === toReleaseForm(target) && compareToTarget(from, target) !== -1
  return goesBack ? OPERATIONS.rollback : usualOperationOf(plan)
}
