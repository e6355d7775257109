/** Replacements that are Ready at first, and fail after their node is done. */
import { expect, test } from '@jest/globals'
import { whenAborted } from '../../../src/base/abort.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import { NEW } from '../../support/controller/harness.ts'
import { MINUTE } from '../../support/time.ts'
import type { Cluster } from '../commands/upgrade/harness.ts'
import { installs, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { anApp, failNewPods, fewestReady, withApps } from './kit.ts'

const APPS = ['web', 'api']
const UPGRADE = `--to ${NEW} --yes --agent-concurrency 1 --timeout 25m`

const on = (node: string) => ({ template: { nodeSelector: { 'kubernetes.io/hostname': node } } })

const hold = (cluster: Cluster, node: string, value: string | null) =>
  cluster.patch(`/api/v1/nodes/${node}`, { metadata: { annotations: { 'drover.io/hold': value } } })

function crashAfterAMinute({ sandbox }: Cluster, laterRunsMs = 0): void {
  const hasCrashed = new Set<string | undefined>()
  sandbox.programs.set('registry.example/app', async ({ metadata }, node, io) => {
    if (node.running !== NEW) return whenAborted(io.killed).then(() => 0)
    await pause(io.clock, hasCrashed.has(metadata.uid) ? laterRunsMs : MINUTE, io.killed)
    hasCrashed.add(metadata.uid)
    return 1
  })
}

async function expectBlamedOnRelease(cluster: Cluster): Promise<void> {
  const { code, out, err } = await cluster.run(UPGRADE)
  expect(out + err).toMatch(/new pods do not work on upgraded nodes/i)
  expect(out + err).toContain('drover --context prod rollback')
  expect(code).toBe(3)
}

test.each([0, MINUTE])(
  'late crashes stop the rollout, if each restart runs for %i ms',
  async (laterRunsMs) => {
    const apps = withApps(...APPS.map((name) => anApp(name, 5)))
    const cluster = await supervisedCluster({ cluster: { ...apps.cluster, agents: 5 } })
    crashAfterAMinute(cluster, laterRunsMs)

    await expectBlamedOnRelease(cluster)
    expect(Math.min(...APPS.map((app) => fewestReady(cluster, app)))).toBeGreaterThan(0)
  },
)

test('crashes that come too late to stop a node still fail the upgrade', async () => {
  const cluster = await supervisedCluster(withApps(...APPS.map((name) => anApp(name, 3))))
  crashAfterAMinute(cluster)

  await expectBlamedOnRelease(cluster)
})

test('an application whose node stays cordoned does not excuse the crashes of others', async () => {
  const apps = APPS.map((name) => anApp(name, 1, on('agent-2')))
  const cluster = await supervisedCluster(withApps(...apps, anApp('bound', 1, on('agent-1'))))
  await cluster.patch('/api/v1/nodes/agent-1', { spec: { unschedulable: true } })
  crashAfterAMinute(cluster)
  for (const node of ['agent-2', 'agent-3']) await hold(cluster, node, 'true')
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length === 1)
  await hold(cluster, 'agent-2', null)
  await cluster.wait(() => installs(cluster).length === 2)
  await cluster.wait(() => false, 4 * MINUTE)

  await hold(cluster, 'agent-3', null)
  await cluster.wait(() => false, 2 * MINUTE)

  expect(installs(cluster)).toHaveLength(2)
})

test('new templates that fail on an upgraded node are not blamed on the release', async () => {
  const cluster = await supervisedCluster(
    withApps(...APPS.map((name) => anApp(name, 1, on('agent-1')))),
  )
  await hold(cluster, 'agent-3', 'true')
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length === 2)
  await cluster.wait(() => false, 2 * MINUTE)
  failNewPods(cluster, () => true)
  for (const app of APPS)
    await cluster.patch(`/apis/apps/v1/namespaces/default/deployments/${app}`, {
      spec: { template: { metadata: { annotations: { image: 'new' } } } },
    })
  await cluster.wait(() => false, 2 * MINUTE)

  await hold(cluster, 'agent-3', null)

  expect(await cluster.wait(() => installs(cluster).length === 3, 2 * MINUTE)).toBe(true)
})

/** As if something that they need were down for a while. */
function crashTemporarily({ sandbox }: Cluster, firstRunMs: number, outageMs: number): void {
  let crashAt: number | undefined
  sandbox.programs.set('registry.example/app', async (_pod, _node, { clock, killed }) => {
    crashAt ??= clock.mono() + firstRunMs
    if (clock.mono() > crashAt + outageMs) return whenAborted(killed).then(() => 0)
    await pause(clock, Math.max(1, crashAt - clock.mono()), killed)
    return 1
  })
}

test('applications that have recovered from one crash hold no node back', async () => {
  const slow = { ...on('agent-1'), readyAfterMs: MINUTE }
  const cluster = await supervisedCluster(withApps(...APPS.map((name) => anApp(name, 1, slow))))
  await cluster.wait(() => false, 2 * MINUTE)
  crashTemporarily(cluster, 5 * MINUTE, 0)
  await hold(cluster, 'agent-3', 'true')
  cluster.start(UPGRADE)
  await cluster.wait(() => installs(cluster).length === 2)
  await cluster.wait(() => false, 8 * MINUTE)

  await hold(cluster, 'agent-3', null)

  expect(await cluster.wait(() => installs(cluster).length === 3, 2 * MINUTE)).toBe(true)
})

test('the result waits for applications that crash only for a while after the last node', async () => {
  const apps = withApps(...APPS.map((name) => anApp(name, 1, on('agent-1'))))
  const cluster = await supervisedCluster({ cluster: { ...apps.cluster, agents: 2 } })
  await cluster.wait(() => false, MINUTE)
  crashTemporarily(cluster, 15_000, 2 * MINUTE)

  expect(await cluster.run(UPGRADE)).toMatchObject({ code: 0 })
})
