import { expect, test } from '@jest/globals'
import { STATES } from '../../../../src/inspect/fleet/states.ts'
import { drawFleet, drawSummary } from '../../../../src/inspect/fleet/table.ts'
import { columns } from '../../../../src/cli/terminal/format.ts'
import { blockedBy, planWith, type Served, v } from '../../../support/fleet/kit.ts'
import { followed, IN_STATE } from '../../../support/fleet/views.ts'

const WIDE = { width: 200, color: false }

test('each cluster gets a row, trouble first, and one that hangs takes only the timeout', async () => {
  const { clock, view } = await followed(Object.fromEntries(Object.entries(IN_STATE).toReversed()))
  expect(clock.mono()).toBe(5_000)
  const states = Object.keys(STATES).filter((state) => state !== 'NoController')
  expect(view().clusters.map(({ cluster, state }) => [cluster, state])).toEqual(
    states.map((state) => [state, state]),
  )
  const lines = [...drawFleet(view(), WIDE), ...drawSummary(view(), WIDE)]
  expect(lines.map((line) => line.replace(/(until|since) .*/, '$1 TIME'))).toEqual([
    'CLUSTER           STATE              VERSION         TARGET          NODES  DETAILS',
    'Failed            Failed             v1.33.4+rke2r1  v1.33.5+rke2r1  1/3    The upgrade of agent-2 failed',
    'Degraded          Degraded           v1.33.4+rke2r1  v1.33.4+rke2r1  3/3    Job kube-system/helm-install-dns has failed.',
    'Stalled           Stalled            v1.33.4+rke2r1  v1.33.5+rke2r1  1/3    Rancher has disabled Plan all',
    'Unreachable       Unreachable        -               -               -      No response within 5s',
    'Warning           Warning            v1.33.4+rke2r1  v1.33.4+rke2r1  3/3    The channel has not returned a release since TIME',
    'AwaitingApproval  Awaiting approval  v1.33.4+rke2r1  v1.33.5+rke2r1  1/3    Plan all finished a wave of nodes and needs approval to continue',
    'Paused            Paused             v1.33.4+rke2r1  v1.33.4+rke2r1  3/3    Plan all is paused',
    'Upgrading         Upgrading          v1.33.4+rke2r1  v1.33.5+rke2r1  1/3',
    'Waiting           Waiting            v1.33.4+rke2r1  v1.33.5+rke2r1  1/3    The maintenance window is closed until TIME',
    'Soaking           Soaking            v1.33.4+rke2r1  v1.33.4+rke2r1  3/3    v1.33.4+rke2r1 is soaking until TIME',
    'Done              Done               v1.33.4+rke2r1  v1.33.4+rke2r1  3/3',
    'NoPlans           No Plans           v1.33.4+rke2r1  -               -      No Plans in namespace system-upgrade',
    '12 clusters: 1 failed, 1 degraded, 1 stalled, 1 unreachable, 1 warning, 1 awaiting approval, 1 paused, 1 upgrading, 1 waiting, 1 soaking, 1 done, 1 with no Plans',
    'Versions: 11 on v1.33.4+rke2r1, 1 unknown',
  ])
  expect(view().clusters[0]?.run?.[0]?.[1]).toBe('drover --context Failed retry all')
})

test('an unreachable cluster keeps its last version, and the time of its first failure', async () => {
  const clusters: Record<string, Served> = { a: IN_STATE.Done }
  const { clock, view } = await followed(clusters)
  clusters['a'] = 'down'
  await clock.run({ limitMs: 15_000 })
  const [first] = view().clusters
  await clock.run({ limitMs: 60_000 })
  expect(first).toMatchObject({ state: 'Unreachable', version: v('33.4'), text: 'Refused' })
  expect(view().clusters).toEqual([first])
  clusters['a'] = IN_STATE.Done
  await clock.run({ limitMs: 15_000 })
  expect(view().states).toEqual({ Done: 1 })
})

