import { expect, test } from '@jest/globals'
import {
  neededPermissions,
  type Permission,
  type Verb,
} from '../../../../src/controller/setup/permissions.ts'
import { uninstall } from '../../../../src/controller/uninstall.ts'
import { etcdSnapshot, snapshotDefinition } from '../../../../src/sandbox/etcd-snapshots.ts'
import { type Access, OPTIONAL, permits } from '../../../support/controller/access.ts'
import {
  agentPlan,
  CONTROLLER,
  createWorld,
  DEPLOYMENT,
  serverPlan,
  settingsFor,
} from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'

const STOP: Permission = {
  group: 'apps',
  resource: 'deployments/scale',
  verbs: ['patch'],
  namespace: 'system-upgrade',
  names: ['drover'],
  why: 'drover uninstall',
}
const CRD = 'plans.upgrade.cattle.io'
const UPGRADE_JOBS = 'system:serviceaccount:system-upgrade:system-upgrade'
const ON_AGENT_1 = { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } }
const BROKEN = 'registry.example.com/broken'

/**
 * An authorizer that grants only what the tables list, and records used and refused permissions.
 */
function authorizer(tables: Readonly<Record<string, readonly Permission[]>>) {
  const denied = new Set<string>()
  const used = new Set<string>()
  const line = ({ group, resource, namespace }: Permission, verb: string) =>
    `${verb} ${group}/${resource}${namespace === undefined ? '' : ` @${namespace}`}`
  return {
    denied,
    unused: (user: string) =>
      (tables[user] ?? [])
        .flatMap((row) => row.verbs.map((verb) => line(row, verb)))
        .filter((known) => !used.has(`${user} ${known}`)),
    allow: (
      user: string,
      asked: {
        verb: string
        group: string
        resource: string
        subresource: string
        namespace: string
        name: string
      },
    ) => {
      const table = tables[user]
      if (table === undefined) return true
      const access: Access = {
        verb: asked.verb as Verb,
        group: asked.group,
        resource:
          asked.subresource === '' ? asked.resource : `${asked.resource}/${asked.subresource}`,
        ...(asked.namespace === '' ? {} : { namespace: asked.namespace }),
        ...(asked.name === '' ? {} : { name: asked.name }),
      }
      const row = table.find((candidate) => permits([candidate], access))
      if (row === undefined) denied.add(`${user}: ${JSON.stringify(access)}`)
      else used.add(`${user} ${line(row, access.verb)}`)
      return row !== undefined
    },
  }
}

test('a rollout with every feature, and uninstalling in the end, need exactly the granted permissions', async () => {
  const { allow, denied, unused } = authorizer({
    [CONTROLLER]: [
      ...neededPermissions('system-upgrade', 'system-upgrade-controller'),
      ...OPTIONAL,
      STOP,
    ],
    [UPGRADE_JOBS]: [
      {
        group: 'upgrade.cattle.io',
        resource: 'plans',
        verbs: ['get'],
        namespace: 'system-upgrade',
        why: '',
      },
      { group: '', resource: 'nodes', verbs: ['list'], why: '' },
    ],
  })
  const world = await createWorld({
    cluster: {
      agents: 4,
      workloads: [
        { name: 'web', replicas: 12, minAvailable: 10 },
        { name: 'single', replicas: 1, template: ON_AGENT_1 },
        { name: 'exporter', kind: 'DaemonSet', replicas: 1 },
        { name: 'kured', namespace: 'kube-system', kind: 'DaemonSet', replicas: 1 },
      ],
    },
    sandbox: { allow },
  })
  const { sandbox } = world
  const select = (name: string) => ({
    nodeSelector: { matchLabels: { 'kubernetes.io/hostname': name } },
    version: 'v1',
  })
  sandbox.programs.set(BROKEN, async (_pod, _machine, io) => {
    io.log('it does not work')
    return 1
  })
  try {
    // The first controller creates the CRD; the second finds it changed.
    const first = world.controller('first')
    await sandbox.run(
      () =>
        [CRD, 'rolloutpolicies.drover.io'].every((name) =>
          sandbox.server.peek('customresourcedefinitions', name),
        ),
      MINUTE,
    )
    first.crash()
    await world.patch(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${CRD}`, {
      spec: { names: { singular: 'old' } },
    })
    await world.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'script', namespace: 'system-upgrade' },
      data: { 'run.sh': 'ZWNobwo=' },
    })
    await sandbox.run(() => false, 1000)
    await world.apply(
      rolloutPolicy(
        {
          planNames: ['agent-plan'],
          drain: { volumeDetachTimeout: '1m' },
          workloads: 'Protect',
          coordinate: { kured: true },
        },
        'careful',
      ),
    )
    await world.apply(snapshotDefinition)
    await world.apply(etcdSnapshot('scheduled', new Date(sandbox.clock.wall()).toISOString()))
    await world.apply(
      rolloutPolicy({ planNames: ['server-plan'], etcdSnapshot: { policy: 'Require' } }, 'servers'),
    )
    const labels = { app: 'bare' }
    const containers = [{ name: 'main', image: 'registry.example/app:1' }]
    await world.apply({
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      metadata: { name: 'bare', namespace: 'default' },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { ...ON_AGENT_1, containers } },
      },
    })
    world.controller('second')
    await world.apply(serverPlan())
    await world.apply(
      agentPlan({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } } }),
    )
    await world.apply({
      ...agentPlan({
        ...select('agent-2'),
        prepare: undefined,
        drain: { disableEviction: true, force: true },
      }),
      metadata: { name: 'deleting', namespace: 'system-upgrade' },
    })
    await world.apply({
      ...agentPlan({
        ...select('agent-3'),
        prepare: undefined,
        drain: undefined,
        upgrade: { image: BROKEN },
        secrets: [{ name: 'script', path: '' }],
      }),
      metadata: { name: 'broken', namespace: 'system-upgrade' },
    })
    const done = await sandbox.run(
      () =>
        ['server-plan', 'agent-plan', 'deleting'].every((plan) => world.complete(plan)) &&
        JSON.stringify(world.plan('broken')).includes('JobFailed'),
      60 * MINUTE,
    )

    expect([...denied]).toEqual([])
    expect(done).toBe(true)
    await world.apply(DEPLOYMENT)
    const options = { timeoutMs: 15 * MINUTE, keepFailures: false, say: () => undefined }
    const own = sandbox.process('drover-uninstall', CONTROLLER)
    expect(
      await sandbox.finish(
        uninstall(own, settingsFor(), options, new AbortController().signal),
        20 * MINUTE,
      ),
    ).toBe(true)
    expect([...denied]).toEqual([])
    // No event occurs twice in this test, so none is patched. Events are listed only if the release
    // changes no chart, as in test/scenarios/health/health-charts.test.ts.
    expect(unused(CONTROLLER)).toEqual(['list /events @kube-system', 'patch /events'])
  } finally {
    await world.stop()
  }
})
