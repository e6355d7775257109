/** Lets users break and repair simulated machines with an annotation on the Node. */
import type { Sandbox } from './cluster.ts'
import type { Machine } from './machines/model.ts'
import { after } from './timers.ts'

export const ANNOTATION_FAULT = 'sandbox.drover.io/fault'

function failUpgrades({ trouble }: Machine, on: boolean): void {
  trouble.programFailures = on ? Infinity : 0
  trouble.payloadCopyFails = on
}

/** Each function turns its fault on or off. */
const FAULTS = new Map<string, (machine: Machine, on: boolean) => void>([
  ['upgrade-fails', failUpgrades],
  // systemd keeps restarting the service, so it comes up by itself after the repair.
  ['restart-fails', ({ trouble }, on) => (trouble.badRelease = on)],
  ['down', (machine, on) => (on ? machine.powerOff() : machine.powerOn())],
])

/** `report` gets a line for each change, and for each value that names no fault. */
export function obeyFaultAnnotations(sandbox: Sandbox, report: (line: string) => void): void {
  const faults = new Map<string, string | undefined>()
  const change = (machine: Machine, fault: string | undefined): void => {
    const before = faults.get(machine.name)
    if (fault === before) return
    faults.set(machine.name, fault)
    FAULTS.get(before ?? '')?.(machine, false)
    FAULTS.get(fault ?? '')?.(machine, true)
    report(`Node ${machine.name} ${describe(fault)}.`)
  }
  sandbox.server.onWrite(({ ref, after: node, dryRun }) => {
    const machine = sandbox.machines.get(ref.name ?? '')
    if (ref.resource !== 'nodes' || node === undefined || machine === undefined || dryRun) return
    const fault = node.metadata.annotations?.[ANNOTATION_FAULT]
    // Listeners run inside the server's write, so the machine reacts after it.
    after(sandbox.clock, 0, () => change(machine, fault))
  })
}

function describe(fault: string | undefined): string {
  if (fault === undefined) return 'is repaired'
  if (FAULTS.has(fault)) return `has the fault ${fault}`
  const valid = [...FAULTS.keys()].join(', ')
  return `ignores the unknown fault ${JSON.stringify(fault)}. Valid faults: ${valid}`
}
