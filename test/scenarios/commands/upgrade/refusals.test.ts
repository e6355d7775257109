/** When `drover upgrade` refuses, it names the cause and the remedy, and has written nothing. */
import { expect, test } from '@jest/globals'
import { readUpgradeFlags } from '../../../../src/commands/upgrade/flags.ts'
import type { MachineSpec } from '../../../../src/sandbox/machines/model.ts'
import { ownerOf } from '../../../../src/operate/planning/owner.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { agentPlan, DEPLOYMENT, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { type Cluster, channels, createCluster, withMetadata } from './harness.ts'

async function expectRefusal(cluster: Cluster, message: string, args = `--to ${NEW}`) {
  const { code, err } = await cluster.run(`${args} --yes --no-wait --ignore-check-errors`)
  expect(err).toContain(message)
  expect([code, cluster.writes()]).toEqual([1, []])
}

const helm = { 'meta.helm.sh/release-name': 'plans' }

test.each([
  ['Rancher', 'in Rancher', { labels: { 'rancher-managed': 'true' } }],
  ['Fleet', 'release plans', { annotations: { ...helm, 'objectset.rio.cattle.io/id': 'x' } }],
  ['Helm', 'release plans', { annotations: helm }],
  [
    'Flux',
    'HelmRelease flux/plans',
    {
      annotations: helm,
      labels: {
        'helm.toolkit.fluxcd.io/name': 'plans',
        'helm.toolkit.fluxcd.io/namespace': 'flux',
      },
    },
  ],
  [
    'Argo CD',
    'Application infra',
    { annotations: { 'argocd.argoproj.io/tracking-id': 'infra:upgrade.cattle.io/Plan:ns/a' } },
  ],
  [
    'Argo CD',
    'Application infra',
    {
      labels: { 'app.kubernetes.io/instance': 'infra' },
      managedFields: [{ manager: 'argocd-controller' }],
    },
  ],
  [
    "the servers' manifests directory",
    'AddOn plans',
    {
      annotations: {
        'objectset.rio.cattle.io/id': '',
        'objectset.rio.cattle.io/owner-gvk': 'k3s.cattle.io/v1, Kind=Addon',
        'objectset.rio.cattle.io/owner-name': 'plans',
      },
    },
  ],
  [
    'UpgradePlan edge',
    'in that object',
    {
      ownerReferences: [
        { apiVersion: 'a/v1', kind: 'UpgradePlan', name: 'edge', uid: '1', controller: true },
      ],
    },
  ],
])('recognizes a Plan of %s', (tool, where, metadata) => {
  expect(ownerOf(metadata)).toEqual({ tool, where: expect.stringContaining(where) })
})

test('common labels do not make an owner', () => {
  const labels = { 'rancher-managed': 'false', 'app.kubernetes.io/instance': 'a' }
  expect(ownerOf({ labels, managedFields: [{ manager: 'kubectl' }] })).toBeUndefined()
})

const old = (spec: object = {}, metadata: object = {}) =>
  withMetadata(serverPlan({ version: OLD, ...spec }), metadata)
const image = (name: string) => old({ upgrade: { image: name } })

test.each([
  [
    'Plan server-plan is managed by Helm, which would undo an edit (CannotUpgrade). Change the version in the chart',
    old({}, { annotations: helm }),
  ],
  [
    'Rancher manages the version of this cluster: it owns Plan cattle-system/server-plan',
    old({}, { namespace: 'cattle-system', labels: { 'rancher-managed': 'true' } }),
  ],
  [
    'Rancher manages the version of this cluster: it runs its upgrade controller',
    withMetadata(DEPLOYMENT, {
      name: 'system-upgrade-controller',
      namespace: 'cattle-system',
      annotations: { 'apps.cattle.io/managed-system-upgrade-controller': 'true' },
    }),
  ],
  ['Add -n cattle-system to update that Plan', old({}, { namespace: 'cattle-system' })],
  ['pinned to rancher/rke2-upgrade:v1.33.3-rke2r1', image('rancher/rke2-upgrade:v1.33.3-rke2r1')],
  ['pinned to rancher/rke2-upgrade:latest', image('rancher/rke2-upgrade:latest')],
  [
    'pinned to rancher/rke2-upgrade@sha256:',
    image(`rancher/rke2-upgrade@sha256:${'0'.repeat(64)}`),
  ],
  ['its image rancher/k3s-upgrade is not for RKE2', image('rancher/k3s-upgrade')],
  [
    'rancher/system-upgrade-controller runs in pod system-upgrade/suc',
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: 'suc',
        namespace: 'system-upgrade',
        labels: { 'upgrade.cattle.io/controller': 'system-upgrade-controller' },
      },
      spec: { containers: [{ name: 'a', image: 'rancher/system-upgrade-controller:v0.20.2' }] },
    },
  ],
])('%s', async (message, object) => {
  const cluster = await createCluster()
  await cluster.apply(object)
  await cluster.wait(() => false, 20_000)
  await expectRefusal(cluster, message)
})

