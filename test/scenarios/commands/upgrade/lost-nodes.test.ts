/** Too few agents are lost to degrade the cluster, but no other is left to upgrade. */
import { expect, test } from '@jest/globals'
import { NEW } from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, flat, idle, policy } from './harness.ts'
import { installs, stored, supervisedCluster } from './rollback-kit.ts'

function setDown({ sandbox }: Cluster, isDown: boolean) {
  sandbox.machines.get('agent-1')!.trouble.notReady = isDown
}

test.each([1, 2])('losing one of %i agents stalls the Plan until it returns', async (agents) => {
  const cluster = await supervisedCluster({ cluster: { agents } })
  const run = cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => installs(cluster).length === 1)

  setDown(cluster, true)
  await idle(cluster, 5)
  expect(run.code).toBeUndefined()
  await cluster.wait(() => run.code !== undefined, 10 * MINUTE)

  expect([run.code, installs(cluster).length]).toEqual([3, agents])
  for (const text of [run.out + run.err, cluster.status()])
    expect(flat(text)).toContain('restart the RKE2 or K3s service on agent-1')
  expect(stored(cluster).status.health?.state).toBe('Healthy')

  setDown(cluster, false)
  expect(await cluster.wait(() => cluster.complete('agent-plan'))).toBe(true)
})

test('an agent that was down before is not blamed on the rollout', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } })
  setDown(cluster, true)
  await idle(cluster, 1)

  await cluster.run(`--to ${NEW} --yes --no-wait --ignore-check-errors`)
  await idle(cluster, 10)

  expect(installs(cluster)).toEqual([`server-1 ${NEW}`])
  expect(cluster.plan('agent-plan')?.status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Stalled', status: 'False' }),
  )
})

test('under Report, the command waits for the agent', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } }, {})
  const run = cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => installs(cluster).length === 1)

  setDown(cluster, true)
  await idle(cluster, 10)
  setDown(cluster, false)

  expect((await run.done()).code).toBe(0)
})

test('a closed window does not hide the loss', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } })
  const windows = [{ start: '0 12 * * *', duration: '1h', timeZone: 'UTC' }]
  await cluster.apply(policy({ planNames: ['agent-plan'], windows }))
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => installs(cluster).length === 1)

  setDown(cluster, true)
  await idle(cluster, 8)

  expect(cluster.plan('agent-plan')?.status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Stalled', status: 'True', reason: 'NodeNotReady' }),
  )
})
