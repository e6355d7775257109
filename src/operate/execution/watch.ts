/** Watches the rollout until it has ended, or cannot continue without manual action. */
import { ANNOTATION_PLAN_STATE, plansPath } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareToTarget, compareVersionTexts, toReleaseForm } from '../../api/releases/version.ts'
import { parsePlanState, type PlanState } from '../../api/state/plan-state.ts'
import type { RollbackRequest } from '../../api/state/rollback-request.ts'
import { linkedController } from '../../base/abort.ts'
import { CommandError, messageOf, TransportError } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { upToFive } from '../../base/text.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import {
  areNodesDone,
  hasCompleteCondition,
  isAwaited,
  isVirtual,
  isWorking,
  verdictOfPlans,
  waitsOnPurpose,
} from '../../rollout/public/state.ts'
import { readNodes } from '../../inspect/cluster/read.ts'
import { storedPlan } from '../planning/inventory.ts'
import { hasTarget, isBehind, type Target, targetText } from '../planning/target.ts'
import { type ClusterFollower, follow, type FollowOptions } from '../../inspect/view/follow.ts'
import { VERDICT, type ViewWithVerdict } from '../../inspect/view/outcome.ts'
import type { View } from '../../inspect/view/view.ts'
import { aftermathOf } from './aftermath.ts'
import { type Ending, LASTING_TROUBLE_MS, NO_CONTROLLER_MS, type PendingEnding } from './ending.ts'
import { isWithdrawnIn, postponedIn } from './postponed.ts'
import { replacementsText, withReplacement } from './replacements.ts'
import { nodesBeyondRollback, rollbackResult } from './rollback-ending.ts'
import { troubleOf } from './trouble.ts'

export interface WatchOptions extends FollowOptions {
  readonly target: Target
  readonly timeoutMs: number | undefined
  /** Called at each poll. `view` is undefined while the status describes an earlier version. */
  readonly onProgress: (view: View | undefined, notes: readonly string[]) => void
}

export const ROLLOUT_CONTINUES = 'The rollout continues in the cluster'

const POLL_MS = 2_000
/** Four times the default interval at which the controller polls a channel. */
const CHANNEL_MS = 3_600_000
/** Longer than the restart of a cluster's only server, including a rollback. */
const UNREACHABLE_MS = 1_800_000

export interface RolloutObserver {
  /** Reads the cluster once. Undefined while the rollout continues. */
  readonly look: () => Promise<PendingEnding | undefined>
  readonly follower: () => ClusterFollower | undefined
}

export const watchUpgrade = (
  process: Process,
  options: WatchOptions,
  signal: AbortSignal,
): Promise<Ending> =>
  watchRollout(process, options, (until) => observeUpgrade(process, options, until), signal)

/** @throws CommandError when the cluster cannot be read for half an hour */
export async function watchRollout(
  process: Process,
  options: Pick<WatchOptions, 'timeoutMs' | 'onProgress'>,
  observe: (signal: AbortSignal) => RolloutObserver,
  signal: AbortSignal,
): Promise<Ending> {
  const { controller: end, unlink } = linkedController(signal)
  if (options.timeoutMs !== undefined)
    process.clock.sleep(options.timeoutMs, end.signal).then(
      () => end.abort(),
      () => undefined,
    )
  let latest: Ending | undefined
  try {
    return await poll(
      process,
      options,
      observe(end.signal),
      (ending) => (latest = ending),
      end.signal,
    )
  } catch (error) {
    if (signal.aborted)
      return { outcome: 'Interrupted', message: `Stopped watching. ${ROLLOUT_CONTINUES}` }
    // The time limit is for the nodes. It only shortens the wait for the cluster to settle.
    if (end.signal.aborted && latest?.outcome === 'Upgraded')
      return latest.healthCheck === 'Passed' ? { ...latest, healthCheck: 'CutShort' } : latest
    if (end.signal.aborted)
      return { outcome: 'TimedOut', message: `Timed out while watching. ${ROLLOUT_CONTINUES}` }
    throw error
  } finally {
    unlink()
    end.abort()
  }
}

