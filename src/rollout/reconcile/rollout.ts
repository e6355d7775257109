/** A Plan as read in one reconcile, with everything derived from it. */
import { ANNOTATION_RETRY } from '../../api/names.ts'
import type { Classification } from '../../api/plan/classify.ts'
import type { Operation } from '../../api/plan/operations.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { PlanCondition } from '../../api/plan/status.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { runsExactly, type Version } from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { type FailureRecord, type PlanKey, releasesLeftBy } from '../../api/state/record.ts'
import { lastRetry } from '../../api/state/retry.ts'
import {
  releaseUndoneBy,
  type RollbackRequest,
  type RollbackStep,
} from '../../api/state/rollback-request.ts'
import { hasListedSteps } from '../../api/state/upgrade-path.ts'
import { cachedByObject, getOrSet } from '../../base/cached.ts'
import { candidateOrder, type KnownOrder } from '../../suc/order.ts'
import type { Rules } from '../policy/rules.ts'
import type { ClusterState, NodeView, PlanView, Ref } from './cluster-state.ts'

export const hasCompleteCondition = (conditions: readonly PlanCondition[]): boolean =>
  conditions.some(({ type, status }) => type === 'Complete' && status === 'True')

/**
 * Returns true when the status reports completion for the current spec. A status written by SUC has
 * no observedGeneration and counts as current.
 */
export function isComplete({ plan }: PlanView): boolean {
  if (plan === undefined) return false
  const { conditions, observedGeneration = plan.metadata.generation } = plan.status
  return observedGeneration === plan.metadata.generation && hasCompleteCondition(conditions)
}

export const keyOfPlan = ({ metadata }: Plan): PlanKey => `${metadata.namespace}/${metadata.name}`

const failureOn = ({ record }: NodeView, plan: PlanKey): FailureRecord | undefined =>
  record?.is === 'Ok' ? record.record.past?.[plan] : undefined

/** The node runs the release, or the Plan's failed upgrade to it may have left it on the machine. */
export const mayHaveRelease = (node: NodeView, plan: PlanKey, { text }: Version): boolean =>
  runsExactly(node.kubeletVersion, text) ||
  releasesLeftBy(failureOn(node, plan)).some((release) => isSameVersion(release, text))

/** The last release that the node may have got, among those that the step takes back. */
export const releaseToUndo = (
  node: NodeView,
  plan: PlanKey,
  step: RollbackStep,
): Version | undefined =>
  [node.kubeletVersion, ...releasesLeftBy(failureOn(node, plan))]
    .flatMap((version) => releaseUndoneBy(step, version) ?? [])
    .at(-1)

/** The node still runs a release that the rollback takes back. */
export const goesBack = ({ rollingBack }: Rollout, { kubeletVersion }: NodeView): boolean =>
  rollingBack !== undefined && releaseUndoneBy(rollingBack, kubeletVersion) !== undefined

export const awaitsRollback = ({ key, rollingBack }: Rollout, node: NodeView): boolean =>
  rollingBack !== undefined && releaseToUndo(node, key, rollingBack) !== undefined

/**
 * A failed upgrade leaves the label of the version before it, which must not count when the Plan
 * returns to that version. Failures that an older release has recorded count only in a rollback, so
 * that updating Drover drains no node.
 */
export function hasOutdatedLabel(rollout: Rollout, node: NodeView): boolean {
  if (awaitsRollback(rollout, node)) return true
  const left = failureOn(node, rollout.key)?.releasesLeft
  return left?.some((release) => release !== rollout.version) === true
}

export const isDone = (rollout: Rollout, node: NodeView): boolean =>
  rollout.hash !== '' &&
  node.labels[rollout.label] === rollout.hash &&
  !hasOutdatedLabel(rollout, node)

/** The selected nodes that are not done. */
export const unfinishedOf = cachedByObject((rollout: Rollout): readonly NodeView[] =>
  [...rollout.selected.values()].filter((node) => !isDone(rollout, node)),
)

/** Nodes that already run the version only need their label. */
export const wouldInstall = (rollout: Rollout): boolean =>
  unfinishedOf(rollout).some(
    ({ kubeletVersion }) =>
      !rollout.kubernetesUpgrade || !runsExactly(kubeletVersion, rollout.version),
  )

export const retryOf = ({ plan }: Pick<Rollout, 'plan'>): string =>
  plan.metadata.annotations[ANNOTATION_RETRY] ?? ''

/** What a new stop for damage stores as seen, because a tool may put a removed value back. */
export const lastRetryOf = (rollout: Rollout): string =>
  lastRetry(retryOf(rollout), rollout.state.health?.retrySeen)

export const hasReadyNode = (rollout: Rollout): boolean =>
  unfinishedOf(rollout).some(({ ready }) => ready === 'True')

/** By Plan and hash. A cache: losing it changes nothing. */
const orders = new Map<string, KnownOrder>()

export function inSucOrder(
  { ref, hash }: Rollout,
  nodes: readonly NodeView[],
  { plans }: ClusterState,
): readonly NodeView[] {
  if (orders.size > 2 * plans.length) orders.clear()
  return candidateOrder(
    ref.uid,
    hash,
    nodes,
    getOrSet(orders, `${ref.uid}/${hash}`, () => new Map()),
  )
}

