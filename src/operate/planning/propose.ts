/** Decides which Plans to create and which to update. It performs no I/O. */
import { classify, isKnownImage } from '../../api/plan/classify.ts'
import type { Plan, PlanSpec } from '../../api/plan/plan.ts'
import { compareToTarget, type Distribution } from '../../api/releases/version.ts'
import { isRestartPlan } from '../../api/state/restart.ts'
import { hasListedSteps } from '../../api/state/upgrade-path.ts'
import { firstIf, inOrder } from '../../base/order.ts'
import type { Settings } from '../../base/settings.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import { ROLE_PREFIX } from '../../kube/objects/node.ts'
import { compileLabelSelector, matchesSelector } from '../../kube/objects/selector.ts'
import { selectNodes } from '../../rollout/public/decisions.ts'
import { type Rules, rulesFor } from '../../rollout/public/policies.ts'
import {
  hasCompleteCondition,
  isLinuxMachine,
  isServer,
  type NodeView,
  recordOf,
} from '../../rollout/public/state.ts'
import { upgradesKubernetes } from './checked-upgrade.ts'
import { clusterRegistryOf, inRegistry } from './cluster-registry.ts'
import { cannotUpgrade } from './error.ts'
import type { Inventory, StoredPlan } from './inventory.ts'
import { type NewPlanOptions, newSpec, type PlanRole, ROLES, SELECTORS } from './new-plans.ts'
import { type Owner, ownerOf } from './owner.ts'
import { hasTarget, isBehind, type Target, targetField } from './target.ts'

export interface PlanChange {
  readonly action: 'create' | 'update' | 'none'
  /** Before the change. For a new Plan: as it will be created. */
  readonly plan: Plan
  /** Undefined for a new Plan. */
  readonly raw: StoredPlan['raw'] | undefined
  readonly owner: Owner | undefined
  readonly rules: Rules
  readonly nodes: readonly NodeView[]
}

export interface UpgradeProposal {
  readonly target: Target
  /** Plans for the control plane first, then those for etcd-only servers, then those for agents. */
  readonly changes: readonly PlanChange[]
  /** Plans that upgrade nodes of this cluster, but belong to a controller in another namespace. */
  readonly elsewhere: readonly PlanChange[]
  /** Plans of the namespace that are left alone. */
  readonly others: readonly Plan[]
  /** Nodes below the target that none of the Plans selects. */
  readonly leftOut: readonly NodeView[]
}

/**
 * The Plans of the cluster as they are, so each has the action `none`.
 * @throws DroverError `CannotUpgrade` when it is unclear which Plans upgrade the cluster
 */
export function existingPlans(
  inventory: Inventory,
  distribution: Distribution,
  settings: Settings,
): Pick<UpgradeProposal, 'elsewhere' | 'others'> & { readonly existing: readonly PlanChange[] } {
  const isOwn = ({ plan }: PlanChange): boolean => plan.metadata.namespace === settings.namespace
  const stored = inventory.plans.flatMap(({ view, raw }) => {
    if (view.plan !== undefined) return [changeOf(view.plan, raw, inventory, settings)]
    const image = (raw.spec?.['upgrade'] as { image?: unknown } | undefined)?.image
    if (view.namespace !== settings.namespace || !isKnownImage(String(image))) return []
    throw cannotUpgrade(`cannot parse Plan ${view.name}: ${view.error}`, 'Correct or delete it')
  })
  const upgrades = stored.filter((change) => upgradesThisCluster(change, distribution))
  return {
    existing: upgrades.filter(isOwn).toSorted(SERVERS_FIRST),
    elsewhere: upgrades.filter((change) => !isOwn(change)),
    others: stored.flatMap((change) =>
      isOwn(change) && !upgrades.includes(change) && !isRestartPlan(change.plan) ? change.plan : [],
    ),
  }
}

const changeOf = (
  plan: Plan,
  raw: PlanChange['raw'],
  { nodes, policies }: Inventory,
  settings: Settings,
): PlanChange => ({
  action: raw === undefined ? 'create' : 'none',
  plan,
  raw,
  owner: raw && ownerOf(raw.metadata),
  rules: rulesFor(plan, plan.metadata.namespace === settings.namespace ? policies : [], settings),
  nodes: [...selectNodes(plan, nodes).selected.values()],
})

