/** What the Plans of a namespace share about releases without an image. */
import type { RevisionFacts } from '../../api/releases/revisions.ts'
import { parseVersion, type Version } from '../../api/releases/version.ts'
import type { NodeView, PlanView } from '../reconcile/cluster-state.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

/** A worker can report any version, so only labeled servers count. */
export const serverVersions = (nodes: readonly NodeView[]): Version[] =>
  nodes.filter(isLabeledServer).flatMap(({ kubeletVersion }) => parseVersion(kubeletVersion) ?? [])

export function revisionFactsOf(
  plans: readonly PlanView[],
  nodes: readonly NodeView[],
): RevisionFacts {
  const recorded = plans.flatMap((view) =>
    view.plan !== undefined && view.state.is === 'Ok' ? (view.state.value?.withoutImage ?? []) : [],
  )
  return { withoutImage: new Set(recorded), running: serverVersions(nodes) }
}

export const revisionFacts = (reconcile: Reconcile): RevisionFacts =>
  reconcile.once('revision facts', () => {
    const { plans, settings } = reconcile.cluster
    const own = plans.filter(({ namespace }) => namespace === settings.namespace)
    return revisionFactsOf(own, reconcile.servers)
  })
