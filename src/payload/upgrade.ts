/**
 * `drover payload upgrade`. Each run derives the remaining work from the state of the machine, so a
 * retry continues where the previous attempt stopped. The journal keeps what can no longer be seen
 * on the machine.
 */
import { formatTime } from '../base/clock.ts'
import { inheritBaseline, observeBaseline } from './verify/baseline.ts'
import { currentJournal } from './journal/current-journal.ts'
import { datastoreFingerprint } from './rollback/datastore.ts'
import { waitForQuorum } from './etcd/etcd-quorum.ts'
import { ensureHome } from './swap/home.ts'
import type { Host } from './machine/host.ts'
import { placedPaths, placeImages, removeSuperseded } from './images/images.ts'
import {
  type Backup,
  type Journal,
  LOCK_WAIT_MS,
  lockMachine,
  writeJournal,
} from './journal/journal.ts'
import { alignK3sLinks } from './swap/k3s-links.ts'
import type { Run, Success } from './options.ts'
import { removeDownloads } from './packages/download.ts'
import { preparePackages, syncPackages } from './packages/sync.ts'
import { checkPrograms } from './prechecks/file-permissions.ts'
import { describePod, type PodAttempt, readAttempt } from './machine/pod-info.ts'
import { inspectInit } from './machine/processes.ts'
import { planWork, type WorkPlan } from './plan-work.ts'
import { pullImages } from './images/pull.ts'
import { Refusal, RETRYABLE } from './refusal.ts'
import { readRelease, type PackagedRelease } from './find/release.ts'
import { replaceBinary, restageBinary, unstagedBytes } from './swap/replace.ts'
import { warnAboutPackage } from './prechecks/rpm.ts'
import { placeRuntimeArchive, removePlacedArchive, withRoom } from './images/runtime-archive.ts'
import { serviceLog } from './verify/service-log.ts'
import { backUpBeforeSwap } from './backup/back-up.ts'
import { etcdClusterVersion } from './etcd/etcd-cluster-version.ts'
import { requireControlPlaneImages } from './images/control-plane-images.ts'
import { mayNeedRestore, type VersionChange } from './rollback/one-way.ts'
import { awaitOldRelease } from './rollback/boot/after-boot.ts'
import { removeUnusedBootRollback } from './rollback/boot/boot-rollback.ts'
import { startStandby } from './rollback/standby.ts'
import { staticPodsOf } from './find/static-pods.ts'
import { verifyNewRelease, stableRunOf, supervise } from './supervise.ts'
import { findTarget, refuseIfAlreadyTried, type TargetService } from './find/target.ts'
import { writeRollbackInstructions } from './rollback/manual-rollback.ts'

const UNKNOWN = { version: '', sha256: '' }

/** @throws Refusal, or the reason of the aborted signal */
export async function upgrade(host: Host, run: Run): Promise<Success> {
  // A container without privileges cannot write the lock either, but this check explains why.
  inspectInit(host.machine)
  const unlock = await lockMachine(host, describePod(host), LOCK_WAIT_MS, run)
  try {
    return await upgradeLocked(host, run)
  } catch (error) {
    if (error instanceof Refusal && !RETRYABLE.includes(error.reason)) removeDownloads(host.machine)
    throw error
  } finally {
    await removeUnusedBootRollback(host, run)
    unlock()
  }
}

