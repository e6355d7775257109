/** The model of `drover payload restart` and `prepare-restart`. */
import type { Machine } from '../../machines/model.ts'
import type { ProgramIo } from '../program.ts'
import { diskOf } from './disk.ts'
import type { ModelOutcome } from './outcome.ts'
import type { ModelRequest } from './request.ts'
import { baselineOf, watchStart } from './verify.ts'

export function checkModelRestart({ onDisk, running }: Machine): ModelOutcome {
  if (onDisk === running) return { result: 'Prepared', message: 'ready for the restart' }
  return { result: 'BinaryChanged', message: 'the binary on disk is not the one that is running' }
}

export async function restartAndVerify(
  { attempt }: ModelRequest,
  machine: Machine,
  { clock, env }: ProgramIo,
): Promise<ModelOutcome> {
  const disk = diskOf(machine)
  const id = JSON.stringify([env['SYSTEM_UPGRADE_PLAN_LATEST_HASH'], attempt])
  if (disk.lastRestart?.id !== id) {
    const checked = checkModelRestart(machine)
    if (checked.result !== 'Prepared') return checked
    disk.lastRestart = { id, baseline: baselineOf(machine, machine.running), state: 'Requested' }
    machine.restartService()
  }
  const restart = disk.lastRestart
  if (restart.state === 'Requested') {
    const start = await watchStart(machine, restart.baseline, clock)
    if (start === 'PowerLost') return { result: 'Interrupted', message: 'the machine lost power' }
    restart.state = start === 'Healthy' ? 'Verified' : 'Failed'
  }
  if (restart.state === 'Verified') return { result: 'Restarted', message: 'restarted' }
  return { result: 'NotProven', message: 'the service did not recover from its restart' }
}
