/**
 * `drover payload prepare`: runs `upgrade`'s checks before the node is cordoned and backs up a
 * server's datastore. It also fetches what the restart needs, but changes nothing that the service
 * uses.
 */
import type { Version } from '../api/releases/version.ts'
import { shortenLine } from '../base/log-excerpt.ts'
import { runningService } from './find/running-service.ts'
import { droppedFlagsWarning } from './prechecks/dropped-flags.ts'
import { changedFiles, listFiles } from './prechecks/changed-files.ts'
import { requireRestartable, requireWholeConfiguration } from './prechecks/restartable.ts'
import { currentJournal } from './journal/current-journal.ts'
import type { Service } from './find/find-service.ts'
import type { Host } from './machine/host.ts'
import type { Run, Success } from './options.ts'
import { downloadPackages } from './packages/sync.ts'
import { checkPrograms } from './prechecks/file-permissions.ts'
import { readAttempt } from './machine/pod-info.ts'
import { planWork } from './plan-work.ts'
import { stageBinary, unstagedBytes } from './swap/replace.ts'
import { pullImages } from './images/pull.ts'
import { stageRuntimeArchive, withRoom } from './images/runtime-archive.ts'
import { comparedBinaryOf, readRelease } from './find/release.ts'
import { warnAboutPackage } from './prechecks/rpm.ts'
import { backUpBeforeCordon } from './backup/back-up.ts'
import { requireControlPlaneImages } from './images/control-plane-images.ts'
import { refuseIfAlreadyTried } from './find/target.ts'
import { tryReplacement } from './prechecks/trial.ts'
import { programName, printedVersion } from './prechecks/versions.ts'

/** The controller accepts 512 characters. */
const MAX_WARNING = 500

/** On an etcd member, before the upgrade of a server that has no etcd. */
async function backUpOnly(host: Host, run: Run): Promise<Success> {
  const { unit, planVersion = '' } = run.options
  const service = await runningService(host, unit)
  checkPrograms(host.machine, service)
  requireWholeConfiguration(host, service)
  const exe = `/proc/${service.main.pid}/exe`
  const running = await printedVersion(host, 'machine', exe, programName(service.binary))
  const change = { from: running?.text ?? '', to: planVersion }
  const backup = await backUpBeforeCordon(host, run, service, change, 0)
  return { result: 'Prepared', message: 'ready for the upgrade of another server', ...backup }
}

/** @throws Refusal */
export async function prepare(host: Host, run: Run): Promise<Success> {
  const { options, say } = run
  const { machine } = host
  if (options.backupOnly) return await backUpOnly(host, run)
  const release = await readRelease(host, options.folder)
  if (!options.force)
    refuseIfAlreadyTried(
      await currentJournal(machine),
      release,
      readAttempt(host.image, options.podInfo),
    )
  const service = await runningService(host, options.unit)
  say(
    `found ${service.distribution} ${service.role}, ${service.binary}${service.unit === undefined ? '' : `, ${service.unit.name}`}`,
  )
  await checkProgramsOf(host, run, service)
  const plan = await planWork(host, run, release, { ...service, service })
  const { version: to, running: from = to.text } = plan
  const warning = await warnAboutPackage(host, run, service)
  const change = { from, to: to.text }
  if (!plan.stale)
    return {
      result: 'Prepared',
      message: `${to.text} is already installed and running`,
      ...change,
      ...warning,
    }
  if (!plan.inPlace) await tryReplacement(host, run, service.binary)
  const configWarning = configurationWarning(host, service, to)
  await pullImages(host, service, release, say, plan.isRollback, options.imageCheck)
  await requireControlPlaneImages(host, run, service, release, change)
  const { dataDir } = service.configuration
  await withRoom(host, dataDir, () =>
    downloadPackages(host, run, service, { ...release, version: to.text }),
  )
  await stageRuntimeArchive(host, { service, release, version: to.text }, say)
  const backup = options.ahead
    ? { needsBackup: service.role === 'server' }
    : await withRoom(host, dataDir, () =>
        backUpBeforeCordon(
          host,
          run,
          service,
          change,
          unstagedBytes(machine, service.binary, release.size),
        ),
      )
  if (!plan.inPlace) await withRoom(host, dataDir, () => stageBinary(host, service.binary, release))
  return {
    result: 'Prepared',
    message: `ready for ${to.text}`,
    compared: comparedBinaryOf(host, release),
    configWarning,
    ...change,
    ...warning,
    ...backup,
  }
}

/** The stock script may follow `WritableByOthers`, so an invalid configuration takes precedence. */
async function checkProgramsOf(host: Host, { options }: Run, service: Service): Promise<void> {
  try {
    checkPrograms(host.machine, service)
  } catch (error) {
    await requireRestartable(host, service, undefined, options)
    throw error
  }
}

function configurationWarning(host: Host, service: Service, to: Version): string | undefined {
  const warnings = [droppedFlagsWarning(service, to), changesWarning(host, service)].filter(Boolean)
  return warnings.length === 0 ? undefined : shortenLine(warnings.join('; '), MAX_WARNING)
}

function changesWarning({ machine }: Host, service: Service): string | undefined {
  const files = changedFiles(machine, service)
  if (files.length === 0) return undefined
  return `the upgrade also applies what has changed since the service started: ${listFiles(files)}`
}
