import { expect, test } from '@jest/globals'
import { createCluster } from './harness.ts'

const TARGET = 'v1.33.4+rke2r1'
const JOB = 'helm-install-rke2-flannel'
const single = { cluster: { agents: 0 } }

test.each([
  ['', 'Down', 'the cluster is degraded'],
  [' --timeout 5m', 'Settling', 'the cluster has not settled'],
])('the result%s names a chart that is %s', async (flags, state, warning) => {
  const cluster = await createCluster(single)
  cluster.sandbox.releases.set(TARGET, 'chart')

  const { code, out, err } = await cluster.run(`--to ${TARGET} --yes -o json${flags}`)

  expect([code, JSON.parse(out)]).toMatchObject([
    0,
    {
      outcome: 'Upgraded',
      message: expect.stringContaining(
        `Warning: ${warning}: Job kube-system/${JOB} has not finished`,
      ),
      unhealthy: [{ name: `Job/${JOB}`, state }],
    },
  ])
  expect(err).toContain('Cluster settling')
})

test('it waits for at most 15 minutes if the cluster never settles', async () => {
  const cluster = await createCluster({ ...single, installed: false })
  const { clock, releases } = cluster.sandbox
  releases.set(TARGET, 'chart')
  const controller = cluster.controller()
  await cluster.wait(() => false, 5000)
  const run = cluster.start(`--to ${TARGET} --yes`)
  await cluster.wait(() => run.out.includes('All nodes are done'))
  const upgradedAt = clock.mono()

  controller.crash()
  await run.done()

  expect(Math.round((clock.mono() - upgradedAt) / 60_000)).toBe(15)
  expect([run.code, run.out]).toEqual([0, expect.stringContaining('The cluster has not settled')])
})

test('on a healthy cluster, it ends within a minute after the charts are installed', async () => {
  const cluster = await createCluster(single)
  const { server, clock } = cluster.sandbox
  const job = () =>
    server.peek('jobs.batch', JOB, 'kube-system') as { status?: { succeeded?: number } } | undefined
  const run = cluster.start(`--to ${TARGET} --yes`)

  await cluster.wait(() => job()?.status?.succeeded === 1)
  const installedAt = clock.mono()
  expect(run.code).toBeUndefined()
  await run.done()

  expect(clock.mono() - installedAt).toBeLessThan(60_000)
  expect(run.out).toContain('The health check found no new problems.')
})
