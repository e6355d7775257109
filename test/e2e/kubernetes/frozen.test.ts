/**
 * An API server without etcd keeps its watches open and accepts new ones. A leader that renews its
 * Lease through another must notice.
 */
import { afterEach, expect } from '@jest/globals'
import { leasePath } from '../../../src/kube/client/lease.ts'
import { agentPlan, NAMESPACE } from './cluster.ts'
import { testNeeding } from './needs.ts'
import { startTwoServers, type TwoServers } from './two-servers.ts'
import { slotsOf } from '../../simulation/checkers/seen.ts'

const test = testNeeding('api-server')

const WATCHES = 7

let servers: TwoServers | undefined

afterEach(async () => {
  await servers?.stop()
  servers = undefined
})

test('a leader whose watches are on an API server without etcd acts again within 30 s', async () => {
  const own = (servers = await startTwoServers({
    agents: 2,
    heartbeatMs: 5000,
    nodeGraceSeconds: 120,
  }))
  const { cluster } = own
  const planFor = (name: string, node: string): object =>
    agentPlan({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': node } } }, { name })
  const complete = (name: string) => async (): Promise<boolean> =>
    (await cluster.condition(name, 'Complete')).startsWith('True')
  // The connection that acquires the Lease goes to the first server, and all later ones to the
  // second.
  own.balance(() =>
    cluster.api.get(leasePath(NAMESPACE, 'system-upgrade-controller')).then(
      () => 'second',
      () => 'first',
    ),
  )
  const controller = await cluster.controller({
    server: own.url,
    env: { DROVER_SELF_CHECK: 'false' },
  })
  await cluster.apply(planFor('before', 'agent-1'))
  await cluster.until('the first Plan is complete', complete('before'), 240)
  expect(own.connections('second')).toBeGreaterThanOrEqual(WATCHES)

  // A Service needs a while to drop an endpoint, so every watch reaches the same server once more.
  let again = WATCHES
  own.balance(() => (again-- > 0 ? 'second' : 'first'))
  own.cutEtcd()
  const cutAt = Date.now()
  await cluster.apply(planFor('after', 'agent-2'))
  await cluster.until(
    'the new Plan has claimed its node',
    async () => slotsOf(await cluster.plan('after')).length === 1,
    60,
  )
  const seconds = (Date.now() - cutAt) / 1000
  process.stderr.write(`the leader acted ${seconds.toFixed(1)} s after its API server lost etcd\n`)
  expect(seconds).toBeLessThan(30)

  await cluster.until('the new Plan is complete', complete('after'), 240)
  expect(again).toBeLessThan(0)
  expect(controller.output()).not.toContain('Lease lost')
}, 900_000)
