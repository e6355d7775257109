/** `check`, the confirmation, `status` and `report` say whether nodes can roll back. */
import { expect, test } from '@jest/globals'
import type { PlanSpec } from '../../../../src/api/plan/plan.ts'
import { checkText } from '../../../../src/commands/check/text.ts'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import { planView } from '../../../../src/controller/watch/views.ts'
import { answering, check, found } from '../../../support/check/kit.ts'
import { NEW, serverPlan, settingsFor } from '../../../support/controller/harness.ts'
import { AUTO } from '../../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type Cluster, createCluster, flat } from './harness.ts'

const ROLLS_BACK = 'A release that does not start is rolled back automatically'
const TURN_ON = 'Set supervise: Auto in the RolloutPolicy, or DROVER_SUPERVISE=Auto'

async function clusterWith(env: Record<string, string>): Promise<Cluster> {
  const cluster = await createCluster({ installed: false })
  cluster.controller('drover-1', env)
  await cluster.sandbox.run(() => false, 5000)
  return cluster
}

function statusAndReport({ sandbox }: Cluster): [status: string, report: string] {
  const plans = sandbox.server
    .peekAll('plans.upgrade.cattle.io')
    .map((raw) => planView(raw as never)!)
  const [settings, now] = [settingsFor(), sandbox.clock.wall()]
  const status = drawStatus(viewOf({ settings, plans, nodes: [], now }), {
    width: 200,
    color: false,
  })
  const inventory = {
    plans,
    nodes: [],
    namespace: settings.namespace,
    policies: [],
    namespaces: [],
  }
  const report = reportOf(inventory, { settings, plans: [], cluster: undefined, now })
  return [flat(status.join('\n')), reportMarkdown(report).join('\n')]
}

test.each([
  ['Auto', AUTO, ROLLS_BACK, '**Automatic rollback:** yes'],
  [
    'Off',
    {},
    `Automatic rollback is off, because upgrades are not supervised. ${TURN_ON}`,
    TURN_ON,
  ],
])("all four follow the controller's default %s", async (mode, env, sentence, reported) => {
  const cluster = await clusterWith(env)

  const checked = await check(cluster, { to: NEW })
  const { out } = await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => cluster.node('server-1').spec.unschedulable === true)
  const [status, report] = statusAndReport(cluster)

  expect(flat(checkText(checked).join('\n'))).toContain(`Rollback: ${sentence}`)
  expect(found(checked, 'rollback')).toEqual([])
  // These two screens show only exceptions.
  for (const screen of [flat(out), status]) {
    expect(/automatic rollback is off/i.test(screen)).toBe(mode === 'Off')
    expect(screen.includes(TURN_ON)).toBe(mode === 'Off')
  }
  expect(report).toContain(reported)
})

test('a node that fell back is named after the rollout', async () => {
  const cluster = await clusterWith(AUTO)
  cluster.sandbox.machines.get('agent-2')!.trouble.payload = { refusal: 'WritableByOthers' }

  const { code, out } = await cluster.run(`--to ${NEW} --yes`)

  expect(code).toBe(0)
  for (const text of [flat(out), ...statusAndReport(cluster)])
    expect(text).toContain('agent-2 was not supervised and cannot roll back')
})

test.each<[Partial<PlanSpec>['upgrade'], boolean, string]>([
  [{ image: 'drover-rke2-upgrade' }, true, 'DroverImage'],
  [{ image: 'drover-rke2-upgrade', args: ['upgrade', '--no-rollback'] }, false, 'Disabled'],
  [{ image: 'rancher/rke2-upgrade', command: ['sh'] }, false, 'CustomCommand'],
])('a Plan with %j rolls back: %s', async (upgrade, automatic, reason) => {
  const cluster = await clusterWith(AUTO)
  await cluster.apply(rolloutPolicy({ paused: true, verify: { version: 'Kubelet' } }))
  await cluster.apply(serverPlan({ nodeSelector: {}, upgrade }))

  expect((await check(cluster, { to: NEW })).rollback).toMatchObject([{ automatic, reason }])
})

test.each([
  ['Auto', 'warning NoRollback'],
  ['Required', 'error CannotSupervise'],
])('under %s, a node of another architecture is a %s', async (supervise, finding) => {
  const cluster = await clusterWith({})
  await cluster.apply(rolloutPolicy({ supervise }))
  const labels = { 'kubernetes.io/arch': 'arm' }
  await cluster.patch('/api/v1/nodes/agent-1', { metadata: { labels } })

  const checked = await check(cluster, { to: NEW })

  expect(found(checked, 'rollback')).toEqual([finding])
  expect(checked.rollback.map(({ message }) => message).toSorted()).toEqual([
    expect.stringMatching(/^on agent-1, upgrades cannot be supervised .* architecture arm$/),
    'on agent-2, server-1, a release that does not start is rolled back automatically',
  ])
})

test('check does not guess when it cannot read the Lease', async () => {
  const cluster = await clusterWith(AUTO)
  const forbidden = { status: 403, body: { kind: 'Status', message: 'no' } }
  const answer = answering({ '/leases/system-upgrade-controller': forbidden })

  const { rollback, notChecked } = await check(cluster, { to: NEW, answer })

  expect([rollback, notChecked.map((note) => note.check)]).toEqual([
    [],
    expect.arrayContaining(['rollback']),
  ])
})

test('the default of an earlier leader does not count', async () => {
  const cluster = await clusterWith(AUTO)
  const lease = '/apis/coordination.k8s.io/v1/namespaces/system-upgrade/leases'
  await cluster.patch(`${lease}/system-upgrade-controller`, { spec: { holderIdentity: 'suc' } })

  expect((await check(cluster, { to: NEW })).rollback).toMatchObject([{ reason: 'Off' }])
})

test('check accepts the etcd snapshot that Drover will take', async () => {
  const cluster = await clusterWith(AUTO)
  await cluster.apply(rolloutPolicy({ etcdSnapshot: { policy: 'Require' } }))

  expect(found(await check(cluster, { to: NEW }), 'snapshot')).toEqual([])
})
