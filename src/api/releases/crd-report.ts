/** Says what a change of a bundled chart would do, and how to prevent it. */
import { inNamespace, shellCommand } from '../../base/shell.ts'
import { upToFive } from '../../base/text.ts'
import { type ChartChange, hasVersion, isStepBack } from './bundled-crds.ts'
import {
  ANNOTATION_RESOURCE_POLICY,
  ANNOTATION_UNMANAGED,
  CHART_NAMESPACE,
  type CrdHazard,
  hasObjects,
  type InstalledCrd,
  type RejectedCrd,
} from './crd-hazard.ts'

interface Remedy {
  readonly fix: string
  readonly commands: readonly string[]
}

export interface CrdReport extends Remedy {
  readonly code: 'CrdsAtRisk' | 'ChartWillFail' | 'ChartUnmanaged'
  readonly blocks: boolean
  readonly message: string
}

/** What cannot be read blocks only a step back, which neither RKE2 nor K3s supports. */
export function crdReport(
  change: ChartChange,
  hazard: CrdHazard,
  kubectl = 'kubectl',
): CrdReport | undefined {
  const chart = `chart ${change.chart.name} of ${change.to.text}`
  switch (hazard.is) {
    case 'None':
      return undefined
    case 'Reinstalls':
      return {
        code: 'CrdsAtRisk',
        blocks: isStepBack(change) || hazard.lost.some(hasObjects),
        message: `${chart} ${lackText(hazard.rejected)}, so Helm would uninstall the chart and ${lossText(hazard.lost)}`,
        ...remedyForRejection(change, hazard.rejected, kubectl),
      }
    case 'ReinstallsFailed':
      return {
        code: 'CrdsAtRisk',
        blocks: isStepBack(change) || hazard.lost.some(hasObjects),
        message: `${chart} would find a failed release, so Helm would uninstall the chart and ${lossText(hazard.lost)}`,
        ...leaveChart(change, kubectl),
        fix: 'Mark the chart as unmanaged, so that the installed CRDs stay. Keep the mark until you have repaired the release with Helm.',
      }
    case 'Removes':
      return {
        code: 'CrdsAtRisk',
        blocks: isStepBack(change) || hazard.lost.some(hasObjects),
        message: `${chart} lacks CRDs that are installed, so Helm would ${lossText(hazard.lost)}`,
        ...keepCrds(hazard.lost, kubectl),
      }
    case 'Fails':
      return {
        code: 'ChartWillFail',
        blocks: false,
        message: `${chart} ${lackText(hazard.rejected)}, so its Job will keep failing, and a server that then starts with the failure policy reinstall deletes its CRDs and their objects`,
        ...remedyForRejection(change, hazard.rejected, kubectl),
      }
    case 'StaysUnmanaged':
      return {
        code: 'ChartUnmanaged',
        blocks: false,
        message: `${chart} will not be applied, because its HelmChart is marked as unmanaged`,
        fix: `Remove the mark when all servers run ${change.to.text} and Helm shows the release as deployed, and not before.`,
        commands: [annotateChart(change, `${ANNOTATION_UNMANAGED}-`, kubectl)],
      }
    case 'Unreadable':
      return unreadableCrdsReport(chart, hazard.why, isStepBack(change))
  }
}

export const unreadableCrdsReport = (charts: string, why: string, blocks: boolean): CrdReport => ({
  code: 'CrdsAtRisk',
  blocks,
  message: `${charts} can make Helm delete CRDs with their objects, and these cannot be read: ${why}`,
  fix: 'If a permission is missing, see docs/reference/permissions.md. The controller gets it from the current manifests or "drover install".',
  commands: [],
})

const namesOf = (crds: readonly InstalledCrd[]): string[] => crds.map(({ name }) => name)

const lackText = ([first]: readonly RejectedCrd[]): string =>
  `lacks the stored version ${first?.missingVersion} of ${first?.kind}`

function lossText(lost: readonly InstalledCrd[]): string {
  const found = lost.flatMap(({ kind, objects }) =>
    objects.is === 'Exist' ? `${kind} (such as ${objects.example})` : [],
  )
  if (found.length > 0) return `delete every ${upToFive(found)}`
  const [why] = lost.flatMap(({ objects }) => (objects.is === 'Unreadable' ? objects.why : []))
  return `delete any ${upToFive(lost.map(({ kind }) => kind))}, which cannot be listed: ${why}`
}

const keepCrds = (crds: readonly InstalledCrd[], kubectl: string): Remedy => ({
  fix: 'Make Helm keep these CRDs. Their objects then stay, but that release may ignore them, so first replace those that you rely on.',
  commands: [
    shellCommand(
      kubectl,
      ['annotate', 'crd', ...namesOf(crds), `${ANNOTATION_RESOURCE_POLICY}=keep`],
      { '--overwrite': true },
    ),
  ],
})

function remedyForRejection(
  change: ChartChange,
  rejected: readonly RejectedCrd[],
  kubectl: string,
): Remedy {
  if (isStepBack(change)) return leaveChart(change, kubectl)
  if (rejected.every((crd) => keepsStorageVersion(change, crd)))
    return {
      fix: 'Migrate these CRDs to their current storage version. If an object is rejected as incomplete, apply its manifest again in that version first.',
      commands: rejected.map((crd) => migration(crd, kubectl)),
    }
  if (rejected.every(({ objects }) => objects.is === 'None'))
    return {
      fix: 'Right before the upgrade, delete the outdated CRDs, which have no objects now. The new chart creates them again.',
      commands: [shellCommand(kubectl, ['delete', 'crd', ...namesOf(rejected)])],
    }
  return leaveChart(change, kubectl)
}

function keepsStorageVersion({ after }: ChartChange, { name, storage }: InstalledCrd): boolean {
  const next = after.get(name)
  return next !== undefined && hasVersion(next, storage)
}

/** `failurePolicy: abort` would save the objects too, but leave a failed release that no later Job upgrades. */
const leaveChart = (change: ChartChange, kubectl: string): Remedy => ({
  fix: `Mark the chart as unmanaged, so that the installed CRDs stay. Keep the mark while any server runs ${change.to.text}: a server applies its own chart at each start.`,
  commands: [annotateChart(change, `${ANNOTATION_UNMANAGED}=true`, kubectl)],
})

const annotateChart = ({ chart }: ChartChange, annotation: string, kubectl: string): string =>
  shellCommand(inNamespace(kubectl, CHART_NAMESPACE), [
    'annotate',
    'helmcharts.helm.cattle.io',
    chart.name,
    annotation,
  ])

/** An object that is written back unchanged is stored in the current version. */
function migration({ name, storage, objects }: InstalledCrd, kubectl: string): string {
  const patch = shellCommand(kubectl, ['patch', 'crd', name], {
    '--subresource': 'status',
    '--type': 'merge',
    '-p': JSON.stringify({ status: { storedVersions: [storage] } }),
  })
  if (objects.is === 'None') return patch
  const read = shellCommand(kubectl, ['get', name], { '-A': true, '-o': 'json' })
  const write = shellCommand(kubectl, ['replace'], { '-f': '-' })
  return `${read} | ${write} && ${patch}`
}
