/** The model's swap, restart and verdict. SIGTERM does not stop them: the standby would take over. */
import type { Clock } from '../../../base/clock.ts'
import type { Machine } from '../../machines/model.ts'
import { NO_NETWORK_PLUGIN } from '../../machines/node-object.ts'
import { etcdMinorIn, minorStepsOf } from '../../machines/release-order.ts'
import type { ProgramIo } from '../program.ts'
import { saveBeforeSwap } from './backups.ts'
import { isEtcdTooNewFor } from './checks.ts'
import { diskOf, type ModelBaseline, type ModelSwap } from './disk.ts'
import type { ModelOutcome } from './outcome.ts'
import type { ModelRequest } from './request.ts'
import { baselineOf, isServing, modelStableRunOf, TIMEOUT_MS, watchStart } from './verify.ts'

/** Nobody reads it, because the container is gone too. */
const POWER_LOST: ModelOutcome = { result: 'Interrupted', message: 'the machine lost power' }

const NO_BASELINE: ModelBaseline = { pods: [], isReady: false }

export async function installAndVerify(
  request: ModelRequest,
  machine: Machine,
  { clock, killed }: ProgramIo,
): Promise<ModelOutcome> {
  const { to } = request
  const disk = diskOf(machine)
  const earlier =
    machine.onDisk === to && disk.lastSwap?.request.to === to ? disk.lastSwap : undefined
  const isRunning = machine.onDisk === to && machine.running === to
  const isResumed = earlier?.state === 'Verifying'
  if (isRunning && !isResumed)
    return verifyInstalled(machine, earlier?.baseline ?? NO_BASELINE, clock)

  saveBeforeSwap(machine, request, clock)
  const swap: ModelSwap = isResumed ? { ...earlier, request } : newSwap(request, machine, earlier)
  disk.lastSwap = swap
  if (machine.onDisk !== to) machine.replaceBinary(to)
  if (!isRunning) machine.restartService()
  const outcome = await verdictOn(swap, machine, clock)
  if (outcome.result !== 'Upgraded' && outcome !== POWER_LOST)
    disk.failures.push({ request, outcome, isUnreported: killed.aborted })
  const { packageWarning } = machine.trouble.payload
  return outcome.result === 'Upgraded' ? { ...outcome, packageWarning } : outcome
}

function newSwap(
  request: ModelRequest,
  machine: Machine,
  earlier: ModelSwap | undefined,
): ModelSwap {
  return {
    request,
    from: machine.onDisk === request.to ? earlier?.from : machine.onDisk,
    baseline: baselineOf(machine, request.to),
    state: 'Verifying',
    hasServed: false,
  }
}

async function verifyInstalled(
  machine: Machine,
  baseline: ModelBaseline,
  clock: Clock,
): Promise<ModelOutcome> {
  const to = machine.onDisk
  if ((await watchStart(machine, baseline, clock)) === 'Healthy')
    return { result: 'AlreadyThere', message: `${to} is running`, to }
  return { result: 'NotProven', message: `${to} was already installed, but is not healthy` }
}

async function verdictOn(swap: ModelSwap, machine: Machine, clock: Clock): Promise<ModelOutcome> {
  const { to } = swap.request
  const start = await watchStart(machine, swap.baseline, clock, () => {
    swap.hasServed ||= isServing(machine)
  })
  switch (start) {
    case 'Healthy':
      swap.state = 'Verified'
      return {
        result: 'Upgraded',
        message: `upgraded to ${to}`,
        from: swap.from,
        to,
        stable: modelStableRunOf(swap.baseline, clock),
      }
    case 'BinaryReplaced':
      swap.state = 'Undone'
      return {
        result: 'ManualIntervention',
        message: `the binary was replaced before ${to} was verified`,
      }
    case 'PowerLost':
      restoreAtBoot(swap, machine)
      return POWER_LOST
    case 'Unhealthy':
      return rollBackIfSafe(swap, `${to} did not start`, machine, clock)
    case 'NotReady': {
      const message =
        `${to} failed to start: the node is not Ready: ${NO_NETWORK_PLUGIN}, ` +
        `after ${TIMEOUT_MS / 1000} s without progress`
      return rollBackIfSafe(swap, message, machine, clock)
    }
  }
}

/** The machine is still off, so it boots with the old binary. The model counts no boots. */
function restoreAtBoot(swap: ModelSwap, machine: Machine): void {
  const { from, request } = swap
  if (from === undefined || !request.rollsBack || request.rollbackFrom !== undefined) return
  const { role, roles } = machine.spec
  const changesEtcd = roles.includes('etcd') && etcdMinorIn(request.to) > etcdMinorIn(from)
  if (role === 'server' && (minorStepsOf(from, request.to) > 0 || changesEtcd)) return
  swap.state = 'Undone'
  machine.replaceBinary(from)
}

async function rollBackIfSafe(
  swap: ModelSwap,
  message: string,
  machine: Machine,
  clock: Clock,
): Promise<ModelOutcome> {
  const { from, request } = swap
  swap.state = 'Kept'
  if (from === undefined || !request.rollsBack) return { result: 'NotProven', message }
  const hasNewMinorWritten = swap.hasServed && minorStepsOf(from, request.to) > 0
  if (hasNewMinorWritten || isEtcdTooNewFor(from, machine))
    return { result: 'DatastoreTouched', message }

  swap.state = 'Undone'
  machine.replaceBinary(from)
  machine.restartService()
  const start = await watchStart(machine, swap.baseline, clock)
  // After a boot, the next pod finishes the rollback and reports it.
  const isBack = start === 'Healthy' || start === 'PowerLost'
  return { result: isBack ? 'RolledBack' : 'RollbackFailed', message }
}