/** Why a Plan has no version, or what is wrong with its channel. */
export interface VersionProblem {
  readonly message: string
  /** False while Drover only waits for a response. */
  readonly failed: boolean
}

/** The message has the same form as SUC's. */
export const cannotResolve = (what: string, why: string): VersionProblem => ({
  message: `cannot resolve ${what}: ${why}`,
  failed: true,
})

export const stillResolving = (message: string): VersionProblem => ({ message, failed: false })

export interface Rollout extends Classification {
  readonly key: PlanKey
  readonly plan: Plan
  readonly ref: Ref
  readonly resourceVersion: string
  /** The Plan's label on nodes. */
  readonly label: string
  /** The first validation error. */
  readonly invalid: string | undefined
  /** The current version, munged; empty while unresolved. */
  readonly version: string
  /** Why there is no version, or why the channel fails although an earlier version is known. */
  readonly versionProblem: VersionProblem | undefined
  /** `latestHash`; empty while unresolved. */
  readonly hash: string
  /** Set when the Plan goes to its target in steps; `version` is the current step then. */
  readonly stepping: Stepping | undefined
  /** The known steps of the request, and its target. Empty if it has no steps. */
  readonly releases: readonly RequestedRelease[]
  /** Set if Drover chose the revision. `version` is a lower one if this one has no image. */
  readonly chosen?: Version | undefined
  /** Undefined for a pinned version, and until the channel has returned a release. */
  readonly channel?: Channel | undefined
  /** An operator has asked to start this version outside the maintenance windows. */
  readonly urgent?: boolean | undefined
  readonly operation: Operation
  /** Set while the rollout of this version is a requested rollback. `rules` are then relaxed. */
  readonly rollingBack?: RollbackRequest | undefined
  readonly state: PlanState
  readonly stateError: string | undefined
  /** The state to persist; undefined when it does not change. */
  readonly newState: PlanState | undefined
  /**
   * The kubelet's version verifies the upgrade, and the version guards apply. The same as
   * `kubernetesUpgrade`, unless the policy says otherwise.
   */
  readonly kubernetes: boolean
  readonly cordons: boolean
  readonly rules: Rules
  /** Nodes that match the selector and are not excluded by the label value `disabled`, by name. */
  readonly selected: ReadonlyMap<string, NodeView>
  /** Windows and virtual nodes that match the selector but cannot run the upgrade image. */
  readonly leftOut: readonly NodeView[]
  /**
   * Why no node can be selected, as Kubernetes puts it; undefined when the selector is valid, even
   * if it matches no node.
   */
  readonly unselectable: string | undefined
}

/** A release of a channel, as the Plan's policy sees it. Times are stamps (`stamps.ts`). */
export interface Release {
  /** Munged. */
  readonly version: string
  readonly firstSeen: number
  readonly withdrawnAt: number | undefined
  readonly blocked: boolean
  /** When it will be old enough; undefined when it is. */
  readonly dueAt?: number | undefined
  /** When the soak of an earlier release will end; undefined when it waits for none. */
  readonly soakEndsAt?: number | undefined
}

/** What a Plan knows about its channel. */
export interface Channel {
  /** Oldest first. */
  readonly releases: readonly Release[]
  /** The releases of intermediate minor versions. */
  readonly steps: readonly Release[]
  /** Intermediate versions that a Plan with the same channel has seen withdrawn. */
  readonly withdrawnByPeers: readonly string[]
  /** The Plan keeps its version, because the policy that chose it is unreadable or gone. */
  readonly lacksRules: boolean
  /** Why the Plan's version may be about to be withdrawn. */
  readonly unconfirmed: string | undefined
}

/** The version that the Plan is to reach in the end. */
export const targetOf = ({
  stepping,
  version,
}: {
  readonly stepping?: Stepping | undefined
  readonly version: string
}): string => stepping?.target ?? version

/** Steps before the target may avoid what the version guards would refuse. */
export const hasStepsAhead = ({ rules, stepping }: Pick<Rollout, 'rules' | 'stepping'>): boolean =>
  rules.stepThroughMinors || stepping !== undefined

/** Also true during the last step. */
export const takesSteps = ({ rules, plan }: Rollout): boolean =>
  rules.stepThroughMinors || hasListedSteps(plan)

export const findRelease = (
  { channel }: Pick<Rollout, 'channel'>,
  version: string,
): Release | undefined =>
  [...(channel?.releases ?? []), ...(channel?.steps ?? [])].find(
    (release) => release.version === version,
  )

export const isWithdrawn = (rollout: Pick<Rollout, 'channel'>, version: string): boolean =>
  findRelease(rollout, version)?.withdrawnAt !== undefined ||
  rollout.channel?.withdrawnByPeers.includes(version) === true

export interface RequestedRelease {
  /** Munged. */
  readonly version: string
  /** The Plan's hash while it installs that version. */
  readonly hash: string
}

/** The progress of a Plan that upgrades through minor versions. */
export interface Stepping {
  /** The version to reach in the end; munged. */
  readonly target: string
  /** What the next step waits for, once all nodes have reached this one; otherwise undefined. */
  readonly waits: string | undefined
}
