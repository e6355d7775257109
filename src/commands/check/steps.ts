/** Checks an upgrade of several steps one by one, each as the cluster will be when it begins. */
import { goesBackInTime } from '../../api/releases/known-releases.ts'
import { compareToTarget, type Version } from '../../api/releases/version.ts'
import {
  type ClusterState,
  isLabeledServer,
  isLongOffline,
  type NodeView,
} from '../../rollout/public/state.ts'
import {
  type CheckedUpgrade,
  type CheckOptions,
  plannedUpgrade,
  versionsOf,
} from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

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
    const pending = [...planned.pending].filter(
      (node) => compareToTarget(node.kubeletVersion, step.version.text) === -1,
    )
    checked.push({ ...planned, pending: new Set(pending) })
    const moving = pending.filter((node) => !isLongOffline(node, planned.reconcile))
    cluster = withVersion(cluster, moving, step.version)
  }
  return [...checked, plannedUpgrade(cluster, options)]
}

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

const OLDER_RELEASE = {
  k3s: { severity: 'error', effect: 'K3s refuses an upgrade to a release from an earlier month' },
  rke2: { severity: 'warning', effect: 'that step would replace bundled charts with older ones' },
} as const

/** The dates are estimated, so an upgrade without steps is left to the upgrade image. */
export function releaseOrderProblems(steps: readonly CheckedUpgrade[]): CheckProblem[] {
  if (steps.length < 2) return []
  return steps.flatMap(({ to, pending }) => {
    const servers = versionsOf([...pending].filter(isLabeledServer))
    const from = to && servers.findLast((version) => goesBackInTime(version, to))
    if (to === undefined || from === undefined) return []
    const { severity, effect } = OLDER_RELEASE[to.distribution]
    return {
      code: 'KnownRisk',
      severity,
      message: `${to.text} was probably released before ${from.text}, and ${effect}`,
      fix: 'Choose a later patch release as the target, or other steps with --via.',
    }
  })
}
