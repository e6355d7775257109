/** Where a Plan is among the releases of its request. */
import { isBlocked } from '../../api/policy/release.ts'
import {
  compareToTarget,
  compareVersionTexts,
  parseCore,
  runsExactly,
} from '../../api/releases/version.ts'
import { cachedByObject } from '../../base/cached.ts'
import type { NodeView } from './cluster-state.ts'
import { isLabeledServer, recordOf } from './node.ts'
import type { Reconcile } from './reconcile.ts'
import { isWithdrawn, type Rollout, unfinishedOf } from './rollout.ts'

/** A step that is blocked or withdrawn gives way to another patch, which may be the repair. */
const isReplaced = (step: string, rollout: Rollout): boolean =>
  (isBlocked(rollout.rules.release, step) || isWithdrawn(rollout, step)) &&
  parseCore(step)?.minor === parseCore(rollout.version)?.minor

export const earlierSteps = cachedByObject((rollout: Rollout): readonly string[] =>
  rollout.releases
    .map(({ version }) => version)
    .filter((step) => compareVersionTexts(step, rollout.version) === -1)
    .filter((step) => !isReplaced(step, rollout)),
)

/** What the request has installed, or is installing. Damage counts for each of them. */
export const releasesSoFar = (rollout: Rollout): readonly string[] => [
  ...earlierSteps(rollout),
  rollout.version,
]

export const isUpgradedByRequest = (rollout: Rollout, node: NodeView | undefined): boolean =>
  releasesSoFar(rollout).some((version) => runsExactly(node?.kubeletVersion ?? '', version))

export const isHashOfRequest = ({ hash, releases }: Rollout, stored: string): boolean =>
  stored === hash || releases.some((release) => release.hash === stored)

/** Also true for a Plan that has finished a step, because its nodes get another. */
export const hasNodesAhead = (rollout: Rollout): boolean =>
  rollout.stepping !== undefined || unfinishedOf(rollout).length > 0

/** The servers have an earlier step, and none has started its upgrade to the Plan's version. */
export function isBetweenSteps(rollout: Rollout, reconcile: Reconcile): boolean {
  if (earlierSteps(rollout).length === 0) return false
  const servers = reconcile.servers.filter(isLabeledServer)
  const hasStarted = (server: NodeView): boolean => {
    const { work } = recordOf(server)
    if (work?.startedAt !== undefined && work.target === rollout.version) return true
    return (compareToTarget(server.kubeletVersion, rollout.version) ?? -1) >= 0
  }
  return !servers.some(hasStarted) && servers.some((node) => isUpgradedByRequest(rollout, node))
}

/** The same, before the first of the Plan's servers is claimed. */
export const isNextStepDue = (rollout: Rollout, reconcile: Reconcile): boolean =>
  isBetweenSteps(rollout, reconcile) &&
  rollout.plan.status.applying.length === 0 &&
  unfinishedOf(rollout).some(isLabeledServer)
