/**
 * `drover uninstall` in the middle of everything, with the permissions in `manifests/`, and what is
 * left after the manifests are deleted.
 */
import { readdirSync } from 'node:fs'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { manifestsOf } from '../../support/manifests/objects.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { type Cluster, type Controller, DROVER, NAMESPACE, startCluster } from './cluster.ts'
import { everything, marksOn, nameOf, onlyLeft } from './everything.ts'
import { testNeeding } from './needs.ts'
import { droverAs } from './people.ts'
import { createScenario, type Scenario } from './scenario.ts'
import { deployment, neverDisrupt } from './workloads.ts'

const test = testNeeding('api-server', 'all-nodes')
const LOCK = 'weave.works/kured-node-lock'
const OPTIONAL = ['admission', 'kured', 'network-policy'].map(
  (part) => `manifests/components/${part}`,
)

let cluster: Cluster
let controller: Controller

beforeAll(async () => {
  cluster = await startCluster({ agents: 0, serverVersion: 'v1.40.0+rke2r1' })
  await cluster.apply(...manifestsOf('manifests/components/kured'), {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'kured', namespace: 'kube-system' },
    spec: {
      selector: { matchLabels: { app: 'kured' } },
      template: {
        metadata: { labels: { app: 'kured' } },
        spec: { nodeSelector: { none: 'such' }, containers: [{ name: 'kured', image: 'kured' }] },
      },
    },
  })
  controller = await cluster.controller({
    env: { DROVER_STATUS_DELAY: '1s', SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0' },
  })
}, 180_000)

afterAll(async () => {
  await controller?.stop()
  await cluster?.stop()
}, 60_000)

test('it lets the upgrade that runs end, and leaves the labels of finished nodes, CRDs, Namespace and Plans', async () => {
  const all = await Promise.all(
    ['runs', 'drains', 'fails', 'waves'].map((id) =>
      createScenario(cluster, id, id === 'waves' ? 3 : 2),
    ),
  )
  const [runs, drains, fails, waves] = all as [Scenario, Scenario, Scenario, Scenario]
  const policy = (id: string, spec: object): object =>
    rolloutPolicy({ planNames: [id], ...spec }, id)
  await drains.workload(deployment('drains', 2), neverDisrupt())
  await drains.until(
    'the workload runs',
    async () =>
      (await drains.pods()).filter(({ status }) => status?.phase === 'Running').length === 2,
  )
  for (const node of fails.nodes) fails.machine(node).trouble.programFailures = 1
  await cluster.apply(
    policy('runs', { coordinate: { kured: true } }),
    policy('waves', { waves: [{ name: 'first', size: 1, approval: 'Manual' }] }),
  )
  const gate = runs.gate()
  await drains.apply({ drain: { force: true } })
  await fails.apply()
  await waves.apply()
  await runs.apply({ upgrade: { image: gate.image } })
  await runs.until('an upgrade runs', () => gate.entered.length === 1)
  const drained = await drains.taken()
  await fails.until('a node has failed', async () =>
    (await fails.condition('Complete')).includes('JobFailed'),
  )
  await waves.until('the second wave waits', async () =>
    (await waves.condition('Complete')).includes('AwaitingApproval'),
  )
  const lock = async (): Promise<string | undefined> =>
    (await everything(cluster)).find((object) => nameOf(object) === 'DaemonSet kube-system/kured')
      ?.metadata.annotations?.[LOCK]
  expect(await lock()).toContain('drover')
  await cluster.kubectl('--namespace', NAMESPACE, 'scale', 'deployment/drover', '--replicas=2')
  // Not before, because the Plans have images of their own.
  await cluster.apply(...OPTIONAL.flatMap(manifestsOf))

  const ended = droverAs(cluster, DROVER, 'uninstall')
  await waves.until('it waits for the upgrade', async () =>
    (await waves.condition('Complete')).includes('Uninstalling'),
  )
  await drains.until(
    'the drained node is given back',
    async () => !(await drains.cordoned(drained)),
  )
  gate.open()
  const { code, text } = await ended
  expect(text).toMatch(/^Deployment drover: scaling to 0$/m)
  expect([code, text]).toEqual([0, expect.not.stringContaining('not released:')])

  // The node whose upgrade ran in the meantime has its label, too.
  const [upgraded = '', ofWave = ''] = [
    gate.entered[0],
    waves.nodes.find((node) => waves.runs(node) > 0),
  ]
  expect([await runs.label(upgraded), await waves.label(ofWave)]).toEqual([
    await runs.hash(),
    await waves.hash(),
  ])
  expect(marksOn(await everything(cluster))).toEqual([
    `Node ${upgraded} plan.upgrade.cattle.io/runs`,
    `Node ${ofWave} plan.upgrade.cattle.io/waves`,
  ])
  expect(await lock()).toBeUndefined()

  const label = ['-l', 'app.kubernetes.io/name=drover']
  await cluster.kubectl('delete', '-k', 'manifests', ...label)
  for (const part of OPTIONAL)
    for (const file of readdirSync(part).filter((name) => name !== 'kustomization.yaml'))
      await cluster.kubectl('delete', '-f', `${part}/${file}`, ...label)
  await onlyLeft(cluster, [
    'ConfigMap system-upgrade/kube-root-ca.crt',
    'CustomResourceDefinition plans.upgrade.cattle.io',
    'CustomResourceDefinition rolloutpolicies.drover.io',
    'Namespace system-upgrade',
    ...all.map(({ id }) => `Plan system-upgrade/${id}`),
    'RolloutPolicy system-upgrade/runs',
    'RolloutPolicy system-upgrade/waves',
    'ServiceAccount system-upgrade/default',
  ])
}, 420_000)
