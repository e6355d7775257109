/** Checks whether the nodes would roll back a release that does not start. */
import {
  disabledIn,
  limitedPromise,
  OBSTACLE_FIX,
  OFF_UNTIL_INSTALLED,
  type Rollback,
  rollbackOfContainer,
  rollbackOfPlan,
  SUPERVISED_ROLLBACK,
  SUPERVISION_OFF,
} from '../../api/messages/rollback.ts'
import { groupedBy } from '../../base/cached.ts'
import { upToFive } from '../../base/text.ts'
import { knownObstacle, wantsSupervision } from '../../rollout/public/decisions.ts'
import { isServer, type NodeView } from '../../rollout/public/state.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem, WayBack } from './result.ts'

function rollbackOn(node: NodeView, { intentOf, reconcile }: CheckedUpgrade): Rollback {
  const intent = intentOf(node)
  const { upgrade } = intent.plan.spec
  const fixed = rollbackOfContainer(upgrade)
  if (fixed !== undefined) return fixed
  if (!wantsSupervision(intent)) return SUPERVISION_OFF
  // Only the controller knows whether it has found its image.
  const reported = rollbackOfPlan(intent.plan)
  if (reported?.reason === 'ImageUnknown') return reported
  const obstacle = knownObstacle(intent, node, reconcile)
  if (obstacle === undefined) return disabledIn(upgrade) ?? SUPERVISED_ROLLBACK
  const message = `upgrades cannot be supervised or rolled back automatically: ${obstacle.message}`
  return { automatic: false, reason: obstacle.reason, message, fix: OBSTACLE_FIX }
}

function withLimit(rollback: Rollback, wayBack: WayBack | undefined): Rollback {
  const message = wayBack && limitedPromise(wayBack)
  return rollback.automatic && message !== undefined ? { ...rollback, message } : rollback
}

/** The owner has chosen these, so they are no findings. */
const CHOSEN: ReadonlySet<string> = new Set(['Off', 'CustomCommand', 'Disabled'])

/** @param unread why the controller's default for `supervise` is unknown */
export function checkRollback(
  upgrade: CheckedUpgrade,
  wayBack: WayBack | undefined,
  unread: string | undefined,
  isBeforeInstall: boolean,
): CheckOutcome & { readonly statements: readonly Rollback[] } {
  const { policies = [] } = upgrade.reconcile.cluster
  // A policy may choose supervision, whatever the installation does.
  const isUpToInstall = isBeforeInstall && policies.length === 0
  const statementFor = (node: NodeView): Rollback => {
    const rollback = rollbackOn(node, upgrade)
    const followsDefault = rollback === SUPERVISED_ROLLBACK || rollback === SUPERVISION_OFF
    if (isUpToInstall && followsDefault) return OFF_UNTIL_INSTALLED
    return isServer(node) ? withLimit(rollback, wayBack) : rollback
  }
  const all = [...upgrade.pending].map((node) => ({
    name: node.name,
    rollback: statementFor(node),
    isRequired: upgrade.intentOf(node).rules.supervise === 'Required',
  }))
  if (unread !== undefined && all.some(({ rollback }) => rollback === SUPERVISION_OFF))
    return { statements: [], notChecked: `cannot tell whether upgrades are supervised: ${unread}` }
  const statements: Rollback[] = []
  const problems: CheckProblem[] = []
  const groups = groupedBy(all, ({ rollback, isRequired }) => `${isRequired} ${rollback.message}`)
  for (const group of groups.values()) {
    const [first] = group
    if (first === undefined) continue
    const { isRequired, rollback } = first
    const where = groups.size === 1 ? '' : `on ${upToFive(group.map(({ name }) => name))}, `
    const message = `${where}${rollback.message}`
    statements.push({ ...rollback, message })
    if (rollback.automatic || CHOSEN.has(rollback.reason)) continue
    problems.push(
      isRequired
        ? { code: 'CannotSupervise', severity: 'error', message, fix: OBSTACLE_FIX }
        : { code: 'NoRollback', severity: 'warning', message, fix: OBSTACLE_FIX },
    )
  }
  return { statements, problems }
}
