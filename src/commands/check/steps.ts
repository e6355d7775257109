/** Checks an upgrade of several steps one by one, each as the cluster will be when it begins. */
import { concurrentPatch } from '../../api/known-releases.ts'
import type { PathStep } from '../../api/upgrade-path.ts'
import { compareToTarget, minorsBetween, type Version } from '../../api/version.ts'
import type { ClusterState, NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { isLabeledServer } from '../../rollout/reconcile/node.ts'
import { isLongOffline } from '../../rollout/reconcile/offline.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { type CheckedUpgrade, type CheckOptions, plannedUpgrade } from './upgrade.ts'

/** @param whole from the nodes' versions directly to the target */
export function stepsOf(
  whole: CheckedUpgrade,
  stored: ClusterState,
  options: CheckOptions,
): readonly CheckedUpgrade[] {
  const { steps = [] } = options
  if (steps.length === 0) return [whole]
  const checked: CheckedUpgrade[] = []
  let cluster = stored
  for (const step of steps) {
    const planned = plannedUpgrade(cluster, { ...options, to: step.version })
    const pending = [...planned.pending].filter((node) => takes(node, step))
    checked.push({ ...planned, pending: new Set(pending) })
    const moving = pending.filter((node) => !isLongOffline(node, planned.reconcile))
    cluster = withVersion(cluster, moving, step.version)
  }
  return [...checked, plannedUpgrade(cluster, options)]
}

const takes = (node: NodeView, { version, nodes }: PathStep): boolean =>
  (nodes === 'All' || isLabeledServer(node)) &&
  compareToTarget(node.kubeletVersion, version.text) === -1

function withVersion(
  cluster: ClusterState,
  upgraded: readonly NodeView[],
  { text }: Version,
): ClusterState {
  const names = new Set(upgraded.map(({ name }) => name))
  const nodes = cluster.nodes.map((node) =>
    names.has(node.name) ? { ...node, kubeletVersion: text } : node,
  )
  return { ...cluster, nodes }
}

/** What several steps find is reported once. */
export function mergedOutcome(outcomes: readonly CheckOutcome[]): CheckOutcome {
  const [first = {}] = outcomes
  if (outcomes.length <= 1) return first
  const problems = outcomes.flatMap((outcome) => outcome.problems ?? [])
  const passed = new Set(outcomes.flatMap((outcome) => outcome.passed ?? []))
  return {
    problems: [...new Map(problems.map((problem) => [problem.message, problem])).values()],
    ...(passed.size === 0 ? {} : { passed: [...passed].join('; ') }),
    notChecked: outcomes.find(({ notChecked }) => notChecked !== undefined)?.notChecked,
  }
}

const EFFECT_OF_OLDER_RELEASE = {
  k3s: 'K3s refuses an upgrade to a release from an earlier month',
  rke2: 'that step would replace bundled charts with older ones',
} as const

/** Only a warning, because the dates are estimated from the patch numbers. */
export function releaseOrderProblems(steps: readonly CheckedUpgrade[]): CheckProblem[] {
  return steps.flatMap(({ to }, index) => {
    const before = steps[index - 1]?.to
    if (to === undefined || before === undefined || minorsBetween(before, to) !== 1) return []
    if (before.patch <= concurrentPatch(to).highest) return []
    return {
      code: 'KnownRisk',
      severity: 'warning',
      message: `${to.text} was probably released before ${before.text}, and ${EFFECT_OF_OLDER_RELEASE[to.distribution]}`,
      fix: `Choose a later patch release than ${to.text}.`,
    }
  })
}
