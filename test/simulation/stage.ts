import type { Request } from '../../src/base/process.ts'
import type { Sandbox } from '../../src/sandbox/cluster.ts'
import type { Controllers } from './fleet-of-controllers.ts'
import type { Action, Ambush, ChannelAnswer, Scenario } from './scenario.ts'

/** What the actions of a scenario work on. */
export interface Stage {
  readonly sandbox: Sandbox
  readonly scenario: Scenario
  readonly channels: Map<string, ChannelAnswer>
  /** By URL. `until` is set at the first request. */
  readonly disturbances: Map<string, { answer: ChannelAnswer; ms: number; until?: number }>
  /** Not triggered yet. */
  readonly awaited: Set<Extract<Action, { do: 'awaitRollout' }>>
  /** Settles when the operators' requests so far are done. They are sent one after the other. */
  readonly people: { last: Promise<void> }
  /** Not triggered yet. */
  readonly ambushes: Ambush[]
  readonly controllers: Pick<Controllers, 'crash' | 'stall' | 'crashAroundWrite'>
  /** Runs `what` after `ms` or at the beginning of the calm, whichever comes first. */
  readonly later: (ms: number, what: () => void) => void
  /** Runs `what` after `ms`. The judge does not see it as a change from outside. */
  readonly soon: (ms: number, what: () => void) => void
  /** Returns true when no more faults happen. */
  readonly calm: () => boolean
}

/**
 * Sends an operator's request after all earlier ones, without waiting for it. A request that is
 * lost in an outage is repeated every 10 seconds.
 */
export function person(stage: Pick<Stage, 'sandbox' | 'people'>, request: Request): void {
  const { sandbox } = stage
  stage.people.last = stage.people.last.then(async () => {
    for (let attempt = 0; attempt < 60; attempt += 1) {
      try {
        await sandbox.as('person').send(request, new AbortController().signal)
        return
      } catch {
        await sandbox.clock.sleep(10_000)
      }
    }
  })
}
