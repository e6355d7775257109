/**
 * Everything that follows the swap of the binary: restart, verification and verdict. It needs only
 * the journal and the machine, so any payload can continue it, and so can the standby.
 */
import type { StableRun } from '../api/pods/payload-result.ts'
import { formatTime } from '../base/clock.ts'
import { messageOf } from '../base/errors.ts'
import { handOverLeadership } from './etcd/etcd-leader.ts'
import { quorumRefusal, quorumRisk } from './etcd/etcd-quorum.ts'
import { findServiceOf } from './find/find-service.ts'
import { runsInstalledBinary } from './find/running-binary.ts'
import {
  FIRST_STATIC_PODS,
  hasManifest,
  lagsBehindApiServer,
  LATE_PODS,
} from './find/static-pods.ts'
import { removeRuntimeArchive, removeUnpackedArchive } from './images/runtime-archive.ts'
import { currentJournal } from './journal/current-journal.ts'
import { type Journal, recordFailure, tryWriteJournal, writeJournal } from './journal/journal.ts'
import type { Host } from './machine/host.ts'
import { identityOf } from './machine/processes.ts'
import type { Run } from './options.ts'
import { recordChangedFiles, withChangedFiles } from './prechecks/restart-changes.ts'
import { Refusal } from './refusal.ts'
import { type ApiServerWatch, watchApiServer } from './rollback/api-server-starts.ts'
import { removeBootRollback } from './rollback/boot/boot-rollback.ts'
import { datastoreChange } from './rollback/datastore.ts'
import { releaseCharts } from './rollback/held-charts.ts'
import { INSTRUCTIONS_FILE, restoreCommand } from './rollback/manual-rollback.ts'
import { rollBack } from './rollback/rollback.ts'
import { undoSwap } from './rollback/undo-swap.ts'
import { restartService } from './swap/restart.ts'
import { syncUnpacked } from './swap/unpacked.ts'
import { requiredOfNewRelease } from './verify/baseline.ts'
import { interventionIn } from './verify/intervention.ts'
import { withKubeletError } from './verify/kubelet-log.ts'
import { explainFailedStart } from './verify/service-log.ts'
import { type Verification, verifyService } from './verify/verify.ts'

const MAX_TRIES = 5
const RETRY_MS = 2000

/**
 * Resolves with the journal when the new release is verified. After an unexpected error it
 * continues from the journal, because no other pod can start while the API server is down.
 * @throws Refusal with the verdict, or the reason of the aborted signal
 */
export async function supervise(host: Host, run: Run, journal: Journal): Promise<Journal> {
  for (let tries = 1; ; tries++) {
    try {
      const current = tries === 1 ? journal : ((await currentJournal(host.machine)) ?? journal)
      const verified = await superviseOnce(host, run, current)
      syncUnpacked(host.machine, verified.dataDir, run.say)
      removeBootRollback(host, run)
      return verified
    } catch (error) {
      const isVerdict = error instanceof Refusal && error.reason !== 'Failed'
      // The journal may lack the verdict, if the disk is full.
      if (isVerdict) removeBootRollback(host, run)
      if (isVerdict || run.signal.aborted || tries === MAX_TRIES) throw error
      run.say(`retrying after an unexpected error: ${messageOf(error)}`)
      await host.clock.sleep(RETRY_MS, run.signal)
    }
  }
}

async function superviseOnce(host: Host, run: Run, found: Journal): Promise<Journal> {
  await requireNoIntervention(host, run, found)
  if (found.phase === 'roll-back') return await rollBack(host, run, found, found.log ?? '')
  const { journal, before, earlierRestart } = await ensureRestarted(host, run, found)
  const apiServer = watchApiServer(host, journal)
  const verification = await verifyNewRelease(host, run, journal, before, () => {
    removeUnpackedArchive(host, journal.dataDir, journal.to.version, run.say)
    apiServer.observe()
  })
  removeRuntimeArchive(host, journal.dataDir, run.say)
  if (verification.ok) return { ...journal, updatedAt: formatTime(host.clock.wall()) }
  await requireNoIntervention(host, run, journal)
  const goneAt = earlierRestart === undefined ? verification.goneAt : Date.parse(earlierRestart)
  return await fail(host, run, journal, verification.problem, goneAt, apiServer)
}

interface Restarted {
  readonly journal: Journal
  /** Identity of the old process, if it was still running. */
  readonly before?: string
  /** Otherwise the new program may have run since this time, and written to the datastore. */
  readonly earlierRestart?: string | undefined
}

/** The service is down, runs the new release, or runs the old one. */
async function ensureRestarted(host: Host, run: Run, found: Journal): Promise<Restarted> {
  const earlierRestart = found.restartAt
  const service = findServiceOf(host, found.binary)
  if (service === undefined) {
    await handOverLeadership(host, run, found)
    return { journal: await recordAndRestart(host, run, found, earlierRestart), earlierRestart }
  }
  if (await runsInstalledBinary(host, service)) {
    const updatedAt = formatTime(host.clock.wall())
    return { journal: { ...found, phase: 'restart', updatedAt }, earlierRestart }
  }
  const before = identityOf(service.main)
  recordChangedFiles(host.machine, run, service, found)
  // Before the quorum check, so that nothing slow comes between that check and the restart.
  await handOverLeadership(host, run, found)
  await requireQuorum(host, run, found)
  return { journal: await recordAndRestart(host, run, found), before }
}