test.each([
  ['the nodes do not all run the same distribution', { version: 'v1.33.3+k3s1' }],
  ['v1.33.3 on agent-1', { version: 'v1.33.3' }],
  ['it provisioned agent-1', { labels: { 'rke.cattle.io/machine': 'a' } }],
  ['Change the version in Cluster API', { annotations: { 'cluster.x-k8s.io/machine': 'a' } }],
])('%s', async (message, change) => {
  const cluster = await createCluster({
    installed: false,
    cluster: { machine: (spec) => (spec.name === 'agent-1' ? { ...spec, ...change } : spec) },
  })
  await expectRefusal(cluster, message)
})

test.each([
  ['the cluster runs neither RKE2 nor K3s', { version: 'v1.33.3' }],
  [`the cluster runs K3s, but ${NEW} is a version of RKE2`, { version: 'v1.33.3+k3s1' }],
  ['the servers cannot be upgraded first', { servers: 0 }],
  [
    'no node has the label node-role.kubernetes.io/control-plane=true',
    {
      agents: 0,
      machine: (spec: MachineSpec) => ({
        ...spec,
        labels: { 'node-role.kubernetes.io/control-plane': '' },
      }),
    },
  ],
  ['Drover is not installed in this cluster (CannotUpgrade). Install it', {}],
])('%s', async (message, cluster) => {
  await expectRefusal(await createCluster({ installed: false, cluster }), message)
})

test('no controller is running', async () => {
  const cluster = await createCluster({ installed: false })
  const controller = cluster.controller()
  await cluster.wait(() => false, 5_000)
  controller.crash()
  await cluster.wait(() => false, 60_000)
  await expectRefusal(cluster, 'no Drover controller is the leader in namespace system-upgrade')
})

test('a flag for new Plans contradicts an existing one', async () => {
  const cluster = await createCluster()
  await cluster.apply(agentPlan({ version: OLD }))
  for (const flag of ['--no-drain', '--agent-concurrency 5', '--image a.example/rke2-upgrade'])
    await expectRefusal(
      cluster,
      `${flag.split(' ')[0]} applies only to new Plans`,
      `--to ${NEW} ${flag}`,
    )
  await expectRefusal(
    cluster,
    'is not its upgrade image',
    `--to ${NEW} --image rancher/k3s-upgrade`,
  )
})

test('nodes are being upgraded to another version', async () => {
  const cluster = await createCluster({ cluster: { servers: 3 } })
  await cluster.apply(serverPlan())
  await cluster.wait(() => cluster.nodes().some(({ spec }) => spec.unschedulable))
  await expectRefusal(
    cluster,
    'stop it first with: drover --context prod abort server-plan',
    '--to v1.33.5+rke2r1',
  )
})

test('a channel does not name a version, and its password is not shown', async () => {
  const cluster = await createCluster({ installed: false, outside: channels({ os: '1.2' }) })
  await expectRefusal(cluster, 'channels/stabel: unexpected response: 404', '--channel stabel')
  await expectRefusal(
    cluster,
    'https://me:***@channels.example/os: 1.2 is not a version of RKE2 or K3s',
    '--channel https://me:secret@channels.example/os',
  )
})

test.each([
  ['--yes', 'exactly one of --to and --channel'],
  [`--to ${NEW} --channel stable`, 'exactly one of --to and --channel'],
  [`--to ${NEW} --to ${OLD}`, 'exactly one of --to and --channel'],
  ['--to v1', 'must be a version of RKE2 or K3s'],
  ['--to=', 'must be a version of RKE2 or K3s'],
  [`--channel ${NEW}`, 'for --channel: must be stable, latest'],
  ['--channel file:///etc/passwd', 'for --channel'],
  [`--to ${NEW} --timeout 0`, 'for --timeout'],
  [`--to ${NEW} --timeout 1000h`, 'up to 500h'],
  [`--to ${NEW} --timeout 1h --no-wait`, 'cannot be used with --no-wait'],
  [`--to ${NEW} --agent-concurrency 0`, 'for --agent-concurrency'],
  [`--to ${NEW} --image busybox`, 'for --image'],
  [`--to ${NEW} --image rancher/rke2-upgrade:v1`, 'without a tag or digest'],
])('the command line %s is invalid', (args, message) => {
  expect(() => readUpgradeFlags(lineOf('upgrade', args.split(' ')))).toThrow(message)
})

test("a worker's mirror pod does not pass for SUC", async () => {
  const cluster = await createCluster()
  const mirror = {
    metadata: { name: 'suc', annotations: { 'kubernetes.io/config.mirror': 'x' } },
    spec: { containers: [{ name: 'a', image: 'rancher/system-upgrade-controller:v0.20.2' }] },
  }
  const run = await cluster.run(`--to ${NEW} --yes`, {
    async send({ path, query }, send) {
      const response = await send()
      const isSearch =
        path.endsWith('system-upgrade/pods') && query?.['fieldSelector'] === 'status.phase=Running'
      return isSearch ? { ...response, body: { metadata: {}, items: [mirror] } } : response
    },
  })
  expect([run.code, run.err]).toEqual([0, ''])
})
