/** `drover payload prepare-restart`: the checks before a restart. They change nothing. */
import { findServices, onlyService, type Service } from '../find/find-service.ts'
import { runsInstalledBinary } from '../find/running-binary.ts'
import { awaitsVerdict, currentJournal } from '../journal/current-journal.ts'
import type { Host } from '../machine/host.ts'
import type { Run, Success } from '../options.ts'
import { checkPrograms } from '../prechecks/file-permissions.ts'
import { requireSupervisor } from '../prechecks/prechecks.ts'
import { needsReload, requireRestartable } from '../prechecks/restartable.ts'
import { Refusal } from '../refusal.ts'

/** @throws Refusal */
export async function prepareRestart(host: Host, run: Run): Promise<Success> {
  await checkRestart(host, run, onlyService(findServices(host), run.options.unit))
  return { result: 'Prepared', message: 'ready for the restart' }
}

/** @throws Refusal */
export async function checkRestart(host: Host, { options }: Run, service: Service): Promise<void> {
  await requireSameBinary(host, service)
  checkPrograms(host.machine, service)
  await requireNoUnverifiedUpgrade(host)
  await requireSupervisor(host, service)
  await requireRestartable(host, service, undefined, options)
  if (options.configCheck && (await needsReload(host, service)))
    throw new Refusal(
      'InvalidConfiguration',
      `a restart would not apply the changes to ${service.unit?.name}; run "systemctl daemon-reload" on the machine, and retry`,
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

async function requireNoUnverifiedUpgrade({ machine }: Host): Promise<void> {
  const journal = await currentJournal(machine)
  if (journal === undefined || !(await awaitsVerdict(machine, journal))) return
  throw new Refusal(
    'Busy',
    `the upgrade of this machine to ${journal.to.version} has not finished; wait for it, or retry it`,
  )
}
