/**
 * Runs a command of the payload and returns its exit code and the one line that the controller
 * reads.
 */
import type { PayloadCommand, PayloadResult } from '../api/pods/payload-result.ts'
import { messageOf } from '../base/errors.ts'
import { excerptOf } from '../base/log-excerpt.ts'
import { requireListedImages } from './images/listed-images.ts'
import { raiseCpuShare } from './machine/cpu-share.ts'
import type { Host } from './machine/host.ts'
import type { Run, Success } from './options.ts'
import { prepare } from './prepare.ts'
import { EXIT_CODES, type Reason, Refusal, RETRYABLE } from './refusal.ts'
import { prepareRestart } from './restart/check-restart.ts'
import { restartMachine } from './restart/restart-machine.ts'
import { upgrade } from './upgrade.ts'

/** Kubernetes keeps this many bytes of a termination message. */
const MAX_BYTES = 4096
const MAX_MESSAGE = 1000

const COMMANDS = { upgrade, prepare, restart: restartMachine, 'prepare-restart': prepareRestart }

/** Returns the exit code. */
export async function runPayload(host: Host, command: PayloadCommand, run: Run): Promise<number> {
  // A node that is prepared ahead is still in service.
  if (!run.options.ahead) raiseCpuShare(host, run)
  return await report(host, run, () => COMMANDS[command](host, run))
}

/** Returns the exit code. The node is in service, so this gets no more CPU than other pods. */
export const runImageCheck = (host: Host, run: Run, images: readonly string[]): Promise<number> =>
  report(host, run, () => requireListedImages(host, run, images))

type Work = () => Promise<Success>

async function report(host: Host, run: Run, work: Work): Promise<number> {
  const started = host.clock.mono()
  const { result, code } = await attempt(work, run)
  const line = serializeWithinLimit({
    ...result,
    seconds: Math.round((host.clock.mono() - started) / 100) / 10,
  })
  host.leaveMessage(line)
  run.say(line)
  return code
}

type Outcome = { readonly result: PayloadResult; readonly code: number }

async function attempt(work: Work, run: Run): Promise<Outcome> {
  try {
    const success = await work()
    return { result: { drover: 1, final: true, ...success }, code: 0 }
  } catch (error) {
    if (error instanceof Refusal) return failure(error.reason, error.message, error.log)
    if (run.signal.aborted)
      return failure(
        'Interrupted',
        'the upgrade pod was stopped; the next attempt will continue where this one left off',
      )
    return failure('Failed', messageOf(error))
  }
}

function failure(reason: Reason, message: string, log?: string): Outcome {
  const result = {
    drover: 1 as const,
    result: reason,
    message: message.slice(0, MAX_MESSAGE),
    final: !RETRYABLE.includes(reason),
    ...(log === undefined || log === '' ? {} : { log }),
  }
  return { result, code: EXIT_CODES[reason] }
}

/** Shortens the log when the line is too long. */
function serializeWithinLimit(result: PayloadResult): string {
  const line = JSON.stringify(result)
  const over = Buffer.byteLength(line) - MAX_BYTES
  if (over <= 0 || result.log === undefined) return line
  const { log, ...rest } = result
  // One character of the log can take up to six bytes of the line.
  const shorter = excerptOf(log, { characters: log.length - Math.ceil(over / 6) })
  return serializeWithinLimit(shorter === '' ? rest : { ...rest, log: shorter })
}
