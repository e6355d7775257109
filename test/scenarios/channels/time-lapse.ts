/**
 * Plays months in seconds. An idle cluster does little but renew Leases, restart watches and poll,
 * millions of times in a year. In a time-lapse, each of these happens once for each step.
 *
 * Time runs normally while a node is in progress, and for a while after each write of the
 * controller. Otherwise the clock jumps by a step, and the overdue timers fire: the controller
 * polls and reconciles after every step, with what it has in memory. Leases and the nodes' grace
 * period are longer than a step, so a node that restarts never becomes Unknown.
 */
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { runController } from '../../../src/controller/run.ts'
import type { SandboxOptions } from '../../../src/sandbox/cluster.ts'
import type { Spawned } from '../../../src/sandbox/spawn.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import type { Story } from '../../support/controller/story-kit.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

/** How long time runs normally after a write. Longer than the controller's short delays. */
const AWAKE_MS = 80 * SECOND

/** Longest step in a soak, which does not count gaps of more than 30 minutes. */
const SOAK_STEP_MS = 25 * MINUTE

/** After a step, the controller's timers wait until its overdue watches have ended. */
const CATCH_UP_MS = 100

export interface TimeLapse {
  /** Kills the controller, if there is one, and starts another in the same pod. */
  restart(): void
  /** Lets time pass until that wall time. Calls `meanwhile` often while time runs normally. */
  playUntil(wallMs: number, meanwhile: () => Promise<void>): Promise<void>
  /** Lets time run normally for at least so long. */
  wake(ms: number): void
}

export const timeLapseSandbox = (stepMs: number): SandboxOptions => ({
  nodeLifecycle: { graceMs: stepMs + MINUTE },
})

/** Drops the sandbox's history of writes as it goes. */
export function timeLapse(s: Story, stepMs: number): TimeLapse {
  const { clock, faults, server, virtual } = s.sandbox
  const settings = settingsFor({
    DROVER_LEASE_DURATION: `${stepMs + 2 * MINUTE}ms`,
    DROVER_LEASE_RENEW_DEADLINE: `${stepMs + MINUTE}ms`,
  })
  let controller: Spawned | undefined
  let awakeUntil = 0
  let caughtUpAt = 0
  const wake = (ms = AWAKE_MS): void => {
    awakeUntil = Math.max(awakeUntil, clock.mono() + ms)
  }
  const isSoaking = (): boolean =>
    server
      .peekAll('plans.upgrade.cattle.io')
      .some(({ status }) => (status as Partial<PlanStatus> | undefined)?.health?.qualifiesAt)
  server.onWrite(({ user, ref, after }) => {
    // A soak records its progress in each step.
    const isRoutine =
      ref.resource === 'leases' ||
      (after?.kind === 'Plan' && ref.subresource === undefined && isSoaking())
    if (user === CONTROLLER && !isRoutine) wake()
  })
  const isBusy = (): boolean =>
    clock.mono() < awakeUntil ||
    s.nodes().some(({ metadata }) => metadata.labels['drover.io/in-flight'] !== undefined)
  const patient = (own: Clock): Clock => ({
    ...own,
    async sleep(ms, signal) {
      await own.sleep(ms, signal)
      if (own.mono() < caughtUpAt) await own.sleep(caughtUpAt - own.mono(), signal)
    },
  })
  return {
    wake,
    restart() {
      controller?.crash()
      controller = s.sandbox.spawn(
        (process, signal) =>
          runController({ ...process, clock: patient(process.clock) }, settings, signal),
        { name: 'drover-1', user: CONTROLLER },
      )
      wake()
    },
    async playUntil(wallMs, meanwhile) {
      while (clock.wall() < wallMs) {
        const left = wallMs - clock.wall()
        if (isBusy()) {
          await s.wait(Math.min(left, 5 * SECOND))
          await meanwhile()
        } else {
          server.forgetHistory()
          virtual!.skip(Math.min(left, stepMs, isSoaking() ? SOAK_STEP_MS : stepMs))
          caughtUpAt = clock.mono() + CATCH_UP_MS
          // Latency costs two timers for each request.
          const { latencyMs } = faults
          faults.latencyMs = [0, 0]
          await s.wait(SECOND)
          faults.latencyMs = latencyMs
        }
      }
    },
  }
}
