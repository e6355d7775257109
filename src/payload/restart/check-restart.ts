/** `drover payload prepare-restart`: the checks before a restart. They change nothing. */
import type { Service } from '../find/find-service.ts'
import { runsInstalledBinary } from '../find/running-binary.ts'
import { runningService } from '../find/running-service.ts'
import { awaitsVerdict, currentJournal } from '../journal/current-journal.ts'
import { LOCK } from '../journal/journal.ts'
import type { Host } from '../machine/host.ts'
import { describePod } from '../machine/pod-info.ts'
import { listProcesses } from '../machine/processes.ts'
import type { Run, Success } from '../options.ts'
import { hasChangedSince, hasUnitChanged } from '../prechecks/changed-files.ts'
import { checkPrograms } from '../prechecks/file-permissions.ts'
import { readNextStart } from '../prechecks/next-start.ts'
import { requireSupervisor } from '../prechecks/prechecks.ts'
import { needsReload, requireRestartable } from '../prechecks/restartable.ts'
import { Refusal } from '../refusal.ts'
import { readRestartJournal } from './restart-journal.ts'

/** @throws Refusal */
export async function prepareRestart(host: Host, run: Run): Promise<Success> {
  // A journal that cannot be read would otherwise fail the node after its drain.
  readRestartJournal(host.machine)
  const service = await runningService(host, run.options.unit)
  await requireNoUpgradeInProgress(host)
  await checkRestart(host, run, service)
  return { result: 'Prepared', message: 'ready for the restart' }
}

/** @throws Refusal */
export async function checkRestart(host: Host, { options }: Run, service: Service): Promise<void> {
  await requireSameBinary(host, service)
  checkPrograms(host.machine, service)
  await requireNoInterruptedRollback(host)
  await requireSupervisor(host, service)
  await requireRestartable(host, service, undefined, options)
  if (!options.configCheck) return
  requireSameData(host, service)
  await requireUnitLoaded(host, service)
  requireInitScriptLoaded(host, service)
}

/** With an empty folder, a server would found a new cluster, or join as a new member. */
function requireSameData({ machine }: Host, service: Service): void {
  const { dataDir } = readNextStart(machine, service).service.configuration
  if ((machine.list(dataDir) ?? []).length > 0) return
  throw new Refusal(
    'InvalidConfiguration',
    `the data-dir ${dataDir} is missing or empty, so the service would start without its data; move the data while the service is stopped`,
  )
}

/** systemd 255 asks for a reload of every unit once any has been enabled (systemd#36785). */
async function requireUnitLoaded(host: Host, service: Service): Promise<void> {
  if (!hasUnitChanged(host.machine, service) || !(await needsReload(host, service))) return
  throw new Refusal(
    'InvalidConfiguration',
    `a restart would not apply the changes to ${service.unit?.name}; run "systemctl daemon-reload" on the machine, and retry`,
  )
}

/** supervise-daemon starts the service again with the arguments and variables that it got itself. */
function requireInitScriptLoaded(host: Host, { openRcService, distribution, main }: Service): void {
  const supervisor = listProcesses(host).find(({ pid }) => pid === main.parent)
  if (openRcService === undefined || supervisor === undefined) return
  const changed = [
    `/etc/init.d/${openRcService}`,
    `/etc/conf.d/${openRcService}`,
    `/etc/rancher/${distribution}/${openRcService}.env`,
  ].find((path) => hasChangedSince(host.machine, supervisor, path))
  if (changed === undefined) return
  throw new Refusal(
    'InvalidConfiguration',
    `under OpenRC, Drover's restart would not apply the changes to ${changed}; run "rc-service ${openRcService} restart" on the machine`,
  )
}

/** @throws Refusal `BinaryChanged` */
export async function requireSameBinary(host: Host, service: Service): Promise<void> {
  if (await runsInstalledBinary(host, service)) return
  throw new Refusal(
    'BinaryChanged',
    `${service.binary} is not the binary that is running, so a restart would be an unchecked upgrade; put the running release back, or install the other one with "drover upgrade"`,
  )
}

/**
 * An upgrade's journal stays open after a power cut, because the controller finishes that node
 * without another Job. So only the lock shows that the upgrade is still in progress. The restart
 * itself holds that lock.
 */
async function requireNoUpgradeInProgress(host: Host): Promise<void> {
  const journal = await currentJournal(host.machine)
  if (journal === undefined || !(await awaitsVerdict(host.machine, journal))) return
  const lock = await host.lock(LOCK, describePod(host))
  if ('release' in lock) return lock.release()
  throw new Refusal(
    'Busy',
    `the upgrade of this machine to ${journal.to.version} has not finished; wait for it`,
  )
}

/** A restart would start the release that has failed. */
async function requireNoInterruptedRollback({ machine }: Host): Promise<void> {
  const journal = await currentJournal(machine)
  if (journal?.phase !== 'roll-back') return
  if ((await machine.sha256(journal.binary)) !== journal.to.sha256) return
  throw new Refusal(
    'Busy',
    `the rollback of this machine from ${journal.to.version} has not finished; retry that upgrade`,
  )
}
