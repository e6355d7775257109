/**
 * What `drover status` and the page of `drover view` show of real rollouts, in the six states that
 * people see most. `UPDATE_DOCS=1 npm test -- test/scenarios/status/status.test.ts` keeps them
 * in test/support/view/states.json, from which the tests of terminal and page draw their pictures.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, expect } from '@jest/globals'
import type { Plan } from '../../../src/api/plan/plan.ts'
import { timeFormatAt } from '../../../src/cli/terminal/time-format.ts'
import { follow } from '../../../src/inspect/view/follow.ts'
import { versionsShown } from '../../../src/inspect/view/headline.ts'
import { endText } from '../../../src/inspect/view/heading.ts'
import type { View } from '../../../src/inspect/view/view.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { calm, NEW, story, type Story } from '../../support/controller/story.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const KEPT = 'test/support/view/states.json'
const kept = JSON.parse(readFileSync(KEPT, 'utf8')) as Record<string, View>
const seen: Record<string, View> = {}
afterAll(() => {
  if (process.env['UPDATE_DOCS'] === '1')
    writeFileSync(KEPT, `${JSON.stringify({ ...kept, ...seen }, null, 1)}\n`)
})

/**
 * Which node is at work, and for how long, changes with every request that the controller sends.
 */
const withoutChance = ({ say, plans, nodes, groups }: View) => {
  const plain = (value: unknown): unknown =>
    JSON.parse(
      JSON.stringify(value)
        .replace(/\d{4}-\d\d-\d\dT[\d:]+Z/g, 'TIME')
        .replace(/(?<=\w)-[\da-z]+(?:-[\da-z]{5})?\b/g, '')
        .replace(/\d+/g, '0')
        .replace(/ It also blocks [^"]*|,"alsoNodes":\[.*?\]|"alsoNodes":\[.*?\],/g, ''),
    )
  return {
    say: plain(say.map((notice) => ({ ...notice, failure: { ...notice.failure, nodes: [] } }))),
    plans: plans.map(({ name, waves }) => [name, waves]),
    named: nodes?.flatMap(({ name, phase, steps }) =>
      say.some(({ node }) => node === name) ? [[phase, ...steps.map(([what]) => what)]] : [],
    ),
    groups: groups?.map(({ name, nodes: members }) => [name, members.length]),
  }
}

/** As `drover status -o json` says it to somebody who may not read one kind. */
async function look({ sandbox }: Story, forbidden = 'none'): Promise<View> {
  const { transport, ...rest } = sandbox.process('drover-cli', 'person')
  const send: typeof transport.send = (request, signal) =>
    request.path.endsWith(forbidden)
      ? Promise.resolve({ status: 403, body: {} })
      : transport.send(request, signal)
  const own = { ...rest, transport: { ...transport, send } }
  const end = new AbortController()
  const followed = {
    settings: settingsFor(),
    plans: [],
    prefixes: { command: 'drover', kubectl: 'kubectl' },
    cluster: 'prod-eu1',
  }
  const view = (
    await sandbox.finish(
      follow(own, createClient(own, { signal: end.signal }), followed, end.signal),
    )
  ).view()
  end.abort()
  const [first, ...others] = view.say
  // That notice is the same in every state. See test/scenarios/commands/upgrade/rollback.test.ts.
  return { ...view, say: [first, ...others.filter(({ topic }) => topic !== 'NoRollback')] }
}

async function keep(s: Story, name: string): Promise<View> {
  const view = await look(s)
  seen[name] = view
  if (process.env['UPDATE_DOCS'] !== '1')
    expect(withoutChance(view)).toEqual(withoutChance(kept[name]!))
  return view
}

const [servers, agents] = objectsIn(
  '',
  read('examples/rke2/by-version.yaml'),
) as unknown as readonly [Plan, Plan]

/** Applies the Plans of the documentation, with servers that are only cordoned. */
async function roll(s: Story, ofAgents: object = {}): Promise<void> {
  // How long a chart is settling depends on the server that its Job lands on.
  s.sandbox.programs.set('rancher/klipper-helm', async () => 0)
  await s.begin()
  await s.apply({ ...servers, spec: { ...servers.spec, drain: undefined } })
  await s.apply({ ...agents, spec: { ...agents.spec, concurrency: 2, ...ofAgents } })
}

const policy = (spec: object) => rolloutPolicy({ planNames: ['agent-plan'], ...spec }, 'careful')

/** Upgrades take about as long as real ones, and workloads stay off the servers. */
const machine = (spec: MachineSpec): MachineSpec => ({
  ...spec,
  pullMs: 20_000,
  restartMs: [60_000, 240_000],
  ...(spec.role === 'server'
    ? { taints: [{ key: 'node-role.kubernetes.io/etcd', effect: 'NoSchedule' }] }
    : {}),
})
const cluster = (
  agentCount: number,
  more: StandardClusterOptions = {},
): StandardClusterOptions => ({
  agents: agentCount,
  machine,
  ...more,
})

const agentsOf = (s: Story) =>
  (s.plan('agent-plan')?.status as Plan['status'] | undefined)?.nodeCounts
const ledger = { name: 'ledger', replicas: 1, minAvailable: 1 }

story(
  'blocked by a budget that never allows a drain, then done',
  { cluster: cluster(5, { workloads: [ledger] }), sandbox: calm },
  async (s) => {
    await roll(s)
    await s.until('a drain is blocked', () =>
      s.condition('agent-plan', 'Stalled').includes('never allows'),
    )
    const { say, end } = await keep(s, 'blocked')
    expect(say).toHaveLength(1)
    expect(end).toEqual({ minutes: expect.any(Number), after: 'that' })
    expect(say[0]).toMatchObject({
      reason: 'DrainBlocked',
      endedBy: 'person',
      text: `${say[0].node} cannot be drained`,
      run: [
        ['Change the PodDisruptionBudget', 'kubectl -n default edit poddisruptionbudget ledger'],
      ],
    })
    await s.wait(5 * MINUTE)
    await s.patch('/apis/apps/v1/namespaces/default/deployments/ledger', { spec: { replicas: 2 } })
    await s.until('all is done', () => s.complete('agent-plan'))
    // For the health check.
    await s.wait(MINUTE)
    expect(await keep(s, 'done')).toMatchObject({
      say: [{ text: `All 8 nodes run ${NEW}` }],
      end: { minutes: expect.any(Number) },
    })
  },
)

story(
  'a wave that has to be approved, then a closed window',
  { cluster: cluster(8), sandbox: calm },
  async (s) => {
    await s.begin()
    await s.apply(
      policy({
        waves: [
          { name: 'canary', size: 1, approval: 'Manual' },
          { name: 'half', size: '50%' },
        ],
      }),
    )
    await roll(s)
    await s.until('the approval is asked for', () =>
      s.condition('agent-plan', 'Complete').includes('AwaitingApproval'),
    )
    await s.wait(10 * MINUTE)
    expect(await keep(s, 'approval')).toMatchObject({
      say: [
        {
          reason: 'AwaitingApproval',
          endedBy: 'person',
          run: [['Approve', 'drover approve agent-plan']],
        },
      ],
      plans: [{ name: 'server-plan' }, { name: 'agent-plan', waves: ['canary', 'half'] }],
      end: { minutes: expect.any(Number), after: 'approval' },
    })
    const { say: same, end: unknown } = await look(s, '/rolloutpolicies')
    expect([same[0].reason, unknown]).toEqual(['AwaitingApproval', undefined])
    await s.patch('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/careful', {
      spec: { waves: null, windows: [{ start: '0 22 * * SAT', duration: '6h' }] },
    })
    await s.until('the window is waited for', () =>
      s.condition('agent-plan', 'Complete').includes('outside the maintenance windows'),
    )
    await s.wait(MINUTE)
    const { say, end, nodes } = await keep(s, 'outsideWindow')
    expect(say).toMatchObject([
      {
        reason: 'OutsideWindow',
        endedBy: 'time',
        text: 'The maintenance window is closed until 2026-01-03T22:00:00Z',
        retryAt: '2026-01-03T22:00:00Z',
      },
    ])
    expect(end).toEqual({ at: expect.stringMatching(/^2026-01-03T2[23]:/) })
    expect(nodes?.at(-1)?.expected?.[0]).toMatch(/^2026-01-03T2[23]:/)
  },
)

story(
  'a server that does not come back with the new release',
  { cluster: cluster(5), sandbox: calm },
  async (s) => {
    await roll(s)
    await s.until('the first server is done', () =>
      s.nodes().some(({ status }) => status.nodeInfo.kubeletVersion === NEW),
    )
    s.sandbox.releases.set(NEW, 'crash')
    await s.until(
      'another has failed',
      () => s.condition('server-plan', 'Stalled').startsWith('True'),
      HOUR,
    )
    await s.wait(5 * MINUTE)
    const { say, nodes, end } = await keep(s, 'failed')
    expect(end).toEqual({ minutes: expect.any(Number), after: 'that' })
    expect(say[0]).toMatchObject({
      reason: 'PreviousFailure',
      failed: true,
      run: [
        [`On ${say[0].node}, read the log`, 'journalctl -u rke2-server -n 100'],
        ['Fix the node, then retry', 'drover retry server-plan'],
      ],
    })
    expect(nodes?.find(({ name }) => name === say[0].node)?.phase).toBe('Failed')
  },
)

story(
  'a node on hold is left out of the forecast, also while its Plan is paused',
  { cluster: cluster(3), sandbox: calm },
  async (s) => {
    await roll(s)
    await s.patch('/api/v1/nodes/agent-2', {
      metadata: { annotations: { 'drover.io/hold': 'disk' } },
    })
    await s.until('the servers are done', () => s.complete('server-plan'), HOUR)
    const pause = (value: string | null) =>
      s.patch('/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/agent-plan', {
        metadata: { annotations: { 'drover.io/paused': value } },
      })
    for (const value of ['true', null]) {
      await pause(value)
      await s.wait(10_000)
      const view = await look(s)
      const forecast = view.nodes
        ?.filter(({ expected }) => expected !== undefined)
        .map(({ name }) => name)
      expect(forecast?.toSorted()).toEqual(['agent-1', 'agent-3'])
      expect(endText(view, timeFormatAt(Date.parse(view.now)))).toMatch(
        value === null ? /^Ends at .*, 1 node left out$/ : /^Once unblocked, .*, 1 node left out$/,
      )
    }
  },
)

story(
  'a pending node that is down has no expected time',
  { cluster: cluster(3), sandbox: calm },
  async (s) => {
    s.sandbox.machines.get('agent-2')!.powerOff()
    await s.wait(5 * MINUTE)
    await roll(s, { concurrency: 1 })
    await s.until('an agent is claimed', () => s.slots('agent-plan').length > 0, HOUR)
    await s.wait(10_000)
    const { nodes, leftOut } = await look(s)
    expect([nodes?.find(({ name }) => name === 'agent-2'), leftOut]).toEqual([
      expect.not.objectContaining({ expected: expect.anything() }),
      1,
    ])
  },
)

story('a Plan that patches the system names no versions', { cluster: cluster(1) }, async (s) => {
  await s.begin()
  const upgrade = { image: 'registry.example/patch', command: ['true'] }
  await s.apply({ ...agents, spec: { ...agents.spec, version: 'v1', prepare: undefined, upgrade } })
  await s.wait(5000)
  const view = await look(s)
  expect([view.to, versionsShown(view)]).toEqual(['v1', []])
})

const zoneOf = (name: string) => name.slice(0, 5)
const fleet = cluster(42, {
  servers: 1,
  agentName: (i) => `fra-${'abcd'[i % 4]}-${Math.ceil(i / 4)}`,
  // A third was installed with the new release.
  machine: (spec) => ({
    ...machine(spec),
    ...(/-[1-4]$/.test(spec.name) ? { version: NEW } : {}),
    labels: { 'topology.kubernetes.io/zone': zoneOf(spec.name) },
  }),
  workloads: [{ name: 'kafka', replicas: 3, minAvailable: 2, readyAfterMs: 240_000 }],
})
story('more nodes than rows', { cluster: fleet, sandbox: calm }, async (s) => {
  await s.begin()
  await s.apply(policy({ failure: { maxFailures: 5 } }))
  s.sandbox.machines.get('fra-b-7')!.trouble.programFailures = 100
  await roll(s, { concurrency: 21 })
  await s.until(
    'one has failed, and most are done',
    () => agentsOf(s)?.failed === 1 && agentsOf(s)!.done > 20,
    HOUR,
  )
  expect(await keep(s, 'fleet')).toMatchObject({
    say: [
      { text: expect.stringMatching(/ of 43 nodes upgraded, /) },
      { failed: true },
      { reason: 'DrainBlocked', endedBy: 'cluster' },
    ],
  })
})
