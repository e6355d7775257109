/** What `drover status --watch` and `drover view` show, with the settings of a first installation. */
import { afterEach, expect, test } from '@jest/globals'
import { follow } from '../../../src/inspect/view/follow.ts'
import { stageOf } from '../../../src/inspect/view/headline.ts'
import { changes } from '../../../src/inspect/view/status-changes.ts'
import { drawStatus } from '../../../src/inspect/view/status-text.ts'
import type { View } from '../../../src/inspect/view/view.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { NEW, settingsFor } from '../../support/controller/harness.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { type Cluster, idle } from '../commands/upgrade/harness.ts'
import { patchPlans, stored, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { clusterAt } from '../commands/upgrade/steps-kit.ts'

const watches: AbortController[] = []

afterEach(() => {
  for (const watch of watches.splice(0)) watch.abort()
})

async function watching({ sandbox }: Cluster, isSilent = () => false): Promise<() => View> {
  const end = new AbortController()
  watches.push(end)
  const process = sandbox.process('laptop', 'admin')
  const direct = createClient(process, { signal: end.signal })
  async function* unlessSilent<T>(events: AsyncIterable<T>) {
    for await (const event of events) if (!isSilent()) yield event
  }
  const client: typeof direct = {
    ...direct,
    async watch(path, options) {
      const watch = await direct.watch(path, options)
      return { ...watch, events: unlessSilent(watch.events) }
    },
  }
  const prefixes = { command: 'drover', kubectl: 'kubectl' }
  const options = { settings: settingsFor(), plans: [], prefixes }
  const follower = await sandbox.finish(follow(process, client, options, end.signal))
  return () => follower.view()
}

const screenOf = (view: View): string => drawStatus(view, { width: 200, color: false }).join('\n')

/** A weekly window that opens at 22:00 UTC in three days. */
function laterWindow({ sandbox }: Cluster) {
  const opens = new Date(sandbox.clock.wall() + 3 * 86_400_000)
  opens.setUTCHours(22, 0, 0, 0)
  const windows = [{ start: `0 22 * * ${opens.getUTCDay()}`, duration: '6h' }]
  return { windows, opensAt: opens.getTime() }
}

test('phases follow the machines and never go back, and Done follows the health check', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3, agents: 2 } })
  const view = await watching(cluster)
  const run = cluster.start(`--to ${NEW} --yes`)
  const drained = new Set<string>()
  const wrong: string[] = []
  const secondsIn: Record<string, number> = {}

  for (let second = 0; run.code === undefined && second < 1800; second++) {
    await cluster.wait(() => false, 1000)
    for (const { name, phase } of view().nodes ?? []) {
      const isReplaced = cluster.sandbox.machines
        .get(name)!
        .timeline.some(({ what }) => what === 'replaced')
      const isBack = cluster.node(name).status.nodeInfo.kubeletVersion === NEW
      if (isBack && phase === 'Upgrading') wrong.push(`${name} is back`)
      if (phase === 'Draining') drained.add(name)
      if (phase === 'Preflight' && drained.has(name)) wrong.push(`${name} went back`)
      if (isReplaced && ['Preflight', 'Draining'].includes(phase)) wrong.push(`${name} lags`)
    }
    const stage = stageOf(view())
    secondsIn[stage] = (secondsIn[stage] ?? 0) + 1
  }

  expect([run.code, wrong]).toEqual([0, []])
  expect(secondsIn['CheckingHealth']).toBeGreaterThanOrEqual(89)
  // The command polls, and so ends a moment later.
  expect(secondsIn['Done']).toBeLessThanOrEqual(5)
})

/** The server's first attempt has failed, and a second one would succeed. */
async function withFailedServer(failure: object, pullMs = 2000) {
  const cluster = await supervisedCluster({
    cluster: { servers: 1, agents: 0, machine: (spec) => ({ ...spec, pullMs }) },
  })
  const { trouble } = cluster.sandbox.machines.get('server-1')!
  const view = await watching(cluster)
  const phase = () => view().nodes?.[0]?.phase
  const annotate = (annotations: object) =>
    patchPlans(cluster, { metadata: { annotations } }, ['server-plan'])
  await cluster.apply(rolloutPolicy({ failure }))
  trouble.payload = { refusal: 'Busy' }
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => stored(cluster).status?.nodeCounts?.failed === 1)
  trouble.payload = {}
  return { cluster, phase, annotate }
}

test.each([
  ['a requested', { retries: 0 }, { 'drover.io/retry': '1' }],
  ['an automatic', { retries: 1, backoff: { base: '30s' } }, {}],
])('%s retry does not show the old failure again', async (_, failure, annotations) => {
  const { cluster, phase, annotate } = await withFailedServer(failure)
  const phases = [phase()]

  await annotate(annotations)
  await cluster.wait(() => {
    const current = phase()
    if (current !== phases.at(-1)) phases.push(current)
    return current === 'Upgrading'
  }, 5 * MINUTE)

  expect(phases).toEqual(['Failed', 'Pending', 'Preflight', 'Upgrading'])
})

