/**
 * Finds the service to upgrade: the running one or, when an interrupted attempt left it down, the
 * one in the journal.
 */
import { findServices, onlyService, type Service } from './find-service.ts'
import type { Host } from './host.ts'
import type { Journal } from './journal.ts'
import type { Run } from './options.ts'
import { type PodAttempt, retryOf } from './pod-info.ts'
import { Refusal } from './refusal.ts'
import type { Release } from './release.ts'

export interface Target
  extends Pick<
    Journal,
    | 'distribution'
    | 'role'
    | 'supervisor'
    | 'unit'
    | 'binary'
    | 'dataDir'
    | 'externalDatastore'
    | 'snapshots'
    | 'restoreFlags'
  > {
  readonly service: Service | undefined
}

/** A service that is being restarted is missing for some seconds. */
const SERVICE_WAIT_MS = 15_000
const POLL_MS = 500

/** @throws Refusal `NotRunning`, `Ambiguous`, `NoPrivilege` */
export async function findTarget(
  host: Host,
  { options, signal }: Run,
  journal: Journal | undefined,
): Promise<Target> {
  const { clock } = host
  const deadline = clock.mono() + SERVICE_WAIT_MS
  for (;;) {
    const found = findServices(host)
    if (found.services.length > 0) return targetOf(onlyService(found, options.unit))
    if (clock.mono() >= deadline) {
      if (journal !== undefined) return { ...journal, service: undefined }
      return targetOf(onlyService(found, options.unit))
    }
    await clock.sleep(POLL_MS, signal)
  }
}

function targetOf(service: Service): Target {
  const { distribution, role, supervisor, unit, binary, configuration } = service
  return { service, distribution, role, supervisor, unit: unit?.name, binary, ...configuration }
}

/** @throws Refusal `AlreadyTried` */
export function refuseIfAlreadyTried(
  journal: Journal | undefined,
  { sha256 }: Pick<Release, 'sha256'>,
  attempt: PodAttempt,
): void {
  if (attempt.key === '') return
  const tried = journal?.tried.findLast(
    (entry) => entry.sha256 === sha256 && applies(entry, attempt),
  )
  if (tried === undefined) return
  throw new Refusal(
    'AlreadyTried',
    `an earlier upgrade to this release failed on this machine with reason ${tried.reason} (${tried.why}); to try again, set annotation drover.io/retry on the Plan to a new value, or use --force`,
  )
}

function applies({ key, count, reason }: Journal['tried'][number], attempt: PodAttempt): boolean {
  if (reason !== 'ManualIntervention' && reason !== 'RollbackFailed')
    return key === attempt.key && count >= attempt.count
  // An operator has had to repair this machine. An automatic retry must not undo that, nor a Plan
  // that GitOps recreates after a restore.
  return ['', retryOf(key)].includes(retryOf(attempt.key))
}