/** @throws DroverError `CannotUpgrade` when it is unclear which Plans upgrade the cluster */
export function proposeUpgrade(
  inventory: Inventory,
  target: Target,
  options: NewPlanOptions,
  settings: Settings,
): UpgradeProposal {
  const { nodes } = inventory
  const found = existingPlans(inventory, target.version.distribution, settings)
  const existing = found.existing.map(
    (change): PlanChange => ({
      ...change,
      action: hasTarget(change.plan, target) ? 'none' : 'update',
    }),
  )
  // Plans that are kept in two places would be a surprise.
  const created = existing.some(({ owner }) => owner !== undefined)
    ? []
    : newPlans(existing, inventory, target, options, settings.namespace)
  const changes = [
    ...existing,
    ...created.map((plan) => changeOf(plan, undefined, inventory, settings)),
  ].toSorted(SERVERS_FIRST)
  const selected = new Set(changes.flatMap((change) => change.nodes))
  return {
    target,
    changes,
    elsewhere: found.elsewhere,
    others: found.others,
    leftOut: nodes.filter((node) => !selected.has(node) && isBehind(node, target)),
  }
}

/** A Plan for the other distribution counts only if it selects nodes, which is then an error. */
function upgradesThisCluster(
  { plan, rules, nodes }: PlanChange,
  distribution: Distribution,
): boolean {
  const isForOther =
    classify(plan).installs && !imageBasename(plan.spec.upgrade.image).includes(distribution)
  return upgradesKubernetes(plan, rules) && (nodes.length > 0 || !isForOther)
}

const hasControlPlane = ({ nodes }: PlanChange): boolean =>
  nodes.some(({ controlPlane }) => controlPlane)

const SERVERS_FIRST = inOrder<PlanChange>(
  firstIf(hasControlPlane),
  firstIf(({ nodes }) => nodes.some(isServer)),
  (a, b) => a.plan.metadata.name.localeCompare(b.plan.metadata.name),
)

/**
 * A role gets a Plan if it has nodes and no Plan. Nodes that the role's Plan leaves out, such as
 * those without an opt-in label, are assumed to be left out on purpose.
 */
function newPlans(
  existing: readonly PlanChange[],
  { nodes, servers, plans, hasServiceAccount }: Inventory,
  target: Target,
  options: NewPlanOptions,
  namespace: string,
): readonly Plan[] {
  const { distribution } = target.version
  const linux = nodes.filter(isLinuxMachine)
  const planFor = (role: PlanRole): Plan | undefined =>
    existing.find(({ plan }) => isMeantFor(plan, matching(SELECTORS[role], linux), linux))?.plan
  const missing = ROLES.filter(
    (role) => matching(SELECTORS[role], linux).length > 0 && planFor(role) === undefined,
  )
  const taken = new Set(
    plans.flatMap(({ view }) => (view.namespace === namespace ? view.name : [])),
  )
  const nameOf = (role: PlanRole): string => {
    let name = `${role}-plan`
    for (let count = 1; taken.has(name); count++)
      name = `${distribution}-${role}-plan${count === 1 ? '' : `-${count}`}`
    return name
  }
  const serverPlan = missing.includes('server')
    ? nameOf('server')
    : (planFor('server') ?? existing.find(hasControlPlane)?.plan)?.metadata.name
  if (missing.length === 0 && existing.length > 0) return []
  if (serverPlan === undefined)
    throw cannotUpgrade(
      `no node has the label ${ROLE_PREFIX}control-plane=true, so the servers cannot be upgraded first`,
      'Label the servers. If they have no Node objects, upgrade them manually and write a Plan for the agents',
    )
  // Where nodes pull from and when they may restart is the same for the whole cluster.
  const model = existing.find(({ plan }) => classify(plan).installs)?.plan.spec
  const { imagePullSecrets, window } = model ?? {}
  const image =
    options.image ??
    model?.upgrade.image.replace(/(:[\w.-]+)?(@.*)?$/, '') ??
    inRegistry(clusterRegistryOf(servers), `rancher/${distribution}-upgrade`)
  return missing.map((role) =>
    unsaved(nameOf(role), namespace, {
      ...newSpec(role, {
        ...options,
        image,
        serverPlan,
        hasServiceAccount,
        taints: matching(SELECTORS[role], linux).flatMap(({ taints }) => taints),
      }),
      ...(imagePullSecrets === undefined ? {} : { imagePullSecrets }),
      ...(window === undefined ? {} : { window }),
      ...targetField(target),
    }),
  )
}

