/** `release.soak`: when a version is qualified, and what waits for that. */
import { isDeepStrictEqual } from 'node:util'
import { MINUTE } from '../../support/time.ts'
import { CLOCK_ERROR_MS } from './channel-past.ts'
import { type Checker, type HistoryWrite, took } from './fact.ts'
import { hasBeenUpgraded } from './health.ts'
import type { Mirror } from './mirror.ts'
import { isDone, plansOf, type Truth } from './plans.ts'
import { membersOf } from './policy-budget.ts'
import { lengthOf, type Rule, ruleFor } from './policy-seen.ts'
import {
  channelOf,
  isBlocked,
  leadsTo,
  releaseExcuse,
  releaseOf,
  stateOf,
  upgradeBegunBy,
  versionOf,
} from './release-seen.ts'
import { planChecker } from './release-status.ts'
import { isServer, keyOf, type SeenPlan } from './seen.ts'
import { hasKeptReturning, lasts, type Trouble } from './trouble-past.ts'
import { rankOf, sameVersion } from './versions.ts'
import type { Witness } from './witness.ts'

/** During a soak, what a controller knows of add-ons and gates is at most this old. */
const NOTICE_MS = 4 * MINUTE

/** Trouble restarts the clock when one leader has seen it for this long, with no node at work. */
const LASTING_MS = 10 * MINUTE + NOTICE_MS

/** After a controller's death, another one leads by then. */
const TAKEOVER_MS = 7 * MINUTE

/** Trouble that has ended this long ago no longer makes the cluster degraded. */
const RECOVERY_MS = 8 * MINUTE

/** A Plan's rollout of one version. */
interface Rollout {
  /** The soak cannot have begun before: when the last node began, or else the Plan was created. */
  earliest: number
  /** When the Plan first was Complete, and with which hash. */
  complete?: { readonly mono: number; readonly hash: string | undefined }
}

const soakOf = (rule: Rule): number => lengthOf(releaseOf(rule).soak ?? '')

const has = (plan: SeenPlan, type: string): boolean =>
  plan.status?.conditions?.some((one) => one.type === type && one.status === 'True') === true

const isQualified = (plan: SeenPlan): boolean =>
  plan.status?.qualified?.some(({ version }) => sameVersion(version, versionOf(plan))) === true

