/** Finds the service, with its arguments as the running release reads them. */
import { strayWordRule } from '../../base/service-arguments.ts'
import type { Host } from '../machine/host.ts'
import { printedVersion, programName } from '../prechecks/versions.ts'
import { findServices, onlyService, type Service } from './find-service.ts'

/** @throws Refusal `NotRunning`, `Ambiguous`, `NoPrivilege`, `WritableByOthers` */
export async function runningService(
  host: Host,
  unit: string | undefined,
  found = findServices(host),
): Promise<Service> {
  const service = onlyService(found, unit)
  // Releases differ only in the flags that current ones ignore.
  if (service.configuration.sources.ignored.length === 0) return service
  const exe = `/proc/${service.main.pid}/exe`
  const version = await printedVersion(host, 'machine', exe, programName(service.binary))
  return onlyService(findServices(host, strayWordRule(version, service.role)), unit)
}