function observeUpgrade(
  process: Process,
  options: WatchOptions,
  signal: AbortSignal,
): RolloutObserver {
  const { target, settings, plans: names, onProgress } = options
  const client = createClient(process, { signal })
  let follower: ClusterFollower | undefined
  // The controller may not know yet that a release that was withdrawn earlier is back.
  let wasOffered = false
  let ofNodes: PendingEnding | undefined
  const droppedByChannel = (plans: readonly Plan[]): PendingEnding | undefined => {
    const isWithdrawn = isWithdrawnIn(plans, target)
    wasOffered ||= !isWithdrawn
    if (plans.some(isUnseen) || plans.some(isWorking)) return undefined
    return isWithdrawn && wasOffered ? withdrawal(plans, target) : delayOf(plans, target)
  }
  const look = async (): Promise<PendingEnding | undefined> => {
    const plans = await readWatchedPlans(client, settings, names, follower)
    const edited = editedPlan(plans, names, target)
    if (edited !== undefined) return edited
    const { rollback } = target
    const ended = rollback === undefined ? droppedByChannel(plans) : overtaken(plans, rollback)
    if (ended !== undefined) return ended
    const reached = withReplacement(target, plans)
    const waiting =
      (rollback && waitForRequest(plans, rollback)) ?? waitForController(plans, reached)
    if (waiting !== undefined) {
      onProgress(undefined, [waiting.note])
      return waiting
    }
    // Started only now, so that the status of the previous version is never shown.
    follower ??= await startFollowing(process, options, signal)
    const view = follower.view()
    const isComplete = isRolloutOver(plans, view)
    ofNodes = isComplete ? (ofNodes ?? (await verifyNodes(client, reached))) : undefined
    onProgress(view, [])
    if (ofNodes?.outcome !== 'Upgraded') {
      const beyond = nodesBeyondRollback(plans, target)
      if (beyond?.outcome === 'Incomplete') return beyond
      const trouble = troubleOf(plans, view, rollback === undefined ? 'upgrade' : 'rollback')
      const wasAskedToWait = options.timeoutMs !== undefined || plans.some(waitsOnPurpose)
      return ofNodes ?? trouble ?? (wasAskedToWait ? undefined : beyond)
    }
    const aftermath = aftermathOf(plans)
    const replaced = rollback === undefined ? replacementsText(plans) : []
    const remarks = [
      ...replaced.map((text) => ({ kind: 'Note', text }) as const),
      ...aftermath.remarks,
    ]
    return { ...ofNodes, ...aftermath, remarks, version: reached.version }
  }
  return { look, follower: () => follower }
}

async function poll(
  { clock }: Process,
  { onProgress }: Pick<WatchOptions, 'onProgress'>,
  { look, follower }: RolloutObserver,
  onEnding: (ending: Ending | undefined) => void,
  signal: AbortSignal,
): Promise<Ending> {
  let readAt = clock.mono()
  let pending: { readonly ending: PendingEnding; readonly since: number } | undefined
  for (; ; await clock.sleep(POLL_MS, signal)) {
    let ending: PendingEnding | undefined
    try {
      ending = await look()
      readAt = clock.mono()
    } catch (error) {
      // Any error may be temporary: an API server that is starting even denies access.
      signal.throwIfAborted()
      if (clock.mono() - readAt > UNREACHABLE_MS)
        throw new CommandError(
          'ClusterUnreadable',
          `cannot read the cluster for 30 minutes, so the result of the upgrade is unknown: ${messageOf(error)}`,
        )
      onProgress(follower()?.view(), [outageNote(error, follower())])
    }
    onEnding(ending)
    if (ending === undefined) {
      pending = undefined
      continue
    }
    if (pending === undefined || !continues(pending.ending, ending))
      pending = { ending, since: clock.mono() }
    if (clock.mono() - pending.since >= ending.afterMs) return ending
  }
}

/** All waits after an upgrade count from its last node. */
const continues = (earlier: PendingEnding, { outcome, afterMs }: PendingEnding): boolean =>
  earlier.outcome === outcome && (outcome === 'Upgraded' || earlier.afterMs === afterMs)

