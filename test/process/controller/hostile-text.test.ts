/**
 * A tenant, the nodes and a channel put hostile text into the fields that they control. The
 * controller runs on virtual time, and the built commands read the result.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { afterEach, expect, test } from '@jest/globals'
import { pinoLog } from '../../../src/base/pino-log.ts'
import type { OutsideResponse } from '../../../src/base/process.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { agentPlan, createWorld, NEW, OLD, type World } from '../../support/controller/harness.ts'
import { expectPlain, hostileTexts, PASSWORD, splitBy } from '../../support/hostile-text.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { isFirst, sampleInGate } from '../../support/tiers.ts'
import { MINUTE } from '../../support/time.ts'

const CHANNEL = `http://user:${PASSWORD}@127.0.0.1:1/v1-release/channels/stable`
let world: World
afterEach(() => world.stop())

const redirect = (to: string) => ({ status: 302, headers: { location: `/tag/${to}` } })
const wait = (minutes: number) => world.sandbox.run(() => false, minutes * MINUTE)
const planNamed = (name: string, spec: object) => {
  const plan = agentPlan({ prepare: undefined, ...spec })
  return { ...plan, metadata: { ...plan.metadata, name } }
}

async function start(versionOf: (name: string) => string, answer: () => Partial<OutsideResponse>) {
  const logged: string[] = []
  const get = async () => ({ status: 200, statusLine: '', headers: {}, body: '', ...answer() })
  world = await createWorld({
    sandbox: { log: pinoLog({ write: (line) => void logged.push(line) }) },
    outside: { get, post: get },
    cluster: { servers: 1, agents: 2, machine: (m) => ({ ...m, version: versionOf(m.name) }) },
  })
  world.controller('drover-1', { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s' })
  await wait(0.2)
  return logged
}

/** Without the spec and the Plan's state, which hold the channel's URL by design. */
const stored = (): string =>
  JSON.stringify([
    world.sandbox.server.peekAll('plans.upgrade.cattle.io').map(({ status }) => status),
    world.sandbox.server.peekAll('events'),
  ])

async function attack(next: () => string, budget: string): Promise<void> {
  const labels = { app: 'ledger' }
  const owner = { apiVersion: 'v1', kind: next(), name: next(), uid: 'u', controller: true }
  const containers = [{ name: 'main', image: `app${next()}x` }]
  const pod = (name: string, metadata: object) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', annotations: { note: next() }, ...metadata },
    spec: { nodeName: 'agent-1', containers, nodeSelector: {} },
  })
  await world.apply(pod('ledger', { labels }))
  await world.apply(pod('owned', { ownerReferences: [owner] }))
  await world.apply({
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: budget, namespace: 'default' },
    spec: { minAvailable: 1, selector: { matchLabels: labels } },
  })
  const annotations = {
    'drover.io/hold': `held ${next()}`,
    'drover.io/retry': next(),
    'rke2.io/node-args': JSON.stringify(['--kubelet-arg', `feature-gates=${next()}=true`]),
    'etcd.rke2.cattle.io/node-name': next(),
  }
  await world.patch('/api/v1/nodes/agent-2', { metadata: { annotations } })
  await wait(1)
  await world.apply(planNamed('drains', { drain: { force: true } }))
  await world.apply(planNamed('follows', { version: undefined, channel: CHANNEL }))
  await wait(4)
  const condition = { type: 'Ready', status: 'False', reason: next(), message: next() }
  const pressure = { ...condition, type: 'DiskPressure', status: 'True' }
  const nodeInfo = { osImage: next(), bootID: next(), kernelVersion: next() }
  world.sandbox.machines.get('agent-2')?.powerOff()
  const status = { conditions: [condition, pressure], nodeInfo }
  await world.patch('/api/v1/nodes/agent-2/status', { status })
  await wait(0.1)
}

const COMMANDS = [
  'status',
  'status -o json',
  'status --context *',
  'explain node agent-1',
  'explain node agent-2',
  'explain plan follows -o yaml',
  'holds',
  'history',
  'report',
  'rehearse',
  'logs agent-2',
  `check --to ${NEW}`,
  `upgrade --to ${NEW} --dry-run`,
  'release agent-2 --dry-run',
]

