/** What `drover upgrade` says must hold for the size of the cluster. */
import { expect, test } from '@jest/globals'
import { NEW, serverPlan } from '../../../support/controller/harness.ts'
import { createCluster, flat } from './harness.ts'

test('the only node is not called draining, and its restart is no error', async () => {
  const cluster = await createCluster({ cluster: { agents: 0, version: 'v1.33.3+k3s1' } })
  const run = cluster.start('--to v1.33.4+k3s1 --yes')
  await cluster.wait(() => run.out.includes('server-1: Upgrading'))
  cluster.sandbox.faults.outage(80_000)

  const { code, out } = await run.done()

  expect(code).toBe(0)
  expect(out).not.toMatch(/Draining|Cannot read the cluster|keeps failing|No leader/)
  expect(out.match(/Waiting for the API server.*/g)).toEqual([
    expect.stringMatching(/the only server, server-1, .*journalctl -u k3s.*rollback\.txt/),
  ])
})

test('a node is not called draining while its prepare runs', async () => {
  const cluster = await createCluster()
  const prepare = { image: 'busybox', command: ['sh', '-c', 'sleep 120'] }
  await cluster.apply(serverPlan({ prepare, drain: { force: true } }))
  const run = cluster.start(`--to ${NEW} --yes`)

  await cluster.wait(() => cluster.node('server-1').spec.unschedulable === true)

  expect(run.out.match(/(?<=server-1: )(Preflight|Draining)/g)).toEqual(['Preflight'])
})

test.each([
  [1, 'will need manual action. While it is down, so is the Kubernetes API.', false],
  [2, '1 node will not be upgraded. While it is down, so is the Kubernetes API.', true],
  [3, '2 nodes will not be upgraded. Assumptions', true],
])('the rehearsal for %d servers says: %s', async (servers, failure, orderMayDiffer) => {
  const cluster = await createCluster({ cluster: { servers, agents: 0 } })

  const out = flat((await cluster.run(`--to ${NEW} --dry-run`)).out)

  expect(out).toContain(failure)
  expect(out.includes("The order of a Plan's nodes may differ")).toBe(orderMayDiffer)
})

test('the confirmation says that an external datastore gets no backup', async () => {
  const cluster = await createCluster({ cluster: { agents: 0, version: 'v1.33.3+k3s1' } })
  const labels = { 'node-role.kubernetes.io/etcd': 'false' }
  const annotations = { 'k3s.io/node-args': '["server","--datastore-endpoint","********"]' }
  await cluster.patch('/api/v1/nodes/server-1', { metadata: { labels, annotations } })

  const { out } = await cluster.run('--to v1.33.4+k3s1 --dry-run')

  expect(flat(out)).toMatch(/Upgrade prod: .* ! Drover takes no backup/)
})

test('the summary has the address of the cluster, and repeats the warning about SQLite', async () => {
  const cluster = await createCluster({ cluster: { agents: 0, version: 'v1.33.3+k3s1' } })
  const labels = { 'node-role.kubernetes.io/etcd': 'false' }
  await cluster.patch('/api/v1/nodes/server-1', { metadata: { labels } })

  const { out } = await cluster.run('--to v1.33.4+k3s1 --dry-run', {
    server: 'https://s1.example:6443',
  })

  expect(flat(out)).toMatch(/https:\/\/s1\.example:6443.* ! Server server-1 .* SQLite/)
})
