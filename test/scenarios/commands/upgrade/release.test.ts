/** `drover upgrade` under a policy with `release`, and with a channel that goes back. */
import { expect, test } from '@jest/globals'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { channels, createCluster, flat, policy, type Run } from './harness.ts'

const CHANNEL = '--channel stable --yes -o json'

async function clusterWith(
  release: object | undefined,
  versions: Record<string, string> = {},
  more = {},
) {
  const outside = channels(versions)
  const cluster = await createCluster({ outside, cluster: { agents: 1 }, installed: false })
  cluster.controller(undefined, { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s' })
  await cluster.wait(() => false, 5_000)
  await cluster.apply(policy({ planSelector: {}, release, ...more }))
  return cluster
}

const endOf = ({ code, out }: Run) => ({ code, ...JSON.parse(out) })

test('refuses a blocked version, even with --ignore-check-errors', async () => {
  const cluster = await clusterWith({ block: [NEW] }, { stable: NEW })
  const pinned = await cluster.run(`--to ${NEW} --yes --ignore-check-errors`)
  expect([pinned.code, pinned.err]).toEqual([
    1,
    expect.stringContaining(`${NEW} is listed in spec.release.block of RolloutPolicy rules`),
  ])
  const checked = await cluster.run(CHANNEL)
  expect(endOf(checked)).toMatchObject({ code: 3, outcome: 'CheckFailed' })
  expect([checked.err, cluster.writes()]).toEqual([
    expect.stringContaining('✗ v1.33.4 is listed in spec.release.block'),
    [],
  ])

  expect(endOf(await cluster.run(`${CHANNEL} --ignore-check-errors`))).toMatchObject({
    code: 3,
    outcome: 'Stalled',
    message: expect.stringContaining('blocked by RolloutPolicy rules'),
  })
})

test('says when a release that is too young starts, instead of waiting for it', async () => {
  const cluster = await clusterWith({ minAge: '168h' }, { stable: NEW })
  const run = await cluster.run(CHANNEL)

  expect(flat(run.err)).toContain('RolloutPolicy rules delays each release by 168h')
  expect(endOf(run)).toMatchObject({
    code: 1,
    outcome: 'Scheduled',
    message: expect.stringMatching(/starts 2026-01-08T.*\n.*\n.* start --version v1\.33\.4/),
  })
  expect(cluster.versions()).toEqual([OLD])
})

test('follows minorsBehind, and ends without waiting for the soak', async () => {
  const versions = { stable: 'v1.34.1+rke2r1', 'v1.33': NEW }
  const cluster = await clusterWith({ minorsBehind: 1, soak: '48h' }, versions)

  expect(endOf(await cluster.run(CHANNEL))).toMatchObject({
    code: 0,
    outcome: 'Upgraded',
    version: NEW,
    message: expect.stringMatching(/upgraded to .* is not Ready yet: /),
  })
})

test.each([
  ['before it starts', 'Superseded', { paused: true }],
  ['after the server', 'Stalled', { soak: '3m' }],
])('ends when the release is withdrawn %s', async (_, outcome, more) => {
  const versions = { stable: NEW }
  const cluster = await clusterWith(undefined, versions, more)
  const run = cluster.start(CHANNEL)
  await cluster.wait(
    () => run.err.includes('Watching') && !!cluster.plan('agent-plan')?.status?.latestHash,
  )
  versions.stable = OLD

  expect(endOf(await run.done())).toMatchObject({
    code: 3,
    outcome,
    message: expect.stringContaining(`The channel has withdrawn ${NEW}`),
  })
})
