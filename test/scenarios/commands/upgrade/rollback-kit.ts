/** Clusters that have installed a release, or have begun to, for tests of `drover rollback`. */
import { expect } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { etcdSnapshot, snapshotDefinition } from '../../../../src/sandbox/etcd-snapshots.ts'
import { NEW } from '../../../support/controller/harness.ts'
import { PROTECT } from '../../../support/controller/supervision-kit.ts'
import { PLANS } from '../../../support/names.ts'
import { type Cluster, createCluster } from './harness.ts'

export const BOTH = ['server-plan', 'agent-plan']

type Options = NonNullable<Parameters<typeof createCluster>[0]>

/** Its upgrades are supervised and its workloads protected, as after `drover install`. */
export async function supervisedCluster(
  options: Options = {},
  env: Record<string, string> = PROTECT,
): Promise<Cluster> {
  const cluster = await createCluster({ ...options, installed: false })
  cluster.controller('drover-1', env)
  await cluster.wait(() => false, 5000)
  return cluster
}

export async function upgraded(cluster: Cluster, flags = `--to ${NEW}`): Promise<Cluster> {
  const { code, out, err } = await cluster.run(`${flags} --yes`)
  expect({ code, err, end: out.slice(-300) }).toMatchObject({ code: 0 })
  return cluster
}

export async function takeSnapshot(cluster: Cluster, name = 'on-demand'): Promise<void> {
  await cluster.apply(snapshotDefinition)
  await cluster.apply(etcdSnapshot(name, formatTime(cluster.sandbox.clock.wall())))
}

/** Each binary that a machine has got, as `name version`, in order. */
export const installs = ({ sandbox }: Cluster, since = 0): string[] =>
  [...sandbox.machines.values()]
    .flatMap(({ name, timeline }) => timeline.map((entry) => ({ ...entry, name })))
    .filter(({ what, at }) => what === 'replaced' && at >= since)
    .toSorted((a, b) => a.at - b.at)
    .map(({ name, detail }) => `${name} ${/v1\S+$/.exec(detail)?.[0]}`)

export const cordoned = (cluster: Cluster): string[] =>
  [...cluster.sandbox.machines.keys()].filter((name) => cluster.node(name).spec.unschedulable)

export const stored = ({ sandbox }: Cluster, plan = 'server-plan') =>
  sandbox.server.peek('plans.upgrade.cattle.io', plan, 'system-upgrade') as unknown as {
    metadata: { annotations: Record<string, string> }
    spec: { version?: string; channel?: string }
    status: {
      latestVersion: string
      leadingHold?: { reason: string; message: string }
      health?: { state: string }
      upcoming?: { version: string; reason: string; message: string }[]
      nodeCounts: { failed: number }
    }
  }

export async function patchPlans(cluster: Cluster, patch: object, plans = BOTH): Promise<void> {
  for (const plan of plans) await cluster.patch(`${PLANS}/${plan}`, patch)
}

export const requesting = (value: string | null) => ({
  metadata: { annotations: { 'drover.io/rollback': value } },
})
