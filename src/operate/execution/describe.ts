/** The text that `drover upgrade` shows before it asks. */
import { ANNOTATION_IN_PLACE, ANNOTATION_PAUSED } from '../../api/names.ts'
import { isOwnImage } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import {
  compareVersionTexts,
  isKubernetesVersion,
  runsExactly,
  toReleaseForm,
  toTagForm,
} from '../../api/releases/version.ts'
import { isAborted } from '../../api/state/abort.ts'
import { shellCommand } from '../../base/shell.ts'
import { plural, upToFive } from '../../base/text.ts'
import type { Session } from '../../cli/connect.ts'
import { clusterName } from '../../cli/terminal/terminal.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import { hasCompleteCondition, isServer, isVirtual } from '../../rollout/public/state.ts'
import { deletesLocalData } from '../../suc/drain.ts'
import {
  pathInManifestsText,
  purposeOfStep,
  revisionsText,
  soakText,
  stepsAhead,
} from '../planning/describe-path.ts'
import { drainsAnyNode, nodesToDrain, willPatchInPlace } from '../planning/in-place.ts'
import type { Inventory } from '../planning/inventory.ts'
import { SERVICE_ACCOUNT } from '../planning/new-plans.ts'
import { isSetBack, type PlanChange, type UpgradeProposal } from '../planning/propose.ts'
import {
  isBehind,
  missingAnnotations,
  specHasTarget,
  type Target,
  targetField,
  targetText,
} from '../planning/target.ts'
import type { Rehearsal } from '../../inspect/rehearsal/rehearse.ts'
import { imageCheckText, registryText } from './describe-images.ts'
import type { PodHandling } from './describe-nodes.ts'
import { ownedWrites } from './refusals.ts'

/** What the operator may not expect, as sentences. */
export interface Consequences {
  readonly notes: readonly string[]
  readonly risks: readonly string[]
}

export const plansHeading = (session: Session): string =>
  `Plans of ${clusterName(session)}, in namespace ${session.settings.namespace}:`

/** Two lines for each Plan, for a dry run. */
export function changesText({ changes, target }: UpgradeProposal): string[] {
  const to = targetText(targetField(target))
  return changes.flatMap((change) => {
    const {
      action,
      plan: { metadata, spec },
      nodes,
    } = change
    const update = specHasTarget(spec, target)
      ? `${annotationText(change.plan, target)} ${to}`
      : `${targetText(spec)} -> ${to}`
    const heading = {
      create: `Create Plan ${metadata.name}: ${to}`,
      update: `Update Plan ${metadata.name}: ${update}`,
      none: `Keep Plan ${metadata.name}: ${to}`,
    }[action]
    return [
      `  ${heading}`,
      `    ${[plural(nodes.length, 'node'), ...settingsText(change, target)].join(', ')}`,
    ]
  })
}

function annotationText(plan: Plan, target: Target): string {
  if (ANNOTATION_IN_PLACE in missingAnnotations(plan, target)) return 'in place to'
  return target.images === undefined ? 'path to' : 'image list for'
}

export function settingsText(change: PlanChange, target: Target): string[] {
  const { spec } = change.plan
  const { policy } = change.rules
  return [
    `${spec.concurrency ?? 0} at a time`,
    drainSetting(change, target),
    `image ${spec.upgrade.image}`,
    ...(spec.window === undefined ? [] : ['maintenance window']),
    ...(policy === undefined ? [] : [`RolloutPolicy ${policy.name}`]),
  ]
}

export function drainSetting(change: PlanChange, target: Target): PodHandling {
  const { drain, cordon } = change.plan.spec
  if (drain === undefined) return cordon === true ? 'cordon only' : 'no cordon'
  if (!willPatchInPlace(change, target)) return 'drain'
  return drainsAnyNode([change], target) ? 'drain only for a minor version' : 'in place'
}

