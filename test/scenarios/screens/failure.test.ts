/** Each screen in failure/ must give the cause, what is down or cordoned, and the next command. */
import { expect, test } from '@jest/globals'
import { whenAborted } from '../../../src/base/abort.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { expectRecorded, ROWS } from '../../support/cli/screens.ts'
import { NEW, OLD, serverPlan } from '../../support/controller/harness.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { MINUTE } from '../../support/time.ts'
import { type Cluster, createCluster, idle, policy } from '../commands/upgrade/harness.ts'
import { configure, machine, ONLY_AGENTS } from '../commands/upgrade/restart-kit.ts'
import {
  BOTH,
  cordoned,
  installs,
  patchPlans,
  supervisedCluster,
  upgraded,
} from '../commands/upgrade/rollback-kit.ts'
import { clusterAt, imageOf } from '../commands/upgrade/steps-kit.ts'
import { anApp, withApps } from '../workloads/kit.ts'
import { clusterWith, expectEnding, ON_TERMINAL, UPGRADE } from './ending-kit.ts'

async function expectFailure(name: string, cluster: Cluster, args = UPGRADE): Promise<void> {
  expectEnding(`failure/${name}`, await cluster.run(args, ON_TERMINAL), 3)
}

async function expectRollbackWorks(cluster: Cluster, command = 'rollback'): Promise<void> {
  const { code, err } = await cluster.run(`${command} --yes`)
  expect([code, err, cluster.versions(), cordoned(cluster)]).toEqual([0, '', [OLD], []])
}

async function expectRetryWorks(cluster: Cluster, plan: string): Promise<void> {
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } }, [plan])
  expect(await cluster.wait(() => cluster.complete(plan), 10 * MINUTE)).toBe(true)
}

test('a release does not start, under a policy that sets no limit', async () => {
  const cluster = await clusterWith(3, 5)
  await cluster.apply(policy({ planNames: BOTH }))
  cluster.sandbox.releases.set(NEW, 'crash')
  await expectFailure('does-not-start', cluster)
  expect(cluster.status()).not.toContain('too many')
  expectEnding('result/cancelled', await cluster.run('rollback --yes', ON_TERMINAL), 0)
  expect(cordoned(cluster)).toEqual([])
})

test('a release does not start, with 300 nodes', async () => {
  const cluster = await clusterWith(3, 297)
  cluster.sandbox.releases.set(NEW, 'crash')
  await expectFailure('does-not-start-300', cluster, `${UPGRADE} --agent-concurrency 100`)
}, 300_000)

test('an API server refuses a flag, in a pipe', async () => {
  const cluster = await clusterWith(1, 1)
  cluster.sandbox.releases.set(NEW, 'apiServer')
  const { out } = await cluster.run(UPGRADE)
  expectRecorded(
    'failure/pipe',
    out.slice(out.indexOf('Watching')).trimEnd().split('\n').slice(-ROWS),
  )
})

test('a server stays down', async () => {
  const cluster = await clusterWith(3, 1)
  configure(cluster, 'Bad')
  await expectFailure('server-down', cluster)
})

test('an agent never returns', async () => {
  const cluster = await clusterWith(1, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => installs(cluster).length === 2)
  machine(cluster, 'agent-1').powerOff()
  expectEnding('failure/agent-down', await run.done(), 3)
})

test('an agent is lost before its turn', async () => {
  const cluster = await clusterWith(1, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => installs(cluster).length === 1)
  machine(cluster, 'agent-1').trouble.notReady = true
  expectEnding('failure/agent-not-ready', await run.done(), 3)
})

test('the image is missing', async () => {
  const cluster = await clusterWith(1, 1)
  cluster.sandbox.images.missing.add(imageOf(NEW))
  await expectFailure('image-missing', cluster)
  await expectRollbackWorks(cluster, `rollback --to ${OLD}`)
})

test('a budget blocks the drain', async () => {
  const workloads = [{ name: 'shop', replicas: 2, maxUnavailable: 0 }]
  const cluster = await clusterWith(1, 2, { workloads })
  await expectFailure('budget', cluster, `${UPGRADE} --ignore-check-errors`)
})

test('a disk is full', async () => {
  const cluster = await clusterWith(1, 1)
  const { trouble } = machine(cluster, 'agent-1')
  trouble.payloadCopyFails = true
  await expectFailure('disk-full', cluster)
  trouble.payloadCopyFails = false
  await expectRetryWorks(cluster, 'agent-plan')
})

test('the first node fails its preflight', async () => {
  const cluster = await clusterWith(1, 1)
  const prepare = {
    image: 'busybox',
    command: ['sh', '-c', 'echo the last backup is too old; exit 7'],
  }
  await cluster.apply(serverPlan({ prepare }))
  await expectFailure('preflight', cluster)
  await expectRollbackWorks(cluster)
})

test('a hook does not respond', async () => {
  const cluster = await clusterWith(1, 1)
  const after = [{ name: 'cmdb', ackAnnotation: 'example.com/ready', timeout: '2m' }]
  await cluster.apply(policy({ planNames: BOTH, hooks: { after } }))
  const run = await cluster.run(UPGRADE, ON_TERMINAL)
  expectEnding('failure/hook', run, 3)
  const [, key = '', value] =
    /annotate node server-1 .*?([\w./]+)=([\w/]+)/.exec(
      run.out.slice(run.out.lastIndexOf('annotate node')),
    ) ?? []
  await cluster.patch('/api/v1/nodes/server-1', { metadata: { annotations: { [key]: value } } })
  expect(await cluster.wait(() => cluster.complete('server-plan'), 5 * MINUTE)).toBe(true)
})

