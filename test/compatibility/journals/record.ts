/**
 * Kills a release's payload at each of its steps, and records the distinct states that it leaves.
 */
import type { PayloadCommand } from '../../../src/api/pods/payload-result.ts'
import type { Host } from '../../../src/payload/machine/host.ts'
import { Crash, type Machine } from '../../support/payload/machine.ts'
import type { ReleaseCode } from '../load-release.ts'
import { filesOf, FOR_A_PLAN, machineFor } from './machines.ts'
import { type KilledPayload, writeStates } from './states.ts'

export async function recordJournals(
  code: ReleaseCode,
  command: PayloadCommand,
  machines: readonly string[],
  file: string,
): Promise<void> {
  const states = new Map<string, KilledPayload>()
  for (const upgrade of machines) {
    for (let at = 1, ended = false; !ended; at++) {
      const state = await killAt(code, command, upgrade, at)
      const key = JSON.stringify([upgrade, state.restarted, state.files])
      if (!states.has(key)) states.set(key, state)
      ended = state.step === 'end'
    }
  }
  writeStates(file, [...states.values()])
}

async function killAt(
  code: ReleaseCode,
  command: PayloadCommand,
  upgrade: string,
  at: number,
): Promise<KilledPayload> {
  const { machine } = machineFor(upgrade)
  const pid = machine.service?.pid
  machine.state.faultAt = at
  const run = {
    options: { ...code.payloadDefaults, ...(command === 'upgrade' ? {} : FOR_A_PLAN) },
    say: (): void => {},
    signal: new AbortController().signal,
  }
  await code.runPayload(hostOf(machine), command, run).catch((error: unknown) => {
    if (!(error instanceof Crash)) throw error
  })
  const step = machine.state.dead ? `${at}, ${machine.state.steps.at(-1)}` : 'end'
  machine.revive()
  // Lets a restart begin that the payload has requested.
  machine.advance(0)
  return {
    upgrade,
    step,
    wallMs: machine.host.clock.wall(),
    restarted: machine.service?.pid !== pid,
    files: filesOf(machine),
  }
}

/**
 * The lock is always free. 9eaa453 expects the function that releases it, and later releases an
 * object with that function, or a promise of one.
 */
function hostOf({ host }: Machine): Host {
  const release = (): void => {}
  const lock = (): unknown => Object.assign(() => {}, { release })
  return { ...host, lock: lock as Host['lock'] }
}
