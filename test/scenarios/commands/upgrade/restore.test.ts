/** The steps that `drover rollback` prints where only a restore helps. */
import { expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { etcdSnapshot, snapshotDefinition } from '../../../../src/sandbox/etcd-snapshots.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, createCluster, flat } from './harness.ts'
import {
  cordoned,
  patchPlans,
  requesting,
  stored,
  supervisedCluster,
  upgraded,
} from './rollback-kit.ts'

const [OLD, NEW] = ['v1.32.9+rke2r1', 'v1.33.4+rke2r1']
const script = (...words: string[]) => ['sh /var/lib/drover/restore.sh', OLD, ...words].join(' ')
const PORTABLE = '/var/lib/drover/restore-portable.sh'
const portable = (...words: string[]) => ['sh', PORTABLE, OLD, ...words].join(' ')
const SNAPSHOT = '/var/lib/rancher/rke2/server/db/snapshots/drover-0123abcd-server-2-1'

const hold = (cluster: Cluster, node: string, value: string | null) =>
  cluster.patch(`/api/v1/nodes/${node}`, { metadata: { annotations: { 'drover.io/hold': value } } })

async function snapshotOn(cluster: Cluster, node: string, name: string): Promise<void> {
  const object = etcdSnapshot(name, formatTime(cluster.sandbox.clock.wall()))
  await cluster.apply({ ...object, spec: { ...object.spec, nodeName: node } })
}

/** server-2 is upgraded first, then server-3. server-1 and the agents are not. */
async function halfUpgraded(cluster: Cluster, to = NEW): Promise<Cluster> {
  const runs = (node: string) =>
    cluster.node(node).status.nodeInfo.kubeletVersion === to && cordoned(cluster).length === 0
  await cluster.apply(snapshotDefinition)
  for (const node of ['server-1', 'server-3']) await hold(cluster, node, 'true')
  await snapshotOn(cluster, 'server-1', 'nightly')
  await cluster.wait(() => false, 10 * MINUTE)
  await snapshotOn(cluster, 'server-2', 'drover-0123abcd-server-2-1')
  await cluster.run(`--to ${to} --yes --no-wait --ignore-check-errors`)
  await cluster.wait(() => runs('server-2'))
  await snapshotOn(cluster, 'server-3', 'drover-0123abcd-server-3-2')
  await hold(cluster, 'server-3', null)
  await cluster.wait(() => runs('server-3'))
  await cluster.wait(() => false, MINUTE)
  return cluster
}

const three = (version: string) => ({ cluster: { servers: 3, version } })

test('three servers: all stop, the first upgraded one restores, and the founder joins it', async () => {
  const cluster = await halfUpgraded(await supervisedCluster(three(OLD)))
  const writes = cluster.writes()

  const { code, out, err } = await cluster.run('rollback --yes -o json')

  expect([code, cluster.writes()]).toEqual([
    3,
    [...writes, 'patch server-plan', 'patch agent-plan'],
  ])
  const { outcome, restore } = JSON.parse(out)
  expect([outcome, restore.server, restore.backup]).toEqual([
    'RestoreRequired',
    'server-2',
    'drover-0123abcd-server-2-1',
  ])
  const onOthers = (verb: string) => [
    { machines: ['server-1'], command: portable(verb) },
    { machines: ['server-3'], command: script(verb) },
  ]
  const address = expect.stringMatching(/join \d+\.\d+\.\d+\.\d+$/)
  expect(restore.steps.map(({ commands }: { commands: object[] }) => commands)).toEqual([
    [
      {
        machines: ['server-2', 'server-1', 'server-3'],
        command: expect.stringContaining(`cat > ${PORTABLE}`),
      },
      { machines: ['server-2'], command: script('check', SNAPSHOT) },
      ...onOthers('check-join'),
    ],
    [
      { machines: ['server-2', 'server-3'], command: script('stop') },
      { machines: ['server-1'], command: portable('stop') },
    ],
    [{ machines: ['server-2'], command: script('restore', SNAPSHOT) }],
    [
      { machines: ['server-1'], command: address },
      { machines: ['server-3'], command: address },
    ],
    [{ machines: ['agent-1', 'agent-2'], command: 'systemctl restart rke2-agent' }],
    onOthers('joined'),
    [{ command: `drover --context prod rollback --to ${OLD}` }],
  ])
  expect(err).toContain(restore.steps[0].commands[0].command)
  expect(flat(err)).toContain('because Kubernetes v1.32 may not read what v1.33 has stored')
  expect(flat(err)).toContain(`Every change to the cluster since ${restore.takenAt}`)
})

test('the controller refuses that step too, before the cordon', async () => {
  const cluster = await upgraded(
    await supervisedCluster({ cluster: { version: OLD } }),
    `--to ${NEW}`,
  )
  await patchPlans(cluster, { ...requesting(`${NEW}>${OLD}`), spec: { version: OLD } })
  expect(await cluster.wait(() => cordoned(cluster).length > 0, 10 * MINUTE)).toBe(false)
  expect(stored(cluster).status.leadingHold?.reason).toBe('CannotRollBack')
})

test('after the stock script, the operator has to fetch the old binary', async () => {
  const cluster = await halfUpgraded(await createCluster(three(OLD)))
  const { out } = await cluster.run('rollback')
  expect(flat(out)).toContain(`has kept no binary of ${OLD} on server-2, server-3`)
  expect(out).toContain(portable('restore', SNAPSHOT))
  expect(out).not.toContain('restore.sh')
})

test('etcd 3.6 needs a restore only when all members have run it', async () => {
  const [old, next] = ['v1.33.10+rke2r1', 'v1.33.11+rke2r1']
  const cluster = await halfUpgraded(await supervisedCluster(three(old)), next)
  expect((await cluster.run('rollback --dry-run')).code).toBe(0)

  await hold(cluster, 'server-1', null)
  await cluster.wait(() => cluster.complete('server-plan'))
  const { code, out } = await cluster.run('rollback --dry-run')
  expect([code, flat(out)]).toEqual([
    3,
    expect.stringContaining('all etcd members have run etcd 3.6'),
  ])
})

test('--restore prints the steps for SQLite', async () => {
  const version = 'v1.33.3+k3s1'
  const cluster = await supervisedCluster({
    cluster: {
      version,
      agents: 1,
      machine: (spec) => (spec.role === 'server' ? { ...spec, roles: ['control-plane'] } : spec),
    },
  })
  await upgraded(cluster, '--to v1.33.4+k3s1')

  const { code, out } = await cluster.run('rollback --restore')

  expect(code).toBe(3)
  expect(out.match(/^ {3}On .*\n.*/gm)?.map(flat)).toEqual([
    ` On server-1: sh /var/lib/drover/restore.sh ${version} restore`,
    ` On agent-1: sh /var/lib/drover/restore.sh ${version} restart`,
    ` On your computer: drover --context prod rollback --to ${version}`,
  ])
})

test('a new minor version that no server has run needs no restore', async () => {
  const cluster = await supervisedCluster({ cluster: { version: OLD } })
  cluster.sandbox.releases.set(NEW, 'crash')
  await cluster.run(`--to ${NEW} --yes`)
  const { code } = await cluster.run('rollback --yes')
  expect([code, stored(cluster).spec.version, cordoned(cluster)]).toEqual([0, OLD, []])
})