/** Lets virtual time pass while the commands run, so that the API server responds. */
async function outputs(): Promise<Map<string, string>> {
  const kubeconfigPath = join(folderWith({}), 'kubeconfig')
  const listener = await listen(world.sandbox.server, { kubeconfigPath })
  const results = new Map<string, string>()
  const env = { KUBECONFIG: kubeconfigPath }
  for (const line of COMMANDS) {
    execFile(process.execPath, ['dist/main.js', ...line.split(' ')], { env }, (_, out, err) =>
      results.set(line, out + err),
    )
    while (!results.has(line)) {
      await world.sandbox.run(() => false, 10)
      await setTimeout(10)
    }
  }
  await listener.close()
  return results
}

test.each(sampleInGate([1, 2], isFirst))(
  'seed %i: no command prints it raw, or suggests running it',
  async (seed) => {
    const next = hostileTexts(seed)
    const budget = `ledger;echo INJECTED${next()}\u001b[2J`
    const odd = `${OLD}\u001b]0;T\u0007${next()}`
    const versions: Record<string, string> = { 'server-1': NEW, 'agent-1': OLD, 'agent-2': odd }
    const answers = [
      { status: 302, headers: { location: `${CHANNEL}${next()}\u202e` } },
      { status: 503, statusLine: next(), body: `{"message":"\u009b${next()}"}` },
    ]
    const logged = await start(
      (name) => versions[name]!,
      () => answers[seed % 2]!,
    )
    await attack(next, budget)

    const results = await outputs()

    for (const [line, text] of results) expectPlain(text, line)
    expectPlain(logged.join(''), 'the log')
    expect(stored()).not.toContain(PASSWORD)
    expect(results.get('explain node agent-2')).toContain(']0;T')
    const { say } = JSON.parse(results.get('status -o json')!)
    const suggested = say.flatMap(({ run = [] }) => run.map(([, command]: string[]) => command))
    const edit = ['kubectl', '-n', 'default', 'edit', 'poddisruptionbudget', budget]
    expect(splitBy('sh', suggested)).toContainEqual(edit)
  },
)

test('long text from a node or a tenant does not swell what the controller stores', async () => {
  await start(
    (name) => (name === 'server-1' ? NEW : OLD),
    () => redirect(NEW),
  )
  await attack(() => 'x'.repeat(30_000), 'y'.repeat(30_000))
  await wait(2)

  const plans = world.sandbox.server.peekAll('plans.upgrade.cattle.io')
  expect(JSON.stringify(world.plan('drains')?.status)).toContain('DrainBlocked')
  const long = JSON.stringify([plans, stored()]).match(/[^xy]{1,60}[xy]{2000}/g) ?? []
  expect(long.map((text) => text.slice(0, 70))).toEqual([])
})

test('a long kubelet version is cut before it is stored, so the release qualifies', async () => {
  const long = `v1.33.3-${'x'.repeat(140_000)}`
  await start(
    (name) => (name === 'agent-1' ? long : NEW),
    () => ({}),
  )
  await world.apply(rolloutPolicy({ release: { soak: '1m' } }))
  await world.apply(planNamed('agents', { drain: undefined }))
  await wait(8)

  expect(world.plan('agents')?.status).toMatchObject({ qualified: [{ version: NEW }] })
  expect(JSON.stringify(world.plan('agents')).length).toBeLessThan(16_384)
})

test.each([
  ['a version without a suffix', redirect('v1.30.1')],
  ['a long address', redirect('x'.repeat(15_000))],
  [
    'a long list of withdrawals',
    { status: 503, headers: { 'x-drover-withdrawn': `${'v1.40.1+rke2r1,'.repeat(900)}` } },
  ],
])('a channel of RKE2 releases that changes to %s changes little', async (_, later) => {
  let answer: Partial<OutsideResponse> = redirect(NEW)
  await start(
    () => NEW,
    () => answer,
  )
  await world.apply(planNamed('follows', { version: undefined, channel: CHANNEL }))
  await wait(3)
  answer = later
  await wait(10)

  const { status } = world.plan('follows')!
  expect(status).toMatchObject({ latestVersion: NEW.replace('+', '-') })
  expect(world.sandbox.server.peekAll('jobs.batch')).toEqual([])
  expect(JSON.stringify(status).length).toBeLessThan(6_000)
})
