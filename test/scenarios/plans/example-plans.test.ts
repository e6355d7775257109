/**
 * The upgrade Plans of examples/, run to completion on clusters with each layout of server roles.
 */
import { expect } from '@jest/globals'
import type { JsonObject } from '../../../src/base/json.ts'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import { HOUR } from '../../support/time.ts'

type Roles = NonNullable<MachineSpec['roles']>
type Example = JsonObject & {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: JsonObject
}

const BOTH: Roles = ['control-plane', 'etcd']
const API: Roles = ['control-plane']
const ETCD: Roles = ['etcd']
const SPLIT = [ETCD, ETCD, ETCD, API, API]

const LAYOUTS: Readonly<Record<string, readonly Roles[]>> = {
  'embedded etcd': [BOTH, BOTH, BOTH],
  SQLite: [API],
  'an external datastore': [API, API],
  'split roles': SPLIT,
  'one server of each role': [ETCD, API],
  'mixed roles': [BOTH, ETCD, ETCD, API],
}

/** Servers have the taints of RKE2's own test of split roles (tests/docker/splitserver). */
function cluster(distro: string, layout: readonly Roles[]): StandardClusterOptions {
  const labels = { 'upgrade.cattle.io/kubernetes-upgrade': 'true' }
  const machine = (spec: MachineSpec): MachineSpec => {
    if (spec.role === 'agent') return { ...spec, labels }
    const roles = layout[Number(spec.name.slice('server-'.length)) - 1]!
    const taints = roles.map((role) => ({
      key: `node-role.kubernetes.io/${role}`,
      effect: role === 'etcd' ? 'NoExecute' : 'NoSchedule',
    }))
    return { ...spec, labels, roles, taints }
  }
  return {
    servers: layout.length,
    agents: 2,
    version: distro === 'k3s' ? 'v1.33.3+k3s1' : 'v1.33.3+rke2r1',
    machine,
  }
}

const plansIn = (file: string): readonly Example[] =>
  objectsIn(file, read(`examples/${file}`)) as Example[]

/**
 * Applies the Plans, and returns the groups of nodes that were in progress at the same time, in
 * their order.
 */
async function upgrade(
  s: Story,
  plans: readonly Example[],
): Promise<readonly (readonly string[])[]> {
  await s.begin()
  for (const plan of plans)
    await s.apply({ ...plan, metadata: { ...plan.metadata, namespace: 'system-upgrade' } })
  const names = [...s.sandbox.machines.keys()]
  const groups: (readonly string[])[] = []
  const isComplete = (): boolean => {
    const group = names.filter(
      (name) => s.node(name).metadata.labels['drover.io/in-flight'] !== undefined,
    )
    if (group.length > 0 && group.join() !== groups.at(-1)?.join()) groups.push(group)
    return plans.every(({ metadata }) => s.complete(metadata.name))
  }
  await s.until('all Plans are complete', isComplete, HOUR)
  expect(s.nodes().map((node) => node.status.nodeInfo.kubeletVersion)).toEqual(
    names.map(() => plans[0]!.spec['version']),
  )
  expect(groups.filter((group) => group.filter(isServer).length > 1)).toEqual([])
  return groups
}

const isServer = (name: string): boolean => name.startsWith('server-')

/** Every node that passes the test was done before any other node was claimed. */
function expectFirst(
  groups: readonly (readonly string[])[],
  isEarly: (name: string) => boolean,
): void {
  const lastEarly = groups.findLastIndex((group) => group.some(isEarly))
  expect(groups.findIndex((group) => !group.every(isEarly))).toBe(lastEarly + 1)
}

for (const distro of ['rke2', 'k3s']) {
  for (const [what, layout] of Object.entries(LAYOUTS))
    story(
      `${distro}/by-version.yaml with ${what}: API servers first, one server at a time`,
      { cluster: cluster(distro, layout) },
      async (s) => {
        const groups = await upgrade(s, plansIn(`${distro}/by-version.yaml`))
        expectFirst(
          groups,
          (name) =>
            s.node(name).metadata.labels['node-role.kubernetes.io/control-plane'] === 'true',
        )
        expect(
          [...s.sandbox.machines.keys()].filter(
            (name) => s.label(name, 'agent-plan') !== undefined,
          ),
        ).toEqual(['agent-1', 'agent-2'])
      },
    )

  story(
    `${distro}/by-version.yaml: agents that name etcd-plan wait for all servers`,
    { cluster: cluster(distro, SPLIT) },
    async (s) => {
      const prepare = { image: `rancher/${distro}-upgrade`, args: ['prepare', 'etcd-plan'] }
      const plans = plansIn(`${distro}/by-version.yaml`)
      const edited = plans.map((plan) =>
        plan.metadata.name === 'agent-plan' ? { ...plan, spec: { ...plan.spec, prepare } } : plan,
      )
      expectFirst(await upgrade(s, edited), isServer)
    },
  )

  story(
    `rancher/${distro}-imported.yaml upgrades etcd-only servers one at a time`,
    { cluster: cluster(distro, SPLIT) },
    async (s) => {
      const plans = plansIn(`rancher/${distro}-imported.yaml`).map((plan) => ({
        ...plan,
        spec: { ...plan.spec, concurrency: 3 },
      }))
      expectFirst(await upgrade(s, plans), (name) => ['server-4', 'server-5'].includes(name))
    },
  )
}
