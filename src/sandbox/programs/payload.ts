/** A model of the two containers of a supervised upgrade. */
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import { splitImage } from '../machines/images.ts'
import type { Machine, ImageProgram } from '../machines/model.ts'
import { pause } from '../timers.ts'
import type { ProgramIo } from './program.ts'
import { isOlderByScript, versionOfTag } from './upgrade.ts'

const WORK_MS = 2000
const POLL_MS = 1000
const STABLE_MS = 10_000
/** The payload's default for a start without progress. */
const TIMEOUT_MS = 240_000

/** Behaves like `drover payload`, with the release of the init container's image. */
export const payloadProgram: ImageProgram = async (pod, machine, io) => {
  if (!(await pause(io.clock, WORK_MS, io.killed))) return 143
  const { refusal, warning } = machine.trouble.payload
  if (refusal !== undefined) return report(io, 1, { result: refusal, message: 'refused' })
  if (isRefusedDowngrade(releaseOf(pod), machine, io))
    return report(io, 1, { result: 'Downgrade', message: 'the installed release is newer' })
  if (io.args.includes('prepare')) {
    const snapshot = machine.spec.roles.includes('etcd') ? `drover-${machine.name}` : undefined
    return report(io, 0, { result: 'Prepared', message: 'ready', snapshot, warning })
  }
  return upgrade(releaseOf(pod), machine, io)
}

const releaseOf = ({ spec }: Pod): string =>
  versionOfTag(splitImage(spec?.initContainers?.[0]?.image ?? '').tag)

function isRefusedDowngrade(
  target: string,
  { onDisk }: Machine,
  { args, env }: ProgramIo,
): boolean {
  if (!isOlderByScript(target, onDisk)) return false
  const only = env['DROVER_PAYLOAD_ROLLBACK_FROM']
  if (only !== undefined) return only !== onDisk
  return !args.includes('--allow-downgrade') && env['DROVER_PAYLOAD_ALLOW_DOWNGRADE'] !== 'true'
}

async function upgrade(target: string, machine: Machine, io: ProgramIo): Promise<number> {
  const previous = machine.onDisk
  if (machine.running === target && previous === target)
    return report(io, 0, { result: 'AlreadyThere', message: `${target} is running` })
  if (await install(target, machine, io))
    return report(io, 0, { result: 'Upgraded', message: `upgraded to ${target}` })
  const result = (await install(previous, machine, io)) ? 'RolledBack' : 'RollbackFailed'
  return report(io, 20, { result, message: `${target} did not start` })
}

/** Does not stop for SIGTERM, because the standby would take over. */
async function install(version: string, machine: Machine, { clock }: ProgramIo): Promise<boolean> {
  machine.replaceBinary(version)
  machine.restartService()
  const deadline = clock.mono() + TIMEOUT_MS
  while (machine.service !== 'up') {
    if (clock.mono() >= deadline) return false
    await clock.sleep(POLL_MS)
  }
  await clock.sleep(STABLE_MS)
  return true
}

function report(io: ProgramIo, code: number, fields: object): number {
  const line = JSON.stringify({ drover: 1, final: true, ...fields })
  io.log(line)
  io.leaveMessage(line)
  return code
}
