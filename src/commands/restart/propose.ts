/** Decides what the Plan of a restart is. It performs no I/O. */
import { ANNOTATION_RESTART, PLAN_API_VERSION, planLabel } from '../../api/names.ts'
import type { Plan, PlanSpec } from '../../api/plan/plan.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { parseVersion } from '../../api/releases/version.ts'
import {
  RESTART_IMAGE,
  RESTART_PLAN,
  restartMarkOf,
  type RestartRequest,
} from '../../api/state/restart.ts'
import { formatTime } from '../../base/clock.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { type Rules, rulesFor } from '../../rollout/public/policies.ts'
import { isLinuxMachine, type NodeView } from '../../rollout/public/state.ts'
import { cannotRestart } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import { newSpec } from '../../operate/planning/new-plans.ts'
import { unsaved } from '../../operate/planning/propose.ts'
import { inheritanceFor } from './inherit.ts'
import { replaceableRestart, requireNoUpgradeInProgress } from './refusals.ts'

export interface RestartWish {
  /** The UIDs of the nodes that matched the selector when the command began. */
  readonly matching: ReadonlySet<string>
  readonly drains: boolean
  /** Wall-clock time, which names the restart. */
  readonly at: number
}

export interface RestartProposal {
  /** As it will be written. */
  readonly plan: Plan
  /** The Plan of the last restart. It is updated, because it has the history. */
  readonly previous: Plan | undefined
  readonly rules: Rules
  readonly nodes: readonly NodeView[]
  /** They match the selector, but cannot be restarted or are excluded by their label. */
  readonly leftOut: readonly NodeView[]
}

/** No node can match, so SUC and older controllers, which ignore the request, do nothing. */
const NO_NODE = {
  matchExpressions: [
    { key: 'drover.io/restart', operator: 'Exists' },
    { key: 'drover.io/restart', operator: 'DoesNotExist' },
  ],
}

const canRestart = (node: NodeView): boolean =>
  isLinuxMachine(node) &&
  parseVersion(node.kubeletVersion) !== undefined &&
  node.labels[planLabel(RESTART_PLAN)] !== 'disabled'

/** Such as `restart-20260131T020000Z`. A new version gives the Plan a new hash. */
const versionAt = (wall: number): string => `restart-${formatTime(wall).replaceAll(/[-:]/g, '')}`

/** @throws DroverError `CannotRestart` */
export function proposeRestart(
  inventory: Inventory,
  wish: RestartWish,
  settings: Settings,
  prefixes: Prefixes,
): RestartProposal {
  const matching = inventory.nodes.filter(({ uid }) => wish.matching.has(uid))
  const nodes = matching.filter(canRestart)
  if (nodes.length === 0)
    throw cannotRestart(
      'no Linux node with RKE2 or K3s is selected',
      `Compare --selector with the labels: ${prefixes.kubectl} get nodes --show-labels`,
    )
  requireNoUpgradeInProgress(inventory, settings, prefixes)
  const previous = replaceableRestart(inventory, settings, prefixes)
  const { policy, ...inherited } = inheritanceFor(
    { nodes, drains: wish.drains },
    inventory,
    settings,
  )
  const spec: PlanSpec = {
    ...newSpec('server', {
      image: RESTART_IMAGE,
      serverPlan: RESTART_PLAN,
      noDrain: !wish.drains,
      hasServiceAccount: inventory.hasServiceAccount,
      taints: nodes.flatMap(({ taints }) => taints),
    }),
    ...inherited.spec,
    nodeSelector: NO_NODE,
    upgrade: { image: RESTART_IMAGE, ...inherited.container },
    version: versionAt(wish.at),
  }
  const request: RestartRequest = { v: 1, policy, nodes: nodes.map(restartMarkOf).toSorted() }
  const bare = unsaved(RESTART_PLAN, settings.namespace, spec)
  const annotations = { [ANNOTATION_RESTART]: JSON.stringify(request) }
  const plan = { ...bare, metadata: { ...bare.metadata, annotations } }
  return {
    plan,
    previous,
    rules: rulesFor(plan, inventory.policies, settings),
    nodes,
    leftOut: matching.filter((node) => !canRestart(node)),
  }
}

export function restartManifest({ plan }: RestartProposal): JsonObject {
  const { name, namespace, annotations } = plan.metadata
  return {
    apiVersion: PLAN_API_VERSION,
    kind: 'Plan',
    metadata: { name, namespace, annotations },
    spec: plan.spec as unknown as JsonObject,
  }
}
