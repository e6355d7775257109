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

/** What this pod is asked to install, and what earlier pods have left on the machine. */
interface Assignment {
  readonly attempt: PodAttempt
  readonly release: PackagedRelease
  /** Its `tried`, `images` and inherited baseline pass from one release to the next. */
  readonly previous: Journal | undefined
}

interface Work extends Assignment {
  readonly target: TargetService
  readonly plan: WorkPlan
}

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
  const { options } = run
  const attempt = readAttempt(host.image, options.podInfo)
  const previous = await finishRollBack(host, run, attempt)
  const release = await readRelease(host, options.folder)
  if (!options.force) refuseIfAlreadyTried(previous, release, attempt)

  const assignment: Assignment = { attempt, release, previous }
  const recorded = previous?.to.sha256 === release.sha256 ? previous : undefined
  const wasInterrupted = recorded !== undefined && ['replace', 'restart'].includes(recorded.phase)
  return wasInterrupted
    ? await resumeUpgrade(host, run, assignment, recorded)
    : await beginUpgrade(host, run, assignment, recorded)
}

/** @param ended the journal of an earlier upgrade to the same release, which is done or has failed */
async function beginUpgrade(
  host: Host,
  run: Run,
  assignment: Assignment,
  ended: Journal | undefined,
): Promise<Success> {
  const { machine } = host
  const target = await findCheckedTarget(host, run, undefined)
  removePlacedArchive(machine, target.dataDir)
  const plan = await planWork(host, run, assignment.release, target)
  const work: Work = { ...assignment, target, plan }

  const warning = await warnAboutPackage(host, run, target)
  await prepareSwap(host, run, work)
  const baseline = await ensureBaseline(host, run, work, ended)
  const backup = await withRoom(host, target.dataDir, () => ensureBackup(host, run, work, ended))
  run.signal.throwIfAborted()

  const now = formatTime(host.clock.wall())
  const journal = journalOf(run, work, {
    baseline,
    backup,
    storage: target.storage,
    from: plan.from ?? UNKNOWN,
    datastore: datastoreFingerprint(machine, target.dataDir),
    etcdVersion: await etcdVersionBefore(host, target, plan),
    staticPods: staticPodsOf(machine, target),
    startedAt: now,
    updatedAt: now,
  })
  const isAlreadyThere = plan.inPlace && !plan.stale
  const success = isAlreadyThere
    ? await verifyInstalled(host, run, journal)
    : await install(host, run, work, journal)
  return { ...success, ...warning, ...(await syncPackages(host, run, journal)) }
}

/** The new release may have changed the machine, so the state before it comes from the journal. */
async function resumeUpgrade(
  host: Host,
  run: Run,
  assignment: Assignment,
  interrupted: Journal,
): Promise<Success> {
  const { machine } = host
  const target = await findCheckedTarget(host, run, interrupted)
  restageBinary(machine, target.binary)
  const plan = await planWork(host, run, assignment.release, target)
  const work: Work = { ...assignment, target, plan }
  // If an earlier attempt has left the old release running, this one observes it afresh.
  const thisAttempt = isFor(assignment.attempt, interrupted) ? interrupted : undefined
  if (thisAttempt?.restoredAtBoot === true && !plan.inPlace)
    await awaitOldRelease(host, run, interrupted)

  const warning = await warnAboutPackage(host, run, target)
  await prepareSwap(host, run, work)
  const wasRestarted = thisAttempt?.restartAt !== undefined
  const baseline = wasRestarted
    ? interrupted.baseline
    : await ensureBaseline(host, run, work, interrupted)
  const backup = await withRoom(host, target.dataDir, () =>
    ensureBackup(host, run, work, interrupted),
  )
  run.signal.throwIfAborted()

  const now = formatTime(host.clock.wall())
  // While the old release runs, its restart is still to come.
  const atRestart = plan.stale ? undefined : interrupted
  const journal = journalOf(run, work, {
    baseline,
    backup,
    // A new release that keeps exiting may not have its database open.
    storage: atRestart?.storage ?? target.storage,
    restartAt: atRestart?.restartAt,
    restoredAtBoot: thisAttempt?.restoredAtBoot,
    from: plan.from ?? interrupted.from,
    datastore: interrupted.datastore ?? '',
    etcdVersion: interrupted.etcdVersion,
    staticPods: interrupted.staticPods ?? staticPodsOf(machine, target),
    startedAt: interrupted.startedAt,
    updatedAt: now,
  })
  const success = await install(host, run, work, journal)
  return { ...success, ...warning, ...(await syncPackages(host, run, journal)) }
}

