/** How `drover upgrade` follows the rollout, and how it ends. */
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { UPGRADE_EXIT_CODES } from '../../../../src/operate/execution/carry-out.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { documentedKeys, keysOf } from '../../../support/docs/json-keys.ts'
import { PLANS } from '../../../support/names.ts'
import { channels, type Cluster, createCluster, policy, type Run } from './harness.ts'

const ARGS = `--to ${NEW} --yes -o json`

const endOf = async (run: Run) => {
  const { code, out, err } = await run.done()
  return { code, ...(out === '' ? { err } : JSON.parse(out)) }
}

const annotate = (cluster: Cluster, path: string, annotations: object) =>
  cluster.patch(path, { metadata: { annotations } })

/** Creates Plans that are complete for the old version. */
async function withCompletePlans(cluster: Cluster, spec: object = { version: OLD }) {
  await cluster.apply(serverPlan(spec))
  await cluster.apply(agentPlan(spec))
  await cluster.wait(() => cluster.complete('server-plan') && cluster.complete('agent-plan'))
}

test('upgrades a cluster without Plans, and a second run has nothing to do', async () => {
  const cluster = await createCluster()

  const { code } = await cluster.run(`--to ${NEW}`, { confirm: () => true })

  expect([code, cluster.versions()]).toEqual([0, [NEW]])
  expect(cluster.nodes().filter(({ spec }) => spec.unschedulable)).toEqual([])
  expect(await endOf(cluster.start(ARGS))).toMatchObject({ code: 0, outcome: 'UpToDate' })
  expect(cluster.writes()).toEqual(['create agent-plan', 'create server-plan'])
})

test('upgrades a single K3s node whose API server is away for minutes', async () => {
  const cluster = await createCluster({ cluster: { agents: 0, version: 'v1.33.3+k3s1' } })
  const run = cluster.start('--to 1.33.4-k3s1 --yes')
  await cluster.wait(() => cluster.writes().length > 0)
  cluster.sandbox.faults.outage(20_000)
  await cluster.wait(() => run.out.includes('  server-1: '))
  cluster.sandbox.faults.outage(8_000)

  expect([(await run.done()).code, cluster.versions()]).toEqual([0, ['v1.33.4+k3s1']])
  expect(run.out).toContain('Cannot read the cluster, retrying')
})

test('gives up when the API server stays away', async () => {
  const cluster = await createCluster()
  let away = false
  const run = cluster.start(ARGS, {
    send: (_, send) => (away ? Promise.reject(new Error('no route')) : send()),
  })
  await cluster.wait(() => (away = run.err.includes('Watching')))

  expect(await endOf(run)).toEqual({
    code: 1,
    err: expect.stringContaining('the result of the upgrade is unknown: no route'),
  })
})

test('keeps servers first without the ServiceAccount, and names the Windows nodes', async () => {
  const cluster = await createCluster({
    cluster: { machine: (spec) => (spec.name === 'agent-2' ? { ...spec, os: 'windows' } : spec) },
  })
  const path = '/api/v1/namespaces/system-upgrade/serviceaccounts/system-upgrade'
  await cluster.sandbox.finish(
    cluster.sandbox.as('admin').send({ method: 'DELETE', path }, new AbortController().signal),
  )
  const run = cluster.start(ARGS)

  await cluster.wait(() => cluster.node('agent-1').spec.unschedulable === true)
  expect(cluster.node('server-1').status.nodeInfo.kubeletVersion).toBe(NEW)
  expect(await endOf(run)).toMatchObject({
    code: 0,
    message: `The cluster is upgraded to ${NEW}, except for the Windows nodes agent-2.`,
  })
})

test('does not take the status of the old version for the end', async () => {
  const cluster = await createCluster({ installed: false })
  const controller = cluster.controller()
  await cluster.wait(() => false, 5_000)
  await withCompletePlans(cluster)

  const run = cluster.start(ARGS, {
    send(request, send) {
      if (request.method === 'PATCH' && request.query?.['dryRun'] === undefined) controller.crash()
      return send()
    },
  })

  expect(await endOf(run)).toMatchObject({
    code: 3,
    outcome: 'Stalled',
    message: expect.stringContaining('The controller did not read the Plans within 5 minutes'),
  })
  expect(run.err).not.toContain('Done')
})

test("waits until the controller has the channel's new version", async () => {
  const versions = { stable: OLD }
  const cluster = await createCluster({ outside: channels(versions) })
  const channel = 'https://update.rke2.io/v1-release/channels/stable'
  await withCompletePlans(cluster, { version: '', channel })
  versions.stable = NEW

  const run = await cluster.run('--channel stable -o json')

  expect([run.code, cluster.versions(), cluster.writes()]).toEqual([0, [NEW], []])
  expect(run.err).toContain(`Waiting for the controller to get ${NEW} from the channel`)
  expect(keysOf(JSON.parse(run.out))).toEqual(documentedKeys('upgrade'))
})

test('follows the steps through minor versions', async () => {
  const cluster = await createCluster({
    cluster: { agents: 1, version: 'v1.30.1+rke2r1' },
    outside: channels({ 'v1.31': 'v1.31.9+rke2r1' }),
  })
  await cluster.apply(
    policy({ planNames: ['server-plan', 'agent-plan'], versionPath: { stepThroughMinors: true } }),
  )

  const { code } = await cluster.run('--to v1.32.2+rke2r1 --yes')

  expect([code, cluster.versions()]).toEqual([0, ['v1.32.2+rke2r1']])
})

