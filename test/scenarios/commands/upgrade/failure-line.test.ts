/** What an operator reads after a failure: on screen, in notifications and in events. */
import { expect, test } from '@jest/globals'
import type { NotifyMessage } from '../../../../src/api/policy/notify.ts'
import { check, found } from '../../../support/check/kit.ts'
import { NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { AUTO } from '../../../support/controller/supervision-kit.ts'
import { MINUTE } from '../../../support/time.ts'
import { channels, type Cluster, createCluster, flat, policy } from './harness.ts'
import { BOTH, cordoned, supervisedCluster, takeSnapshot, upgraded } from './rollback-kit.ts'

const ERROR = 'cp: No space left on device'
const FORMATS = ['Generic', 'Teams', 'GoogleChat']

async function notifying(env: Record<string, string>) {
  const posts: { url: string; body: string }[] = []
  const cluster = await supervisedCluster(
    {
      outside: {
        ...channels({}),
        async post(url, body) {
          posts.push({ url, body: JSON.stringify(body) })
          return { status: 200, statusLine: '200 OK', headers: {}, body: '' }
        },
      },
    },
    env as typeof AUTO,
  )
  const notify = FORMATS.map((format) => ({ format, url: `https://hooks.example/${format}` }))
  await cluster.apply(policy({ planNames: BOTH, notify }))
  const bodies = (format: string) =>
    posts.filter(({ url }) => url.endsWith(format)).map(({ body }) => body)
  const sent = (event: string) =>
    bodies('Generic')
      .map((body) => JSON.parse(body) as NotifyMessage)
      .filter((message) => message.event === event)
  return { cluster, bodies, sent }
}

function fillDisks({ sandbox }: Cluster): void {
  sandbox.programs.set('rancher/rke2-upgrade', async (_pod, _machine, io) => {
    for (const line of [ERROR, '+ exit 1']) io.log(line)
    return 1
  })
}

const eventsOf = ({ sandbox }: Cluster): string => JSON.stringify(sandbox.server.peekAll('events'))

test.each([
  ['true', `${ERROR} (its pod failed with exit code 1)`],
  ['false', 'its pod failed with exit code 1'],
])('with DROVER_FAILURE_LOG=%s, a failed script has one cause everywhere', async (value, cause) => {
  const { cluster, bodies, sent } = await notifying({ DROVER_FAILURE_LOG: value })
  fillDisks(cluster)

  const { code, out } = await cluster.run(`--to ${NEW} --yes -o json`)
  await cluster.wait(() => sent('RolloutStalled').length > 0)

  const line = `The upgrade of server-1 failed, and the node runs ${OLD}, still cordoned: ${cause}`
  expect(code).toBe(3)
  expect(JSON.parse(out).message.split('\n')[0]).toBe(`[prod] ${line}.`)
  expect(cluster.status()).toContain(cause.replace(/^its/, 'Its'))
  for (const [message] of [sent('NodeFailed'), sent('RolloutStalled')])
    expect([message?.text.split('\n')[0], message?.cause]).toEqual([
      `[cluster of server-1] ${line}`,
      cause,
    ])
  for (const format of FORMATS) {
    expect(bodies(format).join()).toContain(`"[cluster of server-1] ${line}`)
    expect(bodies(format).join().includes(ERROR)).toBe(value === 'true')
  }
})

test('a token in the error does not reach the webhook', async () => {
  const { cluster, sent } = await notifying({})
  const prepare = { image: 'busybox', command: ['sh', '-c', 'echo rejected token=hunter2; exit 7'] }
  await cluster.apply(serverPlan({ prepare }))
  await cluster.wait(() => sent('NodeFailed').length > 0)
  expect(sent('NodeFailed')[0]?.cause).toContain('token=***')
  expect(JSON.stringify(sent('NodeFailed'))).not.toContain('hunter2')
})

test('a failed prepare Job gives its error too', async () => {
  const { cluster, sent } = await notifying({ DROVER_CLUSTER_NAME: 'shop' })
  const prepare = { image: 'busybox', command: ['sh', '-c', 'echo no space; exit 7'] }
  await cluster.apply(serverPlan({ prepare }))

  await cluster.wait(() => sent('NodeFailed').length > 0)

  expect(sent('NodeFailed')[0]?.text).toMatch(/^\[shop\] The upgrade of server-1 .*: no space/)
})

test('a node that has rolled back says so, and is no finding after the rollback', async () => {
  const cluster = await upgraded(await supervisedCluster())
  const next = 'v1.33.9+rke2r1'
  cluster.sandbox.releases.set(next, 'crash')

  const { out } = await cluster.run(`--to ${next} --yes`)

  for (const text of [out, cluster.status()])
    expect(flat(text)).toContain('server-1 back on v1.33.4, Ready, still cordoned')
  expect(found(await check(cluster, { to: next }), 'nodes')).toEqual([
    'warning NodeFailed Node/server-1',
  ])
  const rollback = await cluster.run('rollback --yes')
  expect(rollback.code).toBe(0)
  expect(rollback.out).toContain('server-1 will be uncordoned')
  expect(rollback.out).not.toContain('Nothing to do')
  expect(cordoned(cluster)).toEqual([])
  expect(found(await check(cluster, { to: 'v1.33.10+rke2r1' }), 'nodes')).toEqual([])
})

test('a rollback is called a rollback', async () => {
  const { cluster, sent } = await notifying(AUTO)
  await upgraded(cluster)

  await cluster.run('rollback --yes')
  await cluster.wait(() => false, MINUTE)

  for (const event of ['RolloutStarted', 'RolloutComplete']) {
    expect(sent(event).map(({ rollback }) => rollback)).toEqual([undefined, undefined, true, true])
    expect(sent(event).at(-1)?.text).toMatch(
      /: rollback to v\S+ .* nodes done \(whole cluster: \d of \d on v\S+\)$/,
    )
  }
  expect(eventsOf(cluster)).toContain(`to roll back from ${NEW}`)
  expect(eventsOf(cluster)).toContain(`rollback complete: the node runs ${OLD}`)
})

test('so is one that fails', async () => {
  const { cluster, sent } = await notifying({})
  await upgraded(cluster)
  await takeSnapshot(cluster)
  fillDisks(cluster)

  const { out } = await cluster.run('rollback --yes')

  for (const text of [flat(out), cluster.status(), sent('NodeFailed')[0]?.text])
    expect(text).toMatch(/The rollback of \S+ failed/)
  expect(eventsOf(cluster)).toContain('rollback failed: ')
})

test('a watch whose API server does not return names the server, and no old deadline', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3 } })
  const run = cluster.start(`--to ${NEW} --yes`)
  await cluster.wait(() => /server-\d: Upgrading/.test(run.out))

  cluster.sandbox.faults.outage(20 * MINUTE)
  await cluster.wait(() => false, 15 * MINUTE)
  run.interrupt()

  expect(run.out).toMatch(
    /Server down: Server server-\d is probably down.*another server.*journalctl/s,
  )
  expect(run.out).not.toContain('as failed by')
})

test('before the installation, check does not ask for what install does', async () => {
  const { rollback } = await check(await createCluster({ installed: false }), { to: NEW })

  expect(rollback).toMatchObject([{ reason: 'Off', fix: '"drover install" turns it on.' }])
})

test('a webhook that drops duplicates hears of a rollback to an earlier target', async () => {
  const { cluster, sent } = await notifying(AUTO)
  await upgraded(cluster)
  await upgraded(cluster, '--to v1.33.9+rke2r1')

  await cluster.run('rollback --yes')

  const ofServers = sent('RolloutComplete').filter(({ plan }) => plan?.name === 'server-plan')
  expect(new Set(ofServers.map(({ id }) => id)).size).toBe(3)
})
