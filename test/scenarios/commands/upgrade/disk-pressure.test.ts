/** Pods of Drover's that cannot be scheduled, or that the kubelet rejects or evicts. */
import { expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { decideOnce } from '../../../../src/controller/decide-once.ts'
import type { Machine } from '../../../../src/sandbox/machines/model.ts'
import { explainNode } from '../../../support/cli/explain.ts'
import { NEW, OLD, serverPlan, settingsFor } from '../../../support/controller/harness.ts'
import { AUTO } from '../../../support/controller/supervision-kit.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, createCluster, flat } from './harness.ts'
import { cordoned, installs, supervisedCluster } from './rollback-kit.ts'

const ONE_SERVER = { cluster: { agents: 0 } }
const REMEDY = 'node server-1 has DiskPressure; free disk space on it'
const TOLERATES_ALL = { tolerations: [{ operator: 'Exists' }] }

const serverOf = ({ sandbox }: Cluster) => sandbox.machines.get('server-1') as Machine

const statusOf = (cluster: Cluster) =>
  (cluster.plan('server-plan')?.status as PlanStatus | undefined)?.nodeStatuses?.[0]

async function explanationOf({ sandbox }: Cluster): Promise<string | undefined> {
  const seen = await sandbox.finish(
    decideOnce(sandbox.process('laptop', 'admin'), settingsFor(AUTO)),
  )
  return explainNode('server-1', seen.cluster, seen.decision)?.join()
}

async function untilSaid(cluster: Cluster, text: string): Promise<void> {
  await cluster.wait(() => statusOf(cluster)?.message?.includes(text) === true, 3 * MINUTE)
  expect(statusOf(cluster)?.message).toContain(text)
}

const hasPod = ({ sandbox }: Cluster, prefix: string): boolean =>
  sandbox.server.peekAll('pods').some(({ metadata }) => metadata.name?.startsWith(prefix))

test.each([
  ['does not tolerate', {}],
  ['tolerates', TOLERATES_ALL],
])('a node with DiskPressure is not cordoned if the Plan %s its taint', async (_, spec) => {
  const cluster = await createCluster(ONE_SERVER)
  serverOf(cluster).trouble.diskPressure = true
  await cluster.wait(() => false, MINUTE)

  await cluster.apply(serverPlan(spec))
  await cluster.wait(() => false, 5 * MINUTE)

  expect([cordoned(cluster), hasPod(cluster, 'pull-')]).toEqual([[], false])
  expect(flat(cluster.status()).toLowerCase()).toContain(REMEDY.toLowerCase())
  serverOf(cluster).trouble.diskPressure = false
  expect(await cluster.wait(() => cluster.complete('server-plan'))).toBe(true)
})

test('a critical pod that tolerates DiskPressure still upgrades the node', async () => {
  const cluster = await createCluster(ONE_SERVER)
  serverOf(cluster).trouble.diskPressure = true
  await cluster.wait(() => false, MINUTE)

  await cluster.apply(serverPlan({ ...TOLERATES_ALL, priorityClassName: 'system-node-critical' }))

  expect(await cluster.wait(() => cluster.complete('server-plan'))).toBe(true)
})

test.each([
  ['check', 'check-'],
  ['upgrade', 'apply-'],
])('the %s pod that cannot be scheduled is reported with the cause', async (_, prefix) => {
  const cluster = await supervisedCluster(ONE_SERVER, AUTO)
  const run = cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => hasPod(cluster, prefix))

  serverOf(cluster).trouble.diskPressure = true
  await untilSaid(cluster, 'cannot be scheduled: 0/1 nodes are available')
  await cluster.wait(() => false, MINUTE)

  for (const text of [cluster.status(), run.out, (await explanationOf(cluster)) ?? ''])
    expect(flat(text)).toMatch(new RegExp(`cannot be scheduled: .*${REMEDY}`))
  serverOf(cluster).trouble.diskPressure = false
  expect((await run.done()).code).toBe(0)
})

test('pods that the kubelet rejects are reported with its message', async () => {
  const cluster = await supervisedCluster(ONE_SERVER, AUTO)
  await cluster.apply(serverPlan(TOLERATES_ALL))
  await cluster.wait(() => hasPod(cluster, 'apply-'))

  serverOf(cluster).trouble.diskPressure = true

  await untilSaid(cluster, REMEDY)
  expect(statusOf(cluster)).toMatchObject({
    reason: 'PodsFailing',
    message: expect.stringContaining('Pod was rejected: The node had condition: [DiskPressure]'),
  })
})

/** The new release fills the disk, so its pod is evicted, and only the standby is left. */
async function evictedAfterRestart(): Promise<Cluster> {
  const cluster = await supervisedCluster(ONE_SERVER, AUTO)
  const server = serverOf(cluster)
  Object.defineProperty(server.trouble, 'diskPressure', { get: () => server.running === NEW })
  return cluster
}

test('a verified node is done although the next pod of its Job cannot be scheduled', async () => {
  const cluster = await evictedAfterRestart()

  const { code, out } = await cluster.run(`--to ${NEW} --yes --timeout 12m`)

  expect([code, cordoned(cluster), hasPod(cluster, 'apply-')]).toEqual([0, [], false])
  expect(flat(out)).toMatch(new RegExp(`cannot be scheduled: .*${REMEDY}`))
  expect(out).not.toContain('is still running')
})

test('but not while the standby may still roll the release back', async () => {
  const cluster = await evictedAfterRestart()
  const server = serverOf(cluster)
  // A fault that only the payload can see, like a systemd unit that never becomes active.
  Object.defineProperty(server, 'unfinishedPods', {
    get: () => (server.running === NEW ? ['etcd'] : []),
  })

  const { code } = await cluster.run(`--to ${NEW} --yes --timeout 12m`)

  expect([code, installs(cluster)]).toEqual([3, [`server-1 ${NEW}`, `server-1 ${OLD}`]])
  expect([cordoned(cluster).length, cluster.complete('server-plan')]).toEqual([0, false])
})
