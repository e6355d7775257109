/** What the contract needs of the real payload and of the sandbox's model. */
import type { PayloadResult } from '../../../../src/api/pods/payload-result.ts'

export interface Setup {
  /** `sole server`: the only etcd member. `server`: the other members keep the first release. */
  readonly role: 'agent' | 'server' | 'sole server' | 'SQLite server'
  readonly version: string
}

export type ReleaseFault = 'crash' | 'hang' | 'apiServer' | 'kube-scheduler' | 'diesAfterServing'

/** One pod. */
export interface Call {
  readonly command: 'prepare' | 'upgrade'
  readonly to: string
  readonly fault: ReleaseFault | undefined
  /** The value of `drover.io/attempt`. */
  readonly attempt: string
  readonly flags: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

export interface Subject {
  run(call: Call): Promise<{ readonly code: number; readonly result: PayloadResult | undefined }>
  /** The machine loses power soon after the swap, and boots. */
  runUntilPowerLoss(call: Call): Promise<void>
  /** As an operator would, with a restart. */
  installManually(version: string): Promise<void>
  /** The node is not Ready while it runs this release. */
  loseNetworkWith(version: string): void
  /** No release starts from now on. */
  breakMachine(): void
  onDisk(): string | undefined
  /** The names of the etcd snapshots and the copies of SQLite. */
  backups(): readonly string[]
  stop(): Promise<void>
}