function podsText(changes: readonly PlanChange[], target: Target): string[] {
  const drains = drainText(
    changes.map((change) => ({ ...change, nodes: nodesToDrain(change, target) })),
  )
  const inPlace = changes.filter((change) => willPatchInPlace(change, target))
  if (inPlace.length === 0) return drains
  const drained = inPlace.flatMap((change) => nodesToDrain(change, target)).map(({ name }) => name)
  return [
    drained.length === 0
      ? 'In place, a node is cordoned but not drained. Its pods keep running, and may be unready for a moment.'
      : `Only patches are installed in place. These nodes are drained for a minor version: ${upToFive(drained)}.`,
    ...drains,
  ]
}

/** What happens to pods and to the API. */
export function disruptionOf(
  { changes, target }: Pick<UpgradeProposal, 'changes' | 'target'>,
  { nodes }: Inventory,
  restartsServers: boolean,
): Consequences {
  const apiServers = nodes.filter(({ windows, controlPlane }) => !windows && controlPlane)
  return {
    notes:
      nodes.length === 1
        ? ['The only node is not drained, because its pods could not run elsewhere.']
        : podsText(changes, target),
    risks:
      restartsServers && apiServers.length === 1
        ? ['The Kubernetes API is unavailable while the only server restarts.']
        : [],
  }
}

const FOLLOWS_CHANNEL =
  'From now on, Drover installs every new release of this channel without asking, including new minor versions if the channel moves to one. To stop that, run this command with --to.'

export function consequences(
  proposal: UpgradeProposal,
  inventory: Inventory,
  prefixes: Prefixes,
): Consequences {
  const { changes, target } = proposal
  const setBack = `All nodes run ${target.version.text}, so only the Plans are set back.`
  // A channel brings further releases.
  const restartsServers =
    target.channel !== undefined ||
    inventory.nodes.some(
      (node) => isServer(node) && !runsExactly(node.kubeletVersion, target.version.text),
    )
  const disruption = isSetBack(proposal, inventory)
    ? { notes: [setBack], risks: [] }
    : disruptionOf(proposal, inventory, restartsServers)
  return {
    notes: [
      ...disruption.notes,
      ...stepReasons(proposal, inventory),
      ...revisionsText(proposal, inventory),
      ...soakText(proposal, inventory),
      ...registryText(proposal, inventory),
      ...imageCheckText(proposal, inventory),
      ...new Set(changes.flatMap((change) => aboutRelease(change, proposal))),
    ],
    risks: [
      ...saidOnce(changes.map((change) => aboutPlan(change, proposal, inventory, prefixes))),
      ...omissions(proposal, inventory),
      ...disruption.risks,
      ...(target.channel === undefined ? [] : [FOLLOWS_CHANNEL]),
    ],
  }
}

/** A step for each minor version needs no explanation. */
const stepReasons = (proposal: UpgradeProposal, inventory: Inventory): string[] =>
  stepsAhead(proposal, inventory).flatMap((step) => {
    const purpose = purposeOfStep(step, proposal, inventory)
    return purpose === undefined ? [] : `An extra step installs ${step.version.text} (${purpose}).`
  })

interface PlanRemark {
  readonly text: string
  /** Replaces the text if it is true of all Plans. */
  readonly ofAllPlans: string | undefined
}

function saidOnce(byPlan: readonly (readonly PlanRemark[])[]): string[] {
  const isShared = (sentence: string): boolean =>
    byPlan.length > 1 &&
    byPlan.every((remarks) => remarks.some(({ ofAllPlans }) => ofAllPlans === sentence))
  const sentences = byPlan
    .flat()
    .map(({ text, ofAllPlans = text }) => (isShared(ofAllPlans) ? ofAllPlans : text))
  return [...new Set(sentences)]
}

/** The releases that a policy takes on the way to the target. Empty if there is only one step. */
export function stepsText(
  changes: readonly PlanChange[],
  rehearsal: Rehearsal | undefined,
): string[] {
  const servers = changes.flatMap(({ nodes }) => nodes.filter(isServer)).map(({ name }) => name)
  const upgrades = rehearsal?.upgrades.filter(({ node }) => servers.includes(node)) ?? []
  const versions = upgrades.flatMap(({ version }) => version ?? [])
  const last = versions.at(-1) ?? ''
  // A higher version is that of a running Job, which ends before a rollback begins.
  const steps = [...new Set(versions)].filter((version) => compareVersionTexts(version, last) !== 1)
  if (steps.length < 2) return []
  return [`The servers take ${steps.length} steps, and restart for each: ${steps.join(', then ')}.`]
}

