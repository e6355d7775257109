/** The text that `drover rollback` shows before it asks. */
import { ANNOTATION_PAUSED, ANNOTATION_ROLLBACK } from '../../api/names.ts'
import { OPERATIONS } from '../../api/plan/operations.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { compareVersionTexts } from '../../api/releases/version.ts'
import { shellCommand } from '../../base/shell.ts'
import { plural, upToFive } from '../../base/text.ts'
import { keepsMinorVersion, runsOrInstallsBadRelease } from '../../rollout/public/drains.ts'
import {
  cordonIsOurs,
  isServer,
  keyOfPlan,
  type NodeView,
  releaseToUndo,
} from '../../rollout/public/state.ts'
import {
  type Consequences,
  disruptionOf,
  drainSetting,
  isPaused,
  settingsText,
  unreadText,
} from '../../operate/execution/describe.ts'
import {
  type ChangingNodes,
  changingNodesRows,
  settingRows,
} from '../../operate/execution/describe-nodes.ts'
import { manualRollbackText, skippedText } from '../../operate/execution/rollback-ending.ts'
import { willPatchInPlace } from '../../operate/planning/in-place.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { nodesInProgress, type PlanChange, writesOf } from '../../operate/planning/propose.ts'
import { missingAnnotations } from '../../operate/planning/target.ts'
import { asConcerns, type Confirmation } from '../upgrade/confirmation.ts'
import type { Preview } from '../upgrade/preview.ts'
import type { RollbackProposal } from './propose.ts'
import { spreadingPlans } from './stop.ts'

const nodesGoingBack = (
  { plan, nodes }: PlanChange,
  { target }: RollbackProposal,
): PlanChange['nodes'] =>
  nodes.filter((node) => releaseToUndo(node, keyOfPlan(plan), target.rollback))

/** A Job that is installing the bad release finishes, and then its node goes back too. */
const nodesEventuallyGoingBack = (change: PlanChange, proposal: RollbackProposal): NodeView[] => [
  ...new Set([
    ...nodesGoingBack(change, proposal),
    ...change.nodes.filter((node) => runsOrInstallsBadRelease(node, proposal.target.rollback)),
  ]),
]

const changingNodesOf = (change: PlanChange, proposal: RollbackProposal): NodeView[] => [
  ...new Set([
    ...nodesGoingBack(change, proposal),
    ...nodesInProgress([change]),
    ...change.nodes.filter((node) => lagsBehind(node, proposal)),
  ]),
]

export const isCancellation = (proposal: RollbackProposal, { nodes }: Inventory): boolean =>
  proposal.changes.every((change) => changingNodesOf(change, proposal).length === 0) &&
  !nodes.some((node) => runsOrInstallsBadRelease(node, proposal.target.rollback))

export function nodesToRollBackManually(proposal: RollbackProposal): string[] {
  const busy = nodesInProgress(proposal.changes)
  return proposal.changes
    .flatMap((change) => nodesGoingBack(change, proposal))
    .filter((node) => node.ready === 'Unknown' && !busy.includes(node))
    .map(({ name }) => name)
}

/** The controller decides this for each node when it claims it (`skipsDrain`). */
function drainsOnlyIfSafe(change: PlanChange, proposal: RollbackProposal): boolean {
  const { plan, rules } = change
  const { changes, leftOut, target } = proposal
  if ((plan.status.workloads ?? rules.workloads) !== 'Protect') return false
  if (plan.spec.drain === undefined || rules.reboot === 'Required') return false
  if (willPatchInPlace(change, target)) return false
  const bad = [...changes.flatMap(({ nodes }) => nodes), ...leftOut].filter((node) =>
    runsOrInstallsBadRelease(node, target.rollback),
  )
  return nodesGoingBack(change, proposal).some(
    (node) => keepsMinorVersion(node, target.rollback) && bad.some((other) => other !== node),
  )
}

