/** Reasons not to write a proposal. Each function throws `CannotUpgrade`. */
import { ANNOTATION_ROLLBACK, LABEL_CONTROLLER } from '../../api/names.ts'
import { classify } from '../../api/plan/classify.ts'
import { isBlocked } from '../../api/policy/release.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import {
  DISTRIBUTION_NAMES,
  isKnownMismatch,
  parseVersion,
  toReleaseForm,
  toTagForm,
} from '../../api/releases/version.ts'
import { groupedBy } from '../../base/cached.ts'
import type { Clock } from '../../base/clock.ts'
import type { Settings } from '../../base/settings.ts'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import { upToFive } from '../../base/text.ts'
import { readLeaderDefaults } from '../../controller/public/installation.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { imageBasename, parseImage } from '../../kube/objects/image.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { ANNOTATION_MIRROR_POD } from '../../rollout/public/drains.ts'
import { isRolledBack, whyBlocked } from '../../rollout/public/policies.ts'
import { isLinuxMachine, isServer, keyOfPlan, type NodeView } from '../../rollout/public/state.ts'
import { isInstalled } from '../../inspect/cluster/installed.ts'
import { cannotRollBack, cannotUpgrade } from '../planning/error.ts'
import type { Inventory } from '../planning/inventory.ts'
import type { NewPlanOptions } from '../planning/new-plans.ts'
import { RANCHER } from '../planning/owner.ts'
import {
  nodesInProgress,
  type PlanChange,
  type UpgradeProposal,
  writesOf,
} from '../planning/propose.ts'
import { isBehind, type Target } from '../planning/target.ts'
import { createLeaderCheck, listReplicasCommand } from '../../inspect/view/leader.ts'

/** @throws DroverError `CannotRollBack` */
export function requireNotManagedByRancher(
  plans: Pick<UpgradeProposal, 'changes' | 'elsewhere'>,
  inventory: Inventory,
): void {
  const evidence = evidenceOfRancher(plans, inventory)
  if (evidence === undefined) return
  throw cannotRollBack(
    `Rancher manages the version of this cluster (${evidence}), and would request the newer version again as soon as a node runs the older one`,
    "Wait for a fixed release and choose it in Rancher, or turn off Rancher's version management for this cluster and use Plans of your own",
  )
}

const provisionedIn = (changes: readonly PlanChange[]): NodeView | undefined =>
  changes
    .flatMap(({ nodes, rules }) => (rules.managedElsewhere === 'Ignore' ? [] : nodes))
    .find(({ provisioner }) => provisioner !== undefined)

function evidenceOfRancher(
  { changes, elsewhere }: Pick<UpgradeProposal, 'changes' | 'elsewhere'>,
  inventory: Inventory,
): string | undefined {
  const byRancher = [...changes, ...elsewhere].find(({ owner }) => owner === RANCHER)
  if (byRancher !== undefined) return `it owns Plan ${keyOfPlan(byRancher.plan)}`
  const provisioned = provisionedIn(changes)
  if (provisioned?.provisioner === 'Rancher') return `it provisioned ${provisioned.name}`
  return inventory.hasRancherController
    ? 'it runs its upgrade controller in cattle-system'
    : undefined
}

/** Applies to Plans for Git as well, because they would compete with the other system. */
export function requireNoOtherManager(proposal: UpgradeProposal, inventory: Inventory): void {
  const { changes, elsewhere } = proposal
  if (writesOf(proposal).length === 0) return
  const provisioned = provisionedIn(changes)
  const evidence = evidenceOfRancher(proposal, inventory)
  if (evidence !== undefined)
    throw cannotUpgrade(
      `Rancher manages the version of this cluster: ${evidence}`,
      `Change the version ${RANCHER.where}, or turn off version management there`,
    )
  if (provisioned !== undefined)
    throw cannotUpgrade(
      `${provisioned.provisioner} provisioned node ${provisioned.name} and manages its version`,
      `Change the version in ${provisioned.provisioner}`,
    )
  const [other] = elsewhere.filter(({ nodes }) => nodes.length > 0)
  if (other !== undefined && changes.some(({ action }) => action === 'create'))
    throw cannotUpgrade(
      `Plan ${keyOfPlan(other.plan)} in another namespace already upgrades this cluster`,
      `Add -n ${other.plan.metadata.namespace} to update that Plan, or delete it`,
    )
}

