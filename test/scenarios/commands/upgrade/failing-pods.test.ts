/** What an operator sees while the pods of a Job fail, and how to get out. */
import { expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { readHoldSources } from '../../../../src/operate/actions/holds.ts'
import { decideOnce } from '../../../../src/controller/decide-once.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { upgradeProgram } from '../../../../src/sandbox/programs/upgrade.ts'
import { explainNode } from '../../../support/cli/explain.ts'
import { NEW, serverPlan, settingsFor } from '../../../support/controller/harness.ts'
import { PLANS } from '../../../support/names.ts'
import { type Cluster, createCluster, flat, policy } from './harness.ts'

const [LOWER, INSTALLED, HIGHER] = ['v1.33.3+k3s1', 'v1.33.4+k3s1', 'v1.34.1+k3s1']
const REFUSAL = `Error: Current k3s version ${INSTALLED} is higher than k3s version ${LOWER}`
const LOGS = 'see "kubectl drover logs server-1"'
const JOBS = '/apis/batch/v1/namespaces/system-upgrade/jobs'

async function k3sCluster(): Promise<Cluster> {
  const cluster = await createCluster({
    installed: false,
    cluster: { agents: 0, version: INSTALLED },
  })
  cluster.controller('drover', {
    SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99',
    SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: '900',
  })
  await cluster.wait(() => false, 5_000)
  await cluster.apply(
    policy({ planNames: ['server-plan'], versionPath: { allow: [`${INSTALLED}>${LOWER}`] } }),
  )
  return cluster
}

const k3sPlan = (version: string, spec: object = {}) =>
  serverPlan({ version, upgrade: { image: 'rancher/k3s-upgrade' }, ...spec })

const statusOf = (cluster: Cluster) =>
  (cluster.plan('server-plan')?.status as PlanStatus | undefined)?.nodeStatuses?.[0]

const clientOf = ({ sandbox }: Cluster) => createClient(sandbox.process('laptop', 'admin'))

async function untilSaid(cluster: Cluster, message: string): Promise<void> {
  await cluster.wait(() => statusOf(cluster)?.message?.startsWith(message) === true, 180_000)
  expect(statusOf(cluster)).toMatchObject({
    reason: 'PodsFailing',
    message: expect.stringContaining(message),
  })
}

async function expectFailureAsAnnounced(cluster: Cluster): Promise<void> {
  const failsAt = Date.parse(statusOf(cluster)?.failsAt ?? '')
  await cluster.wait(() => statusOf(cluster)?.phase === 'Failed')
  const earlyMs = failsAt - cluster.sandbox.clock.wall()
  expect(earlyMs).toBeGreaterThanOrEqual(0)
  expect(earlyMs).toBeLessThanOrEqual(120_000)
}

async function warningsOf(cluster: Cluster): Promise<unknown[]> {
  const path = '/api/v1/namespaces/system-upgrade/events'
  const { items } = await cluster.sandbox.finish(clientOf(cluster).list(path))
  return items.flatMap(({ type, reason, message }) =>
    type === 'Warning' && reason === 'PodsFailing' ? [message] : [],
  )
}

test('every command shows a downgrade that the K3s script refuses', async () => {
  const cluster = await k3sCluster()
  const { sandbox } = cluster
  const settings = settingsFor()
  const run = cluster.start(`--to ${LOWER} --yes`)
  const first = `1 upgrade pod has failed with exit code 1: ${REFUSAL}; ${LOGS}`
  const fourth = `4 upgrade pods have failed, the last with exit code 1: ${REFUSAL}; ${LOGS}`
  await untilSaid(cluster, first)
  await untilSaid(cluster, fourth)

  expect(await warningsOf(cluster)).toEqual([
    `Node server-1: ${first}`,
    expect.stringContaining(': 2 upgrade pods'),
    expect.stringContaining(': 3 upgrade pods'),
    `Node server-1: ${fourth}`,
  ])
  const once = await sandbox.finish(decideOnce(sandbox.process('cli', 'admin'), settings))
  expect(explainNode('server-1', once.cluster, once.decision)?.join()).toContain(
    `PodsFailing: ${fourth}`,
  )
  const inventory = await sandbox.finish(readHoldSources(clientOf(cluster), settings.namespace))
  const report = reportOf(inventory, { settings, plans: [], cluster: 'prod', now: 0 })
  expect(reportMarkdown(report).join('\n')).toContain(
    `### Nodes with failing pods\n\n- \`server-1\`: \`PodsFailing: ${fourth}`,
  )

  await expectFailureAsAnnounced(cluster)
  const { code, out } = await run.done()
  expect(code).toBe(3)
  expect(flat(out)).toContain('! rancher/k3s-upgrade refuses to downgrade server-1')
  const lines = out.split('\n')
  const index = lines.findIndex((line) => line.includes(fourth))
  expect(lines.slice(index - 1, index + 3).join('\n')).toMatch(
    /Pods failing: .*\n.* the node fails by .*\n.* Show the logs: drover --context prod logs server-1.*\n.* End unknown$/,
  )
  expect(out.slice(out.indexOf('Pods failing'))).not.toMatch(
    /(Ends|Done) (at|in) about|min left|Overdue/,
  )
})

test('a higher version from an earlier month is refused too', async () => {
  const cluster = await k3sCluster()
  const dates = { [INSTALLED]: '2026-02-01T00:00:00Z', [HIGHER]: '2026-01-31T00:00:00Z' }
  cluster.sandbox.programs.set('rancher/k3s-upgrade', upgradeProgram('k3s', dates))
  await cluster.apply(k3sPlan(HIGHER))
  await untilSaid(cluster, '1 upgrade pod has failed with exit code 1: Error: Current build date')

  dates[INSTALLED] = '2026-01-31T23:00:00Z'
  expect(await cluster.wait(() => cluster.complete('server-plan'))).toBe(true)
})

test('failing prepare pods are shown, with their deadline', async () => {
  const cluster = await k3sCluster()
  const prepare = { image: 'busybox', command: ['sh', '-c', 'echo no space; exit 7'] }
  await cluster.apply(k3sPlan(HIGHER, { prepare }))

  await untilSaid(
    cluster,
    `4 prepare pods have failed, the last with exit code 7: no space; ${LOGS}`,
  )
  await expectFailureAsAnnounced(cluster)
  expect(cluster.versions()).toEqual([INSTALLED])
})

test.each<[string, (hash: string) => object, string]>([
  ['another version', () => ({ spec: { version: HIGHER } }), HIGHER],
  ['an abort', (hash) => ({ metadata: { annotations: { 'drover.io/abort': hash } } }), INSTALLED],
])(
  'deleting the Job after %s frees the node, as the runbook says',
  async (_name, edit, version) => {
    const cluster = await k3sCluster()
    const { sandbox } = cluster
    await cluster.apply(k3sPlan(LOWER))
    await untilSaid(cluster, '4 upgrade pods')

    await cluster.patch(
      `${PLANS}/server-plan`,
      edit(cluster.plan('server-plan')!.status!.latestHash!.slice(0, 8)),
    )
    const query = { labelSelector: 'upgrade.cattle.io/node=server-1' }
    const { items } = await sandbox.finish(clientOf(cluster).list(JOBS, { query }))
    const path = `${JOBS}/${(items[0]!['metadata'] as { name: string }).name}`
    const body = { propagationPolicy: 'Background' }
    await sandbox.finish(
      sandbox.as('admin').send({ method: 'DELETE', path, body }, new AbortController().signal),
    )
    await cluster.wait(() => false, 300_000)

    expect(cluster.versions()).toEqual([version])
    expect(cluster.node('server-1').spec.unschedulable ?? false).toBe(false)
  },
)

test('a good upgrade of RKE2 reports no failing pod', async () => {
  const cluster = await createCluster({ cluster: { servers: 3 } })

  const { code, out } = await cluster.run(`--to ${NEW} --yes`)

  expect([code, await warningsOf(cluster)]).toEqual([0, []])
  expect(out).not.toMatch(/Pods ?failing/i)
})
