/**
 * Checks that the installed release could start again. A mistake in its configuration stays
 * unnoticed until the next restart, and then stops the new release and the rollback alike.
 */
import type { Version } from '../../api/releases/version.ts'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { isOversized, oversizedRefusal } from '../machine/text-limit.ts'
import type { PayloadOptions } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { changedFiles, listFiles, startFiles, untriedFiles } from './changed-files.ts'
import { componentProblem } from './component-options.ts'
import { configFileProblem } from './config-files.ts'
import { requireDataFlagsKept } from './dropped-flags.ts'
import { readNextStart } from './next-start.ts'
import { settingsProblem } from './service-settings.ts'
import type { StartCheck } from './start-check.ts'
import { printedVersion, programName } from './versions.ts'

const SYSTEMCTL_MS = 10_000

/** @throws Refusal `InvalidConfiguration` */
export async function requireRestartable(
  host: Host,
  service: Service,
  to: Version | undefined,
  { configCheck }: Pick<PayloadOptions, 'configCheck'>,
): Promise<void> {
  requireWholeConfiguration(host, service)
  if (to !== undefined) requireDataFlagsKept(service, to)
  if (!configCheck) return
  const next = readNextStart(host.machine, service)
  const untried = untriedFiles(host.machine, next)
  if (untried.length === 0) return
  const args = (await needsReload(host, service)) ? [] : next.args
  const running = `/proc/${service.main.pid}/exe`
  const from = await printedVersion(host, 'machine', running, programName(service.binary)).catch(
    () => undefined,
  )
  const check: StartCheck = { ...next, args, from, host, untried }
  const problem =
    (await configFileProblem(check)) ??
    (await settingsProblem(check)) ??
    (await componentProblem(check, to))
  if (problem === undefined) return
  const changed = changedFiles(host.machine, service)
  const sentences = [
    `the service would not start again: ${problem}`,
    'Correct that and retry, or skip this check with DROVER_PAYLOAD_NO_CONFIG_CHECK=true',
    ...(changed.length === 0 ? [] : [`Changed since the service started: ${listFiles(changed)}`]),
  ]
  throw new Refusal('InvalidConfiguration', sentences.join('. '))
}

/**
 * No option skips this: the file may say where the data is.
 * @throws Refusal `InvalidConfiguration`
 */
export function requireWholeConfiguration({ machine }: Host, service: Service): void {
  const files = startFiles(machine, readNextStart(machine, service))
  const oversized = files.find((path) => isOversized(machine, path))
  if (oversized !== undefined) throw oversizedRefusal(oversized)
}

/** Until `systemctl daemon-reload`, a restart does not use the arguments in an edited unit. */
export async function needsReload(host: Host, { unit }: Service): Promise<boolean> {
  if (unit === undefined) return false
  const command = ['systemctl', 'show', '--property=NeedDaemonReload', '--value', unit.name]
  return (await host.runOnMachine(command, SYSTEMCTL_MS)).stdout.trim() === 'yes'
}
