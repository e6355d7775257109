/** What the last screen of `drover upgrade`, `rollback` and `restart` is made from. */
import type { Operation } from '../../api/plan/operations.ts'
import { whyOnlyRestore } from '../../api/releases/reversibility.ts'
import { compareVersions, runsExactly, type Version } from '../../api/releases/version.ts'
import type { Session } from '../../cli/connect.ts'
import { isLabeledServer, isTrustedEtcdMember } from '../../rollout/public/state.ts'
import { versionsOf } from '../planning/checked-upgrade.ts'
import type { UpgradeProposal } from '../planning/propose.ts'
import { isBehind } from '../planning/target.ts'
import type { NodesInState } from '../../inspect/view/node-states.ts'
import type { View } from '../../inspect/view/view.ts'
import type { Ending } from './ending.ts'

export interface ReleaseChange {
  /** The oldest release to replace. Undefined in a rollback if no node runs it. */
  readonly from: Version | undefined
  /** The rollback of an upgrade that has not reached all nodes. */
  readonly isPartial?: boolean
  readonly to: Version
  /** Once a server has run the target, only a restore leads back. */
  readonly isOneWay: boolean
}

export interface EndingFacts {
  readonly session: Pick<Session, 'cluster' | 'command' | 'kubectl' | 'settings'>
  readonly operation: Operation
  readonly plans: readonly string[]
  /** Undefined for a restart. */
  readonly change: ReleaseChange | undefined
  readonly ending: Ending
  /** The last one. Undefined if the controller never reported on this rollout. */
  readonly view: View | undefined
  /** Empty if they were not needed. */
  readonly nodes: readonly NodesInState[] | 'Unreadable'
}

export function releaseChangeOf({ changes, target }: UpgradeProposal): ReleaseChange {
  const to = target.version
  const nodes = changes.flatMap((change) => change.nodes)
  const undone = target.rollback?.from
  if (undone !== undefined) {
    const upgraded = nodes.filter(({ kubeletVersion }) => runsExactly(kubeletVersion, undone.text))
    return {
      from: upgraded.length > 0 ? undone : undefined,
      isPartial: upgraded.length < nodes.length,
      to,
      isOneWay: false,
    }
  }
  const [from] = versionsOf(nodes.filter((node) => isBehind(node, target))).toSorted(
    compareVersions,
  )
  const facts = { hasEmbeddedEtcd: nodes.some(isTrustedEtcdMember) }
  const needsRestore = from !== undefined && whyOnlyRestore({ from, to }, facts) !== undefined
  return { from, to, isOneWay: needsRestore && nodes.some(isLabeledServer) }
}

/** A rollback has done its work even if the cluster is still damaged. */
export const endsDegraded = ({ failsProtection }: Ending, { repairs }: Operation): boolean =>
  failsProtection === true && !repairs

/** The Plan whose turn it is has been paused, and no other has a node in progress. */
export function isRolloutPaused(view: View | undefined): boolean {
  if (view === undefined) return false
  const paused = new Set(
    view.say.filter(({ reason }) => reason === 'Paused').map(({ plan }) => plan),
  )
  const [current, ...later] = view.plans.filter(({ complete }) => complete !== true)
  if (current === undefined || !paused.has(current.name)) return false
  return later.every(({ name, nodeCounts }) => paused.has(name) || nodeCounts.inFlight === 0)
}