/** Two lines for each Plan, for a dry run. */
export function rollbackChangesText(proposal: RollbackProposal): string[] {
  const { from, to } = proposal.target.rollback
  return proposal.changes.flatMap((change) => {
    const { action, plan, nodes } = change
    const count = `${nodesGoingBack(change, proposal).length} of ${plural(nodes.length, 'node')}`
    const versions = `${plan.spec.version || from.text} -> ${to.text}`
    const settings = settingsText(change, proposal.target).map((setting) =>
      setting === 'drain' && drainsOnlyIfSafe(change, proposal) ? 'drain only if safe' : setting,
    )
    return [
      action === 'none'
        ? `  Keep Plan ${plan.metadata.name}: ${to.text}`
        : `  Update Plan ${plan.metadata.name}: ${versions}`,
      `    ${[count, ...settings].join(', ')}`,
    ]
  })
}

const lagsBehind = ({ kubeletVersion }: NodeView, { target }: RollbackProposal): boolean =>
  compareVersionTexts(kubeletVersion, target.version.text) === -1

export function rollbackConfirmation(
  proposal: RollbackProposal,
  inventory: Inventory,
  prefixes: Prefixes,
  preview: Preview,
): Confirmation {
  const { changes, target } = proposal
  const changing = changes.map(
    (change): ChangingNodes => ({
      plan: change.plan,
      nodes: changingNodesOf(change, proposal),
      pods: drainsOnlyIfSafe(change, proposal)
        ? 'drain only if safe'
        : drainSetting(change, target),
    }),
  )
  const { from, to } = target.rollback
  const onlyCancels = isCancellation(proposal, inventory)
  const consequences = rollbackConsequences(proposal, inventory, prefixes)
  return {
    operation: OPERATIONS.rollback,
    subject: onlyCancels
      ? (cluster) => `Cancel the upgrade of ${cluster} to ${from.text}`
      : undefined,
    path: onlyCancels ? [] : [from.text, to.text],
    rows: [
      ...changingNodesRows(changing, inventory.nodes),
      ...settingRows(proposal),
      ...preview.rows,
    ],
    concerns: [...asConcerns(consequences), ...preview.concerns],
    needsFullVersions: changing
      .flatMap(({ nodes }) => nodes)
      .some(({ ready }) => ready === 'Unknown'),
  }
}

type Sentence = readonly [applies: boolean, text: string]

const applicable = (sentences: readonly Sentence[]): string[] =>
  sentences.flatMap(([applies, text]) => (applies ? text : []))

