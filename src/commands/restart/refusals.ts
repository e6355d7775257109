/** Reasons not to begin a restart. Each function throws `CannotRestart`. */
import type { Plan } from '../../api/plan/plan.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { isRestartPlan, RESTART_PLAN } from '../../api/state/restart.ts'
import type { Settings } from '../../base/settings.ts'
import { shellCommand } from '../../base/shell.ts'
import { upToFive } from '../../base/text.ts'
import { readLeaderDefaults } from '../../controller/public/installation.ts'
import type { Client } from '../../kube/client/client.ts'
import { isComplete } from '../../rollout/public/state.ts'
import { cannotRestart } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { upgradePlansIn } from './inherit.ts'

/** By the Plan's status, because a worker can write anything in its node record. */
const hasNodeInProgress = ({ status }: Plan): boolean =>
  status.applying.length > (status.nodeCounts?.failed ?? 0)

export async function requireRestartSupported(
  client: Client,
  settings: Settings,
  { command }: Prefixes,
): Promise<void> {
  if ((await readLeaderDefaults(client, settings)).restarts) return
  throw cannotRestart(
    'the controller is too old to restart nodes',
    `Update it, for example with: ${command} install`,
  )
}

/** An upgrade that only waits is no obstacle, because a restart may be what it waits for. */
export function requireNoUpgradeInProgress(
  inventory: Inventory,
  settings: Settings,
  { command }: Prefixes,
): void {
  const busy = upgradePlansIn(inventory, settings).find(hasNodeInProgress)
  if (busy === undefined) return
  throw cannotRestart(
    `Plan ${busy.metadata.name} is upgrading ${upToFive(busy.status.applying)}`,
    `Wait until it has finished. Follow it with: ${command} status --watch`,
  )
}

/** Returns the Plan of the last restart, if there is one. */
export function replaceableRestart(
  { plans }: Inventory,
  { namespace }: Settings,
  { command }: Prefixes,
): Plan | undefined {
  const view = plans.find((stored) => stored.view.key === `${namespace}/${RESTART_PLAN}`)?.view
  if (view === undefined) return undefined
  const { plan } = view
  if (plan === undefined || !isRestartPlan(plan))
    throw cannotRestart(
      `Plan ${RESTART_PLAN} exists, but is not the Plan of a restart`,
      'Delete it, or give it another name',
    )
  if (plan.metadata.deletionTimestamp !== undefined)
    throw cannotRestart(`Plan ${RESTART_PLAN} is being deleted`, 'Try again when it is gone')
  const { leadingHold, nodeCounts } = plan.status
  const needsOperator = leadingHold?.endedBy === 'person' || (nodeCounts?.failed ?? 0) > 0
  if (isComplete(view) || (needsOperator && !hasNodeInProgress(plan))) return plan
  throw cannotRestart(
    'the last restart has not finished',
    `Follow it with "${command} status --watch", or stop it with: ${shellCommand(command, ['abort', RESTART_PLAN])}`,
  )
}
