/**
 * A cluster in which nothing happens, on an etcd with its default settings. Such an etcd reports
 * its progress every ten minutes, so the watch of a kind that does not change gets no bookmarks in
 * between. The test takes over 20 minutes and runs only when it is named.
 */
import { afterEach, expect } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import { slotsOf } from '../../../simulation/checkers/seen.ts'
import { MINUTE } from '../../../support/time.ts'
import { agentPlan, type Cluster, NEW, startCluster } from '../cluster.ts'
import { testNeeding } from '../needs.ts'

const test = testNeeding('api-server')

/**
 * From 1.34 on, the API server asks a recent etcd for its progress every minute (`getKeys` in
 * cacher.go), which hides the silence.
 */
const KUBERNETES = '1.29'
const QUIET_MS = 20 * MINUTE
/**
 * Far less than the minutes for which a watch stays without bookmarks, and enough for a busy
 * machine.
 */
const START_S = 20

let cluster: Cluster | undefined

afterEach(async () => {
  await cluster?.stop()
  cluster = undefined
})

test(
  'a cluster that was quiet for 20 minutes starts a new Plan at once',
  async () => {
    const options = {
      kubernetes: KUBERNETES,
      agents: 2,
      audit: 'None',
      heartbeatMs: 10_000,
      nodeGraceSeconds: 300,
    } as const
    const own = (cluster = await startCluster(options))
    const controller = await own.controller()
    const planFor = (name: string, node: string): object =>
      agentPlan({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': node } } }, { name })
    const complete = (name: string) => async (): Promise<boolean> =>
      (await own.condition(name, 'Complete')).startsWith('True')
    // Plans, Jobs and Pods change once. Their watches get bookmarks until they end, and then resume
    // at the last one.
    await own.apply(planFor('first', 'agent-1'))
    await own.until('the first Plan is complete', complete('first'))
    const settled = controller.output().length

    await systemClock.sleep(QUIET_MS)

    expect(controller.output().slice(settled)).not.toContain('skipping the reconcile')
    await own.apply(planFor('second', 'agent-2'))
    await own.until(
      'the new Plan has claimed its node',
      async () => slotsOf(await own.plan('second')).length === 1,
      START_S,
    )
    await own.until('the new Plan is complete', complete('second'))
    expect((await own.node('agent-2')).status?.nodeInfo?.kubeletVersion).toBe(NEW)
  },
  QUIET_MS + 10 * MINUTE,
)
