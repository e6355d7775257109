/** Records what becomes of the Plans' releases during a rehearsal. */
import type { UpcomingRelease } from '../../api/plan/status.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { type ClusterState, type PlanView, wallOf } from '../../rollout/public/state.ts'
import type { Halt, RehearsedUpgrade } from './recorder.ts'
import { withdrawnReleases } from './withdrawn-releases.ts'

/** In `drover rehearse -o json`. */
export interface RehearsedRelease {
  readonly plan: PlanKey
  readonly version: string
  /** When the first node is claimed for it. Missing if no node is. */
  readonly startsAt?: number
  /** When its soak ends, if the cluster stays healthy. */
  readonly qualifiedAt?: number
  /** Why the Plan does not take it, such as `ReleaseBlocked`, `ReleaseWithdrawn` or `Superseded`. */
  readonly reason?: string
  readonly message?: string
  /** The controller has not seen it yet, so its age counts from the start of the rehearsal. */
  readonly unseen?: true
}

const WAITS: ReadonlySet<string> = new Set(['ReleasePending', 'ReleaseSoaking'])

/** A shorter wait may only be a status that has not been rewritten yet. */
const MIN_WAIT_MS = 60_000

export class ReleaseRecorder {
  private readonly halts: Halt[] = []
  private readonly start: ClusterState
  private readonly openWaits = new Map<string, Halt>()
  /** The last that each Plan's status said about each release. */
  private readonly upcoming = new Map<string, UpcomingRelease & { readonly plan: PlanKey }>()

  constructor(start: ClusterState) {
    this.start = start
  }

  /** Call when the status of the Plans has settled. */
  record({ plans, now }: ClusterState): void {
    const current = new Set<string>()
    for (const { key: plan, plan: { status } = { status: undefined } } of plans)
      for (const entry of status?.upcoming ?? []) {
        const { version, reason, message, startsAt } = entry
        const key = `${plan} ${version}`
        this.upcoming.set(key, { ...entry, plan })
        const isBlocker = status?.leadingHold?.reason === 'ReleasePending'
        if (isBlocker || startsAt === undefined || !WAITS.has(reason)) continue
        current.add(key)
        const known = this.openWaits.get(key)
        // The first status may be from before a policy that is not applied yet.
        if (known !== undefined) Object.assign(known, { reason, message })
        else {
          const halt: Halt = { plan, reason, message, endedBy: 'time', fromMs: now.wall }
          this.openWaits.set(key, halt)
          this.halts.push(halt)
        }
      }
    for (const [key, halt] of this.openWaits) {
      if (current.has(key)) continue
      halt.untilMs = now.wall
      this.openWaits.delete(key)
    }
  }

  /** A Plan that stays at its version while a release waits has no blocker for that wait. */
  waits(): readonly Halt[] {
    return this.halts.filter(({ fromMs, untilMs = Infinity }) => untilMs - fromMs >= MIN_WAIT_MS)
  }

  /** For each Plan, the versions that it installs or qualifies, then those that it does not take. */
  releases(end: ClusterState, upgrades: readonly RehearsedUpgrade[]): readonly RehearsedRelease[] {
    return end.plans.flatMap((view) => {
      const { key: plan } = view
      const found = new Map<string, RehearsedRelease>()
      const add = (version: string, fields: Partial<RehearsedRelease>): void =>
        void found.set(version, { plan, version, ...fields, ...found.get(version) })
      for (const { plan: of, version, takenAt } of upgrades)
        if (of === plan && version !== undefined)
          add(version, { startsAt: takenAt, ...(this.isUnseen(plan, version) && { unseen: true }) })
      for (const { version, qualifiedAt } of newlyQualified(view, this.start))
        add(version, { qualifiedAt: wallOf(Date.parse(qualifiedAt), end) })
      for (const { plan: of, version, startsAt, reason, message } of this.upcoming.values())
        if (of === plan && startsAt === undefined && !found.has(version))
          add(version, { reason, message })
      for (const { version, withdrawnAt } of withdrawnReleases(view)) {
        const message = `the channel withdrew ${version} at ${withdrawnAt}`
        add(version, { reason: 'ReleaseWithdrawn', message })
      }
      return [...found.values()]
    })
  }

  private isUnseen(plan: PlanKey, version: string): boolean {
    const firstSeen = this.upcoming.get(`${plan} ${version}`)?.firstSeen
    const isKnown = (view: PlanView): boolean =>
      view.plan !== undefined &&
      view.state.is === 'Ok' &&
      view.state.value?.channel?.seen?.some(
        (sighting) => toReleaseForm(sighting.version) === version,
      ) === true
    return firstSeen !== undefined && !this.start.plans.some(isKnown)
  }
}

function newlyQualified({ key, plan }: PlanView, { plans }: ClusterState) {
  const before = plans.find((view) => view.key === key)?.plan?.status.qualified ?? []
  return (plan?.status.qualified ?? []).filter(
    ({ qualifiedAt }) => !before.some((earlier) => earlier.qualifiedAt === qualifiedAt),
  )
}