export function soaks(mirror: Mirror, truth: Truth, witness: Witness): readonly Checker[] {
  const { policies, troubles, channels } = mirror
  const created = new Map<string, number>()
  const rollouts = new Map<string, Rollout>()
  /** Values of drover.io/start, and the versions that some Plan has had. */
  const started = new Set<string>()
  const taken = new Set<string>()
  /** When each Plan's state last got a qualified version, by UID. */
  const decided = new Map<string, number>()
  let firstBegun = Number.POSITIVE_INFINITY
  let calm = Number.POSITIVE_INFINITY

  function rolloutOf({ metadata: { uid } }: SeenPlan, version: string): Rollout {
    const key = `${uid}|${rankOf(version)}`
    const rollout = rollouts.get(key) ?? { earliest: created.get(uid) ?? 0 }
    rollouts.set(key, rollout)
    return rollout
  }

  function note(write: HistoryWrite): void {
    const { ref, before, after, mono } = write
    const upgrade = upgradeBegunBy(write, mirror)
    if (upgrade !== undefined) {
      firstBegun = Math.min(firstBegun, mono)
      const rollout = rolloutOf(upgrade.plan, upgrade.version)
      if (rollout.complete === undefined) rollout.earliest = mono
    }
    if (ref.resource !== 'plans' || after === undefined) return
    const plan = after as SeenPlan
    if (before === undefined) created.set(plan.metadata.uid, mono)
    started.add(plan.metadata.annotations?.['drover.io/start']?.replace('/window', '') ?? '')
    taken.add(versionOf(plan))
    if (!isDeepStrictEqual(stateOf(before as SeenPlan).qualified, stateOf(plan).qualified))
      decided.set(plan.metadata.uid, mono)
    if (has(plan, 'Complete') && membersOf(plan, mirror).length > 0)
      rolloutOf(plan, versionOf(plan)).complete ??= { mono, hash: plan.status?.latestHash }
  }

  /** The shortest soak that the controller may know of; 0 if it may know of none. */
  const soakAt = (plan: SeenPlan, mono: number): number =>
    Math.min(...policies.rules(plan, mono).map(soakOf))

  /** Returns true for trouble that is no part of the Plan's baseline, and that it must look at. */
  function concerns(plan: SeenPlan, { kind, name, from }: Trouble, rollout: Rollout): boolean {
    const rule = ruleFor(plan, policies.now.values())
    // Only an upgrade of Kubernetes changes the add-ons.
    if (kind === 'damage' || kind === 'lateChart')
      return (
        rankOf(versionOf(plan)) !== 0 &&
        from > Math.max(firstBegun, created.get(plan.metadata.uid) ?? 0)
      )
    if (kind === 'gate')
      return (
        rule.kind === 'policy' &&
        (rule.policy.spec?.gates ?? []).some(
          ({ at, object }) => at.includes('PlanEnd') && object?.name === name,
        )
      )
    if (kind !== 'node' || from <= (rollout.complete?.mono ?? from)) return false
    const node = membersOf(plan, mirror).find(({ metadata }) => metadata.name === name)
    if (node !== undefined) return isDone(node, plan)
    // The servers' Plan answers for the agents too.
    const { idleSince = from } = mirror.node(mirror.nodes.get(name)?.metadata.uid ?? '')
    return idleSince < from && hasBeenUpgraded(name, versionOf(plan), mirror)
  }

  const onlyIfHealthy = planChecker('soak healthy', (plan, { before, mono }) => {
    const last = plan.status?.qualified?.at(-1)
    const known = (before as SeenPlan).status?.qualified ?? []
    if (last === undefined || known.some(({ qualifiedAt }) => qualifiedAt === last.qualifiedAt))
      return null
    // The status may be written later, by another controller.
    const at = decided.get(plan.metadata.uid) ?? mono
    const soakMs = soakAt(plan, at)
    const rollout = rolloutOf(plan, last.version)
    if (at - rollout.earliest < soakMs - CLOCK_ERROR_MS)
      return `qualifies ${last.version} after ${Math.round((at - rollout.earliest) / 1000)} s`
    const watched = Math.max(
      calm,
      (truth.lastKill?.() ?? 0) + TAKEOVER_MS,
      ...[...mirror.nodes.values()].map(({ metadata }) => mirror.node(metadata.uid).idleSince ?? 0),
      rollout.complete?.mono ?? at,
    )
    const spoils = ({ from, to }: Trouble): boolean =>
      (to > at && from <= policies.known(at, NOTICE_MS)) ||
      (to > at - soakMs + NOTICE_MS && Math.min(to, at) - Math.max(from, watched) > LASTING_MS)
    const relevant = troubles.filter((one) => concerns(plan, one, rollout))
    if (relevant.some(({ to }) => to > rollout.earliest)) witness.add('soak passed after trouble')
    // Shorter failures may fall between two reads.
    const seen = relevant.filter(
      ({ kind, from, to }) =>
        (kind === 'node' || kind === 'damage') && from > watched && to - from > 3 * MINUTE,
    )
    const trouble =
      relevant.find(spoils) ??
      seen.find(
        (latest) =>
          latest.to > at - soakMs &&
          latest.from < at - NOTICE_MS &&
          hasKeptReturning(latest, seen, 2 * MINUTE),
      )
    return trouble && `qualifies ${last.version} in spite of ${trouble.kind} ${trouble.name}`
  })

  const notReadyBefore = planChecker('soak before Ready', (plan, { before, mono }) => {
    if (!has(plan, 'Ready') || soakAt(plan, mono) === 0 || rankOf(versionOf(plan)) === 0)
      return null
    const isEmpty = plan.status?.conditions?.some(({ reason }) => reason === 'NoMatchingNodes')
    if (isEmpty === true || plan.status === (before as SeenPlan).status) return null
    return isQualified(plan) ? undefined : `is Ready before ${versionOf(plan)} is qualified`
  })

  const noNewerRelease = planChecker('soak undisturbed', (plan, { before, mono }) => {
    const [from, to] = [versionOf(before as SeenPlan), versionOf(plan)]
    const { earliest, complete } = rolloutOf(plan, from)
    const soakMs = soakAt(plan, mono)
    if (channelOf(plan) === undefined || rankOf(to) <= rankOf(from) || soakMs === 0) return null
    if (complete === undefined || complete.mono > policies.known(mono)) return null
    const isOver =
      taken.has(to) ||
      [...started].some((one) => leadsTo(to, one)) ||
      [...created.values()].some((at) => at > earliest + MINUTE) ||
      complete.hash !== (before as SeenPlan).status?.latestHash ||
      channels.mayBeWithdrawn(from) ||
      policies.rules(plan, mono).some((rule) => isBlocked(releaseOf(rule), from)) ||
      troubles.some(
        (one) =>
          one.kind !== 'chart' &&
          one.to > earliest - RECOVERY_MS &&
          Math.min(one.to, mono) - one.from > 100_000,
      )
    if (isOver) return null
    if ((channels.firstNamed(to) ?? mono) < earliest + soakMs)
      witness.add('soak kept a release waiting')
    return mono + CLOCK_ERROR_MS < earliest + soakMs
      ? `takes ${to} while the soak of ${from} is going well`
      : undefined
  })

  /** A server ran the version before this Plan could record which add-ons were broken. */
  function isInDoubt(plan: SeenPlan): boolean {
    if (plan.status?.health?.state !== 'Unknown') return false
    const createdAt = created.get(plan.metadata.uid) ?? 0
    return [...mirror.nodes.values()]
      .filter(isServer)
      .map(({ metadata }) => mirror.node(metadata.uid).versions)
      .flatMap((versions) => [versions[0], versions.findLast(({ mono }) => mono < createdAt)])
      .some((entry) => sameVersion(entry?.version ?? '', versionOf(plan)))
  }

  let checks = 0
  /** Comes last, so that the others judge a write by what was known before it. */
  const qualifiesInTheEnd: Checker = {
    promise: 'soak ends',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'write' && took(fact.write)) note(fact.write)
      if (fact.kind === 'outside' && fact.what === 'calm') calm = fact.mono
      if (fact.kind !== 'end') return []
      return plansOf(mirror, truth).flatMap((plan) => {
        const nodes = membersOf(plan, mirror)
        if (soakOf(ruleFor(plan, policies.now.values())) === 0 || rankOf(versionOf(plan)) === 0)
          return []
        if (nodes.length === 0 || !has(plan, 'Complete') || releaseExcuse(plan, mirror)) return []
        if (troubles.some(lasts)) {
          if (!isQualified(plan)) witness.add('soak failed for good')
          return []
        }
        if (isInDoubt(plan)) return []
        checks += 1
        return isQualified(plan) && has(plan, 'Ready')
          ? []
          : [`${keyOf(plan.metadata)} has not qualified ${versionOf(plan)} in a healthy cluster`]
      })
    },
  }

  return [onlyIfHealthy, notReadyBefore, noNewerRelease, qualifiesInTheEnd]
}