function matching(selector: PlanSpec['nodeSelector'], nodes: readonly NodeView[]): NodeView[] {
  const compiled = compileLabelSelector(selector)
  return nodes.filter(
    ({ labels }) => compiled.is === 'Ok' && matchesSelector(compiled.selector, labels),
  )
}

/** A Plan that matches no node at all gets the roles that its selector names. */
function isMeantFor(plan: Plan, ofRole: readonly NodeView[], all: readonly NodeView[]): boolean {
  const { nodeSelector } = plan.spec
  if (matching(nodeSelector, all).length > 0) return matching(nodeSelector, ofRole).length > 0
  const { matchLabels = {}, matchExpressions = [] } = nodeSelector ?? {}
  const roles = {
    matchLabels: Object.fromEntries(
      Object.entries(matchLabels).filter(([key]) => key.startsWith(ROLE_PREFIX)),
    ),
    matchExpressions: matchExpressions.filter(({ key }) => key.startsWith(ROLE_PREFIX)),
  }
  return matching(roles, ofRole).length > 0
}

export const unsaved = (name: string, namespace: string, spec: PlanSpec): Plan => ({
  metadata: {
    name,
    namespace,
    uid: '',
    resourceVersion: '',
    generation: 0,
    labels: {},
    annotations: {},
  },
  spec,
  status: { conditions: [], latestVersion: '', latestHash: '', applying: [] },
})

export const writesOf = ({ changes }: UpgradeProposal): readonly PlanChange[] =>
  changes.filter(({ action }) => action !== 'none')

export function hasRunningJob(node: NodeView): boolean {
  const { work } = recordOf(node)
  return work?.startedAt !== undefined && work.provenAt === undefined
}

/** The nodes whose upgrade Job has started. Nothing can stop those. */
export const nodesInProgress = (changes: readonly PlanChange[]): readonly NodeView[] =>
  changes.flatMap(({ nodes }) => nodes.filter(hasRunningJob))

/** The Plan cannot leave the version that the nodes run, or has stopped between two steps. */
function isStuck(plan: Plan): boolean {
  const { nodeCounts, leadingHold, conditions } = plan.status
  return (
    (nodeCounts?.failed ?? 0) > 0 ||
    leadingHold?.reason === 'RestoredState' ||
    leadingHold?.reason === 'ImageUnavailable' ||
    (hasListedSteps(plan) && !hasCompleteCondition(conditions))
  )
}

/** All nodes run the target, and the Plans that stand in the way are set back to it. */
export const isSetBack = ({ changes, target }: UpgradeProposal, { nodes }: Inventory): boolean =>
  changes.some(({ action, plan }) => action === 'update' && isStuck(plan)) && allRun(nodes, target)

const isInstalling = ({ plan, nodes }: PlanChange): boolean =>
  plan.status.applying.length > 0 && nodes.some(hasRunningJob)

const allRun = (nodes: readonly NodeView[], { version }: Target): boolean =>
  nodes.every(
    (node) => !isLinuxMachine(node) || compareToTarget(node.kubeletVersion, version.text) === 0,
  )

/**
 * Every Linux node runs the version, and no Plan for it is still verifying one or has failed to.
 * Starting or ceasing to follow a channel is about future releases, so that must be written.
 */
export function isUpToDate(proposal: UpgradeProposal, inventory: Inventory): boolean {
  const { target, changes } = proposal
  const isUnfinished = ({ action, owner, plan: { spec, status } }: PlanChange): boolean =>
    action === 'none'
      ? status.applying.length + (status.nodeCounts?.failed ?? 0) > 0
      : target.channel !== undefined || (owner === undefined && !spec.version && !!spec.channel)
  return (
    !changes.some(isUnfinished) &&
    // A node reports its old version until the new binary has started.
    !changes.some(isInstalling) &&
    !isSetBack(proposal, inventory) &&
    allRun(inventory.nodes, target)
  )
}
