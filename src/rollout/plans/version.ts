/**
 * Resolves the version of a Plan: `spec.version`, or the channel's answer once it has been stable
 * for long enough.
 */
import semverCompare from 'semver/functions/compare.js'
import semverValid from 'semver/functions/valid.js'
import { classify, isKnownImage } from '../../api/classify.ts'
import type { PlanState } from '../../api/memory.ts'
import { ANNOTATION_POLICY, planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan.ts'
import {
  compareToTarget,
  compareVersionTexts,
  isKubernetesVersion,
  munge,
  type Version,
} from '../../api/version.ts'
import { cachedByObject } from '../../base/cached.ts'
import { compileLabelSelector, matchesSelector } from '../../kube/objects/selector.ts'
import { withoutPassword } from '../../suc/go-url.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve, stillResolving } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Rules } from '../policy/rules.ts'
import {
  type Goal,
  isBelowMinor,
  keepStep,
  takeStep,
  withoutOffline,
  withoutStep,
} from './stepping.ts'

/** What is stored about a channel. Versions are munged; times are milliseconds since the epoch. */
export interface ChannelState {
  /** The version in force. */
  readonly version: string
  /** A different answer, and since when the channel has given only this one. */
  readonly pending?: { readonly version: string; readonly sinceMs: number }
}

/**
 * Returns the new state after the channel answered `version` at `nowMs`. The first answer counts at
 * once. A change counts only after the channel has given the same answer for `agreementMs` (default
 * 60 s). A change to a lower version never counts, if the two can be compared.
 */
export function considerSighting(
  state: ChannelState | undefined,
  version: string,
  nowMs: number,
  agreementMs: number,
): ChannelState {
  if (state === undefined) return { version }
  const inForce = { version: state.version }
  if (version === state.version || isLower(version, state.version)) return inForce
  const { pending } = state
  // Start again when the clock was set back; otherwise the wait would get longer, or never end.
  if (pending?.version !== version || pending.sinceMs > nowMs)
    return { ...inForce, pending: { version, sinceMs: nowMs } }
  return nowMs - pending.sinceMs >= agreementMs ? { version } : state
}

function isLower(version: string, than: string): boolean {
  const order = compareVersionTexts(version, than)
  if (order !== undefined) return order < 0
  // As semver, versions of RKE2 and K3s would be pre-releases of each other.
  if (isKubernetesVersion(version) || isKubernetesVersion(than)) return false
  const [a, b] = [semverValid(version), semverValid(than)]
  return a !== null && b !== null && semverCompare(a, b) < 0
}

interface Unresolved {
  readonly plan: Plan
  readonly rules: Rules
  readonly selected: ReadonlyMap<string, NodeView>
  readonly state: PlanState
  /** Whether the Plan's memory can be written. */
  readonly writable: boolean
}

/** Returns true when the kubelet's version shows whether the upgrade worked. */
export function isVerifiedByKubelet(plan: Plan, version: string, rules: Rules): boolean {
  if (rules.version === 'Auto') return classify(plan, version).kubernetesUpgrade
  return rules.version === 'Kubelet' && isKubernetesVersion(version)
}

/** The version that the Plan upgrades to now. */
export function resolveVersion(unresolved: Unresolved, reconcile: Reconcile): Goal {
  return nextGoal(agreedVersion(unresolved, reconcile), unresolved, reconcile)
}

/** The version itself, or a step on the way to it. */
function nextGoal(
  goal: Goal,
  { plan, rules, selected, state, writable }: Unresolved,
  reconcile: Reconcile,
): Goal {
  const context = { plan, state, writable }
  const otherBelow = (low: Version) =>
    nodesBelow(low, goal.version, reconcile).find((other) => other.plan !== plan)?.node
  if (rules.stepThroughMinors && isVerifiedByKubelet(plan, goal.version, rules))
    return takeStep(goal, { ...context, nodes: [...selected.values()], otherBelow }, reconcile)
  // The policy is unknown, so keep the step; a guard holds the Plan with PolicyUnreadable or
  // PolicyGone.
  const unknown =
    rules.problem !== undefined ||
    (rules.policy === undefined && plan.metadata.annotations[ANNOTATION_POLICY] !== 'none')
  return unknown ? keepStep(goal, context) : withoutStep(goal, context)
}

/**
 * The first node below that minor version of each stepping Plan. Nodes that have the version of
 * their Plan do not count: they stay there.
 */
function nodesBelow(
  low: Version,
  target: string,
  reconcile: Reconcile,
): readonly { readonly plan: Plan; readonly node: NodeView }[] {
  return reconcile.once(`nodes below ${low.text} ${target}`, () =>
    reconcile.cluster.plans.flatMap(({ plan, key }) => {
      if (plan?.metadata.namespace !== reconcile.cluster.settings.namespace) return []
      const { version = '' } = plan.spec
      const rules = reconcile.rules(key)
      // A channel may not have answered yet, so the version of the asking Plan stands in for it.
      if (!rules.stepThroughMinors || !isVerifiedByKubelet(plan, version || target, rules))
        return []
      const goesOn = (node: NodeView): boolean =>
        version === '' || (compareToTarget(node.kubeletVersion, munge(version)) ?? -1) < 0
      const node = withoutOffline(
        [...selectedBy(plan, reconcile).selected.values()].filter(goesOn),
        reconcile,
      ).find((one) => isBelowMinor(one, low))
      return node === undefined ? [] : [{ plan, node }]
    }),
  )
}

function agreedVersion({ plan, state, writable }: Unresolved, reconcile: Reconcile): Goal {
  const { spec, status } = plan
  if (spec.version !== undefined && spec.version !== '') {
    // What the channel said before the Plan was pinned must not come into force after it.
    const { channel, ...rest } = state
    return {
      version: munge(spec.version),
      ...(channel === undefined || !writable ? {} : { state: rest }),
    }
  }
  const url = spec.channel
  if (url === undefined || url === '')
    return { version: '', problem: cannotResolve('plan', 'missing channel and version') }
  const remembered = state.channel?.url === url ? state.channel : undefined
  // A version that SUC resolved stays in force until the channel has given another answer for long
  // enough.
  const inherited =
    state.channel === undefined &&
    status.conditions.some(
      (c) => c.type === 'LatestResolved' && c.status === 'True' && c.reason === 'Channel',
    )
      ? status.latestVersion
      : undefined
  const accepted = remembered?.version ?? inherited
  const { settings, now } = reconcile.cluster
  const maxAgeMs =
    remembered?.candidate === undefined
      ? settings.planPollingIntervalMs
      : Math.max(1000, settings.channelAgreementMs / 4)
  const seen = reconcile.ask('channel', url, maxAgeMs, { latestVersion: accepted ?? '' })
  if (seen === undefined)
    return accepted === undefined
      ? { version: '', problem: stillResolving('the channel has not answered yet') }
      : { version: accepted }
  if (!seen.ok)
    return {
      version: accepted ?? '',
      problem: cannotResolve(`channel ${withoutPassword(url)}`, seen.error),
    }
  const before =
    accepted === undefined
      ? undefined
      : remembered?.candidate === undefined
        ? { version: accepted }
        : {
            version: accepted,
            pending: { version: remembered.candidate, sinceMs: remembered.candidateSince ?? 0 },
          }
  // Use the time of the answer, not of this pass.
  const after = considerSighting(
    before,
    seen.value,
    now.wall - (now.mono - seen.at),
    settings.channelAgreementMs,
  )
  const channel = {
    ...remembered,
    url,
    version: after.version,
    candidate: after.pending?.version,
    candidateSince: after.pending?.sinceMs,
  }
  const unchanged =
    remembered !== undefined &&
    remembered.version === channel.version &&
    remembered.candidate === channel.candidate &&
    remembered.candidateSince === channel.candidateSince
  if (unchanged || !writable) return { version: after.version }
  return { version: after.version, state: { ...state, channel } }
}

interface Selection {
  readonly selected: ReadonlyMap<string, NodeView>
  readonly windowsLeftOut: number
}

/** `selectNodes` for a reconcile, in which Plans with the same selector share their work. */
export function selectedBy(plan: Plan, reconcile: Reconcile): Selection {
  const select = (): Selection => selectNodes(plan, reconcile.cluster.nodes)
  if (
    reconcile
      .once('disabled labels', () => new Set(reconcile.cluster.nodes.flatMap(disabledLabels)))
      .has(planLabel(plan.metadata.name))
  )
    return select()
  return reconcile.once(
    `selection ${isKnownImage(plan.spec.upgrade.image)} ${JSON.stringify(plan.spec.nodeSelector)}`,
    select,
  )
}

const disabledLabels = cachedByObject(({ labels }: NodeView) =>
  Object.keys(labels).filter((key) => labels[key] === 'disabled'),
)

/**
 * Nodes that match the selector and are not excluded by the label value `disabled`, by name. The
 * Kubernetes upgrade images are for Linux only.
 */
export function selectNodes({ metadata, spec }: Plan, nodes: readonly NodeView[]): Selection {
  const compiled = compileLabelSelector(spec.nodeSelector)
  const label = planLabel(metadata.name)
  const matched = nodes.filter(
    ({ labels }) =>
      compiled.ok && matchesSelector(compiled.selector, labels) && labels[label] !== 'disabled',
  )
  const linuxOnly = isKnownImage(spec.upgrade.image)
  const selected = new Map<string, NodeView>()
  for (const node of matched) if (!linuxOnly || !node.windows) selected.set(node.name, node)
  return { selected, windowsLeftOut: matched.length - selected.size }
}
