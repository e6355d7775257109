/** Applies the table of known risks to an upgrade. */
import { blocker } from '../../api/reasons/reasons.ts'
import {
  affects,
  CHART_RISKS,
  crosses,
  hasReached,
  isNewerThanKnown,
  NEWEST_KNOWN,
  RISK_BY_OPTION,
} from '../../api/releases/known-risks.ts'
import { SETTING_RISKS } from '../../api/releases/known-settings.ts'
import type { ChartCondition, KnownRisk } from '../../api/releases/risk.ts'
import { type CoreVersion, minorName, parseCore, type Version } from '../../api/releases/version.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import { groupedBy } from '../../base/cached.ts'
import { type KubernetesProgram, optionKey, optionText } from '../../kube/objects/node-options.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { planEvent, upToThree } from '../reconcile/events.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf, wouldInstall } from '../reconcile/rollout.ts'
import type { NodeGuard } from './guard.ts'
import { overrideFor } from './skew.ts'
import { isAllowedStep } from './versions.ts'

export interface RiskReport {
  /** Undefined for a version that is newer than the table. */
  readonly risk?: KnownRisk
  readonly node?: NodeView
  readonly message: string
  readonly remedy: string
}

export const hasRiskyConfig = ({ options, settings }: NodeView): boolean =>
  options !== undefined || settings !== undefined

export const requireOptionsAccepted: NodeGuard = (rollout, node, reconcile) => {
  const to = hasRiskyConfig(node) ? parseRelease(rollout.version) : undefined
  if (to === undefined || !rollout.kubernetes || isAllowedStep(rollout, node)) return undefined
  const [found] = optionRisks(node, to, 'Blocks', reconcile)
  return (
    found &&
    blocker(
      'OptionRejected',
      `${found.message}. ${found.remedy} To upgrade anyway, ${overrideFor(rollout, node)}`,
    )
  )
}

/**
 * The options that the node's own version rejects already. RKE2 runs without the program then. If
 * the table were wrong about such an option, it would block every patch release, so it never does.
 */
export type OptionSeverity = KnownRisk['severity'] | 'RejectedAlready'

/** The risks of the node's own configuration. */
export function optionRisks(
  node: NodeView,
  to: Version,
  severity: OptionSeverity,
  reconcile: Reconcile,
): RiskReport[] {
  return [...settingRisks(node, to, severity), ...componentRisks(node, to, severity, reconcile)]
}

const reportOf = (risk: KnownRisk, what: string, node: NodeView, to: Version): RiskReport => ({
  risk,
  node,
  message: `${to.text} ${risk.problem} ${what}`,
  remedy: risk.remedy,
})

/** None is rejected already, because the service has started with the settings that it published. */
function settingRisks(node: NodeView, to: Version, severity: OptionSeverity): RiskReport[] {
  const { settings = [], kubeletVersion } = node
  const from = parseCore(kubeletVersion)
  if (from === undefined) return []
  return SETTING_RISKS.filter(
    (risk) =>
      risk.severity === severity &&
      crosses(risk, from, to) &&
      settings.includes(risk.condition.text),
  ).map((risk) => reportOf(risk, `${risk.condition.text} on node ${node.name}`, node, to))
}

/** One report for each remedy, however many options have it. */
function componentRisks(
  node: NodeView,
  to: Version,
  severity: OptionSeverity,
  reconcile: Reconcile,
): RiskReport[] {
  const from = parseCore(node.kubeletVersion)
  const found = (node.options ?? []).flatMap((option) => {
    const risk = RISK_BY_OPTION.get(optionKey(option))
    if (risk === undefined || from === undefined || severityOf(risk, from, to) !== severity)
      return []
    return runsTargetOf(option.program, node, reconcile) ? { risk, option } : []
  })
  return [...groupedBy(found, ({ risk }) => risk.remedy).values()].flatMap((group) => {
    const { risk } = group[0] ?? {}
    const options = upToThree(group.map(({ option }) => optionText(option)))
    return risk === undefined
      ? []
      : reportOf(risk, `${options}, which node ${node.name} has configured`, node, to)
  })
}

function severityOf(risk: KnownRisk, from: CoreVersion, to: Version): OptionSeverity | undefined {
  if (!affects(risk, to)) return undefined
  if (!hasReached(risk, from)) return risk.severity
  return risk.severity === 'Blocks' ? 'RejectedAlready' : undefined
}

/** The program is neither disabled nor pinned to an image. Servers disable kube-proxy for all. */
function runsTargetOf(program: KubernetesProgram, node: NodeView, { servers }: Reconcile): boolean {
  if (program === 'kubelet') return true
  const isDisabledOn = ({ staticPodConfig }: NodeView): boolean =>
    staticPodConfig?.disabled.includes(program) === true
  if (isDisabledOn(node) || node.staticPodConfig?.pinned.includes(program) === true) return false
  return program !== 'kube-proxy' || !servers.some(isDisabledOn)
}

/** @param charts the names of the HelmCharts; undefined if they are unknown */
export function riskWarnings(
  nodes: readonly NodeView[],
  to: Version,
  charts: readonly string[] | undefined,
  reconcile: Reconcile,
): RiskReport[] {
  const versions = [...new Set(nodes.map(({ kubeletVersion }) => kubeletVersion))].flatMap(
    (text) => parseCore(text) ?? [],
  )
  const hasChart = ({ name, isUsual }: ChartCondition): boolean =>
    charts?.some((chart) => name.test(chart)) ?? isUsual
  const ofCharts = CHART_RISKS.filter(
    (risk) => versions.some((from) => crosses(risk, from, to)) && hasChart(risk.condition),
  ).map((risk) => ({ risk, message: `${to.text} ${risk.problem}`, remedy: risk.remedy }))
  const isUnknown = isNewerThanKnown(to) && versions.some(({ minor }) => minor < to.minor)
  const configured = nodes.filter(hasRiskyConfig)
  return [
    ...configured.flatMap((node) => optionRisks(node, to, 'Warns', reconcile)),
    ...ofCharts,
    ...(isUnknown ? [unknownVersion(to)] : []),
  ]
}

const unknownVersion = (to: Version): RiskReport => ({
  message: `this build of Drover knows the risks of Kubernetes up to ${NEWEST_KNOWN}, and none of ${minorName(to)}`,
  remedy: 'Update Drover, or read the release notes yourself.',
})

/** One sentence for each risk of upgrading the Plan's nodes to the version. */
export function warningTexts(rollout: Rollout, version: string, reconcile: Reconcile): string[] {
  const to = parseRelease(version)
  if (to === undefined || !rollout.kubernetes) return []
  const reports = riskWarnings([...rollout.selected.values()], to, undefined, reconcile)
  return reports
    .filter(({ risk }, index) => reports.findIndex((other) => other.risk === risk) === index)
    .map(({ message, remedy }) => `${message}. ${remedy}`)
}

/** Records the warnings as events, once for each version. */
export function warnAboutRisks(rollout: Rollout, reconcile: Reconcile): void {
  const { kubernetes, hash, ref, key } = rollout
  if (!kubernetes || hash === '' || !wouldInstall(rollout)) return
  const version = targetOf(rollout)
  if (!reconcile.timers.keepAndCheckNew('warned', `risks ${ref.uid} ${version}`)) return
  const events = warningTexts(rollout, version, reconcile).map((text) =>
    planEvent(ref, 'Warning', 'KnownRisk', text),
  )
  if (events.length > 0) reconcile.step(`risks ${key}`, events)
}