/** The existing Plans must be able to install the target, and must not contradict the flags. */
export function requireUsablePlans(
  { changes, target }: UpgradeProposal,
  options: NewPlanOptions,
  { kubectl }: Prefixes,
): void {
  const { distribution } = target.version
  if (options.image !== undefined && !imageBasename(options.image).includes(distribution))
    throw cannotUpgrade(
      `the cluster runs ${DISTRIBUTION_NAMES[distribution]}, but ${options.image} is not its upgrade image`,
      'Correct --image',
    )
  for (const change of changes) {
    if (change.action === 'create') continue
    const { name, namespace, deletionTimestamp } = change.plan.metadata
    if (deletionTimestamp !== undefined)
      throw cannotUpgrade(`Plan ${name} is being deleted`, 'Try again when it is gone')
    const edit =
      change.owner === undefined
        ? `with: ${shellCommand(inNamespace(kubectl, namespace), ['edit', 'plan', name])}`
        : change.owner.where
    const problem = imageProblem(change, target)
    if (problem !== undefined)
      throw cannotUpgrade(
        `Plan ${name} cannot install ${target.version.text}: ${problem}`,
        `Set spec.upgrade.image to the ${DISTRIBUTION_NAMES[target.version.distribution]} upgrade image, without a tag or digest, ${edit}`,
      )
    const flag = contradictedFlag(change, options)
    if (flag !== undefined)
      throw cannotUpgrade(
        `${flag} applies only to new Plans, and the existing Plan ${name} has another setting`,
        `${flag === '--no-drain' ? 'Use --in-place for a patch, omit' : 'Omit'} the flag, or change the Plan ${edit}`,
      )
  }
}

/** A Plan with a channel moves on to the next release, but a pinned one would stay blocked. */
export function requireNotBlocked(
  { changes, target }: UpgradeProposal,
  { kubectl }: Prefixes,
): void {
  const { text } = target.version
  const blocked = changes.filter(({ rules }) => isBlocked(rules.release, text))
  const [first] = blocked
  if (first === undefined || target.channel !== undefined) return
  const names = blocked.map(({ plan }) => plan.metadata.name)
  const program = inNamespace(kubectl, first.plan.metadata.namespace)
  const allow = shellCommand(program, ['annotate', 'plan', ...names, `${ANNOTATION_ROLLBACK}-`])
  throw cannotUpgrade(
    `${text} ${whyBlocked(first.rules, text)}`,
    isRolledBack(first.rules, text)
      ? `Choose another version, or allow this one again with: ${allow}`
      : 'Choose another version, or remove it from the list',
  )
}

function imageProblem(
  { plan, action }: PlanChange,
  { version, channel, path }: Target,
): string | undefined {
  if (!classify(plan).installs) return undefined
  const { image } = plan.spec.upgrade
  if (!imageBasename(image).includes(version.distribution))
    return `its image ${image} is not for ${DISTRIBUTION_NAMES[version.distribution]}`
  const { tag, digest } = parseImage(image) ?? {}
  if (tag === undefined && digest === undefined) return undefined
  const fits =
    tag !== undefined && parseVersion(tag) !== undefined
      ? !isKnownMismatch(tag, version.text)
      : action === 'none'
  const hasOneVersion = channel === undefined && (path?.steps.length ?? 0) === 0
  return fits && hasOneVersion ? undefined : `its image is pinned to ${image}`
}

function contradictedFlag(
  { plan, nodes }: PlanChange,
  options: NewPlanOptions,
): string | undefined {
  const { drain, upgrade, concurrency } = plan.spec
  const { noDrain, image = upgrade.image, agentConcurrency = concurrency } = options
  if (nodes.length === 0) return undefined
  if (noDrain === true && drain !== undefined) return '--no-drain'
  if (image !== upgrade.image) return '--image'
  return agentConcurrency === concurrency || nodes.every(isServer)
    ? undefined
    : '--agent-concurrency'
}

/** Describes the Plans whose edit another tool would undo, for each place that they come from. */
export const ownedWrites = (
  proposal: UpgradeProposal,
): (readonly [problem: string, where: string])[] =>
  [...groupedBy(writesOf(proposal), ({ owner }) => owner?.where).values()].flatMap((group) => {
    const owner = group[0]?.owner
    const names = upToFive(group.map(({ plan }) => plan.metadata.name))
    const subject = group.length === 1 ? `Plan ${names} is` : `Plans ${names} are`
    return owner === undefined
      ? []
      : [[`${subject} managed by ${owner.tool}`, owner.where] as const]
  })

