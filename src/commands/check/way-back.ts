/** Says whether the upgrade of the servers can be undone, and how. */
import {
  type BundledCrdReason,
  reasonsAgainst,
  type Reversibility,
  reversibilityOf,
  whyOnlyRestore,
} from '../../api/releases/reversibility.ts'
import { compareVersions, type Version } from '../../api/releases/version.ts'
import { isLabeledServer, isTrustedEtcdMember } from '../../rollout/public/state.ts'
import { type CheckedUpgrade, versionsOf } from '../../operate/planning/checked-upgrade.ts'
import type { WayBack } from './result.ts'

/** @param charts the names of the HelmCharts; undefined if they cannot be read */
export function wayBackOf(
  { to, pending, nodes }: CheckedUpgrade,
  charts: readonly string[] | undefined,
): WayBack | undefined {
  const [from] = versionsOf([...pending].filter(isLabeledServer))
  if (to === undefined || from?.distribution !== to.distribution) return undefined
  if (compareVersions(from, to) > 0) return ofStepBack(from, to, charts)
  const facts = { hasEmbeddedEtcd: nodes.some(isTrustedEtcdMember), charts }
  const reversibility = reversibilityOf({ from, to }, facts)
  const crds = crdReasonsOf(reversibility)
  const hasSeveralServers = nodes.filter(isLabeledServer).length > 1
  const messages = [
    wayBackText(from, whyOnlyRestore({ from, to }, facts), crds),
    ...(hasSeveralServers ? crds.flatMap(restartWarning) : []),
  ]
  return { ...reversibility, version: from.text, messages }
}

/** Whether etcd can still go back is for the rollback's guard to say. */
function ofStepBack(bad: Version, old: Version, charts: readonly string[] | undefined): WayBack {
  const reversibility = reversibilityOf(
    { from: old, to: bad },
    { hasMemberWithOldEtcd: true, charts },
  )
  const crds = crdReasonsOf(reversibility)
  const message = `${old.text} has older CRDs in ${chartsOf(crds)}. Before each server, Drover checks that Helm would delete none of your objects.`
  return { ...reversibility, version: old.text, messages: crds.length === 0 ? [] : [message] }
}

const crdReasonsOf = (reversibility: Reversibility): BundledCrdReason[] =>
  reasonsAgainst(reversibility).filter((reason) => reason.kind === 'BundledCrd')

const chartsOf = (crds: readonly BundledCrdReason[]): string =>
  crds.map(({ chart }) => chart).join(', ')

function wayBackText(
  { text }: Version,
  whyRestore: string | undefined,
  crds: readonly BundledCrdReason[],
): string {
  if (whyRestore !== undefined)
    return `The upgrade from ${text} is one-way: ${whyRestore}. The way back is a restore of the datastore, which loses all changes since the backup. "drover rollback" prints its steps.`
  if (crds.length > 0)
    return `The upgrade from ${text} is one-way for the CRDs of ${chartsOf(crds)}. If they have objects, "drover rollback" first asks you to keep the newer CRDs, and prints the command.`
  return `The upgrade from ${text} can be undone without a restore.`
}

function restartWarning({ chart, effect }: BundledCrdReason): string[] {
  if (effect !== 'Reinstalls') return []
  return [
    `Until all servers are upgraded, do not restart one that has the old release. It would apply its older ${chart}, and Helm would delete all objects of that chart's CRDs. To rule that out, see docs/reference/bundled-crds.md.`,
  ]
}