test('applications crash on the new release', async () => {
  const cluster = await clusterWith(1, 2, {
    ...withApps(anApp('web', 2), anApp('api', 2)).cluster,
    agents: 2,
  })
  const hasCrashed = new Set<string | undefined>()
  cluster.sandbox.programs.set('registry.example/app', async ({ metadata }, node, io) => {
    if (node.running !== NEW) return whenAborted(io.killed).then(() => 0)
    await pause(io.clock, hasCrashed.has(metadata.uid) ? 0 : MINUTE, io.killed)
    hasCrashed.add(metadata.uid)
    return 1
  })
  await expectFailure('workloads-crash', cluster)
})

test('a bundled chart is broken', async () => {
  const cluster = await clusterWith(1, 1)
  cluster.sandbox.releases.set(NEW, 'chart')
  await expectFailure('chart', cluster)
  expectEnding('result/partial-rollback', await cluster.run('rollback --yes', ON_TERMINAL), 0)
  expect([cluster.versions(), cordoned(cluster)]).toEqual([[OLD], []])
})

test('a restart fails', async () => {
  const cluster = await clusterWith(1, 2)
  configure(cluster, 'Bad')
  await expectFailure('restart', cluster, `restart --yes ${ONLY_AGENTS}`)
})

test('a rollback fails', async () => {
  const cluster = await upgraded(await clusterWith(1, 1))
  cluster.sandbox.releases.set(OLD, 'crash')
  await expectFailure('rollback', cluster, 'rollback --yes')
})

test('the controller is gone', async () => {
  const cluster = await createCluster({ installed: false })
  const controller = cluster.controller('drover-1', PROTECT)
  await idle(cluster, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => cordoned(cluster).length > 0)
  controller.crash()
  expectEnding('failure/no-controller', await run.done(), 3)
})

test.each([
  [
    'aborted',
    (hash = '') => ({ metadata: { annotations: { 'drover.io/abort': hash.slice(0, 8) } } }),
  ],
  ['superseded', () => ({ spec: { version: OLD } })],
])('the rollout is %s', async (name, patchFor) => {
  const cluster = await clusterWith(1, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => cordoned(cluster).length > 0)
  await patchPlans(cluster, patchFor(cluster.plan('agent-plan')?.status?.latestHash), [
    'agent-plan',
  ])
  expectEnding(`failure/${name}`, await run.done(), 3)
})

test('a node is left out', async () => {
  const cluster = await clusterWith(1, 2)
  const labels = { 'plan.upgrade.cattle.io/agent-plan': 'disabled' }
  await cluster.patch('/api/v1/nodes/agent-1', { metadata: { labels } })
  await expectFailure('incomplete', cluster)
})

test('the time is up while the only server is down', async () => {
  const cluster = await clusterWith(1, 1)
  configure(cluster, 'Bad')
  expectEnding('failure/timed-out', await cluster.run(`${UPGRADE} --timeout 6m`, ON_TERMINAL), 1)
})

const PATH = '--to v1.36 --step-through-minors --yes'
const [ORIGIN, STEP, TARGET] = ['v1.34.5+rke2r1', 'v1.35.9+rke2r2', 'v1.36.5+rke2r1']

test('the first step of a path fails', async () => {
  const cluster = await clusterAt(ORIGIN, { create: supervisedCluster })
  machine(cluster, 'agent-1').trouble.payloadCopyFails = true
  await expectFailure('step-1', cluster, PATH)
})

test.each([
  ['image-missing', ({ sandbox }: Cluster) => sandbox.images.missing.add(imageOf(TARGET))],
  ['does-not-start', ({ sandbox }: Cluster) => sandbox.releases.set(TARGET, 'crash')],
])('the second step of a path is cancelled: %s', async (name, breakTarget) => {
  const cluster = await clusterAt(ORIGIN, { create: supervisedCluster })
  breakTarget(cluster)
  await expectFailure(`step-2-${name}`, cluster, PATH)
  expect(cluster.status()).not.toContain('Cancel and uncordon')
  const { code } = await cluster.run(`rollback --to ${STEP} --yes`)
  expect([code, cluster.versions(), cordoned(cluster)]).toEqual([0, [STEP], []])
})

test('other agents continue after one has failed', async () => {
  const cluster = await clusterWith(1, 3)
  machine(cluster, 'agent-1').trouble.payloadCopyFails = true
  await expectFailure('others-continue', cluster, `${UPGRADE} --agent-concurrency 2`)
})

test('both Plans are aborted', async () => {
  const cluster = await clusterWith(1, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => cordoned(cluster).length > 0)
  for (const plan of BOTH) {
    const annotations = { 'drover.io/abort': cluster.plan(plan)?.status?.latestHash?.slice(0, 8) }
    await patchPlans(cluster, { metadata: { annotations } }, [plan])
  }
  expectEnding('failure/both-aborted', await run.done(), 3)
})

test('Ctrl-C while both Plans are paused', async () => {
  const cluster = await clusterWith(1, 2)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => cordoned(cluster).length > 0)
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/paused': 'true' } } }, BOTH)
  await idle(cluster, 1)
  run.interrupt()
  expectEnding('result/paused', await run.done(), 1)
})

test("a program's name and paths are quoted as they are", async () => {
  const cluster = await clusterWith(1, 0)
  const cause = 'restic: cannot open s3://b/2026-01-01T03:00:00Z/snap'
  const prepare = { image: 'busybox', command: ['sh', '-c', `echo ${cause}; exit 7`] }
  await cluster.apply(serverPlan({ prepare }))
  const { out } = await cluster.run(UPGRADE)
  expect(out).not.toContain('Restic')
  for (const text of [out, cluster.status()]) expect(text).toContain(cause)
})