async function upgradeLocked(host: Host, run: Run): Promise<Success> {
  const { options, say } = run
  const attempt = readAttempt(host.image, options.podInfo)
  const journal = await finishRollBack(host, run, attempt)
  const release = await readRelease(host, options.folder)
  if (!options.force) refuseIfAlreadyTried(journal, release, attempt)
  const resuming =
    journal !== undefined &&
    journal.to.sha256 === release.sha256 &&
    ['replace', 'restart'].includes(journal.phase)
  const restoredAtBoot = resuming && isFor(attempt, journal) ? journal.restoredAtBoot : undefined
  const target = await findTarget(host, run, resuming ? journal : undefined)
  say(
    `found ${target.distribution} ${target.role}, ${target.binary}${target.unit === undefined ? '' : `, ${target.unit}`}`,
  )
  if (target.service !== undefined) checkPrograms(host.machine, target.service)
  if (resuming) restageBinary(host.machine, target.binary)
  else removePlacedArchive(host.machine, target.dataDir)
  const plan = await planWork(host, run, release, target)
  if (resuming && restoredAtBoot === true && !plan.inPlace)
    await awaitOldRelease(host, run, journal)
  const warning = await warnAboutPackage(host, run, target)
  if (plan.stale && target.service !== undefined) {
    await pullImages(host, target.service, release, say, plan.isRollback, run.options.imageCheck)
    await requireControlPlaneImages(host, run, target.service, release, changeOf(plan))
  }
  if (!plan.inPlace)
    await withRoom(host, target.dataDir, () =>
      preparePackages(host, run, target, { ...release, version: plan.to }),
    )
  if (plan.stale && !plan.inPlace) await waitForQuorum(host, run, target)
  // Once the new release has run, what is broken may be its fault.
  const recorded = journal?.to.sha256 === release.sha256 ? journal.baseline : undefined
  const wasRestarted =
    !plan.stale || (resuming && journal.restartAt !== undefined && isFor(attempt, journal))
  const inheritedBaseline = inheritBaseline(journal)
  const baseline = wasRestarted
    ? recorded
    : await observeBaseline(host, run, target, inheritedBaseline)
  const backup = await withRoom(host, target.dataDir, () =>
    ensureBackup(host, run, release, target, plan, journal),
  )
  run.signal.throwIfAborted()
  const now = formatTime(host.clock.wall())
  const next: Journal = {
    v: 1,
    attempt: { key: attempt.key, count: attempt.count },
    planHash: options.planHash,
    phase: 'replace',
    ...journalFieldsOf(target),
    // A new release that keeps exiting may not have its database open.
    storage: (resuming && !plan.stale ? journal.storage : undefined) ?? target.storage,
    backup,
    baseline,
    inheritedBaseline,
    restoredAtBoot,
    from: plan.from ?? (resuming ? journal.from : UNKNOWN),
    to: { version: plan.to, sha256: release.sha256 },
    ...(resuming && !plan.stale && journal.restartAt !== undefined
      ? { restartAt: journal.restartAt }
      : {}),
    datastore: resuming
      ? (journal.datastore ?? '')
      : datastoreFingerprint(host.machine, target.dataDir),
    etcdVersion: resuming ? journal.etcdVersion : await etcdVersionBefore(host, target, plan),
    staticPods: (resuming ? journal.staticPods : undefined) ?? staticPodsOf(host.machine, target),
    images: [
      ...new Set([
        ...(journal?.images ?? []),
        ...placedPaths(target.dataDir, release.images, plan.to),
      ]),
    ],
    startedAt: resuming ? journal.startedAt : now,
    updatedAt: now,
    tried: journal?.tried ?? [],
  }
  const success =
    plan.inPlace && !plan.stale && !resuming
      ? await verifyInstalled(host, run, next)
      : await install(host, run, release, target, plan, next)
  return { ...success, ...warning, ...(await syncPackages(host, run, next)) }
}

/**
 * Finishes an interrupted rollback and returns the journal. If this pod is for the same attempt,
 * its result is the rollback's; otherwise its upgrade follows.
 */
async function finishRollBack(
  host: Host,
  run: Run,
  attempt: PodAttempt,
): Promise<Journal | undefined> {
  const journal = await currentJournal(host.machine)
  if (journal?.phase !== 'roll-back') return journal
  run.say(`finishing an interrupted rollback, which was started because ${journal.why ?? ''}`)
  try {
    await startStandby(host, run, journal)
    await supervise(host, run, journal)
  } catch (error) {
    if (isFor(attempt, journal) || !(error instanceof Refusal)) throw error
    run.say(error.message)
  }
  return await currentJournal(host.machine)
}

const isFor = ({ key, count }: PodAttempt, { attempt }: Journal): boolean =>
  attempt.key === key && attempt.count >= count

const changeOf = ({ running = '', to }: WorkPlan): VersionChange => ({ from: running, to })

