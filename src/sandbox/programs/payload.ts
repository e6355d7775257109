/**
 * A model of the two containers of a supervised upgrade. One contract tests it and the real
 * payload, and lists where they differ: test/unit/payload/contract.
 */
import type { ImageProgram, Machine } from '../machines/model.ts'
import { pause } from '../timers.ts'
import { saveSnapshotOn } from './payload/backups.ts'
import { refusalOfStep } from './payload/checks.ts'
import { installAndVerify } from './payload/install.ts'
import { diskOf } from './payload/disk.ts'
import { type ModelOutcome, reportOutcome } from './payload/outcome.ts'
import { type ModelRequest, modelRequestOf } from './payload/request.ts'
import { checkModelRestart, restartAndVerify } from './payload/restart.ts'
import type { ProgramIo } from './program.ts'

const WORK_MS = 2000
const LOCK_POLL_MS = 1000
const LOCK_MS = 600_000

/** Behaves like `drover payload`, with the release of the init container's image. */
export const payloadProgram: ImageProgram = async (pod, machine, io) => {
  if (!(await pause(io.clock, WORK_MS, io.killed))) return 143
  const { refusal } = machine.trouble.payload
  if (refusal !== undefined) return reportOutcome(io, { result: refusal, message: 'refused' })
  if (io.args.includes('prepare-restart')) return reportOutcome(io, checkModelRestart(machine))
  const command = io.args.includes('prepare') ? prepare : changeMachine
  return reportOutcome(io, await command(modelRequestOf(pod, io), machine, io))
}

function prepare(request: ModelRequest, machine: Machine, { clock }: ProgramIo): ModelOutcome {
  const prepared = {
    result: 'Prepared',
    message: 'ready',
    warning: machine.trouble.payload.warning,
  }
  if (request.backupOnly) {
    if (request.backsUp && !machine.spec.roles.includes('etcd'))
      return { result: 'SnapshotFailed', message: 'the machine runs no etcd' }
    return { ...prepared, snapshot: saveSnapshotOn(machine, request, clock) }
  }
  const refusal = refusalOfStep(request, machine)
  if (refusal !== undefined) return refusal
  const { to } = request
  const isInstalled = machine.running === to && machine.onDisk === to
  const checked = { ...prepared, from: machine.running, to }
  if (isInstalled) return checked
  if (request.isAhead) return { ...checked, needsBackup: machine.spec.role === 'server' }
  return { ...checked, snapshot: saveSnapshotOn(machine, request, clock) }
}

async function changeMachine(
  request: ModelRequest,
  machine: Machine,
  io: ProgramIo,
): Promise<ModelOutcome> {
  const disk = diskOf(machine)
  const deadline = io.clock.mono() + LOCK_MS
  while (disk.isLocked) {
    if (io.clock.mono() >= deadline)
      return { result: 'Busy', message: 'another upgrade is in progress on this machine' }
    if (!(await pause(io.clock, LOCK_POLL_MS, io.killed)))
      return { result: 'Interrupted', message: 'the upgrade pod was stopped' }
  }
  disk.isLocked = true
  try {
    if (io.args.includes('restart')) return await restartAndVerify(request, machine, io)
    return refusalOfStep(request, machine) ?? (await installAndVerify(request, machine, io))
  } finally {
    disk.isLocked = false
  }
}
