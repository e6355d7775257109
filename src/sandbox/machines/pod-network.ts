/** The addresses and faults of the simulated pod network. */
import { createHash } from 'node:crypto'
import type { Machine, MachineFleet, NetworkFault } from './model.ts'

export function podAddress(uid: string): string {
  const bytes = createHash('sha256').update(uid).digest().subarray(0, 3)
  return `10.${bytes.join('.')}`
}

export const hasNetworkFault = (
  { releases }: MachineFleet,
  { trouble, running }: Machine,
  fault: NetworkFault,
): boolean => trouble.network === fault || releases.get(running) === fault
