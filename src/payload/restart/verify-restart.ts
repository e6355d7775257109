/** Reaches the verdict on a restart. Nothing is rolled back: the old configuration is gone. */
import { createHash } from 'node:crypto'
import { parseVersion } from '../../api/releases/version.ts'
import { strayWordRule } from '../../base/service-arguments.ts'
import { findServiceOf, type Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { listFiles, startFiles } from '../prechecks/changed-files.ts'
import { readNextStart } from '../prechecks/next-start.ts'
import { withKubeletError } from '../verify/kubelet-log.ts'
import { explainFailedStart } from '../verify/service-log.ts'
import { verifyService } from '../verify/verify.ts'
import type { RestartJournal, RestartVerdict } from './restart-journal.ts'

/** Of the contents, because a tool may write the same files again at any time. */
export function configurationChecksum({ machine }: Host, service: Service): string {
  const next = readNextStart(machine, service)
  const contents = startFiles(machine, next).map((path) => machine.text(path))
  return createHash('sha256')
    .update(JSON.stringify([next.args, contents]))
    .digest('hex')
}

export function isReconfigured(host: Host, journal: RestartJournal): boolean {
  const { binary, configuration, version } = journal
  const role = findServiceOf(host, binary)?.role ?? 'server'
  const service = findServiceOf(host, binary, strayWordRule(parseVersion(version), role))
  return service !== undefined && configurationChecksum(host, service) !== configuration
}

export async function verifyRestart(
  host: Host,
  { options, say, signal }: Run,
  journal: RestartJournal,
): Promise<RestartVerdict> {
  const { ok, problem } = await verifyService(host, { ...options, ...journal }, say, signal)
  if (!ok) return await failedStart(host, journal, problem)
  if (!isReconfigured(host, journal)) return { state: 'Verified' }
  // An operator may have repaired this machine, while the next one still has the mistake.
  return {
    state: 'Failed',
    reason: 'ManualIntervention',
    message:
      'the service runs, but its configuration was changed before the restart was verified; make sure that the other nodes have that change too, and retry',
    log: '',
  }
}

async function failedStart(
  host: Host,
  journal: RestartJournal,
  problem: string,
): Promise<RestartVerdict> {
  const { unit, distribution, dataDir, restartAt, changed } = journal
  const { cause: serviceCause, log } = await explainFailedStart(host, unit, distribution, problem)
  const start = { dataDir, startedAt: restartAt }
  const cause = withKubeletError(host.machine, start, serviceCause)
  const files = changed.length === 0 ? '' : `; the restart applied changes to ${listFiles(changed)}`
  const message = `the service did not recover from its restart: ${cause}${files}`
  return { state: 'Failed', reason: 'NotProven', message, log }
}
