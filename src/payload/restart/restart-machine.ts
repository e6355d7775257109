/**
 * `drover payload restart`: the steps of an upgrade, without the swap. The pod may die with
 * containerd, so the next one continues from the journal instead of restarting the service again.
 */
import { formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { handOverLeadership } from '../etcd/etcd-leader.ts'
import { quorumRefusal, quorumRisk, waitForQuorum } from '../etcd/etcd-quorum.ts'
import { findServiceOf, type Service } from '../find/find-service.ts'
import { runningService } from '../find/running-service.ts'
import { FIRST_STATIC_PODS, hasManifest, LATE_PODS, type StaticPod } from '../find/static-pods.ts'
import { targetOfService } from '../find/target.ts'
import { LOCK_WAIT_MS, lockMachine } from '../journal/journal.ts'
import type { Host } from '../machine/host.ts'
import { describePod, readAttempt } from '../machine/pod-info.ts'
import { identityOf, inspectInit } from '../machine/processes.ts'
import type { Run, Success } from '../options.ts'
import { changedFiles } from '../prechecks/changed-files.ts'
import { printedVersion, programName } from '../prechecks/versions.ts'
import { Refusal } from '../refusal.ts'
import { restartService } from '../swap/restart.ts'
import { observeBaseline, requiredOfNewRelease } from '../verify/baseline.ts'
import { hasReportedReady } from '../verify/unit-state.ts'
import { SETTLE_MS } from '../verify/verify.ts'
import { checkRestart, requireSameBinary } from './check-restart.ts'
import {
  type RestartJournal,
  type RestartVerdict,
  readRestartJournal,
  writeRestartJournal,
} from './restart-journal.ts'
import { configurationChecksum, isReconfigured, verifyRestart } from './verify-restart.ts'

/** @throws Refusal, or the reason of the aborted signal */
export async function restartMachine(host: Host, run: Run): Promise<Success> {
  inspectInit(host.machine)
  const unlock = await lockMachine(host, describePod(host), LOCK_WAIT_MS, run)
  try {
    const last = readRestartJournal(host.machine)
    const hasHappened =
      last !== undefined && isSameRestart(host, run, last) && hasTakenEffect(host, last)
    const journal = hasHappened ? last : await checkAndRestart(host, run, last)
    const verdict = await verdictOn(host, run, journal)
    if (verdict.state === 'Failed') throw new Refusal(verdict.reason, verdict.message, verdict.log)
    return { result: 'Restarted', message: `restarted ${journal.unit ?? journal.distribution}` }
  } finally {
    unlock()
  }
}

/** A deleted Job also causes a new attempt. That needs a restart only if something was wrong. */
function isSameRestart(host: Host, { options }: Run, last: RestartJournal): boolean {
  const { key, count } = readAttempt(host.image, options.podInfo)
  if (key === '' || key !== last.attempt.key || options.planHash !== last.planHash) return false
  if (count <= last.attempt.count) return true
  return last.progress.state !== 'Failed' && !isReconfigured(host, last)
}

/** The pod may have died between the journal's entry and the restart. */
const hasTakenEffect = (host: Host, journal: RestartJournal): boolean =>
  journal.progress.state !== 'Requested' || !runsOldProcess(host, journal)

function runsOldProcess(host: Host, { binary, before }: RestartJournal): boolean {
  const service = findServiceOf(host, binary)
  return service !== undefined && identityOf(service.main) === before
}

async function checkAndRestart(
  host: Host,
  run: Run,
  last: RestartJournal | undefined,
): Promise<RestartJournal> {
  const service = await runningService(host, run.options.unit)
  const target = targetOfService(host, service)
  await checkRestart(host, run, service)
  const journal = await observeBeforeRestart(host, run, service, last)
  await waitForQuorum(host, run, target)
  // Minutes may have passed since the checks.
  if (!runsOldProcess(host, journal) || isReconfigured(host, journal))
    throw new Refusal('Busy', 'the service or its configuration has changed during the checks')
  await requireSameBinary(host, service)
  // Before the last quorum check, so that nothing slow comes between that check and the restart.
  await handOverLeadership(host, run, target)
  const risk = await quorumRisk(host, run, target)
  if (risk !== undefined) throw quorumRefusal(risk)
  run.signal.throwIfAborted()
  const requested = { ...journal, restartAt: formatTime(host.clock.wall()) }
  writeRestartJournal(host.machine, requested)
  run.say(`restarting ${target.unit ?? target.distribution}`)
  await restartService(host, target, run.signal)
  return requested
}

async function observeBeforeRestart(
  host: Host,
  run: Run,
  service: Service,
  last: RestartJournal | undefined,
): Promise<RestartJournal> {
  const { binary, distribution, main } = service
  const configuration = configurationChecksum(host, service)
  const version = await printedVersion(
    host,
    'machine',
    `/proc/${main.pid}/exe`,
    programName(binary),
  )
  if (version === undefined) throw new Refusal('Failed', `cannot read the version of ${binary}`)
  // A retry must not excuse what the failed restart has broken.
  const unverified = last?.progress.state === 'Verified' ? undefined : last
  const inheritedBaseline = unverified?.baseline
  const wasDisabled = (pod: StaticPod): boolean =>
    !hasManifest(host.machine, service.configuration.dataDir, pod) ||
    unverified?.disabledPods.includes(pod) === true
  const baseline = await observeBaseline(
    host,
    run,
    targetOfService(host, service),
    inheritedBaseline,
  )
  const { key, count } = readAttempt(host.image, run.options.podInfo)
  return {
    v: 1,
    progress: { state: 'Requested' },
    planHash: run.options.planHash,
    attempt: { key, count },
    distribution,
    unit: service.unit?.name,
    binary,
    dataDir: service.configuration.dataDir,
    version: version.text,
    sha256: await host.machine.sha256(binary),
    before: identityOf(main),
    baseline: requiredOfNewRelease({ baseline, inheritedBaseline }) ?? baseline,
    disabledPods: [...FIRST_STATIC_PODS, ...LATE_PODS].filter(wasDisabled),
    stableMs: await stableMsFor(host, run, service),
    changed: [...changedFiles(host.machine, service)],
    configuration,
    restartAt: formatTime(host.clock.wall()),
  }
}

/**
 * With unchanged images, a static pod that RKE2 has yet to replace looks like one that it keeps.
 * RKE2 writes the last manifests when it notifies systemd (`APIServerReadyChan` in its
 * pkg/executor/staticpod/staticpod.go, and in K3s's pkg/cli/server/server.go). Where the unit does
 * not show that, only time does.
 */
async function stableMsFor(host: Host, { options }: Run, service: Service): Promise<number> {
  const hasLatePods = service.distribution === 'rke2' && service.role === 'server'
  if (!hasLatePods || (await hasReportedReady(host, service))) return options.stableMs
  return Math.max(options.stableMs, SETTLE_MS)
}

async function verdictOn(host: Host, run: Run, journal: RestartJournal): Promise<RestartVerdict> {
  if (journal.progress.state !== 'Requested') return journal.progress
  const progress = await verifyRestart(host, run, journal)
  try {
    writeRestartJournal(host.machine, { ...journal, progress })
  } catch (error) {
    // A full disk may be the very reason why the service does not start.
    run.say(`warning: cannot record the result of the restart: ${messageOf(error)}`)
  }
  return progress
}
