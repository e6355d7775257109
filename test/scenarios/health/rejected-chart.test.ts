/** What becomes of a rejected chart's Job depends on the release. The result must not. */
import { expect, test } from '@jest/globals'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { addChart, CHART, HELM_CHART, UNMANAGED } from '../commands/upgrade/crds-kit.ts'
import { createCluster, idle } from '../commands/upgrade/harness.ts'
import { patchPlans, stored, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { unfinishedChart } from './health-kit.ts'

test.each([
  ['keeps running', 'v1.35.1+rke2r1', 'v1.35.2+rke2r1'],
  ['completes', 'v1.35.5+rke2r1', 'v1.35.6+rke2r1'],
  ['completes and is replaced', 'v1.36.2+rke2r1', 'v1.36.3+rke2r1'],
])(
  'a rejected chart whose Job %s stops the agents, and a rollback repairs it',
  async (_job, from, to) => {
    const cluster = await supervisedCluster({ cluster: { version: from, agents: 1 } })
    cluster.sandbox.releases.set(to, 'rejectedChart')

    const upgrade = await cluster.run(`--to ${to} --yes`)

    expect([upgrade.code, cluster.sandbox.machines.get('agent-1')?.running]).toEqual([3, from])
    expect(cluster.status()).toContain('helm-install-rke2-flannel')

    const { code, out } = await cluster.run('rollback --yes')

    expect([code, cluster.versions()]).toEqual([0, [from]])
    expect(out.slice(out.lastIndexOf('The cluster is back'))).not.toContain('Warning')
  },
)

const [FROM, TO] = ['v1.35.5+rke2r1', 'v1.35.6+rke2r1']

test('a new leader knows of the failure after the pod that showed it is gone', async () => {
  const cluster = await createCluster({ installed: false, cluster: { version: FROM, agents: 1 } })
  const { sandbox } = cluster
  const first = cluster.controller('drover-1', PROTECT)
  await idle(cluster, 0.1)
  sandbox.releases.set(TO, 'rejectedChart')
  const upgrade = cluster.start(`--to ${TO} --yes`)
  await cluster.wait(() => cluster.versions().includes(TO))
  await idle(cluster, 2)

  const pods = sandbox.server.peekAll('pods').map(({ metadata }) => metadata.name)
  const path = `/api/v1/namespaces/kube-system/pods/${pods.find((name) => name.startsWith('helm-'))}`
  const deletion = sandbox
    .as('admin')
    .send({ method: 'DELETE', path }, new AbortController().signal)
  expect(await sandbox.finish(deletion)).toMatchObject({ status: 200 })
  first.crash()
  cluster.controller('drover-2', PROTECT)

  expect([(await upgrade.done()).code, sandbox.machines.get('agent-1')?.running]).toEqual([3, FROM])
})

test('no rollback lets Helm uninstall a failed chart of CRDs that have objects', async () => {
  const cluster = await supervisedCluster({ cluster: { version: FROM, agents: 0 } })
  await addChart(cluster)
  expect((await cluster.run(`--to ${TO} --yes`)).code).toBe(0)
  cluster.sandbox.releases.set(TO, 'rejectedChart')
  const labels = { 'helmcharts.helm.cattle.io/chart': CHART }
  const env = [{ name: 'EXPECTED_RELEASE_REVISION', value: '1' }]
  const containers = [{ name: 'helm', image: 'rancher/klipper-helm:v1', args: [TO], env }]
  const spec = { restartPolicy: 'OnFailure', nodeName: 'server-1', containers }
  await cluster.apply({
    ...unfinishedChart(CHART),
    spec: { template: { metadata: { labels }, spec } },
  })
  await idle(cluster, 1)

  expect((await cluster.run('rollback --yes')).out).toMatch(
    /✗ Chart .* would find a failed release/,
  )
  await patchPlans(
    cluster,
    {
      spec: { version: FROM },
      metadata: { annotations: { 'drover.io/rollback': `${TO}>${FROM}` } },
    },
    ['server-plan'],
  )
  await idle(cluster, 1)
  expect([stored(cluster).status.leadingHold?.reason, cluster.versions()]).toEqual([
    'CrdsAtRisk',
    [TO],
  ])

  await cluster.patch(HELM_CHART, UNMANAGED)
  expect(await cluster.wait(() => cluster.versions().includes(FROM))).toBe(true)
})

test('a rollback waits for a Job that takes two minutes to repair the chart', async () => {
  const cluster = await supervisedCluster({ cluster: { version: FROM, agents: 0 } })
  cluster.sandbox.releases.set(TO, 'rejectedChart')
  expect((await cluster.run(`--to ${TO} --yes`)).code).toBe(3)
  cluster.sandbox.programs.set(
    'rancher/klipper-helm',
    async (_pod, _machine, { clock, killed }) => {
      await clock.sleep(120_000, killed)
      return 0
    },
  )

  const { out } = await cluster.run('rollback --yes')

  expect(out.slice(out.lastIndexOf('The cluster is back'))).not.toContain('Warning')
  expect(stored(cluster).status.health?.state).toBe('Healthy')
})
