/** Checks whether the target's bundled charts would make Helm delete the user's objects. */
import type { ChartChange } from '../../api/releases/bundled-crds.ts'
import {
  afterReleases,
  CHART_NAMESPACE,
  crdHazardOf,
  type InstalledChart,
} from '../../api/releases/crd-hazard.ts'
import { recordedChanges, type RecordedStepBack } from '../../api/releases/crd-inventory.ts'
import { type CrdReport, crdReport } from '../../api/releases/crd-report.ts'
import type { Version } from '../../api/releases/version.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import {
  chartsByReleases,
  type ReadCharts,
  readCrdInventory,
  readInstalledChart,
} from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import {
  allowsCrdLoss,
  crdOverride,
  type CrdRisks,
  crdRisksOf,
} from '../../rollout/public/decisions.ts'
import { isLabeledServer } from '../../rollout/public/state.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { mergedOutcome } from './steps.ts'

export async function checkCrds(
  client: Client,
  clock: Clock,
  steps: readonly CheckedUpgrade[],
  failedCharts: readonly string[],
  kubectl: string | undefined,
): Promise<CheckOutcome> {
  const releases = steps.flatMap(({ to }) => to ?? [])
  const outcomes: CheckOutcome[] = []
  for (const [index, step] of steps.entries())
    outcomes.push(
      await checkStep(client, clock, step, releases.slice(0, index), failedCharts, kubectl),
    )
  return mergedOutcome(outcomes)
}

/** @param earlier the releases that the cluster installs before this step */
async function checkStep(
  client: Client,
  clock: Clock,
  { to, pending, nodes, reconcile, rolloutOf, intentOf }: CheckedUpgrade,
  earlier: readonly Version[],
  failedCharts: readonly string[],
  kubectl: string | undefined,
): Promise<CheckOutcome> {
  if (to === undefined) return {}
  // After a failure, a server may have the bad release and still report the old one.
  const servers = nodes
    .filter(isLabeledServer)
    .filter((node) => pending.has(node) || rolloutOf(node).rollingBack !== undefined)
  const risks = servers.map((node) => {
    const { key, plan } = intentOf(node)
    return crdRisksOf({ ...rolloutOf(node), key, plan }, node, reconcile, failedCharts)
  })
  if (risks.every(({ known, stepBack }) => known.length === 0 && stepBack === undefined)) return {}
  // The annotation names one release. The controller asks again for a later one.
  const isAllowed = [...earlier, to].some(({ text }) =>
    servers.every((node) => allowsCrdLoss(intentOf(node).plan, text)),
  )
  const problems = await crdProblems(client, clock, risks, { earlier, isAllowed, kubectl })
  return {
    problems: problems.map((problem) =>
      problem.severity === 'error'
        ? { ...problem, fix: `${problem.fix} ${crdOverride(to)}` }
        : problem,
    ),
    passed: `the known changes of CRDs in ${to.text} delete no objects`,
  }
}

interface Circumstances {
  readonly earlier?: readonly Version[]
  /** An operator has accepted the loss. */
  readonly isAllowed: boolean
  readonly kubectl: string | undefined
}

/** @param risks of servers that will all start with the same release */
export async function crdProblems(
  client: Client,
  clock: Clock,
  risks: readonly CrdRisks[],
  { earlier = [], isAllowed, kubectl }: Circumstances,
): Promise<CheckProblem[]> {
  const known = new Set(risks.flatMap((risk) => risk.known))
  const [stepBack] = risks.flatMap((risk) => risk.stepBack ?? [])
  const recorded = await compareWithRecord(client, stepBack)
  const problems: CheckProblem[] = []
  let charts: ReturnType<ReadCharts> | undefined
  const readChartsOnce: ReadCharts = () => (charts ??= chartsByReleases(client, clock)())
  for (const change of [...known, ...recorded.changes]) {
    const report = await readReport(client, readChartsOnce, change, earlier, kubectl)
    if (report === undefined || problems.some(({ message }) => message === report.message)) continue
    const { code, message, fix, commands } = report
    const object = `HelmChart/${CHART_NAMESPACE}/${change.chart.name}`
    const isReported = problems.some((other) => other.object === object && other.code === code)
    if (change.source === 'Record' && isReported) continue
    const severity = report.blocks && !isAllowed ? 'error' : 'warning'
    problems.push({ code, severity, object, message, fix, commands })
  }
  return [...problems, ...recorded.problems]
}

/** --ignore-check-errors does not lift it, because an older controller would carry the step out. */
export const refusalToLoseObjects = (problems: readonly CheckProblem[]): string | undefined =>
  problems.some(({ code, severity }) => code === 'CrdsAtRisk' && severity === 'error')
    ? 'Helm could delete your objects, so nothing was changed. Apply the fix for the CRDs, and run this command again.'
    : undefined

/** Any rollback comes here, so a user who may not list CRDs is not refused. */
async function compareWithRecord(
  client: Client,
  step: RecordedStepBack | undefined,
): Promise<{ readonly changes: ChartChange[]; readonly problems: CheckProblem[] }> {
  if (step === undefined) return { changes: [], problems: [] }
  try {
    return { changes: recordedChanges(step, await readCrdInventory(client)), problems: [] }
  } catch (error) {
    const problem: CheckProblem = {
      code: 'CrdsAtRisk',
      severity: 'warning',
      object: `Namespace/${CHART_NAMESPACE}`,
      message: `the bundled CRDs cannot be compared with those before the upgrade: ${messageOf(error)}`,
      fix: 'The controller compares them before it changes a server.',
    }
    return { changes: [], problems: [problem] }
  }
}

async function readReport(
  client: Client,
  readCharts: ReadCharts,
  change: ChartChange,
  earlier: readonly Version[],
  kubectl: string | undefined,
): Promise<CrdReport | undefined> {
  let installed: InstalledChart
  try {
    installed = await readInstalledChart(client, readCharts, change)
  } catch (error) {
    return crdReport(change, { is: 'Unreadable', why: messageOf(error) }, kubectl)
  }
  const present = crdReport(change, crdHazardOf(change, installed), kubectl)
  if (present !== undefined || earlier.length === 0) return present
  // What an earlier step brings about cannot be repaired before it.
  const coming = crdReport(change, crdHazardOf(change, afterReleases(installed, change, earlier)))
  if (coming === undefined) return undefined
  const check = `When the cluster runs ${change.from.text}, "drover check --to ${change.to.text}" prints the fix.`
  return {
    code: coming.code,
    blocks: false,
    message: `after the earlier steps, ${coming.message}`,
    fix: coming.blocks ? `The upgrade will stop before that step. ${check}` : check,
    commands: [],
  }
}