async function findCheckedTarget(
  host: Host,
  run: Run,
  interrupted: Journal | undefined,
): Promise<TargetService> {
  const target = await findTarget(host, run, interrupted)
  const unit = target.unit === undefined ? '' : `, ${target.unit}`
  run.say(`found ${target.distribution} ${target.role}, ${target.binary}${unit}`)
  if (target.service !== undefined) checkPrograms(host.machine, target.service)
  return target
}

/** Gets the images for a restart and the packages for a swap, then waits until etcd can spare the node. */
async function prepareSwap(host: Host, run: Run, { release, target, plan }: Work): Promise<void> {
  if (plan.stale && target.service !== undefined) {
    await pullImages(
      host,
      target.service,
      release,
      run.say,
      plan.isRollback,
      run.options.imageCheck,
    )
    await requireControlPlaneImages(host, run, target.service, release, changeOf(plan))
  }
  if (plan.inPlace) return
  await withRoom(host, target.dataDir, () =>
    preparePackages(host, run, target, { ...release, version: plan.to }),
  )
  if (plan.stale) await waitForQuorum(host, run, target)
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

/** Observes only the old release. Once the new one has run, what is broken may be its fault. */
async function ensureBaseline(
  host: Host,
  run: Run,
  { previous, target, plan }: Work,
  recorded: Journal | undefined,
): Promise<Journal['baseline']> {
  if (!plan.stale) return recorded?.baseline
  return await observeBaseline(host, run, target, inheritBaseline(previous))
}

/** Backs up the datastore while the old release runs. Afterwards, the backup from that time counts. */
async function ensureBackup(
  host: Host,
  run: Run,
  { release, target, plan }: Work,
  recorded: Journal | undefined,
): Promise<Backup | undefined> {
  const { service } = target
  const { running, to } = plan
  if (service === undefined || running === undefined || running === to) return recorded?.backup
  const reserved = unstagedBytes(host.machine, service.binary, release.size)
  return await backUpBeforeSwap(host, run, service, { from: running, to }, reserved)
}

/** What a new upgrade observes on the machine, and a resumed one mostly takes from its journal. */
type History = Pick<
  Journal,
  | 'storage'
  | 'backup'
  | 'baseline'
  | 'restoredAtBoot'
  | 'from'
  | 'restartAt'
  | 'datastore'
  | 'etcdVersion'
  | 'staticPods'
  | 'startedAt'
  | 'updatedAt'
>

function journalOf(
  { options }: Run,
  { attempt, release, previous, target, plan }: Work,
  history: History,
): Journal {
  const placed = placedPaths(target.dataDir, release.images, plan.to)
  return {
    v: 1,
    attempt: { key: attempt.key, count: attempt.count },
    planHash: options.planHash,
    phase: 'replace',
    ...journalFieldsOf(target),
    storage: history.storage,
    backup: history.backup,
    baseline: history.baseline,
    inheritedBaseline: inheritBaseline(previous),
    restoredAtBoot: history.restoredAtBoot,
    from: history.from,
    to: { version: plan.to, sha256: release.sha256 },
    ...(history.restartAt === undefined ? {} : { restartAt: history.restartAt }),
    datastore: history.datastore,
    etcdVersion: history.etcdVersion,
    staticPods: history.staticPods,
    images: [...new Set([...(previous?.images ?? []), ...placed])],
    startedAt: history.startedAt,
    updatedAt: history.updatedAt,
    tried: previous?.tried ?? [],
  }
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
  { release, target, plan }: Work,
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
