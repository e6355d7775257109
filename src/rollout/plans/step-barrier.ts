/**
 * Decides when the nodes have finished a step, whether a path lists it or a policy has chosen it.
 * The Plans then take the next version, and guards/last-step.ts decides when it may begin.
 */
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareToTarget, isKubernetesVersion, type Version } from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import { storedHistoryOf } from '../../api/state/history.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { canFollow, hasListedSteps } from '../../api/state/upgrade-path.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, slotName } from '../reconcile/node.ts'
import { isLongOffline } from '../reconcile/offline.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { selectedBy } from './node-selector.ts'

/** A Plan, and those of its nodes that have to take a step. */
export interface Participant {
  readonly key: PlanKey
  readonly plan: Plan
  readonly nodes: readonly NodeView[]
}

export const withoutOffline = (
  nodes: readonly NodeView[],
  reconcile: Reconcile,
): readonly NodeView[] => nodes.filter((node) => !isLongOffline(node, reconcile))

/** The namespace's Plans that upgrade Kubernetes, without nodes that have been offline for long. */
export function upgradePlans(reconcile: Reconcile): readonly Participant[] {
  const { plans, settings } = reconcile.cluster
  return reconcile.once('upgrade plans', () =>
    plans.flatMap(({ key, plan, namespace }) => {
      if (plan === undefined || namespace !== settings.namespace) return []
      const version = plan.status.latestVersion || (plan.spec.version ?? '')
      const hasOwnCommand =
        reconcile.rules(key).version === 'Kubelet' && isKubernetesVersion(version)
      const upgrades = hasListedSteps(plan) || classify(plan).installs || hasOwnCommand
      if (!upgrades || plan.metadata.deletionTimestamp !== undefined) return []
      const nodes = withoutOffline([...selectedBy(plan, reconcile).selected.values()], reconcile)
      return { key, plan, nodes }
    }),
  )
}

/** A server is never downgraded to a step, so one that is beyond it has ended it for all nodes. */
export const isOvertaken = (step: Version, running: readonly Version[]): boolean =>
  running.some((version) => canFollow(step, version))

/** Also true for a node whose version is unknown. */
export const isBelow = ({ kubeletVersion }: NodeView, version: string): boolean =>
  (compareToTarget(kubeletVersion, version) ?? -1) < 0

export const isAtStep = ({ status }: Plan, step: Version): boolean =>
  isSameVersion(status.latestVersion, step.text)

/** The Plan has got another version since its step was aborted. See `requestOfStep`. */
export function isRetargeted(plan: Plan): boolean {
  const { metadata, spec } = plan
  const stored = storedHistoryOf(plan)
  const last = stored.is === 'Ok' ? stored.history.rollouts.at(-1) : undefined
  if (last?.request === undefined || !isAborted(metadata.annotations, last.hash)) return false
  const { version = '' } = spec
  return version !== '' && !isSameVersion(version, last.request.target)
}

/** What the step waits for; undefined once all participants have finished it. */
export function whyStepIsOpen(
  step: Version,
  participants: readonly Participant[],
): string | undefined {
  return participants.map((entry) => whyUnfinished(entry, step)).find((why) => why !== undefined)
}

/** A node reports the version before it is verified, and may still fail. */
function whyUnfinished({ key, plan, nodes }: Participant, step: Version): string | undefined {
  const aborted = waitForAbort(plan)
  if (isAtStep(plan, step) && aborted !== undefined) return aborted
  const slots = new Set(isAtStep(plan, step) ? plan.status.applying : [])
  const unfinished = nodes.find(
    (node) =>
      isBelow(node, step.text) ||
      slots.has(slotName(node)) ||
      isSameVersion(recordOf(node).past?.[key]?.target ?? '', step.text),
  )
  return unfinished && waitForNode(unfinished, plan)
}

/** Undefined unless the Plan's request is aborted. */
export function waitForAbort(plan: Plan): string | undefined {
  const { metadata, status } = plan
  if (!isAborted(metadata.annotations, status.latestHash) || isRetargeted(plan)) return undefined
  return `waiting for Plan ${metadata.name}, which was aborted`
}

export const waitForNode = ({ name }: NodeView, { metadata }: Plan): string =>
  `waiting for node ${name} of Plan ${metadata.name} to finish its step`
