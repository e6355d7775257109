/**
 * Stands in for `drover payload` in very large clusters, and for scripted refusals. It checks
 * nothing and never rolls back. src/commands/sandbox/payload.ts runs the payload itself.
 */
import { formatTime } from '../../base/clock.ts'
import { splitImage } from '../machines/images.ts'
import type { ImageProgram } from '../machines/model.ts'
import { pause } from '../timers.ts'
import { versionOfTag } from './upgrade.ts'

/** How long the payload needs to start and to read its release. */
export const PAYLOAD_START_MS = 2000
/** How long the payload observes a restarted service by default. */
const STABLE_MS = 10_000
const POLL_MS = 1000
const TERMINATED = 143
const NOT_FINAL = ['Busy', 'Interrupted']

export const payloadStub: ImageProgram = async ({ spec }, machine, io) => {
  const wait = (ms: number): Promise<boolean> => pause(io.clock, ms, io.killed)
  function exit(code: number, result: string, fields: object): number {
    const line = JSON.stringify({
      drover: 1,
      final: !NOT_FINAL.includes(result),
      result,
      ...fields,
    })
    io.log(line)
    io.leaveMessage(line)
    return code
  }

  const { refusal } = machine.trouble.payload
  if (!(await wait(PAYLOAD_START_MS))) return TERMINATED
  if (refusal !== undefined) return exit(1, refusal, { message: 'refused' })
  const isUpgrade = io.args.includes('upgrade')
  if (!isUpgrade && !io.args.includes('restart')) return exit(0, 'Prepared', { message: 'ready' })

  const from = machine.running
  if (isUpgrade)
    machine.replaceBinary(versionOfTag(splitImage(spec?.initContainers?.[0]?.image ?? '').tag))
  machine.restartService()
  // The Job's deadline ends this wait.
  while (machine.service !== 'up') if (!(await wait(POLL_MS))) return TERMINATED
  const stable = { seconds: STABLE_MS / 1000, since: formatTime(io.clock.wall()), pods: [] }
  if (!(await wait(STABLE_MS))) return TERMINATED
  if (!isUpgrade) return exit(0, 'Restarted', { message: 'restarted' })
  return exit(0, 'Upgraded', { message: 'upgraded', from, to: machine.running, stable })
}
