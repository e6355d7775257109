/** The API server is stopped and killed in the middle of a rollout. */
import { afterEach, describe, expect } from '@jest/globals'
import { agentPlan, type Cluster, NAMESPACE, startCluster } from './cluster.ts'
import { endsWell, limited } from './ending.ts'
import { testNeeding } from './needs.ts'

const test = testNeeding('api-server', 'audit-log')

const AGENTS = 40
const CONCURRENCY = 5
const SIGNALS = ['SIGKILL', 'SIGTERM', 'SIGKILL', 'SIGTERM'] as const
/** Each outage comes halfway through a batch. */
const BATCH = AGENTS / SIGNALS.length

let cluster: Cluster | undefined

afterEach(async () => {
  await cluster?.stop()
  cluster = undefined
})

describe('an API server that goes away', () => {
  test('four times, twice by SIGKILL: the rollout goes on, limits hold, each node is upgraded once', async () => {
    const own = (cluster = await startCluster({
      agents: AGENTS,
      audit: 'Request',
      nodeGraceSeconds: 60,
    }))
    const controller = await own.controller({ env: limited(CONCURRENCY) })
    const done = async (): Promise<number> =>
      (await own.nodes()).filter(
        ({ metadata }) => metadata?.labels?.['plan.upgrade.cattle.io/agents'] !== undefined,
      ).length
    const killedAt: number[] = []
    const agents = Array.from({ length: AGENTS }, (_, index) => `agent-${index + 1}`)

    // Without the holds, the rollout could end before the last outage.
    await own.kubectl('annotate', 'nodes', ...agents, 'drover.io/hold=true')
    await own.apply(agentPlan({ concurrency: CONCURRENCY }))
    for (const [round, signal] of SIGNALS.entries()) {
      const from = round * BATCH
      await own.kubectl('annotate', 'nodes', ...agents.slice(from, from + BATCH), 'drover.io/hold-')
      // After several outages in a row, the cluster's own controllers and scheduler wait up to a
      // minute between retries.
      await own.until(
        `nodes are finished before ${signal}`,
        async () => (await done()) >= from + BATCH / 2,
        300,
      )
      if (signal === 'SIGKILL') killedAt.push(Date.now())
      await own.plane.stopApiServer(signal)
      await own.plane.startApiServer()
      // The audit log lacks the last entries before a kill. A write to each object shows its state
      // there.
      await own.kubectl(
        'annotate',
        'nodes',
        '--all',
        '--overwrite',
        `example.com/after=${signal}-${killedAt.length}`,
      )
      await own.kubectl(
        '--namespace',
        NAMESPACE,
        'annotate',
        'plans',
        '--all',
        '--overwrite',
        `example.com/after=${signal}-${killedAt.length}`,
      )
    }
    await endsWell(own, { agents: AGENTS, concurrency: CONCURRENCY, killedAt, seconds: 600 })
    // The controller was not restarted.
    expect(controller.child.exitCode).toBeNull()
  }, 1_200_000)
})
