/** The one controller that runs at a time. */
import type { Lease } from '../../../src/kube/objects/types.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { Spawned } from '../../../src/sandbox/spawn.ts'
import type { Program } from '../../compatibility/behavior/program.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'

const SHORT_LEASE = { DROVER_LEASE_DURATION: '30s', DROVER_LEASE_RENEW_DEADLINE: '20s' }
const TAKEOVER_MS = 60_000

export interface Leader {
  /** Kills the controller. After the outage, waits until another has taken over. */
  readonly withoutController: (outage: () => Promise<unknown>) => Promise<void>
  readonly leaderSince: () => number
  /** Stops the sandbox too. */
  stop(): Promise<void>
}

export function startLeader(
  sandbox: Sandbox,
  program: Program,
  settings: Record<string, string>,
): Leader {
  let count = 0
  const spawn = (): Spawned =>
    sandbox.spawn(
      (process, signal) => program.runController(process, { ...settings, ...SHORT_LEASE }, signal),
      { name: `drover-${++count}`, user: CONTROLLER },
    )
  let controller = spawn()
  let since = sandbox.clock.wall()
  const isLeading = (): boolean =>
    sandbox.server
      .peekAll('leases.coordination.k8s.io')
      .some((lease) => (lease as Lease).spec?.holderIdentity?.startsWith(controller.process.name))
  return {
    async withoutController(outage) {
      controller.crash()
      await outage()
      controller = spawn()
      if (!(await sandbox.run(isLeading, TAKEOVER_MS))) throw new Error('no controller took over')
      since = sandbox.clock.wall()
    },
    leaderSince: () => since,
    stop() {
      controller.crash()
      return sandbox.stop()
    },
  }
}