/** A restart causes a series of different errors, none of which is news. */
function outageNote(error: unknown, follower: ClusterFollower | undefined): string {
  const restart = follower?.restartText()
  const isOutage =
    error instanceof ApiError
      ? error.status !== 401
      : error instanceof TransportError && error.hint === undefined
  return restart !== undefined && isOutage
    ? `Waiting for the API server. ${restart}`
    : `Cannot read the cluster, retrying: ${messageOf(error)}`
}

export async function readWatchedPlans(
  client: Client,
  { namespace }: Settings,
  names: readonly string[],
  follower: ClusterFollower | undefined,
): Promise<Plan[]> {
  // The client's backoff would freeze the screen until well after the server's return.
  const options = follower?.restartText() === undefined ? {} : { retries: 0 }
  const { items } = await client.list(plansPath(namespace), options)
  return items
    .flatMap(storedPlan)
    .flatMap(({ view }) => (names.includes(view.name) && view.plan) || [])
}

/** A failed attempt must not leave its watches running. */
export async function startFollowing(
  process: Process,
  options: FollowOptions,
  signal: AbortSignal,
): Promise<ClusterFollower> {
  const { controller, unlink } = linkedController(signal)
  const client = createClient(process, { signal: controller.signal })
  return follow(process, client, options, controller.signal).catch((error: unknown) => {
    unlink()
    controller.abort()
    throw error
  })
}

function editedPlan(
  plans: readonly Plan[],
  names: readonly string[],
  target: Target,
): PendingEnding | undefined {
  const gone = names.find((name) => !plans.some(({ metadata }) => metadata.name === name))
  // Removing the image list only overrides its check, and other steps lead to the same target.
  const edited = plans.find(
    (plan) =>
      !hasTarget(plan, { ...target, images: undefined, path: undefined, inPlace: undefined }),
  )
  const message =
    gone === undefined
      ? edited && `Plan ${edited.metadata.name} was changed to ${targetText(edited.spec)}`
      : `Plan ${gone} was deleted or cannot be parsed`
  return message === undefined
    ? undefined
    : { outcome: 'Superseded', message, afterMs: LASTING_TROUBLE_MS }
}

const isDone = ({ status }: Plan): boolean => hasCompleteCondition(status.conditions)

export const isUnseen = ({ metadata, status }: Plan): boolean =>
  status.conditions.length === 0 ||
  (status.observedGeneration ?? metadata.generation) !== metadata.generation

function withdrawal(plans: readonly Plan[], { version }: Target): PendingEnding {
  const isStopped = plans.some(({ status }) => status.leadingHold?.reason === 'ReleaseWithdrawn')
  const message = `The channel has withdrawn ${version.text}, so no more nodes are upgraded to it`
  return { outcome: isStopped ? 'Stalled' : 'Superseded', message, afterMs: LASTING_TROUBLE_MS }
}

/** A release may wait for weeks under the policy, while the Plans are complete at an older one. */
function delayOf(plans: readonly Plan[], target: Target): PendingEnding | undefined {
  const { reason, message, startsAt } = postponedIn(plans, target) ?? {}
  if (reason === undefined || (isAwaited(reason) && !plans.every(isDone))) return undefined
  const [outcome, state] =
    reason === 'Superseded'
      ? (['Superseded', 'was superseded'] as const)
      : startsAt !== undefined || isAwaited(reason)
        ? (['Scheduled', "waits under the RolloutPolicy's spec.release"] as const)
        : (['Stalled', 'is stalled'] as const)
  return {
    outcome,
    message: `The upgrade ${state}: ${message}`,
    cause: message ?? state,
    afterMs: LASTING_TROUBLE_MS,
  }
}

function storedRequest({ metadata }: Plan): PlanState['rollback'] {
  const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
  return state.is === 'Ok' ? state.value?.rollback : undefined
}