test('drover upgrade follows a retry that has to pull its image', async () => {
  const { cluster, annotate } = await withFailedServer({ retries: 0 }, MINUTE)
  const images = cluster.sandbox.machines.get('server-1')!.images as Map<string, number>
  images.clear()

  await annotate({ 'drover.io/retry': '1' })

  expect(await cluster.run(`--to ${NEW} --yes`)).toMatchObject({ code: 0 })
  expect(cluster.versions()).toEqual([NEW])
})

test('the checks before a drain do not stall a retry again', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 1, agents: 1 } })
  const { trouble } = cluster.sandbox.machines.get('server-1')!
  const status = () => cluster.plan('server-plan')?.status
  const isStopped = () => status()?.leadingHold?.reason === 'MaxFailuresExceeded'
  await cluster.apply(rolloutPolicy({ failure: { retries: 0 } }))
  trouble.payload = { refusal: 'Busy' }
  expect(await cluster.run(`--to ${NEW} --yes`)).toMatchObject({ code: 3 })
  trouble.payload = {}

  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } })
  await cluster.wait(() => isStopped() || cluster.complete('server-plan'), 10 * MINUTE)

  expect([isStopped(), cluster.complete('server-plan')]).toEqual([false, true])
})

test('a retry that cannot start leaves the rollout stopped', async () => {
  const { cluster } = await withFailedServer({ retries: 1, backoff: { base: '30s' } })

  cluster.sandbox.machines.get('server-1')!.trouble.diskPressure = true
  await idle(cluster, 2)

  expect(cluster.plan('server-plan')?.status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Stalled', status: 'True', reason: 'MaxFailuresExceeded' }),
  )
})

test('a node stays failed while a pause holds back its retry', async () => {
  const { cluster, phase, annotate } = await withFailedServer({ retries: 0 })

  await annotate({ 'drover.io/retry': '1', 'drover.io/paused': 'true' })
  await cluster.wait(() => false, MINUTE)

  expect(phase()).toBe('Failed')
})

test('a restarting server shows its new version although the watches are silent', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3, agents: 0 } })
  let isSilent = false
  const view = await watching(cluster, () => isSilent)
  const restarting = () => view().nodes?.find(({ phase }) => phase === 'Upgrading')
  cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => restarting() !== undefined)
  const { name } = restarting()!

  isSilent = true
  await cluster.wait(() => cluster.node(name).status.nodeInfo.kubeletVersion === NEW)
  await cluster.wait(() => false, 2000)

  expect(screenOf(view())).toMatch(new RegExp(`${name} +v1.33.4 .* Verifying`))
})

test('the steps that a policy chooses are counted too', async () => {
  const cluster = await clusterAt('v1.34.5+rke2r1', { create: supervisedCluster })
  await cluster.apply(rolloutPolicy({ versionPath: { stepThroughMinors: true } }))

  const { out } = await cluster.run('--to v1.36.5+rke2r1 --step-through-minors --yes')

  expect(out.match(/(?<=\d {2}prod, ).*(?=, 0 of 2 nodes)/g)).toEqual([
    'v1.34.5 to v1.35.9, step 1 of 2 to v1.36.5',
    'v1.35.9 to v1.36.5, step 2 of 2',
  ])
  expect(out).not.toMatch(/Waiting for the cluster|unblocked/)
})

test('a healthy path announces no wait', async () => {
  const cluster = await supervisedCluster({ cluster: { version: 'v1.34.5+rke2r1' } })

  const { code, out } = await cluster.run('--to v1.36.5+rke2r1 --via v1.35.9+rke2r1 --yes')

  expect(code).toBe(0)
  expect(out).not.toMatch(/Waiting for the cluster|unblocked/)
})

test('a patch in place promises nothing about drains', async () => {
  const cluster = await supervisedCluster()
  await cluster.run(`--to ${NEW} --in-place --yes --no-wait`)
  await idle(cluster, 1)

  const { say, plans } = (await watching(cluster))()

  expect(plans.map(({ workloads }) => workloads)).toEqual(['Protect', 'Protect'])
  expect(say.map(({ topic }) => topic)).not.toContain('Protected')
})

test('a path that waits shows its step, the next start of a node, and the wait once', async () => {
  const cluster = await supervisedCluster({ cluster: { version: 'v1.34.5+rke2r1' } })
  const { windows, opensAt } = laterWindow(cluster)
  await cluster.apply(rolloutPolicy({ windows }))
  await cluster.run('--to v1.36.5+rke2r1 --via v1.35.9+rke2r1 --yes --no-wait')
  await idle(cluster, 1)

  const view = (await watching(cluster))()

  expect(view).toMatchObject({
    to: 'v1.35.9',
    path: { target: 'v1.36.5+rke2r1', step: 1, steps: 2 },
  })
  expect(view.say.filter(({ reason }) => reason === 'OutsideWindow')).toHaveLength(2)
  expect(Date.parse(view.nodes?.[0]?.expected?.[0] ?? '') - opensAt).toBeLessThan(2 * MINUTE)
  for (const text of [screenOf(view), changes(undefined, view).join()]) {
    expect(text).toMatch(/step 1 of 2 to v1\.36\.5/i)
    expect(text.match(/window is closed/g)).toHaveLength(1)
  }
})