test('waits for a paused Plan and for an approval, and says so', async () => {
  const cluster = await createCluster()
  await withCompletePlans(cluster)
  await annotate(cluster, `${PLANS}/server-plan`, { 'drover.io/paused': 'true' })
  await cluster.apply(
    policy({ planNames: ['agent-plan'], waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }),
  )
  const run = cluster.start(ARGS)

  await cluster.wait(() => false, 120_000)
  expect(run.err).toContain('stays paused until you run: drover --context prod resume server-plan')
  expect([run.code, cluster.versions()]).toEqual([undefined, [OLD]])
  await annotate(cluster, `${PLANS}/server-plan`, { 'drover.io/paused': null })
  await cluster.wait(() => / approve agent-plan/.test(run.err))
  await cluster.wait(() => false, 120_000)
  expect(run.code).toBeUndefined()
  const hash = cluster.plan('agent-plan')?.status?.latestHash?.slice(0, 8)
  await annotate(cluster, `${PLANS}/agent-plan`, { 'drover.io/approve': `${hash}/canary` })

  expect(await endOf(run)).toMatchObject({ code: 0, outcome: 'Upgraded' })
})

test("waits for the servers' window until the timeout, even if the agents report a stall", async () => {
  const cluster = await createCluster({ installed: false })
  cluster.controller('drover-1', { DROVER_STALLED_AFTER: '1m' })
  await cluster.wait(() => false, 5_000)
  await cluster.apply(agentPlan({ version: OLD, prepare: undefined }))
  const window = { days: ['sun'], startTime: '01:00', endTime: '05:00' }
  await cluster.apply(serverPlan({ version: OLD, window }))

  const run = cluster.start(`${ARGS} --timeout 3m`)

  expect(await endOf(run)).toMatchObject({ code: 1, outcome: 'TimedOut' })
  expect(run.err).toMatch(/Watching.*Scheduled wait.*The rollout continues/s)
})

test('after Ctrl-C, a second run watches without asking', async () => {
  const cluster = await createCluster()
  const run = cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => cluster.node('server-1').spec.unschedulable === true)
  run.interrupt()

  expect((await run.done()).code).toBe(1)
  expect((await cluster.run(`--to ${NEW}`)).code).toBe(0)
  expect([cluster.versions(), cluster.writes().length]).toEqual([[NEW], 2])
})

test.each(['true', 'false'])('ends when a node fails, with DROVER_KSTATUS=%s', async (value) => {
  const cluster = await createCluster({ installed: false })
  cluster.controller('drover-1', { DROVER_KSTATUS: value })
  await cluster.wait(() => false, 5_000)
  cluster.sandbox.machines.get('agent-1')!.trouble.programFailures = 100

  expect(await endOf(cluster.start(ARGS))).toMatchObject({
    code: 3,
    outcome: 'Failed',
    message: expect.stringContaining('agent-1'),
  })
})

test('ends when the image cannot be pulled, as after a typo in the version', async () => {
  const cluster = await createCluster({ cluster: { agents: 0 } })
  cluster.sandbox.images.missing.add('rancher/rke2-upgrade:v1.33.4-rke2r1')

  expect(await endOf(cluster.start(ARGS))).toMatchObject({
    code: 3,
    outcome: 'Stalled',
    message: expect.stringContaining('cannot pull rancher/rke2-upgrade'),
  })
})

test('upgrades the other nodes before it reports one that is on hold', async () => {
  const cluster = await createCluster()
  await annotate(cluster, '/api/v1/nodes/agent-1', { 'drover.io/hold': 'true' })

  expect(await endOf(cluster.start(ARGS))).toMatchObject({ code: 3, outcome: 'Stalled' })
  expect(cluster.node('agent-2').status.nodeInfo.kubeletVersion).toBe(NEW)
})

test('does not report success while a node is left out', async () => {
  const cluster = await createCluster()
  const labels = { 'plan.upgrade.cattle.io/agent-plan': 'disabled' }
  await cluster.patch('/api/v1/nodes/agent-1', { metadata: { labels } })

  expect(await endOf(cluster.start(ARGS))).toMatchObject({
    code: 3,
    outcome: 'Incomplete',
    message: `The Plans are complete, but these nodes do not run ${NEW}: agent-1.`,
  })
})

test('ends when the rollout is aborted, and a new version starts it again', async () => {
  const cluster = await createCluster()
  const run = cluster.start(ARGS)
  await cluster.wait(() => run.err.includes('  server-1: '))
  const hash = cluster.plan('agent-plan')?.status?.latestHash?.slice(0, 8)
  await annotate(cluster, `${PLANS}/agent-plan`, { 'drover.io/abort': hash })

  expect(await endOf(run)).toMatchObject({ code: 3, outcome: 'Aborted' })

  const { code, out } = await cluster.run('--to v1.33.5+rke2r1 --yes')
  expect([code, cluster.versions()]).toEqual([0, ['v1.33.5+rke2r1']])
  expect(out).toContain('Plan agent-plan was aborted. The new version starts it again.')
})

test('ends when someone changes the version', async () => {
  const cluster = await createCluster()
  const run = cluster.start(ARGS)
  await cluster.wait(() => run.err.includes('Watching'))
  await cluster.patch(`${PLANS}/agent-plan`, { spec: { version: OLD } })

  expect(await endOf(run)).toMatchObject({
    code: 3,
    outcome: 'Superseded',
    message: `Plan agent-plan was changed to ${OLD}.`,
  })
})

test('the manual has each outcome with its exit code', () => {
  const text = readFileSync('docs/reference/upgrade.md', 'utf8')
  const documented = [...text.matchAll(/^\| (\d) \|(.*?)\|/gm)].flatMap(([, code, cell = '']) =>
    [...cell.matchAll(/`(\w+)`/g)].map(([, outcome]) => [outcome, Number(code)]),
  )
  expect(Object.fromEntries(documented)).toEqual(UPGRADE_EXIT_CODES)
})