export function rollbackConsequences(
  proposal: RollbackProposal,
  inventory: Inventory,
  { command }: Prefixes,
): Consequences {
  const { changes, target, leftOut } = proposal
  const { from, to, includesOlder, inWindow, skipsGates } = target.rollback
  const changing = changes.map((change) => ({
    ...change,
    nodes: nodesEventuallyGoingBack(change, proposal),
  }))
  const nodes = changing.flatMap((change) => change.nodes)
  const followers = changes.filter(({ plan }) => !plan.spec.version)
  const next = followers
    .flatMap(({ plan: { status } }) => (status.upcoming ?? []).map(({ version }) => version))
    .findLast((version) => compareVersionTexts(version, from.text) === 1)
  const busy = nodesInProgress(changes).map(({ name }) => name)
  const down = nodesToRollBackManually(proposal)
  const unready = changes
    .flatMap((change) => nodesGoingBack(change, proposal))
    .filter(({ ready }) => ready === 'False')
    .map(({ name }) => name)
  const { skipped = [], isUnrecorded } = target
  const behind = changes
    .flatMap((change) => change.nodes)
    .flatMap((node) => (lagsBehind(node, proposal) ? node.name : []))
  const continuing = spreadingPlans(proposal)
    .filter((plan) => !changes.some((change) => change.plan === plan))
    .map(({ metadata }) => metadata.name)
  const hasWindows = changes.some(({ plan, rules }) => plan.spec.window || rules.windows.length > 0)
  const hasCordons = changes.some((change) => change.nodes.some(cordonIsOurs))
  const hasPolicy = changes.some(({ rules }) => rules.policy !== undefined)
  const notes: readonly Sentence[] = [
    [
      nodes.length + behind.length + busy.length + skipped.length + leftOut.length === 0,
      hasCordons
        ? `No node runs ${from.text}. The Plans are set back to ${to.text}.`
        : `No node runs ${from.text}, so only the Plans are set back.`,
    ],
    [
      changes.some((change) => drainsOnlyIfSafe(change, proposal)),
      `While another node has ${from.text}, a node is only cordoned, so that no pod moves onto that release. Its pods keep running.`,
    ],
    [
      includesOlder === true,
      `Nodes with a release between ${to.text} and ${from.text} go back too.`,
    ],
    [
      behind.length > 0,
      `These nodes lag behind, and are upgraded to ${to.text}: ${upToFive(behind)}.`,
    ],
    [busy.length > 0, `An upgrade Job is still running on ${upToFive(busy)}. It finishes first.`],
    [
      followers.length > 0,
      `The Plans keep following their channel. They skip ${from.text}, and install ${next ?? 'the next release'} as usual.`,
    ],
    [
      nodes.length > 0 && hasWindows,
      inWindow
        ? 'It waits for a maintenance window.'
        : 'It ignores maintenance windows for 24 hours, but not exclusions. To wait for a window, add --in-window.',
    ],
    [
      nodes.length > 0 && hasPolicy,
      skipsGates
        ? 'It does not wait for degraded health, soaks, approvals or gates.'
        : 'It does not wait for degraded health, soaks or approvals. Gates around each node apply, unless you add --skip-gates.',
    ],
  ]
  const risks: readonly Sentence[] = [
    [
      continuing.length > 0,
      `The other Plans can still upgrade nodes. Stop them with: ${shellCommand(command, ['pause', ...continuing])}`,
    ],
    [isUnrecorded === true, `No record shows that this cluster has run ${to.text}.`],
    [
      unready.length > 0,
      `These nodes are not Ready, but their kubelets report: ${upToFive(unready)}. They go first in their Plans, and are not drained unless they change their minor version or must reboot.`,
    ],
    [down.length > 0, `${manualRollbackText(down, target.rollback)}.`],
    [skipped.length > 0, `${skippedText(skipped)}.`],
    [
      leftOut.length > 0,
      `These nodes keep ${from.text}, because none of these Plans selects them: ${upToFive(leftOut.map(({ name }) => name))}.`,
    ],
    [
      nodes.length > 0,
      'RKE2 and K3s do not promise that a downgrade works. The older charts undo no migration of data, and Helm deletes what only the newer ones contain.',
    ],
  ]
  const disruption =
    nodes.length === 0
      ? { notes: [], risks: [] }
      : disruptionOf({ changes: changing, target }, inventory, nodes.some(isServer))
  const paused = changes.flatMap(({ plan }) =>
    isPaused(plan) && missingAnnotations(plan, target)[ANNOTATION_PAUSED] !== null
      ? `Plan ${plan.metadata.name} stays paused until you run: ${shellCommand(command, ['resume', plan.metadata.name])}`
      : [],
  )
  return {
    notes: [...applicable(notes), ...disruption.notes],
    risks: [...unreadText(inventory), ...paused, ...disruption.risks, ...applicable(risks)],
  }
}

/** The change to commit, for Plans that a tool applies. */
export function sourceChangeText(proposal: RollbackProposal): string[] {
  const { target } = proposal
  return writesOf(proposal).flatMap(({ plan, owner }) => {
    const annotations = {
      [ANNOTATION_ROLLBACK]: target.rollback.value,
      ...missingAnnotations(plan, target),
    }
    return [
      '',
      `# Plan ${plan.metadata.name}, ${owner === undefined ? 'with kubectl' : `${owner.where} (${owner.tool})`}`,
      'metadata:',
      '  annotations:',
      ...Object.entries(annotations).flatMap(([key, value]) =>
        value === null ? [] : `    ${key}: "${value}"`,
      ),
      ...(plan.spec.version ? ['spec:', `  version: ${target.version.text}`] : []),
    ]
  })
}