export function requireEditable(proposal: UpgradeProposal, { command }: Prefixes): void {
  const { target, changes, leftOut } = proposal
  const owned = ownedWrites(proposal)
  if (owned.length > 0)
    throw cannotUpgrade(
      `${owned.map(([problem]) => problem).join('; ')}, which would undo an edit`,
      `Change the version ${owned.map(([, where]) => where).join(' and ')}. To print the updated Plans, add --dry-run -o yaml`,
    )
  // The step in progress may stay, while what follows it changes.
  const keptSteps = target.path?.steps.map(({ version }) => toTagForm(version.text)) ?? []
  const busy = writesOf(proposal).find(
    ({ plan: { status } }) =>
      status.applying.length > (status.nodeCounts?.failed ?? 0) &&
      status.leadingHold?.reason !== 'RestoredState' &&
      !keptSteps.includes(status.latestVersion) &&
      status.latestVersion !== toTagForm(target.version.text),
  )?.plan
  // Agents may only be catching up, which `drover rollback` does not undo.
  const isServerBusy = nodesInProgress(changes).some(isServer)
  const undo = isServerBusy ? `undo it with "${command} rollback", ` : ''
  if (busy !== undefined)
    throw cannotUpgrade(
      `Plan ${busy.metadata.name} is upgrading ${upToFive(busy.status.applying)} to ${toReleaseForm(busy.status.latestVersion)}`,
      `Wait until it has finished, ${undo}or stop it first with: ${shellCommand(command, ['abort', busy.metadata.name])}`,
    )
  const skipped = leftOut.filter(isLinuxMachine).map(({ name }) => name)
  const hasWork = changes.some(
    ({ action, nodes, plan }) =>
      nodes.some((node) => isBehind(node, target)) ||
      (action === 'none' && plan.status.applying.length > 0),
  )
  if (hasWork || skipped.length === 0) return
  const plans = changes.map(({ plan }) => plan)
  const disabled = plans.filter(({ spec }) =>
    spec.nodeSelector?.matchExpressions?.some(({ key }) => key === DISABLED_BY_RANCHER),
  )
  const namesOf = (of: typeof plans): string => upToFive(of.map(({ metadata }) => metadata.name))
  throw cannotUpgrade(
    `no Plan selects the nodes that need the upgrade: ${upToFive(skipped)}`,
    disabled.length > 0
      ? `Remove ${DISABLED_BY_RANCHER}, which Rancher's version management adds, from spec.nodeSelector of ${namesOf(disabled)}`
      : `Label these nodes, or change spec.nodeSelector of ${namesOf(plans)}`,
  )
}

/**
 * Rancher makes all other Plans require this label, and does not undo that when its version
 * management is turned off (rancher/rancher, k3sbasedupgrade/deployPlans.go).
 */
const DISABLED_BY_RANCHER = 'upgrade.cattle.io/disable'

export async function requireInstalled(
  client: Client,
  { namespace }: Settings,
  { hasPlanCRD }: Inventory,
  { command }: Prefixes,
): Promise<void> {
  // SUC may hold the same Lease, or run without one.
  const suc = await findSuc(client, namespace)
  if (suc !== undefined)
    throw cannotUpgrade(
      `rancher/system-upgrade-controller runs in pod ${namespace}/${suc}, and would upgrade the nodes without Drover's safeguards`,
      `To print Plans for it, add --dry-run -o yaml. To replace it with Drover, run: ${command} install`,
    )
  if (!hasPlanCRD || !(await isInstalled(client, namespace)))
    throw cannotUpgrade(
      'Drover is not installed in this cluster',
      `Install it with: ${command} install`,
    )
}

export async function requireController(
  client: Client,
  clock: Clock,
  settings: Settings,
  inventory: Inventory,
  prefixes: Prefixes,
  signal: AbortSignal,
): Promise<void> {
  const { namespace } = settings
  const { command, kubectl } = prefixes
  await requireInstalled(client, settings, inventory, prefixes)
  const options = { distrustClock: true, kubectl, signal }
  if ((await createLeaderCheck(client, clock, settings, options)()) !== undefined)
    throw cannotUpgrade(
      `no Drover controller is the leader in namespace ${namespace}`,
      `If it runs in another namespace, add -n. If it was uninstalled, run "${command} install". Otherwise, check its pods with: ${listReplicasCommand(kubectl, namespace)}`,
    )
}

export async function requireStepsSupported(
  client: Client,
  settings: Settings,
  { command }: Prefixes,
): Promise<void> {
  if ((await readLeaderDefaults(client, settings)).followsPaths) return
  throw cannotUpgrade(
    'the controller is too old to take several steps',
    `Update it, for example with "${command} install", or upgrade to one step at a time`,
  )
}

export async function requireInPlaceSupported(
  client: Client,
  settings: Settings,
  { command }: Prefixes,
): Promise<void> {
  if ((await readLeaderDefaults(client, settings)).patchesInPlace) return
  throw cannotUpgrade(
    'the controller is too old to patch in place, and would drain the nodes',
    `Update it, for example with "${command} install"`,
  )
}

async function findSuc(client: Client, namespace: string): Promise<string | undefined> {
  const query = { labelSelector: LABEL_CONTROLLER, fieldSelector: 'status.phase=Running' }
  try {
    const { items } = await client.list<Pod>(`/api/v1/namespaces/${namespace}/pods`, { query })
    // Any kubelet can create a mirror pod in any namespace.
    const pods = items.filter(
      ({ metadata }) => metadata?.annotations?.[ANNOTATION_MIRROR_POD] === undefined,
    )
    return pods.find(({ spec }) =>
      spec?.containers.some(
        ({ image = '' }) => imageBasename(image) === 'system-upgrade-controller',
      ),
    )?.metadata?.name
  } catch (error) {
    if (isForbidden(error)) return undefined
    throw error
  }
}
