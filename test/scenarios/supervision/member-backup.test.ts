/** With split roles, the snapshot exists before the first server of any role changes. */
import { expect, test } from '@jest/globals'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { type Cluster, flat, policy } from '../commands/upgrade/harness.ts'
import { cordoned, installs, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'

const [PATCH, MINOR] = ['v1.34.2+rke2r1', 'v1.35.1+rke2r1']
const MEMBERS = ['server-3', 'server-4', 'server-5']

const machine = (spec: MachineSpec): MachineSpec => ({
  ...spec,
  roles: [MEMBERS.includes(spec.name) ? 'etcd' : 'control-plane'],
})

async function splitCluster(refusal?: string): Promise<Cluster> {
  const cluster = await supervisedCluster({
    cluster: { version: 'v1.34.1+rke2r1', servers: 5, agents: 0, machine },
  })
  const taints = [{ key: 'example.com/only-etcd', effect: 'NoExecute' }]
  for (const name of MEMBERS) {
    await cluster.patch(`/api/v1/nodes/${name}`, { spec: { taints } })
    if (refusal !== undefined) cluster.sandbox.machines.get(name)!.trouble.payload = { refusal }
  }
  return cluster
}

/** The members' snapshots and all new binaries, in order. */
const history = ({ sandbox }: Cluster): string[] =>
  [...sandbox.machines.values()]
    .flatMap(({ name, timeline }) => timeline.map((entry) => ({ ...entry, name })))
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ name, what, detail }) => {
      if (what === 'replaced') return MEMBERS.includes(name) ? 'member' : 'API server'
      const prepares = what === 'programStart' && /payload prepare(?!.*--ahead)/.test(detail)
      return prepares && MEMBERS.includes(name) ? `snapshot on ${name}` : []
    })

test('a member that is in service saves one snapshot before the API servers', async () => {
  const cluster = await splitCluster()
  await cluster.patch('/api/v1/nodes/server-3', {
    metadata: { annotations: { 'drover.io/hold': 'true' } },
  })

  await cluster.run(`--to ${MINOR} --yes --no-wait --ignore-check-errors`)
  await cluster.wait(() => cluster.complete('server-plan'))

  expect(history(cluster)).toEqual(['snapshot on server-4', 'API server', 'API server'])
})

test('that snapshot satisfies etcdSnapshot: Require', async () => {
  const cluster = await splitCluster()
  await cluster.apply(policy({ etcdSnapshot: { policy: 'Require' } }))

  expect((await cluster.run(`--to ${MINOR} --yes --no-wait`)).code).toBe(0)
  await cluster.wait(() => installs(cluster).length > 0)

  expect(history(cluster)).toEqual(['snapshot on server-3', 'API server'])
})

test.each([
  ['SnapshotFailed', PATCH],
  ['WritableByOthers', MINOR],
])('%s on the member stops the step to %s before any cordon', async (refusal, version) => {
  const cluster = await splitCluster(refusal)

  const { code, out, err } = await cluster.run(`--to ${version} --yes`)

  expect([code, installs(cluster), cordoned(cluster)]).toEqual([3, [], []])
  expect(flat(out + err)).toMatch(/on etcd member server-3/i)
})

test('a patch release continues if only the payload cannot run on the member', async () => {
  const cluster = await splitCluster('WritableByOthers')

  const { code, out } = await cluster.run(`--to ${PATCH} --yes`)

  expect([code, installs(cluster).length]).toEqual([0, 5])
  expect(flat(out)).toContain('cannot take an etcd snapshot: on etcd member server-3')
})
