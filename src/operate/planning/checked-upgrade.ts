/**
 * The upgrade that is checked, in the form that the controller's guards take. Checks ask the
 * guards, so that they cannot disagree with the controller.
 */
import { classify } from '../../api/plan/classify.ts'
import type { DrainSpec, Plan } from '../../api/plan/plan.ts'
import {
  compareVersions,
  parseVersion,
  runsExactly,
  toTagForm,
  type Version,
} from '../../api/releases/version.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import { planView } from '../../controller/public/reads.ts'
import {
  isVerifiedByKubelet,
  joinedAhead,
  reconcileWithPlans,
} from '../../rollout/public/decisions.ts'
import { patchesInPlace } from '../../rollout/public/drains.ts'
import type { Rules } from '../../rollout/public/policies.ts'
import type { ClusterState, NodeView, Reconcile, Rollout } from '../../rollout/public/state.ts'

export interface CheckOptions {
  /** From `parseTarget`. Without it, the checks that need a version are listed as not checked. */
  readonly to?: Version | undefined
  /** The releases that the cluster installs before that version. */
  readonly steps?: readonly PathRelease[]
  /**
   * Adds the Plans that will carry out the upgrade. Nodes that no Plan selects then stay as they
   * are. Without it, they are assumed to get a Plan with `DEFAULT_DRAIN`.
   */
  readonly amend?: ((cluster: ClusterState) => ClusterState) | undefined
  /** The images of `--images` that the nodes will be checked for. */
  readonly images?: readonly string[] | undefined
  /** Those Plans roll a release back. */
  readonly isRollback?: boolean
  /** How suggested kubectl commands begin. */
  readonly kubectl?: string
}

/** As in the example Plans. */
export const DEFAULT_DRAIN = { force: true } as const satisfies DrainSpec

export interface CheckedUpgrade {
  readonly to: Version | undefined
  readonly reconcile: Reconcile
  readonly nodes: readonly NodeView[]
  /** The nodes that the upgrade would work on. Without a target, all but Windows and virtual nodes. */
  readonly pending: ReadonlySet<NodeView>
  /** Has the policy, drain and tolerations of the Plan that upgrades the node today, if any. */
  readonly rolloutOf: (node: NodeView) => Rollout
  /** The Plans are those that a command is about to write. */
  readonly isProposed: boolean
  readonly hasPlan: (node: NodeView) => boolean
  /** That Plan as it is written, or else a Plan with the stock image. */
  readonly intentOf: (node: NodeView) => Pick<Rollout, 'key' | 'plan' | 'rules'>
}

const PLAN_NAME = 'drover-check'

/** Also true for a Plan with its own image, if its policy verifies the kubelet's version. */
export const upgradesKubernetes = (plan: Plan, rules: Rules): boolean =>
  classify(plan).installs ||
  isVerifiedByKubelet(plan, plan.spec.version ?? plan.status.latestVersion, rules)

export function plannedUpgrade(
  stored: ClusterState,
  { to, amend, isRollback }: CheckOptions,
): CheckedUpgrade {
  const cluster = amend?.(stored) ?? stored
  const { namespace } = cluster.settings
  // Without a target, the guards that do not compare versions still need a valid one.
  const version = to?.text ?? 'v1.0.0+rke2r1'
  const view = planView({
    metadata: { name: PLAN_NAME, namespace, uid: PLAN_NAME },
    spec: {
      version,
      concurrency: 1,
      nodeSelector: {},
      drain: DEFAULT_DRAIN,
      upgrade: { image: 'rancher/rke2-upgrade' },
    },
  })
  if (view === undefined) throw new Error('the Plan of the check has no name')
  const reconcile = reconcileWithPlans({ ...cluster, plans: [...cluster.plans, view] })
  const read = reconcile.rollouts.get(view.key)
  if (read === undefined) throw new Error('the Plan of the check is invalid')
  // Under a policy that steps through minor versions, the first step would replace the target.
  const base = { ...read, ...classify(read.plan, version), version: toTagForm(version) }
  const { nodes } = reconcile.cluster
  const like = (own: Rollout): Rollout => {
    const { rules, operation, rollingBack } = own
    const { spec } = own.plan
    const patches = patchesInPlace(own, version) ? 'InPlace' : 'Drain'
    const { drain: _drain, ...rest } = base.plan.spec
    const { drain, tolerations = [] } = spec
    // Whether a node can go back depends on the image.
    const { upgrade } = rollingBack === undefined ? rest : spec
    return {
      ...base,
      plan: { ...base.plan, spec: { ...rest, upgrade, tolerations, ...(drain && { drain }) } },
      rules: { ...rules, drain: { ...rules.drain, patches } },
      operation,
      rollingBack,
      kubernetes: isVerifiedByKubelet(base.plan, base.version, rules),
    }
  }
  const fallback = like(base)
  const existing = [...reconcile.rollouts.values()]
    .filter(({ key, plan, rules }) => key !== view.key && upgradesKubernetes(plan, rules))
    .map((own) => ({ own, planned: like(own) }))
  const planOf = ({ name }: NodeView) => existing.find(({ own }) => own.selected.has(name))
  const rolloutOf = (node: NodeView): Rollout => planOf(node)?.planned ?? fallback
  const hasPlan = (node: NodeView): boolean => planOf(node) !== undefined
  const image = to === undefined ? undefined : `rancher/${to.distribution}-upgrade`
  const assumed = {
    ...base.plan,
    spec: { ...base.plan.spec, ...(image && { upgrade: { image } }) },
  }
  const intentOf = (node: NodeView) =>
    planOf(node)?.own ?? { key: base.key, plan: assumed, rules: base.rules }
  const isDone = (node: NodeView): boolean => {
    // Whether a newer node is a downgrade depends on its own Plan's past, and on its other nodes.
    const { key, label, selected } = planOf(node)?.own ?? base
    return (
      runsExactly(node.kubeletVersion, version) ||
      joinedAhead({ ...rolloutOf(node), key, label, selected }, node, reconcile)
    )
  }
  const isIncluded = (node: NodeView): boolean =>
    isRollback === true
      ? rolloutOf(node).rollingBack !== undefined
      : amend === undefined || hasPlan(node)
  const pending = new Set(
    [...base.selected.values()].filter(
      (node) => isIncluded(node) && (to === undefined || !isDone(node)),
    ),
  )
  return {
    to,
    reconcile,
    nodes,
    pending,
    rolloutOf,
    isProposed: amend !== undefined,
    hasPlan,
    intentOf,
  }
}

/** The different versions of RKE2 or K3s on the nodes, oldest first. */
export const versionsOf = (nodes: readonly NodeView[]): readonly Version[] =>
  [...new Set(nodes.map(({ kubeletVersion }) => kubeletVersion))]
    .flatMap((text) => parseVersion(text) ?? [])
    .toSorted(compareVersions)

export const nodeRef = ({ name }: NodeView): string => `Node/${name}`
