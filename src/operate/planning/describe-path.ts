/** What `drover upgrade` says about its steps, and about revisions without an image. */
import { ANNOTATION_PATH } from '../../api/names.ts'
import { prepares, skippedEtcd } from '../../api/releases/etcd-version.ts'
import { compareVersions, toReleaseForm, type Version } from '../../api/releases/version.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import { serverVersions } from '../../rollout/public/decisions.ts'
import { isLabeledServer, type PlanView } from '../../rollout/public/state.ts'
import type { Inventory } from './inventory.ts'
import type { UpgradeProposal } from './propose.ts'
import { choiceText } from './release-source.ts'
import { remainingSteps } from './route.ts'
import { isBehind } from './target.ts'

export const stepsAhead = (proposal: UpgradeProposal, { nodes }: Inventory): PathRelease[] =>
  remainingSteps(proposal.target.path?.steps ?? [], proposal, nodes)

const oldestServerRelease = ({ nodes }: Inventory): Version | undefined =>
  serverVersions(nodes.filter(isLabeledServer)).toSorted(compareVersions)[0]

/** Undefined for an ordinary step to the next minor version. */
export function purposeOfStep(
  step: PathRelease,
  { target }: UpgradeProposal,
  inventory: Inventory,
): string | undefined {
  const servers = inventory.nodes.filter(isLabeledServer)
  if (!servers.some((server) => isBehind(server, step))) return 'the agents catch up'
  const from = oldestServerRelease(inventory)
  const risk = from && skippedEtcd(from, target.version)
  const isPatch = step.version.minor === from?.minor
  return risk && isPatch && prepares(risk, step.version) ? 'for etcd' : undefined
}

/** One line for each step. Empty if there is only one. */
export function upgradePathText(proposal: UpgradeProposal, inventory: Inventory): string[] {
  const steps = stepsAhead(proposal, inventory)
  if (steps.length === 0) return []
  const from = oldestServerRelease(inventory)
  const describe = (step: PathRelease): string => {
    const purpose = purposeOfStep(step, proposal, inventory)
    return purpose === undefined ? step.version.text : `${step.version.text} (${purpose})`
  }
  const lines = [...steps.map(describe), proposal.target.version.text]
  return [
    `  ${lines.length} steps${from ? ` from ${from.text}` : ''}, each a rollout of its own:`,
    ...lines.map((line, index) => `    ${index + 1}. ${line}`),
  ]
}

/** As sentences. */
export function revisionsText(proposal: UpgradeProposal, inventory: Inventory): string[] {
  const { version, choices = [] } = proposal.target
  const used = [...stepsAhead(proposal, inventory).map((step) => step.version.text), version.text]
  return choices.filter((choice) => used.includes(choice.version.text)).flatMap(choiceText)
}

export function soakText(proposal: UpgradeProposal, inventory: Inventory): string[] {
  const soaking = proposal.changes.find(({ rules }) => rules.release.soakMs !== undefined)
  if (soaking === undefined || stepsAhead(proposal, inventory).length === 0) return []
  return [
    `release.soak of RolloutPolicy ${soaking.rules.policy?.name} applies to the target, and not between the steps.`,
  ]
}

export function pathInManifestsText(proposal: UpgradeProposal, inventory: Inventory): string[] {
  const steps = stepsAhead(proposal, inventory).map(({ version }) => version.text)
  if (steps.length === 0) return []
  return [
    `The annotation ${ANNOTATION_PATH} makes the Plans install ${steps.join(', then ')} first. Do not give them to system-upgrade-controller, which would skip that.`,
  ]
}

/** For `drover uninstall`, after which SUC may get the Plans. */
export function unfinishedStepsText(plans: readonly PlanView[]): string[] {
  return plans.flatMap(({ plan, name }) => {
    const isStepping = plan?.status.conditions.some(
      ({ type, reason }) => type === 'Complete' && reason === 'Stepping',
    )
    if (plan === undefined || !isStepping) return []
    return `Warning: Plan ${name} has steps left, which system-upgrade-controller would skip. Before you start that, set its version to ${toReleaseForm(plan.status.latestVersion)}.`
  })
}