/** An annotation does not change a Plan's generation. */
function waitForRequest(
  plans: readonly Plan[],
  { value, from }: RollbackRequest,
): (PendingEnding & { readonly note: string }) | undefined {
  const isSeen = (plan: Plan): boolean =>
    storedRequest(plan)?.value === value && !isSameVersion(plan.status.latestVersion, from.text)
  if (plans.every(isSeen)) return undefined
  return {
    outcome: 'Stalled',
    afterMs: NO_CONTROLLER_MS,
    waitsFor: 'Controller',
    note: 'Waiting for the controller to read the Plans',
    message: `The controller did not begin the rollback within ${NO_CONTROLLER_MS / 60_000} minutes. It may be down, or older than this command`,
  }
}

/** The channel may already have the next release, which the Plans take as soon as they are back. */
function overtaken(plans: readonly Plan[], request: RollbackRequest): PendingEnding | undefined {
  const stored = plans.map(storedRequest)
  const next = plans
    .map(({ status }) => toReleaseForm(status.latestVersion))
    .find((version) => compareVersionTexts(version, request.from.text) === 1)
  if (next === undefined || stored.some((entry) => entry?.value !== request.value)) return undefined
  const afterMs = LASTING_TROUBLE_MS
  return stored.every((entry) => entry?.phase === 'Served')
    ? {
        outcome: 'Upgraded',
        afterMs,
        hasExceptions: true,
        message: `No node of the Plans runs ${request.from.text} any more. They now install ${next} from their channel`,
      }
    : {
        outcome: 'Superseded',
        afterMs,
        message: `The Plans now install ${next} from their channel`,
      }
}

/** Returns an ending while the status of a Plan is not about the target yet. */
function waitForController(
  plans: readonly Plan[],
  { version, channel }: Target,
): (PendingEnding & { readonly note: string }) | undefined {
  const isForOlder = (plan: Plan): boolean => {
    const order = compareToTarget(plan.status.latestVersion, version.text)
    return isDone(plan) && (channel === undefined ? order !== 0 : (order ?? -1) < 0)
  }
  const unseen = plans.some(isUnseen)
  if (!unseen && !plans.some(isForOlder)) return undefined
  const [what, afterMs] =
    unseen || channel === undefined
      ? ['read the Plans', NO_CONTROLLER_MS]
      : [`get ${version.text} from the channel`, CHANNEL_MS]
  return {
    outcome: 'Stalled',
    afterMs,
    waitsFor: 'Controller',
    note: `Waiting for the controller to ${what}`,
    message: `The controller did not ${what} within ${afterMs / 60_000} minutes`,
  }
}

/** Complete Plans say nothing about the nodes that they do not select. */
async function verifyNodes(client: Client, target: Target): Promise<PendingEnding> {
  const nodes = (await readNodes(client)).filter((node) => !isVirtual(node))
  if (target.rollback !== undefined)
    return { outcome: 'Upgraded', ...rollbackResult(nodes, target.rollback), afterMs: 0 }
  const behind = nodes.filter((node) => isBehind(node, target))
  const namesOf = (windows: boolean): string =>
    upToFive(behind.flatMap((node) => (node.windows === windows ? node.name : [])))
  const { text } = target.version
  if (namesOf(false) !== '') {
    const message = `The Plans are complete, but these nodes do not run ${text}: ${namesOf(false)}`
    const leftOut = behind.find(({ windows }) => !windows)?.name
    return { outcome: 'Incomplete', message, leftOut, afterMs: 0 }
  }
  const windows = behind.length === 0 ? '' : `, except for the Windows nodes ${namesOf(true)}`
  const ahead = nodes.flatMap(({ name, kubeletVersion }) =>
    compareToTarget(kubeletVersion, text) === 1 ? name : [],
  )
  const newer = ahead.length === 0 ? '' : `. These nodes run a newer version: ${upToFive(ahead)}`
  return {
    outcome: 'Upgraded',
    message: `The cluster is upgraded to ${text}${windows}${newer}`,
    hasExceptions: behind.length + ahead.length > 0,
    afterMs: 0,
  }
}

/** The last screen must show the end too, and its watches may lag behind the Plans. */
export const isRolloutOver = (plans: readonly Plan[], view: ViewWithVerdict): boolean =>
  areNodesDone(verdictOfPlans(plans)) && areNodesDone(view[VERDICT])