async function recordAndRestart(
  host: Host,
  run: Run,
  found: Journal,
  earlierRestart?: string,
): Promise<Journal> {
  const now = formatTime(host.clock.wall())
  const journal: Journal = {
    ...found,
    phase: 'restart',
    updatedAt: now,
    restartAt: earlierRestart ?? now,
  }
  run.say(`restarting ${journal.unit ?? journal.distribution}`)
  // The first restart must be recorded. A full disk must not prevent the verdict after it.
  if (found.restartAt === undefined) writeJournal(host.machine, journal)
  else tryWriteJournal(host, run, journal)
  await restartService(host, journal, run.signal)
  return journal
}

/** @param verified what `supervise` has returned */
export function stableRunOf(
  { machine }: Host,
  verified: Journal,
  { options }: Run,
): StableRun | undefined {
  const required = requiredOfNewRelease(verified)
  if (required?.unitActive !== true || required.nodeReady !== true) return undefined
  const since = formatTime(Date.parse(verified.updatedAt) - options.stableMs)
  const { dataDir } = verified
  const running = [
    ...FIRST_STATIC_PODS,
    ...LATE_PODS.filter((pod) => !lagsBehindApiServer(machine, dataDir, pod)),
  ].filter((pod) => required.pods.includes(pod) && hasManifest(machine, dataDir, pod))
  return { seconds: options.stableMs / 1000, since, pods: required.pods, running }
}

export async function verifyNewRelease(
  host: Host,
  { options, say, signal }: Run,
  journal: Journal,
  before: string | undefined,
  onPoll?: () => void,
): Promise<Verification> {
  const verification = await verifyService(
    host,
    {
      ...options,
      ...journal,
      baseline: requiredOfNewRelease(journal),
      ...journal.to,
      before,
      onPoll,
    },
    say,
    signal,
  )
  if (verification.ok) releaseCharts(host.machine, journal, say)
  return verification
}

/** Does not wait, because the new binary is in place. The next pod waits before it swaps again. */
async function requireQuorum(host: Host, run: Run, journal: Journal): Promise<void> {
  const risk = await quorumRisk(host, run, journal)
  if (risk === undefined) return
  run.say(risk)
  if (await undoSwap(host, run, journal)) throw quorumRefusal(risk)
  // The supervisor starts the new release anyway, so the next try has to verify it.
  throw new Error('the service exited during the quorum check')
}

/**
 * An operator who is restoring the machine must not see the service restarted or the binary
 * changed.
 */
async function requireNoIntervention(host: Host, run: Run, journal: Journal): Promise<void> {
  const intervention = await interventionIn(host, journal)
  if (intervention === undefined) return
  const why = `${intervention} before ${journal.to.version} was verified`
  recordFailure(host, run, { ...journal, why }, 'ManualIntervention')
  throw new Refusal(
    'ManualIntervention',
    `${why}; Drover will make no further changes to the machine in this attempt`,
  )
}

async function fail(
  host: Host,
  run: Run,
  journal: Journal,
  problem: string,
  goneAt: number | undefined,
  apiServer: ApiServerWatch,
): Promise<never> {
  const { machine } = host
  const { cause: serviceCause, log } = await explainFailedStart(
    host,
    journal.unit,
    journal.distribution,
    problem,
  )
  const cause = withKubeletError(machine, journal, serviceCause)
  const why = withChangedFiles(machine, journal, `${journal.to.version} failed to start: ${cause}`)
  run.say(why)
  if (journal.from.sha256 === '' || !run.options.rollback) {
    recordFailure(host, run, { ...journal, why, log }, 'NotProven')
    const reason =
      journal.from.sha256 === ''
        ? 'the upgrade was not rolled back because the previous version is unknown'
        : 'the upgrade was not rolled back because --no-rollback is set'
    throw new Refusal('NotProven', `${why}; ${reason}`, log)
  }
  const touched = await datastoreChange(machine, journal, goneAt, apiServer)
  if (touched === undefined)
    return await rollBack(host, run, { ...journal, phase: 'roll-back', why, log }, log)
  const wayBack = restoreCommand(machine, journal)
  recordFailure(host, run, { ...journal, why, log, wayBack }, 'DatastoreTouched')
  // Long messages are truncated where they are displayed, but the end of the log is not.
  const message = `${why}; cannot roll back automatically because ${touched}. To roll back manually, follow ${INSTRUCTIONS_FILE} on the machine`
  throw new Refusal('DatastoreTouched', message, `${log}\nto roll back manually: ${wayBack}`)
}