function aboutRelease({ rules }: PlanChange, { target }: UpgradeProposal): string[] {
  const { minAgeMs, staggerMs, minorsBehind } = rules.release
  const policy = `RolloutPolicy ${rules.policy?.name}`
  const delays = minAgeMs + staggerMs > 0
  if (target.channel === undefined)
    return delays || minorsBehind > 0
      ? [`A version given with --to skips minAge, stagger and minorsBehind of ${policy}.`]
      : []
  const wait = `${staggerMs > 0 ? 'up to ' : ''}${formatMs(minAgeMs + staggerMs)}`
  return [
    ...(minorsBehind > 0
      ? [`${policy} stays ${plural(minorsBehind, 'minor version')} behind the channel.`]
      : []),
    ...(delays
      ? [`${policy} delays each release by ${wait} from when this cluster first sees it.`]
      : []),
  ]
}

export const isPaused = ({ metadata }: Plan): boolean =>
  (metadata.annotations[ANNOTATION_PAUSED] ?? 'false') !== 'false'

/** What to know before the printed Plans are applied or committed. */
export const notesOnManifests = (proposal: UpgradeProposal, inventory: Inventory): string[] => [
  ...ownedWrites(proposal).map(([problem, where]) => `${problem}. Change the version ${where}.`),
  ...proposal.changes.flatMap(({ plan }) =>
    isPaused(plan)
      ? `Plan ${plan.metadata.name} is paused, but is printed without ${ANNOTATION_PAUSED}. If that annotation is in your file, keep it.`
      : [],
  ),
  ...pathInManifestsText(proposal, inventory),
  ...(proposal.target.inPlace === true
    ? [
        `system-upgrade-controller and older releases of Drover ignore the annotation ${ANNOTATION_IN_PLACE}, and drain.`,
      ]
    : []),
  ...revisionsText(proposal, inventory),
  ...registryText(proposal, inventory),
  ...omissions(proposal, inventory),
]

export function drainText(changes: readonly Pick<PlanChange, 'plan' | 'nodes'>[]): string[] {
  const drains = changes.flatMap(({ plan, nodes }) => (nodes.length > 0 && plan.spec.drain) || [])
  const losses = [
    ...(drains.some(deletesLocalData) ? ['emptyDir data'] : []),
    ...(drains.some(({ force }) => force === true) ? ['pods without a controller'] : []),
  ]
  return [
    ...(losses.length > 0 ? [`Drains delete ${losses.join(' and ')}.`] : []),
    ...(drains.some(({ disableEviction }) => disableEviction === true)
      ? ['PodDisruptionBudgets are ignored (drain.disableEviction).']
      : []),
  ]
}

