import type { Machine, ImageProgram } from '../../src/sandbox/machines/model.ts'
import { BATCH } from './batches.ts'
import type { Reboot } from './checkers/fact.ts'
import { OS_PATCH, REBOOT } from './plans.ts'
import { troubledPayload } from './supervision.ts'

/**
 * Registers what the scenarios' other images do: the payload, operating system patches,
 * reboots and batch Jobs.
 */
export function registerPrograms(programs: Map<string, ImageProgram>): void {
  const rebooted = new Map<string, string>()
  programs.set('drover', troubledPayload)
  programs.set(OS_PATCH, async (_pod, machine, io) => {
    const slowMs = io.env['SLOW_NODE'] === machine.name ? Number(io.env['SLOW_MS']) : 0
    await io.clock.sleep(slowMs + 2_000 + io.random() * 20_000, io.killed)
    if (machine.trouble.programFailures > 0) {
      machine.trouble.programFailures -= 1
      io.log('patch failed')
      return 1
    }
    io.log('patched')
    return 0
  })
  programs.set(BATCH, async (_pod, _machine, io) => {
    await io.clock.sleep(40_000 + io.random() * 260_000, io.killed)
    return 0
  })
  programs.set(REBOOT, async (_pod, machine, io) => {
    await io.clock.sleep(1_000, io.killed)
    // The second pod finds the marker that the first one left, as in examples/reboot.yaml.
    if (rebooted.get(machine.name) === io.env['SYSTEM_UPGRADE_PLAN_LATEST_HASH']) return 0
    rebooted.set(machine.name, io.env['SYSTEM_UPGRADE_PLAN_LATEST_HASH'] ?? '')
    machine.reboot()
    await io.clock.sleep(600_000, io.killed)
    return 1
  })
}

/**
 * Makes all registered programs report each reboot that they cause, just before the machine goes
 * down.
 */
export function reportReboots(
  programs: Map<string, ImageProgram>,
  report: (reboot: Reboot) => void,
): void {
  for (const [image, program] of programs)
    programs.set(image, (pod, machine, io) => {
      const job = pod.metadata.ownerReferences?.find(({ kind }) => kind === 'Job')?.uid ?? ''
      let ended = false
      const reboot = () => {
        report({ kind: 'reboot', mono: io.clock.mono(), node: machine.name, job, scheduled: ended })
        machine.reboot()
      }
      const running = program(
        pod,
        Object.create(machine, { reboot: { value: reboot } }) as Machine,
        io,
      )
      const end = () => {
        ended = true
      }
      running.then(end, end)
      return running
    })
}
