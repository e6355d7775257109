/** A cluster whose agents follow a channel under a policy, with a webhook and metrics. */
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { TransportError } from '../../../src/base/errors.ts'
import type { Outside } from '../../../src/base/process.ts'
import { prometheusMetrics } from '../../../src/observability/prometheus.ts'
import type { SandboxOptions } from '../../../src/sandbox/cluster.ts'
import type { Spawned } from '../../../src/sandbox/spawn.ts'
import { rolloutPolicy } from '../policy.ts'
import { MINUTE } from '../time.ts'
import { agents, agentsOnly, calm, OLD, story, type Story } from './story.ts'

export interface ChannelStory extends Story {
  /** The channel's release; undefined while the channel is down. */
  answer: string | undefined
  readonly messages: NotifyMessage[]
  /** Replaces the controller with one whose clock is ahead by this much, and waits until it leads. */
  lead(aheadMs?: number): Promise<void>
  /** Sets the leader's clock, or the API server's together with it. */
  setClock(whose: 'leader' | 'cluster', byMs: number): void
  /** Applies the policy and the Plan, and waits until the channel has been asked. */
  follow(release: object): Promise<void>
  status(): Partial<PlanStatus>
  /** The leader's time series whose name begins like this. */
  series(prefix: string): Promise<readonly string[]>
}

export function channelStory(
  name: string,
  tell: (story: ChannelStory) => Promise<void>,
  sandbox: SandboxOptions = {},
): void {
  let self: ChannelStory
  const outside: Outside = {
    async get() {
      if (self.answer === undefined) throw new TransportError('ConnectionFailed', 'refused')
      const headers = { location: `https://example.com/tag/${self.answer}` }
      return { status: 302, statusLine: 'HTTP/1.1 302 Found', headers, body: '' }
    },
    async post(_url, body) {
      self.messages.push(structuredClone(body) as NotifyMessage)
      return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
    },
  }
  const cluster = { ...agentsOnly, agents: 1 }
  story(name, { cluster, outside, sandbox: { ...calm, ...sandbox } }, (s) => {
    let leader: Spawned | undefined
    let metrics = prometheusMetrics()
    let count = 0
    const shift = (clock: { wall: () => number } | undefined, byMs: number): void => {
      if (clock === undefined) throw new Error('there is no leader')
      const { wall } = clock
      clock.wall = () => wall() + byMs
    }
    self = {
      ...s,
      answer: OLD,
      messages: [],
      crash: () => leader?.crash(),
      async lead(aheadMs = 0) {
        leader?.crash()
        metrics = prometheusMetrics()
        const env = { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '2m', DROVER_STALLED_AFTER: '5m' }
        leader = s.controller(`drover-${++count}`, env, { metrics })
        shift(leader.process.clock, aheadMs)
        await s.wait(3 * MINUTE)
      },
      setClock: (whose, byMs) =>
        shift(whose === 'leader' ? leader?.process.clock : s.sandbox.clock, byMs),
      async follow(release) {
        await s.apply(
          rolloutPolicy(
            { planNames: ['agents'], release, notify: [{ url: 'https://example.com/hook' }] },
            'careful',
          ),
        )
        await s.apply(agents({ version: undefined, channel: 'https://example.com/stable' }))
        await s.wait(MINUTE)
      },
      status: () => (s.plan('agents')?.status ?? {}) as Partial<PlanStatus>,
      series: async (prefix) =>
        (await metrics.registry.metrics()).split('\n').filter((line) => line.startsWith(prefix)),
    }
    return tell(self)
  })
}
