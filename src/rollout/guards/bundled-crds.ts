/**
 * Keeps a server from a release whose charts would make Helm delete the user's objects. Nothing is
 * read unless the step crosses a row of the known CRDs.
 */
import { type ChartChange, chartChanges, exposedCrds } from '../../api/bundled-crds.ts'
import { crdHazardOf } from '../../api/crd-hazard.ts'
import { type CrdReport, crdReport } from '../../api/crd-report.ts'
import { ANNOTATION_ALLOW_CRD_LOSS } from '../../api/names.ts'
import type { Plan } from '../../api/plan.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import { isSameVersion } from '../../api/release.ts'
import { parseRelease, rollbackRequestOf } from '../../api/rollback-request.ts'
import { compareVersionTexts, parseVersion, runsExactly, type Version } from '../../api/version.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { planEvent } from '../reconcile/events.ts'
import { isLabeledServer, isServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Answer } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { awaitsRollback, type Rollout } from '../reconcile/rollout.ts'
import type { NodeGuard } from './guard.ts'

/** How often the CRDs are read while a server waits. */
const READ_MAX_AGE_MS = 30_000

/** An older answer is ignored. */
const READ_VALID_MS = 120_000

/**
 * What the node's start with the Plan's version could do harm with. The installed charts are those
 * of the server that started last, which can be any.
 */
export function riskyChanges(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): readonly ChartChange[] {
  if (!isServer(node) || !(rollout.kubernetes || rollout.kubernetesUpgrade)) return []
  const to = parseRelease(rollout.version)
  const bad = awaitsRollback(rollout, node) ? rollout.rollingBack?.from.text : undefined
  if (to === undefined || (bad === undefined && runsExactly(node.kubeletVersion, to.text)))
    return []
  const running = reconcile.servers
    .filter(isLabeledServer)
    .map(({ kubeletVersion }) => kubeletVersion)
  const undone = undoneReleases(rollout, reconcile).filter(
    (text) => compareVersionTexts(text, to.text) === 1,
  )
  return [...new Set([bad ?? node.kubeletVersion, ...running, ...undone])].flatMap((text) =>
    reconcile.once(`risky charts ${text} ${to.text}`, () => {
      const from = parseVersion(text)
      if (from?.distribution !== to.distribution) return []
      return chartChanges(from, to).filter((change) => exposedCrds(change).length > 0)
    }),
  )
}

/** No kubelet reports a release that was rolled back, but its charts may still be installed. */
function undoneReleases({ plan }: Rollout, { servers }: Reconcile): readonly string[] {
  const failed = servers
    .filter((server) => isLabeledServer(server) && server.record?.ok === true)
    .flatMap((server) => Object.values(recordOf(server).past ?? {}))
    .filter(({ machine, attempts }) => machine !== 'Unchanged' || attempts > 1)
    .map(({ target }) => parseRelease(target))
  return [...failed, rollbackRequestOf(plan)?.from].flatMap((release) => release?.text ?? [])
}

/** `versionPath.allow` does not count: every downgrade needs it, whether or not it loses data. */
export const allowsCrdLoss = ({ metadata }: Plan, version: string): boolean =>
  isSameVersion(metadata.annotations[ANNOTATION_ALLOW_CRD_LOSS] ?? '', version)

export const crdOverride = (to: Version): string =>
  `To accept the loss instead, annotate the servers' Plans with ${ANNOTATION_ALLOW_CRD_LOSS}=${to.text}.`

export const requireCrdsKept: NodeGuard = (rollout, node, reconcile) => {
  const changes = riskyChanges(rollout, node, reconcile)
  if (changes.length === 0 || allowsCrdLoss(rollout.plan, rollout.version)) return undefined
  return changes.flatMap((change) => blockerFor(change, reconcile) ?? []).at(0)
}

const subjectOf = ({ chart, from, to }: ChartChange): string =>
  `${chart.name} ${from.text}>${to.text}`

function blockerFor(change: ChartChange, reconcile: Reconcile): Blocker | undefined {
  const seen = reconcile.ask('crds', subjectOf(change), READ_MAX_AGE_MS, { change })
  if (seen === undefined || reconcile.now.mono - seen.at > READ_VALID_MS)
    return blocker('CheckingCrds', `checking the CRDs that ${change.to.text} changes`)
  const report = reportOn(change, seen)
  if (report?.blocks !== true) return undefined
  const isTemporary = !seen.ok && seen.refused !== true
  const fix = `${report.fix} ${crdOverride(change.to)}`
  return blocker('CrdsAtRisk', textOf({ ...report, fix }), {
    endedBy: isTemporary ? 'cluster' : 'person',
  })
}

const reportOn = (change: ChartChange, seen: Answer<'crds'>): CrdReport | undefined =>
  crdReport(
    change,
    seen.ok ? crdHazardOf(change, seen.value) : { kind: 'Unreadable', why: seen.error },
  )

function textOf({ message, fix, commands }: CrdReport): string {
  const text = `${message}. ${fix}`
  return commands.length === 0 ? text : `${text} To fix it, run: ${commands.join(' && ')}`
}

/** Records what the guard has let a claimed server pass with, once for each change. */
export function warnAboutCrds(rollout: Rollout, reconcile: Reconcile): void {
  const { key, ref } = rollout
  const claimed = reconcile.servers.filter((server) => workOn(server, key) !== undefined)
  for (const change of claimed.flatMap((server) => riskyChanges(rollout, server, reconcile))) {
    const subject = subjectOf(change)
    const seen = reconcile.answer('crds', subject)
    const report = seen && reportOn(change, seen)
    if (report === undefined || report.blocks) continue
    if (reconcile.timers.isNew('warned', `crds ${ref.uid} ${subject}`))
      reconcile.step(`crds ${key} ${subject}`, [
        planEvent(ref, 'Warning', 'KnownRisk', textOf(report)),
      ])
  }
}
