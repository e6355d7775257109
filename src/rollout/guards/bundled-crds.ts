/**
 * Keeps a server from a release whose charts would make Helm delete the user's objects. Nothing is
 * read unless the step crosses a row of the known CRDs, returns to recorded ones, or meets a
 * failed Helm release.
 */
import { ANNOTATION_ALLOW_CRD_LOSS } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import {
  changeOfFailedChart,
  type ChartChange,
  chartChanges,
  exposedCrds,
  exposesCrds,
} from '../../api/releases/bundled-crds.ts'
import { crdHazardOf } from '../../api/releases/crd-hazard.ts'
import { recordedChanges, type RecordedStepBack } from '../../api/releases/crd-inventory.ts'
import { type CrdReport, crdReport, unreadableCrdsReport } from '../../api/releases/crd-report.ts'
import {
  compareVersions,
  compareVersionTexts,
  parseVersion,
  runsExactly,
  type Version,
} from '../../api/releases/version.ts'
import { parseRelease, rollbackRequestOf } from '../../api/state/rollback-request.ts'
import { storedRecord } from '../health/record.ts'
import { recordedCrds, releasesTriedOnServers } from '../history/crds.ts'
import type { Fresh, NodeView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import { isLabeledServer, isServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Answer } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { awaitsRollback, type Rollout } from '../reconcile/rollout.ts'
import { installsRelease, releaseAtStart } from '../reconcile/service-start.ts'
import type { NodeGuard } from './guard.ts'

/** How often the CRDs are read while a server waits. */
const READ_MAX_AGE_MS = 30_000

/** An older answer is ignored. */
const READ_VALID_MS = 120_000

export interface CrdRisks {
  readonly known: readonly ChartChange[]
  /** Its changes follow from the CRDs that are installed now. */
  readonly stepBack?: RecordedStepBack | undefined
}

const NO_RISKS: CrdRisks = { known: [] }

/**
 * What the node's next start could do harm with. The installed charts are those of the server
 * that started last, which can be any.
 *
 * @param failedCharts those whose Helm release has failed, besides the ones in the health record
 */
export function crdRisksOf(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
  failedCharts: readonly string[] = [],
): CrdRisks {
  const to = isServer(node) ? releaseAtStart(rollout, node) : undefined
  if (to === undefined) return NO_RISKS
  const bad = awaitsRollback(rollout, node) ? rollout.rollingBack?.from.text : undefined
  const isInstalled = installsRelease(rollout) && runsExactly(node.kubeletVersion, to.text)
  if (isInstalled && bad === undefined) return NO_RISKS
  const running = reconcile.servers
    .filter(isLabeledServer)
    .map(({ kubeletVersion }) => kubeletVersion)
  const undone = undoneReleases(rollout, reconcile).filter(
    (text) => compareVersionTexts(text, to.text) === 1,
  )
  const applied = [...new Set([bad ?? node.kubeletVersion, ...running, ...undone])]
    .flatMap((text) => parseVersion(text) ?? [])
    .filter(({ distribution }) => distribution === to.distribution)
  const known = applied.flatMap((from) =>
    reconcile.once(`risky charts ${from.text} ${to.text}`, () =>
      chartChanges(from, to).filter(exposesCrds),
    ),
  )
  const newest = applied.toSorted(compareVersions).at(-1)
  if (newest === undefined) return NO_RISKS
  return {
    known: [...known, ...changesOfFailedCharts(newest, to, failedCharts, reconcile)],
    stepBack: recordedStepBack(newest, to, reconcile),
  }
}

function changesOfFailedCharts(
  from: Version,
  to: Version,
  charts: readonly string[],
  reconcile: Reconcile,
): ChartChange[] {
  // The same chart gets no new Job.
  if (from.text === to.text) return []
  const names = new Set([...charts, ...Object.keys(storedRecord(reconcile).failedCharts ?? {})])
  return [...names].map((name) => changeOfFailedChart(name, from, to)).filter(exposesCrds)
}

/** If `to` has no record, the next patch that has one stands for it: what that lacked, `to` lacks. */
function recordedStepBack(
  from: Version,
  to: Version,
  reconcile: Reconcile,
): RecordedStepBack | undefined {
  const isOnTheWay = (version: Version): boolean =>
    version.minor === to.minor &&
    compareVersions(to, version) <= 0 &&
    compareVersions(version, from) < 0
  const [nearest] = recordedCrds(reconcile)
    .flatMap(({ release, charts }) => {
      const version = parseVersion(release)
      return version !== undefined && isOnTheWay(version) ? { version, charts } : []
    })
    .toSorted((a, b) => compareVersions(a.version, b.version))
  return nearest && { from, to, recorded: nearest.charts }
}

/** No kubelet reports a release that was rolled back, but its charts may still be installed. */
function undoneReleases({ plan }: Rollout, reconcile: Reconcile): readonly string[] {
  const failed = reconcile.servers
    .filter((server) => isLabeledServer(server) && server.record?.is === 'Ok')
    .flatMap((server) => Object.values(recordOf(server).past ?? {}))
    .filter(({ machine, attempts }) => machine !== 'Unchanged' || attempts > 1)
    .map(({ target }) => parseRelease(target))
  return [...failed, rollbackRequestOf(plan)?.from]
    .flatMap((release) => release?.text ?? [])
    .concat(releasesTriedOnServers(reconcile))
}

/** `versionPath.allow` does not count: every downgrade needs it, whether or not it loses data. */
export const allowsCrdLoss = ({ metadata }: Plan, version: string): boolean =>
  isSameVersion(metadata.annotations[ANNOTATION_ALLOW_CRD_LOSS] ?? '', version)

/** A restart has no Plan to annotate before it begins, so the servers' Plans count for it. */
export function isCrdLossAllowed(
  rollout: Rollout,
  version: string,
  { rollouts }: Reconcile,
): boolean {
  const consenting = rollout.operation.changesSoftware ? [rollout] : [...rollouts.values()]
  return consenting.some(({ plan }) => allowsCrdLoss(plan, version))
}

export const crdOverride = (to: Version, plans = "the servers' Plans"): string =>
  `To accept the loss instead, annotate ${plans} with ${ANNOTATION_ALLOW_CRD_LOSS}=${to.text}.`

export const requireCrdsKept: NodeGuard = (rollout, node, reconcile) => {
  const { known, stepBack } = crdRisksOf(rollout, node, reconcile)
  if (known.length === 0 && stepBack === undefined) return undefined
  const to = releaseAtStart(rollout, node)
  if (to !== undefined && isCrdLossAllowed(rollout, to.text, reconcile)) return undefined
  return firstBlocker(known, reconcile) ?? (stepBack && blockerForStepBack(stepBack, reconcile))
}

const firstBlocker = (changes: readonly ChartChange[], reconcile: Reconcile): Blocker | undefined =>
  changes.flatMap((change) => blockerFor(change, reconcile) ?? []).at(0)

function blockerForStepBack(step: RecordedStepBack, reconcile: Reconcile): Blocker | undefined {
  const { to } = step
  const seen = reconcile.ask('crdInventory', 'now', READ_MAX_AGE_MS)
  if (seen === undefined || isOutdated(seen, reconcile)) return checking(to)
  if (seen.is === 'Ok') return firstBlocker(recordedChanges(step, seen.value), reconcile)
  return refusal(unreadableCrdsReport(`the charts of ${to.text}`, seen.error, true), to, seen)
}

const stepOf = ({ chart, from, to }: ChartChange): string => `${chart.name} ${from.text}>${to.text}`

/** A change that follows from the record depends on what is installed. */
const subjectOf = (change: ChartChange): string =>
  change.source === 'Table'
    ? stepOf(change)
    : `${stepOf(change)} ${change.source} ${exposedCrds(change).join()}`

function blockerFor(change: ChartChange, reconcile: Reconcile): Blocker | undefined {
  const seen = reconcile.ask('crds', subjectOf(change), READ_MAX_AGE_MS, { change })
  if (seen === undefined || isOutdated(seen, reconcile)) return checking(change.to)
  const report = reportOn(change, seen)
  return report?.blocks === true ? refusal(report, change.to, seen) : undefined
}

const isOutdated = ({ at }: Fresh<unknown>, { now }: Reconcile): boolean =>
  now.mono - at > READ_VALID_MS

const checking = (to: Version): Blocker =>
  blocker('CheckingCrds', `checking the CRDs that ${to.text} changes`)

function refusal(report: CrdReport, to: Version, seen: Fresh<unknown>): Blocker {
  const isTemporary = seen.is === 'Failed' && seen.refused !== true
  const fix = `${report.fix} ${crdOverride(to, 'this Plan')}`
  return blocker('CrdsAtRisk', textOf({ ...report, fix }), {
    endedBy: isTemporary ? 'cluster' : 'person',
  })
}

const reportOn = (change: ChartChange, seen: Answer<'crds'>): CrdReport | undefined =>
  crdReport(
    change,
    seen.is === 'Ok' ? crdHazardOf(change, seen.value) : { is: 'Unreadable', why: seen.error },
  )

function textOf({ message, fix, commands }: CrdReport): string {
  const text = `${message}. ${fix}`
  return commands.length === 0 ? text : `${text} To fix it, run: ${commands.join(' && ')}`
}

/** Records what the guard has let a claimed server pass with, once for each change. */
export function warnAboutCrds(rollout: Rollout, reconcile: Reconcile): void {
  const { key, ref } = rollout
  const claimed = reconcile.servers.filter((server) => workOn(server, key) !== undefined)
  const installed = reconcile.answer('crdInventory', 'now')
  const changes = claimed.flatMap((server) => {
    const { known, stepBack } = crdRisksOf(rollout, server, reconcile)
    if (stepBack === undefined || installed?.is !== 'Ok') return known
    return [...known, ...recordedChanges(stepBack, installed.value)]
  })
  for (const change of changes) {
    const subject = stepOf(change)
    const seen = reconcile.answer('crds', subjectOf(change))
    const report = seen && reportOn(change, seen)
    if (report === undefined || report.blocks) continue
    if (reconcile.hasStep(`crds ${key} ${subject}`)) continue
    if (reconcile.timers.keepAndCheckNew('warned', `crds ${ref.uid} ${subject}`))
      reconcile.step(`crds ${key} ${subject}`, [
        planEvent(ref, 'Warning', 'KnownRisk', textOf(report)),
      ])
  }
}