test('the version is the old one until all nodes have left it, and nodes count once', async () => {
  const history = [{ node: 's', from: v('33.3'), version: 'v1.33.4-rke2r1', claimedAt: '' }]
  const other = { name: 'os', spec: { upgrade: { image: 'os' } }, status: { latestVersion: '9' } }
  const { view } = await followed({
    a: [
      planWith({ name: 'servers', status: { history } }),
      planWith({ ...blockedBy('Upgrading', 'cluster'), name: 'agents', version: '33.4' }),
      planWith(other),
    ],
  })
  expect(view().clusters).toMatchObject([
    { version: v('33.3'), target: v('33.4'), nodes: { selected: 6, done: 4 }, complete: false },
  ])
})

test('a target that is too long for a version is left out', async () => {
  const latestVersion = `v1.33.5-${'x'.repeat(100)}`
  const { view } = await followed({ a: [planWith({ status: { latestVersion } })] })
  expect(view().clusters).toMatchObject([{ version: v('33.4'), target: undefined }])
})

test('a named Plan is stalled if the Plan that it waits for is', async () => {
  const waits = blockedBy('WaitingForPlan', 'cluster', { blockedBy: 'Plan/system-upgrade/servers' })
  const a = [
    planWith({ ...blockedBy('Downgrade', 'person'), name: 'servers' }),
    planWith({ ...waits, name: 'agents' }),
    planWith({ name: 'idle' }),
  ]
  expect((await followed({ a }, ['agents'])).view().clusters).toMatchObject([
    { state: 'Stalled', reason: 'Downgrade', nodes: { selected: 3 } },
  ])
  expect((await followed({ a }, ['idle'])).view().states).toEqual({ Done: 1 })
})

test('a version whose soak is not running is a warning', async () => {
  const message = 'version 1 is not qualified yet: the policy is invalid'
  const conditions = [
    { type: 'Complete', status: 'True' },
    { type: 'Ready', status: 'False', reason: 'ReleaseSoaking', message },
  ]
  const { view } = await followed({ a: [planWith({ status: { conditions } })] })
  expect(view().clusters).toMatchObject([{ state: 'Warning', text: `V${message.slice(1)}` }])
})

test('a complete cluster is not done while it is settling', async () => {
  const message = 'Job kube-system/helm-install-rke2-canal has not finished'
  const health = {
    state: 'Healthy',
    since: '2026-01-01T00:00:00Z',
    message: `not settled yet: ${message}`,
    components: [{ name: 'Job/helm-install-rke2-canal', state: 'Settling', message }],
  }
  const { view } = await followed({ a: [planWith({ status: { health } })] })
  expect(view().clusters).toMatchObject([
    { state: 'Waiting', complete: true, text: expect.stringContaining(message) },
  ])
})

test('names are sorted by their numbers, are never cut, and cannot control the terminal', async () => {
  const long = `arn:aws:${'x'.repeat(90)}/one`
  const names = ['shop-10', 'shop-9', 'a\u001b[2J\nb\u202e', '東京', long]
  const { view } = await followed(Object.fromEntries(names.map((name) => [name, IN_STATE.Failed])))
  const lines = drawFleet(view(), { width: 80, color: false })
  const rows = lines.filter((line) => line.includes('Failed  '))
  expect(rows.map((line) => line.split('  ')[0])).toEqual([
    'a [2J b',
    long,
    'shop-9',
    'shop-10',
    '東京',
  ])
  expect(new Set(rows.map(columns)).size).toBe(1)
  expect(lines.filter((line) => line === '  The upgrade of agent-2 failed')).toHaveLength(5)
})

test('without a Plan that upgrades Kubernetes, the nodes of the other Plans count', async () => {
  const plan = planWith({ spec: { upgrade: { image: 'os' } }, status: { latestVersion: '9' } })
  const { view } = await followed({ a: [plan] })
  expect(view().clusters).toMatchObject([{ state: 'Done', nodes: { selected: 3, done: 3 } }])
})