/** RKE2's manifest names its etcd, which saves reading the whole database. */
async function etcdVersionBefore(
  { machine }: Host,
  { distribution, storage, dataDir }: TargetService,
  plan: WorkPlan,
): Promise<string | undefined> {
  const isNeeded = distribution === 'k3s' && plan.stale && mayNeedRestore(changeOf(plan), storage)
  return isNeeded ? await etcdClusterVersion(machine, dataDir) : undefined
}

/** Backs up the datastore while the old release runs. Afterwards, the backup from that time counts. */
async function ensureBackup(
  host: Host,
  run: Run,
  release: PackagedRelease,
  { service }: TargetService,
  { running, to }: WorkPlan,
  journal: Journal | undefined,
): Promise<Backup | undefined> {
  if (service === undefined || running === undefined || running === to)
    return journal?.to.sha256 === release.sha256 ? journal.backup : undefined
  const reserved = unstagedBytes(host.machine, service.binary, release.size)
  return await backUpBeforeSwap(host, run, service, { from: running, to }, reserved)
}

function journalFieldsOf({
  distribution,
  role,
  supervisor,
  unit,
  openRcService,
  binary,
  dataDir,
  externalDatastore,
  snapshots,
  restoreFlags,
  configFile,
  supervisorPort,
}: TargetService) {
  return {
    distribution,
    role,
    supervisor,
    ...(unit === undefined ? {} : { unit }),
    openRcService,
    binary,
    dataDir,
    externalDatastore,
    snapshots,
    restoreFlags,
    configFile,
    supervisorPort,
  }
}

/** The new release was installed and running before this attempt, so only its health is checked. */
async function verifyInstalled(host: Host, run: Run, journal: Journal): Promise<Success> {
  const verification = await verifyNewRelease(host, run, journal, undefined)
  if (!verification.ok) {
    const log = await serviceLog(host, journal.unit, journal.distribution)
    throw new Refusal(
      'NotProven',
      `${journal.to.version} was already installed and running, but ${verification.problem}`,
      log,
    )
  }
  return {
    result: 'AlreadyThere',
    message: `${journal.to.version} is already installed and running`,
    to: journal.to.version,
  }
}

async function install(
  host: Host,
  run: Run,
  release: PackagedRelease,
  target: TargetService,
  plan: WorkPlan,
  planned: Journal,
): Promise<Success> {
  const { machine } = host
  const { say } = run
  let journal = planned
  const recordPhase = (phase: Journal['phase']): void => {
    journal = { ...journal, phase, updatedAt: formatTime(host.clock.wall()) }
    writeJournal(machine, journal)
  }
  recordPhase(plan.inPlace ? 'restart' : 'replace')
  await startStandby(host, run, journal)
  await placeImages(host, journal.dataDir, release.images, plan.to)
  if (plan.stale && target.service !== undefined)
    await placeRuntimeArchive(host, { service: target.service, release }, say)
  if (journal.from.version !== '')
    writeRollbackInstructions(machine, journal, target.service, run.options)
  if (!plan.inPlace) {
    say(`replacing ${journal.from.version} with ${plan.to}`)
    await replaceBinary(host, journal.binary, release.path, {
      v: 1,
      previous: journal.from,
      installed: journal.to,
      at: journal.updatedAt,
      planHash: journal.planHash,
    })
    recordPhase('restart')
  }
  await alignK3sLinks(host, run, journal)
  const file =
    plan.stale && target.service !== undefined
      ? await ensureHome(host, target.service).catch(() => undefined)
      : undefined
  if (file !== undefined) say(`added HOME=/root to ${file}`)
  journal = await supervise(host, run, journal)
  const stable = stableRunOf(host, journal, run)
  const step = { from: journal.from.version, to: plan.to }
  const images = removeSuperseded(host, journal.dataDir, release.images, step, planned.images)
  journal = { ...journal, images }
  recordPhase('done')
  const from = journal.from.version
  return {
    result: 'Upgraded',
    message: from === '' ? `upgraded to ${plan.to}` : `upgraded from ${from} to ${plan.to}`,
    ...(from === '' ? {} : { from }),
    to: plan.to,
    stable,
  }
}
