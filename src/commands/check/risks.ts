/** Reports the known risks of the target version. Those of etcd that block are in etcd.ts. */
import { publicRevision } from '../../api/releases/known-releases.ts'
import { CGROUP_V1, crosses } from '../../api/releases/known-risks.ts'
import { parseCore } from '../../api/releases/version.ts'
import { plural } from '../../base/text.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import {
  isAllowedStep,
  optionRisks,
  type OptionSeverity,
  type RiskReport,
  riskWarnings,
} from '../../rollout/public/decisions.ts'
import {
  type CheckedUpgrade,
  type CheckOptions,
  nodeRef,
} from '../../operate/planning/checked-upgrade.ts'
import type { Rollouts } from '../../inspect/view/current-rollout.ts'
import { earlierFailure } from './earlier-failure.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { mergedOutcome, releaseOrderProblems } from './steps.ts'
import { NO_TARGET } from './versions.ts'

/** @param charts the names of the HelmCharts; undefined if they cannot be read */
export function checkRisks(
  steps: readonly CheckedUpgrade[],
  charts: readonly string[] | undefined,
  history: Rollouts,
  options: CheckOptions,
): CheckOutcome {
  const outcome = mergedOutcome(steps.map((step, index) => risksOfStep(step, index === 0, charts)))
  const ofReleases = [
    ...releaseOrderProblems(steps),
    ...steps.flatMap(privateRelease),
    ...steps.flatMap((step) => earlierFailure(step, history)),
    ...unlistedIngress(options, charts),
  ]
  return { ...outcome, problems: [...(outcome.problems ?? []), ...ofReleases] }
}

/** From v1.36 on, RKE2's main list lacks the ingress-nginx that an upgraded cluster keeps. */
function unlistedIngress({ images }: CheckOptions, charts: readonly string[] = []): CheckProblem[] {
  if (images === undefined || !charts.includes('rke2-ingress-nginx')) return []
  if (images.some((image) => imageBasename(image) === 'nginx-ingress-controller')) return []
  const message = 'the cluster runs ingress-nginx, but the image lists lack its images'
  const fix =
    "From v1.36 on, add the release's list rke2-images-ingress-nginx with another --images."
  return [{ code: 'KnownRisk', severity: 'warning', message, fix }]
}

/** Only a warning, because a mirror in the nodes' registries.yaml may have the image. */
function privateRelease({ to, pending, intentOf }: CheckedUpgrade): CheckProblem[] {
  const [node] = pending
  if (to === undefined || node === undefined) return []
  const instead = publicRevision(to, intentOf(node).plan.spec.upgrade.image)
  if (instead === to) return []
  const message = `${to.text} is only for customers of Rancher Prime, and has no public image`
  const fix = `Unless your registry has it, choose ${instead.text}.`
  return [{ code: 'KnownRisk', severity: 'warning', message, fix }]
}

/** @param isFirst an option that an earlier step rejects is reported there */
function risksOfStep(
  upgrade: CheckedUpgrade,
  isFirst: boolean,
  charts: readonly string[] | undefined,
): CheckOutcome {
  const { to, pending, reconcile, rolloutOf } = upgrade
  if (to === undefined) return { notChecked: NO_TARGET }
  const nodes = [...pending]
  const rejected = nodes.flatMap((node) => {
    const rollout = rolloutOf(node)
    const blocks = rollout.kubernetes && !isAllowedStep(rollout, node)
    const rejections = (kind: OptionSeverity, severity: CheckProblem['severity']): CheckProblem[] =>
      optionRisks(node, to, kind, reconcile).map((report) =>
        problemOf(report, 'OptionRejected', severity),
      )
    return [
      ...rejections('Blocks', blocks ? 'error' : 'warning'),
      ...(isFirst ? rejections('RejectedAlready', 'warning') : []),
    ]
  })
  const warnings = riskWarnings(nodes, to, charts, reconcile)
  return {
    problems: [
      ...rejected,
      ...warnings.map((report) =>
        problemOf(report, report.risk === undefined ? 'RisksUnknown' : 'KnownRisk', 'warning'),
      ),
    ],
    passed: `no known risk of ${to.text} applies`,
  }
}

const problemOf = (
  { risk, node, message, remedy }: RiskReport,
  code: CheckProblem['code'],
  severity: CheckProblem['severity'],
): CheckProblem => ({
  code,
  severity,
  ...(node && { object: nodeRef(node) }),
  message,
  fix: risk?.severity === 'Warns' ? `${remedy} See ${risk.source}` : remedy,
})

/**
 * No API object says which version a node uses: the kubelet's CgroupV1 event is sent only at its
 * start and expires after an hour, and its metric needs access to nodes/proxy (kubernetes v1.36,
 * pkg/kubelet/kubelet_linux.go).
 */
export function checkCgroups({ to, pending }: CheckedUpgrade): CheckOutcome {
  if (to === undefined) return {}
  const crossing = [...pending].filter(({ kubeletVersion }) =>
    crosses(CGROUP_V1, parseCore(kubeletVersion) ?? { major: 1, minor: 0, patch: 0 }, to),
  )
  if (crossing.length === 0) return {}
  return {
    notChecked:
      `${to.text} ${CGROUP_V1.problem}, and Node objects do not show the cgroup version; ` +
      `on the ${plural(crossing.length, 'older node')}, ${CGROUP_V1.remedy}`,
  }
}
