/**
 * Finds the service to upgrade: the running one or, when an interrupted attempt left it down, the
 * one in the journal.
 */
import { datastoreOf } from '../rollback/datastore.ts'
import { type Datastore, findDatastore } from './find-datastore.ts'
import { findServices, onlyService, type Service } from './find-service.ts'
import type { Host } from '../machine/host.ts'
import type { Journal } from '../journal/journal.ts'
import type { Run } from '../options.ts'
import { type PodAttempt, retryOfAttempt } from '../machine/pod-info.ts'
import { Refusal } from '../refusal.ts'
import type { PackagedRelease } from './release.ts'
import { runningService } from './running-service.ts'

export interface TargetService
  extends Pick<
    Journal,
    | 'distribution'
    | 'role'
    | 'supervisor'
    | 'unit'
    | 'openRcService'
    | 'binary'
    | 'dataDir'
    | 'externalDatastore'
    | 'snapshots'
    | 'restoreFlags'
    | 'configFile'
    | 'supervisorPort'
  > {
  readonly storage: Datastore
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
): Promise<TargetService> {
  const { clock } = host
  const deadline = clock.mono() + SERVICE_WAIT_MS
  for (;;) {
    const found = findServices(host)
    if (found.services.length > 0)
      return targetOfService(host, await runningService(host, options.unit, found))
    if (clock.mono() >= deadline) {
      if (journal !== undefined)
        return { ...journal, storage: datastoreOf(host.machine, journal), service: undefined }
      return targetOfService(host, onlyService(found, options.unit))
    }
    await clock.sleep(POLL_MS, signal)
  }
}

export function targetOfService({ machine }: Host, service: Service): TargetService {
  const { distribution, role, supervisor, unit, openRcService, binary, configuration } = service
  return {
    service,
    distribution,
    role,
    supervisor,
    unit: unit?.name,
    openRcService,
    binary,
    ...configuration,
    storage: findDatastore(machine, service),
  }
}

/** After `ManualIntervention`, the advice of `AlreadyTried` is the useful one. */
const VERDICTS = ['RolledBack', 'RollbackFailed', 'DatastoreTouched', 'NotProven'] as const

/** @throws Refusal `AlreadyTried`, or the verdict that the standby reached for this attempt */
export function refuseIfAlreadyTried(
  journal: Journal | undefined,
  { sha256 }: Pick<PackagedRelease, 'sha256'>,
  attempt: PodAttempt,
): void {
  if (journal === undefined || attempt.key === '') return
  const tried = journal.tried.findLast(
    (entry) => entry.sha256 === sha256 && applies(entry, attempt),
  )
  if (tried === undefined) return
  // The journal has the details of its last failure only.
  const { log, standbyVerdict }: Partial<Journal> = tried === journal.tried.at(-1) ? journal : {}
  const isOwn = tried.key === attempt.key && tried.count === attempt.count
  const reason = VERDICTS.find((verdict) => verdict === tried.reason)
  if (isOwn && reason !== undefined && standbyVerdict?.reason === reason)
    throw new Refusal(reason, standbyVerdict.message, log)
  throw new Refusal(
    'AlreadyTried',
    `an earlier upgrade to this release failed on this machine with reason ${tried.reason} (${tried.why}); to try again, set annotation drover.io/retry on the Plan to a new value`,
    log,
  )
}

function applies({ key, count, reason }: Journal['tried'][number], attempt: PodAttempt): boolean {
  if (reason !== 'ManualIntervention' && reason !== 'RollbackFailed')
    return key === attempt.key && count >= attempt.count
  // An operator has had to repair this machine. An automatic retry must not undo that, nor a Plan
  // that GitOps recreates after a restore.
  return ['', retryOfAttempt(key)].includes(retryOfAttempt(attempt.key))
}
