/** etcd snapshots that a policy requires before servers are upgraded. */
import { expect } from '@jest/globals'
import { etcdSnapshot, snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import { agentPlan, CONTROLLER, NEW, serverPlan } from '../../support/controller/harness.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { SERVERS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const cluster = { servers: 3, agents: 2 }

const policy = (etcdSnapshotSpec: object) => rolloutPolicy({ etcdSnapshot: etcdSnapshotSpec })

const ago = (s: Story, ms: number): string => new Date(s.sandbox.clock.wall() - ms).toISOString()

/** The snapshot requests of the controllers. */
const asked = new Set<string>()
const noting = {
  allow(user: string, { verb, resource }: { verb: string; resource: string }) {
    if (user === CONTROLLER) asked.add(`${verb} ${resource}`)
    return true
  },
}

story('Require: servers wait until there is a recent snapshot', { cluster }, async (s) => {
  await s.begin()
  await s.apply(snapshotDefinition)
  await s.apply(etcdSnapshot('etcd-snapshot-server-1-1', ago(s, 3 * HOUR)))
  await s.apply(policy({ policy: 'Require', maxAge: '1h' }))
  await s.apply(serverPlan())
  await s.until(
    'it is reported',
    () => s.condition('server-plan', 'Complete').includes('NoRecentEtcdSnapshot'),
    MINUTE,
  )
  expect(s.condition('server-plan', 'Complete')).toMatch(
    /^False NoRecentEtcdSnapshot: no etcd snapshot from the last 1h \(the newest snapshot is etcd-snapshot-server-1-1 on node server-1, created at /,
  )
  expect(s.condition('server-plan', 'Reconciling')).toMatch(/^True/)
  await s.wait(HOUR)
  expect(SERVERS.map((name) => s.cordons(name))).toEqual([0, 0, 0])
  await s.apply(etcdSnapshot('on-demand', ago(s, 0)))
  await s.until('a server is taken', () => SERVERS.some((name) => s.cordons(name) > 0), 3 * MINUTE)
  await s.until('complete', () => s.complete('server-plan'))
  for (const name of SERVERS) expect(s.node(name).status.nodeInfo.kubeletVersion).toBe(NEW)
})

story(
  'Require without the snapshot kind: servers need an operator, and agents are upgraded',
  { cluster },
  async (s) => {
    await s.begin()
    await s.apply(policy({ policy: 'Require' }))
    await s.apply(serverPlan())
    await s.until(
      'it is reported',
      () => s.condition('server-plan', 'Stalled').startsWith('True NoRecentEtcdSnapshot'),
      MINUTE,
    )
    expect(s.condition('server-plan', 'Stalled')).toContain(
      'the cluster has no etcdsnapshotfiles.k3s.cattle.io',
    )
    await s.apply(
      agentPlan({
        prepare: undefined,
        version: 'v1',
        drain: undefined,
        upgrade: { image: 'busybox' },
      }),
    )
    await s.until('agents are done', () => s.complete('agent-plan'))
    expect(s.complete('server-plan')).toBe(false)
  },
)

story('Warn: there is one event, and the upgrade continues', { cluster }, async (s) => {
  await s.begin()
  await s.apply(snapshotDefinition)
  await s.apply(policy({ policy: 'Warn' }))
  await s.apply(serverPlan())
  await s.until('complete', () => s.complete('server-plan'))
  expect(s.events('NoRecentEtcdSnapshot')).toMatchObject([
    { on: 'Plan/server-plan', type: 'Warning', count: 1 },
  ])
})

for (const etcdSnapshotSpec of [{ maxAge: '1h' }, { policy: 'Warn' }])
  story(
    `${JSON.stringify(etcdSnapshotSpec)}: snapshots are listed only if the policy needs them`,
    { cluster, sandbox: noting },
    async (s) => {
      asked.clear()
      await s.begin()
      await s.apply(snapshotDefinition)
      await s.apply(policy(etcdSnapshotSpec))
      await s.apply(serverPlan())
      await s.until('complete', () => s.complete('server-plan'))
      expect(asked).toContain('list nodes')
      expect(asked.has('list etcdsnapshotfiles')).toBe('policy' in etcdSnapshotSpec)
    },
  )
