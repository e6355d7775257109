/** Records the upgrades and waits of a rehearsal. */
import type { Blocker } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import type { PlanKey, Work } from '../../api/state/record.ts'
import {
  type Action,
  type ClusterState,
  type Decision,
  isComplete,
  recordOf,
} from '../../rollout/public/state.ts'

/**
 * The upgrade of one node, in `drover rehearse -o json`. Times are milliseconds since the epoch.
 */
export interface RehearsedUpgrade {
  readonly plan: PlanKey
  readonly node: string
  readonly version?: string
  /** When the node was claimed. */
  readonly takenAt: number
  /** When its upgrade Job started. */
  startedAt?: number
  /** When it was done, or failed. */
  endedAt?: number
  failed?: true
}

/** A period in which a Plan or one of its nodes was blocked, in `drover rehearse -o json`. */
export interface Halt {
  readonly plan: PlanKey
  /** Missing when the whole Plan was blocked. */
  readonly node?: string
  readonly reason: string
  readonly message: string
  readonly endedBy: Blocker['endedBy']
  readonly blockedBy?: string
  readonly fromMs: number
  /** Missing when the blocker never ended. */
  untilMs?: number
}

export class Recorder {
  readonly halts: Halt[] = []
  /** When the last upgrade ended. */
  endMs: number | undefined
  private readonly upgrades: RehearsedUpgrade[] = []
  /** By node name. */
  private readonly inProgress = new Map<string, RehearsedUpgrade>()
  private readonly openHalts = new Map<string, Halt>()
  /** The order of claims. Node records cannot tell it, because several are written at once. */
  private readonly claimOrder = new Map<string, number>()

  constructor({ nodes }: ClusterState) {
    for (const node of nodes) {
      const { work } = recordOf(node)
      if (work === undefined) continue
      const upgrade = this.beginUpgrade(work, node.name, Date.parse(work.claimedAt))
      if (work.startedAt !== undefined) upgrade.startedAt = Date.parse(work.startedAt)
    }
  }

  /** In the order in which the nodes were claimed. */
  sortedUpgrades(): RehearsedUpgrade[] {
    const position = ({ plan, node }: RehearsedUpgrade) =>
      this.claimOrder.get(`${plan} ${node}`) ?? -1
    return this.upgrades.toSorted((a, b) => a.takenAt - b.takenAt || position(a) - position(b))
  }

  recordClaims({ plan, confirm }: Extract<Action, { is: 'writeStatus' }>): void {
    for (const node of confirm)
      this.claimOrder.set(`${plan.namespace}/${plan.name} ${node}`, this.claimOrder.size)
  }

  /** Returns whether the patch ends an upgrade. */
  recordPatch({ node, record }: Extract<Action, { is: 'patchNode' }>, nowMs: number): boolean {
    const { work } = record
    const known = this.inProgress.get(node)
    if (work !== undefined) {
      const upgrade = known ?? this.beginUpgrade(work, node, nowMs)
      if (work.startedAt !== undefined) upgrade.startedAt ??= nowMs
      return false
    }
    if (known === undefined) return false
    this.inProgress.delete(node)
    // The node was released before its upgrade started.
    if (known.startedAt === undefined) {
      this.upgrades.splice(this.upgrades.indexOf(known), 1)
      return false
    }
    known.endedAt = this.endMs = nowMs
    if (record.past?.[known.plan] !== undefined) known.failed = true
    return true
  }

  /** Opens a halt for each new blocker, and closes those whose blocker is gone. */
  recordBlockers({ reports }: Decision, { plans, now: { wall: nowMs } }: ClusterState): void {
    const complete = new Set(plans.filter(isComplete).map(({ key }) => key))
    const current = new Set<string>()
    const add = (plan: PlanKey, node: string | undefined, blocker: Blocker): void => {
      const { reason, message, endedBy, blockedBy } = blocker
      const key = `${plan} ${node ?? ''} ${reason}`
      current.add(key)
      if (this.openHalts.has(key)) return
      const halt: Halt = {
        plan,
        ...(node === undefined ? {} : { node }),
        reason,
        message,
        endedBy,
        ...(blockedBy === undefined ? {} : { blockedBy }),
        fromMs: nowMs,
      }
      this.openHalts.set(key, halt)
      this.halts.push(halt)
    }
    for (const [plan, report] of reports) {
      // A closed window delays nothing while the Plan has nothing to do.
      for (const blocker of report.blockers)
        if (blocker.endedBy !== 'time' || !complete.has(plan)) add(plan, undefined, blocker)
      for (const [node, { blockers }] of report.nodes)
        for (const blocker of blockers) add(plan, node, blocker)
    }
    for (const [key, halt] of this.openHalts) {
      if (current.has(key)) continue
      halt.untilMs = nowMs
      this.openHalts.delete(key)
    }
  }

  private beginUpgrade({ plan, target }: Work, node: string, takenAt: number): RehearsedUpgrade {
    const upgrade: RehearsedUpgrade = { plan, node, version: toReleaseForm(target), takenAt }
    this.upgrades.push(upgrade)
    this.inProgress.set(node, upgrade)
    return upgrade
  }
}
