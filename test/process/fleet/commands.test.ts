/** The built command, with a kubeconfig of several clusters that are served over HTTP. */
import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { plansPath } from '../../../src/api/names.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { apply, standardCluster } from '../../../src/sandbox/standard-cluster.ts'
import { serve } from '../../support/kube/servers.ts'
import { startChannel } from '../../support/fleet/channel-process.ts'
import { blockedBy, type PlanFacts, planWith, v } from '../../support/fleet/kit.ts'

const folder = mkdtempSync(join(tmpdir(), 'drover-fleet-'))
const env = { KUBECONFIG: join(folder, 'kubeconfig') }
const sandboxes: Record<string, Sandbox> = {}
let silent: Awaited<ReturnType<typeof serve>>

interface Setup {
  readonly namespace?: string
  readonly plan?: PlanFacts
  /** The program that renews the Lease. */
  readonly leader?: string
}

async function start(name: string, { namespace = 'system-upgrade', plan, leader }: Setup) {
  const sandbox = (sandboxes[name] = createSandbox({ clock: 'real' }))
  await standardCluster(sandbox, { servers: 1, agents: 0, version: v('33.4') })
  sandbox.server.serve('/version', () => ({ major: '1', minor: '33', gitVersion: v('33.4') }))
  await apply(sandbox, planCRD as never)
  const client = createClient(sandbox.process('admin'))
  if (leader !== undefined) {
    const lease = {
      metadata: { name: 'system-upgrade-controller' },
      spec: { holderIdentity: 'a', renewTime: '2099-01-01T00:00:00.000000Z' },
    }
    const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`
    await client.create(leases, lease, { fieldManager: leader })
  }
  if (plan !== undefined) {
    const { metadata, status, ...rest } = planWith(plan)
    const object = { ...rest, metadata: { name: 'all', annotations: metadata.annotations } }
    await client.create(plansPath(namespace), object)
    await client.mergePatch(`${plansPath(namespace)}/all/status`, { status })
  }
  return [name, (await sandbox.listen()).url] as const
}

beforeAll(async () => {
  silent = await serve(() => undefined, { secure: false })
  const qualified = { qualified: ['33.4'] }
  const servers = await Promise.all([
    start('shop-1', { plan: qualified, leader: 'drover' }),
    start('shop-2', { plan: qualified, leader: 'drover', namespace: 'cattle-system' }),
    start('shop-3', {
      plan: blockedBy('PreviousFailure', 'person', { node: 'a' }),
      leader: 'drover',
    }),
    start('old,*', { plan: {} }),
    start('new', { leader: 'drover', namespace: 'cattle-system' }),
    start('suc', { plan: {}, leader: 'system-upgrade-controller', namespace: 'cattle-system' }),
  ])
  servers.push(['shop-4', silent.url])
  const config = {
    clusters: servers.map(([name, server]) => ({ name, cluster: { server } })),
    users: [{ name: 'me', user: { token: 'me' } }],
    contexts: [
      ...servers.map(([name]) => ({ name, context: { cluster: name, user: 'me' } })),
      { name: 'broken', context: { cluster: 'missing' } },
    ],
  }
  writeFileSync(env.KUBECONFIG, JSON.stringify(config))
}, 120_000)

afterAll(async () => {
  await silent.close()
  for (const sandbox of Object.values(sandboxes)) await sandbox.stop()
  rmSync(folder, { recursive: true, force: true })
})

const drover = (line: string) =>
  new Promise<{ code: unknown; out: string; err: string }>((resolve) =>
    execFile(process.execPath, ['dist/main.js', ...line.split(' ')], { env }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    ),
  )

const json = async (line: string) => JSON.parse((await drover(`${line} -o json`)).out)
const pick = (rows: readonly Record<string, string>[], ...keys: string[]) =>
  rows.map((row) => keys.map((key) => row[key] ?? '-').join(' '))
/** Long enough for a busy machine. Clusters that hang are asked only where that is the point. */
const PATIENT = '--timeout 1m'

test.each(['upgrade --to stable', 'start', 'holds'])('%s takes one cluster', async (command) => {
  const { code, err } = await drover(`${command} --context shop-*`)
  expect([code, err]).toEqual([2, expect.stringContaining('this command takes one cluster')])
})

test('status has a row for each cluster, whatever is wrong with it', async () => {
  const { clusters, states } = await json('status --context *')
  expect(pick(clusters, 'cluster', 'state', 'namespace')).toEqual([
    'shop-3 Failed system-upgrade',
    'old,* NoController system-upgrade',
    'broken Unreachable -',
    'shop-4 Unreachable -',
    'shop-1 Done system-upgrade',
    'shop-2 Done cattle-system',
    'new NoPlans cattle-system',
    'suc NoPlans system-upgrade',
  ])
  expect(states).toEqual({ Failed: 1, NoController: 1, Unreachable: 2, Done: 2, NoPlans: 2 })
  expect(pick(clusters.slice(2, 4), 'text')).toEqual([
    expect.stringContaining('refers to cluster "missing"'),
    'No response within 5s',
  ])
}, 60_000)

test.each([
  ['shop-1,shop-2', 0],
  ['shop-1 --context shop-2 --watch', 0],
  ['shop-1,shop-3', 3],
  ['shop-1,broken', 4],
  ['broke?', 1],
  ['shop-1,shop-2 typo', 1],
])('status --exit-code --context %s exits with %d', async (contexts, code) => {
  expect((await drover(`status --exit-code ${PATIENT} --context ${contexts}`)).code).toBe(code)
})

test.each([
  ['pause --all -y --context shop-1,shpo-*', 1, '"shpo-*" does not match any context'],
  ['status --context shop-1,', 2, 'needs a value'],
  ['status --context shop-* --timeout 5', 2, 'positive duration'],
  ['hold a --context shop-1 --context shop-2', 2, 'only once'],
  ['channel --context shop-1,shop-2 --tolerate 2', 2, 'from 0 to 1'],
  ['channel --context shop-1 --listen 80', 1, 'host:port'],
  ['channel', 1, 'current-context is not set'],
])('%s is refused', async (line, code, message) => {
  expect(await drover(line)).toEqual({ code, out: '', err: expect.stringContaining(message) })
})

test.each([
  ['old,*', "drover --context 'old,*'"],
  ['shop-2', 'drover --context shop-2 -n cattle-system'],
  ['new', 'drover --context new -n cattle-system'],
  ['suc', 'drover --context suc'],
])('the single cluster %s is found without flags', async (context, command) => {
  expect((await json(`status --context ${context}`)).command).toBe(command)
})

test('a write lists its targets, asks, and reports a partial failure', async () => {
  const isPaused = (name: string, namespace: string) =>
    JSON.stringify(sandboxes[name]?.server.peek('plans', 'all', namespace)).includes('/paused":"')
  const paused = () => [isPaused('shop-1', 'system-upgrade'), isPaused('shop-2', 'cattle-system')]
  const pause = `pause all ${PATIENT} --context shop-1,shop-2,new`
  const asked = await drover(pause)
  expect([asked.code, asked.err]).toEqual([2, expect.stringContaining('Add --yes to confirm')])
  expect(asked.out.split('\n').map((line) => line.split('.')[0])).toEqual([
    'shop-1: Plan all will be paused',
    'shop-1: warning: Drover is not installed in this cluster',
    'shop-2: Plan all will be paused',
    'shop-2: warning: Drover is not installed in this cluster',
    'new: error: Plan "all" not found in namespace cattle-system',
    'This changes 2 of 3 clusters; 0 unchanged, 1 failed',
    '',
  ])
  expect([(await drover(`${pause} --dry-run`)).code, paused()]).toEqual([4, [false, false]])

  sandboxes['shop-1']?.faults.once('serverError', ({ verb }) => verb === 'patch')
  const done = await drover(`${pause} -y -o json`)
  expect([done.code, paused()]).toEqual([4, [false, true]])
  expect(done.err).toContain(
    'Changed 1 of 3 clusters; 0 unchanged, 2 failed.\nFailed: shop-1,new\n',
  )
  expect(JSON.parse(done.out).clusters).toMatchObject([
    { cluster: 'shop-1', changes: [{ name: 'all', outcome: 'Unknown' }] },
    { cluster: 'shop-2', changes: [{ name: 'all', outcome: 'Changed' }] },
    { cluster: 'new', changes: [], error: expect.any(String) },
  ])

  const resumed = await drover(`resume all -y ${PATIENT} --context shop-1,shop-2`)
  expect([resumed.code, paused()]).toEqual([0, [false, false]])
  expect(resumed.out).toContain('Changed 1 of 2 clusters; 1 unchanged, 0 failed.')
  expect(await drover(`approve all -y ${PATIENT} --context shop-1,shop-2`)).toMatchObject({
    code: 2,
    err: expect.stringContaining('nothing to approve'),
  })
}, 120_000)

test('a credential plugin that hangs is named and ended after the timeout', async () => {
  const [file, pid] = [join(folder, 'sso'), join(folder, 'pid')]
  const args = ['-c', `echo $$ >> ${pid}; exec sleep 600`]
  const config = {
    clusters: [{ name: 'a', cluster: { server: silent.url.replace('http:', 'https:') } }],
    users: [{ name: 'a', user: { exec: { command: '/bin/sh', args, interactiveMode: 'Never' } } }],
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
  }
  writeFileSync(file, JSON.stringify(config))
  const { clusters } = await json(`status --context a* --timeout 3s --kubeconfig ${file}`)
  expect(clusters[0].text).toMatch(/credential plugin: the plugin did not finish within 3 s/)
  // One process was started. It is gone, or only waits to be reaped.
  const commands = readFileSync(pid, 'utf8')
    .match(/\d+/g)
    ?.map((one) => `/proc/${one}/cmdline`)
  expect(commands?.map((path) => (existsSync(path) ? readFileSync(path, 'utf8') : ''))).toEqual([
    '',
  ])
}, 60_000)

test('check and report cover every cluster', async () => {
  const check = await drover(`check --to ${v('35.1')} ${PATIENT} --context broken,shop-1`)
  expect([check.code, ...check.out.split('\n').slice(1)]).toEqual([
    3,
    expect.stringMatching(/^shop-1 +Not ready +1 .*cannot go directly/),
    expect.stringMatching(/^broken +Unknown +- .*"missing"/),
    '',
    '2 clusters: 1 not ready, 1 unknown. For details, check one cluster.',
    '',
  ])
  const report = await drover(`report ${PATIENT} --context shop-1,shop-2,new`)
  expect(report.code).toBe(4)
  expect(report.out).toContain('- `new`: no report: `no Plans found in namespace cattle-system`')
  expect(report.out.match(/\*\*Cluster:\*\* .*/g)).toHaveLength(2)
}, 60_000)

test('channel serves the ring over HTTP, with health and metrics', async () => {
  const ring = `--context shop-1,shop-2,broken --kubeconfig ${env.KUBECONFIG} --tolerate 1`
  const channel = await startChannel(`${ring} ${PATIENT}`.split(' '))
  try {
    const get = (server: 'url' | 'metricsUrl', path: string, headers = {}) =>
      fetch(`${channel[server]}${path}`, { headers, redirect: 'manual' })
    const stable = '/v1-release/channels/stable'
    const { status, headers } = await get('url', stable)
    expect([status, headers.get('location'), headers.get('cache-control')]).toEqual([
      302,
      'https://github.com/rancher/rke2/releases/tag/v1.33.4+rke2r1',
      'no-store',
    ])
    const refused = [
      await get('url', stable, { 'X-SUC-Latest-Version': 'v1.33.5-rke2r1' }),
      await get('url', '/metrics'),
      await get('url', stable, { cookie: 'x'.repeat(20_000) }),
      await get('metricsUrl', '/readyz'),
    ]
    expect(refused.map((one) => one.status)).toEqual([503, 404, 431, 200])
    const metrics = await (await get('metricsUrl', '/metrics')).text()
    expect(metrics.match(/^drover.*/gm)).toEqual([
      'drover_ring_requests_total{code="302"} 1',
      'drover_ring_requests_total{code="503"} 1',
      'drover_ring_requests_total{code="404"} 1',
      'drover_ring_clusters{state="all"} 3',
      'drover_ring_clusters{state="unreachable"} 1',
      'drover_ring_clusters{state="awaited"} 0',
      'drover_ring_version_info{version="v1.33.4+rke2r1",state="qualified"} 1',
    ])
  } finally {
    expect(await channel.stop()).toBe(0)
  }
}, 60_000)
