/**
 * Records the bundled CRDs before the first server leaves a release. Each release is recorded once:
 * after a rollback, the newer charts may still be installed.
 */
import { isSameVersion } from '../../api/policy/release.ts'
import type { ReleaseCrds } from '../../api/releases/crd-inventory.ts'
import { compareVersions, parseVersion } from '../../api/releases/version.ts'
import { type PlanHistory, type RolloutRecord, storedHistoryOf } from '../../api/state/history.ts'
import { parseRelease } from '../../api/state/rollback-request.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf } from '../reconcile/node.ts'
import { questionKey } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { isCurrentServer } from './before.ts'

const historiesOf = ({ rollouts }: Reconcile): PlanHistory[] =>
  [...rollouts.values()].flatMap(({ plan }) => {
    const stored = storedHistoryOf(plan)
    return stored.is === 'Ok' ? stored.history : []
  })

export const recordedCrds = (reconcile: Reconcile): ReleaseCrds[] =>
  historiesOf(reconcile).flatMap(({ crds = [] }) => crds)

/** The releases whose charts a server may have applied, as far as the records show. */
export const releasesTriedOnServers = (reconcile: Reconcile): string[] =>
  historiesOf(reconcile)
    .flatMap(({ rollouts }) => rollouts)
    .filter(({ kubernetes }) => kubernetes)
    .flatMap((record) => record.undoes ?? (mayHaveChangedServer(record) ? record.target : []))

function mayHaveChangedServer({ details }: RolloutRecord): boolean {
  if (details === undefined) return false
  const wasRetried = (name: string): boolean =>
    details.failures.some(({ node, attempts }) => node === name && attempts > 1)
  return details.servers.some(
    ({ name, state }) => (state !== 'Pending' && state !== 'Unchanged') || wasRetried(name),
  )
}

const subjectOf = ({ ref, hash }: Rollout): string => `${ref.uid} ${hash}`

export const isReadingCrdsBefore = (rollout: Rollout, { cluster }: Reconcile): boolean =>
  cluster.reading?.has(questionKey({ kind: 'crdInventory', about: subjectOf(rollout) })) === true

/**
 * The reading that the Plan's history still lacks. Call it in every reconcile: a timer remembers
 * that the answer came in time, because the write may have to wait until a server has started.
 */
export function crdsToRecord(rollout: Rollout, reconcile: Reconcile): ReleaseCrds | undefined {
  const release = releaseBeingLeft(rollout, reconcile)
  if (release === undefined) return undefined
  if (recordedCrds(reconcile).some((crds) => crds.release === release)) return undefined
  const subject = subjectOf(rollout)
  const cameInTime = reconcile.timers.peek('crdsRead', subject) !== undefined
  if (!cameInTime && hasServerStarted(rollout, reconcile)) return undefined
  const seen = reconcile.answer('crdInventory', subject)
  if (seen?.is !== 'Ok') {
    if (seen?.refused !== true) reconcile.ask('crdInventory', subject, Infinity)
    return undefined
  }
  reconcile.timers.keepRunning('crdsRead', subject)
  return Object.keys(seen.value).length === 0 ? undefined : { release, charts: seen.value }
}

/** The servers' oldest release, while the Plan has claimed one and all are behind its target. */
function releaseBeingLeft(rollout: Rollout, reconcile: Reconcile): string | undefined {
  if (!(rollout.kubernetes || rollout.kubernetesUpgrade)) return undefined
  const to = parseRelease(rollout.version)
  if (to === undefined || !reconcile.nodesInSlots(rollout.key).some(isCurrentServer))
    return undefined
  const running = reconcile.servers
    .filter(isCurrentServer)
    .flatMap(({ kubeletVersion }) => parseVersion(kubeletVersion) ?? [])
    .toSorted(compareVersions)
  return running.every((version) => compareVersions(version, to) < 0) ? running[0]?.text : undefined
}

function hasServerStarted({ version, state }: Rollout, reconcile: Reconcile): boolean {
  const isTarget = (release: string): boolean => isSameVersion(release, version)
  function hasStarted(server: NodeView): boolean {
    const { work, past = {} } = recordOf(server)
    if (work?.startedAt !== undefined) return true
    return Object.values(past).some(
      ({ target, machine, attempts }) =>
        isTarget(target) && (machine !== 'Unchanged' || attempts > 1),
    )
  }
  // SUC leaves no record of what it has started.
  if (state.adopt === undefined || state.adopt.length > 0) return true
  return (
    reconcile.servers.filter(isCurrentServer).some(hasStarted) ||
    releasesTriedOnServers(reconcile).some(isTarget)
  )
}