function aboutPlan(
  change: PlanChange,
  proposal: UpgradeProposal,
  inventory: Inventory,
  { command }: Prefixes,
): PlanRemark[] {
  const { action, plan, rules, nodes } = change
  const { target } = proposal
  const { policies, hasServiceAccount } = inventory
  const releases = [...stepsAhead(proposal, inventory), target]
  const { metadata, spec, status } = plan
  const { name, annotations } = metadata
  const isRetargeted =
    action === 'update' &&
    !releases.some(({ version }) => toTagForm(version.text) === status.latestVersion)
  const wasAborted = isAborted(annotations, status.latestHash)
  const isUnfinished = status.latestVersion !== '' && !hasCompleteCondition(status.conditions)
  const failed = status.nodeCounts?.failed ?? 0
  const tolerated = (spec.tolerations ?? []).flatMap(({ key = '' }) =>
    nodes.some(({ taints }) => taints.some((taint) => taint.key === key)) ? key : [],
  )
  const sentences: readonly (readonly [applies: boolean, text: string, ofAllPlans?: string])[] = [
    [
      isPaused(plan) || (wasAborted && !isRetargeted),
      `Plan ${name} stays ${wasAborted && !isRetargeted ? 'aborted' : 'paused'} until you run: ${shellCommand(command, ['resume', name])}`,
    ],
    [
      target.inPlace === true && spec.drain !== undefined && !willPatchInPlace(change, target),
      `Plan ${name} drains despite --in-place, because it reboots the nodes or runs a script of its own.`,
    ],
    [rules.paused, `Plan ${name} is paused by RolloutPolicy ${rules.policy?.name}.`],
    [isRetargeted && wasAborted, `Plan ${name} was aborted. The new version starts it again.`],
    [
      isRetargeted && isUnfinished && !wasAborted,
      `Plan ${name} has not finished its rollout of ${toReleaseForm(status.latestVersion)}, which this one replaces.`,
      `The unfinished rollout of ${toReleaseForm(status.latestVersion)} is replaced by this one.`,
    ],
    [
      isRetargeted && failed > 0 && nodes.some((node) => isBehind(node, target)),
      `Plan ${name} has ${plural(failed, 'failed node')}, which it will try again.`,
    ],
    [
      action === 'update' && spec.version === undefined && target.channel === undefined,
      `Plan ${name} will no longer follow its channel.`,
      'The Plans will no longer follow their channel.',
    ],
    [
      action === 'update' && 'kubectl.kubernetes.io/last-applied-configuration' in annotations,
      `Plan ${name} was applied with kubectl. Update its file too, or applying it again will undo this change.`,
      'The Plans were applied with kubectl. Update their files too, or applying them again will undo this change.',
    ],
    [
      action === 'create' && tolerated.length > 0,
      `The new Plan ${name} also upgrades nodes with these taints: ${upToFive(tolerated)}.`,
    ],
    [
      action === 'create' && policies.length > 0 && rules.policy === undefined && !rules.problem,
      `No RolloutPolicy applies to the new Plan ${name}.`,
      'No RolloutPolicy applies to the new Plans.',
    ],
    [
      action === 'create' && !hasServiceAccount && !spec.prepare && !nodes.every(isServer),
      `ServiceAccount ${SERVICE_ACCOUNT} does not exist, so Plan ${name} has no prepare step. Its nodes still wait for the servers.`,
    ],
    [
      isOwnImage(spec.upgrade.image) && !isOwnImage(spec.prepare?.image ?? ''),
      `Plan ${name} checks each machine only after the cordon. To check before, use its upgrade image in spec.prepare, as docs/reference/payload.md shows.`,
    ],
  ]
  return sentences.flatMap(([applies, text, ofAllPlans]) => (applies ? { text, ofAllPlans } : []))
}

/** Nodes and Plans that are left alone, and what could not be read. */
export function omissions(
  { leftOut, others, elsewhere }: UpgradeProposal,
  inventory: Inventory,
): string[] {
  const namesOf = (windows: boolean): string =>
    upToFive(
      leftOut.flatMap((node) => (node.windows === windows && !isVirtual(node) ? node.name : [])),
    )
  const virtual = upToFive(leftOut.filter(isVirtual).map(({ name }) => name))
  return [
    ...(namesOf(false) === ''
      ? []
      : [`No Plan selects these nodes, so they will not be upgraded: ${namesOf(false)}.`]),
    ...(namesOf(true) === '' ? [] : [`Upgrade these Windows nodes manually: ${namesOf(true)}.`]),
    ...(virtual === '' ? [] : [`These nodes are virtual, so they are left out: ${virtual}.`]),
    ...others.flatMap(({ metadata, spec }) =>
      isKubernetesVersion(spec.version ?? '')
        ? `Plan ${metadata.name} names ${spec.version}, but is not recognized as an upgrade of this cluster and is left alone. If it is one, see docs/plans.md.`
        : [],
    ),
    ...elsewhere.flatMap(({ plan: { metadata }, nodes }) =>
      nodes.length === 0
        ? []
        : `Plan ${metadata.name} in namespace ${metadata.namespace} also upgrades nodes, and is left alone.`,
    ),
    ...unreadText(inventory),
  ]
}

export const unreadText = ({ forbidden }: Inventory): string[] =>
  forbidden.length === 0
    ? []
    : [`Not considered, because you lack permission to read them: ${forbidden.join('; ')}.`]
