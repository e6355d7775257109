/**
 * `etcdSnapshot`: which nodes wait for a recent snapshot, which snapshots count, and when the list
 * is read.
 */
import { describe, expect, test } from '@jest/globals'
import { listSnapshots } from '../../../../src/controller/gather/etcd-snapshots.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type {
  ClusterState,
  Fresh,
  NodeView,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../../src/rollout/reconcile/decision.ts'
import type { SnapshotView } from '../../../../src/rollout/reconcile/questions.ts'
import { etcdSnapshot } from '../../../../src/sandbox/etcd-snapshots.ts'
import {
  actions,
  aNode,
  answers,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  holdsOn,
  NOW,
  withPlanState,
} from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'

const PLAN = 'system-upgrade/p'

const policy = (etcdSnapshotSpec: object) => aPolicy({ etcdSnapshot: etcdSnapshotSpec })

const snapshot = (age: number, more: Partial<SnapshotView> = {}): SnapshotView => ({
  name: `etcd-${age / HOUR}`,
  node: 's1',
  createdAt: NOW.wall - age,
  usable: true,
  ...more,
})
const seen = (
  value: readonly SnapshotView[] | 'unknown',
  at = NOW.mono,
): Fresh<readonly SnapshotView[] | 'unknown'> => ({
  at,
  is: 'Ok',
  value,
})

function decided(
  spec: object,
  found: Fresh<readonly SnapshotView[] | 'unknown'> | undefined,
  nodes: readonly NodeView[] = [aServer('s1'), aServer('s2'), aServer('s3'), aNode('a')],
  more: Partial<ClusterState> & { view?: ReturnType<typeof aPlan> } = {},
): Decision {
  const { view = aPlan('p'), ...rest } = more
  return decide(
    aWorld({
      ...rest,
      plans: [withPlanState(view)],
      policies: [policy(spec)],
      nodes,
      answers: answers('snapshots', found === undefined ? [] : [['etcd', found]]),
    }),
  )
}

const asks = (decision: Decision) => decision.questions.some(({ kind }) => kind === 'snapshots')
const held = (decision: Decision, node = 's1') =>
  holdsOn(decision, PLAN, node).includes('NoRecentEtcdSnapshot')
const message = (decision: Decision) =>
  decision.reports.get(PLAN)?.nodes.get('s1')?.blockers[0]?.message
const warnings = (decision: Decision) =>
  actions(decision, 'event').filter(({ reason }) => reason === 'NoRecentEtcdSnapshot')

describe('etcdSnapshot.policy Require', () => {
  const require = { policy: 'Require' }

  test.each([
    ['none', [], true],
    ['one of now', [snapshot(0)], false],
    ['one of exactly the maximum age', [snapshot(24 * HOUR)], false],
    ['one 1 ms older than the maximum', [snapshot(24 * HOUR + 1)], true],
    ['one that is not usable', [snapshot(HOUR, { usable: false })], true],
    ['an old one and a young one', [snapshot(30 * HOUR), snapshot(HOUR)], false],
    ['one of a clock that is a little ahead', [snapshot(-60_000)], false],
    ['one of next week', [snapshot(-168 * HOUR)], true],
  ] as [string, SnapshotView[], boolean][])('with %s: servers wait: %s', (_name, list, waits) => {
    const decision = decided(require, seen(list))
    expect([held(decision), held(decision, 's3'), held(decision, 'a')]).toEqual([
      waits,
      waits,
      false,
    ])
    expect(warnings(decision)).toEqual([])
  })

  test('maxAge sets which snapshots are recent', () => {
    expect(held(decided({ ...require, maxAge: '1h' }, seen([snapshot(2 * HOUR)])))).toBe(true)
    expect(held(decided({ ...require, maxAge: '3h' }, seen([snapshot(2 * HOUR)])))).toBe(false)
  })

  test('the message names the newest snapshot, or says that there is none', () => {
    expect(message(decided(require, seen([])))).toBe(
      'no etcd snapshot from the last 24h (none found); create one on a server with "rke2 etcd-snapshot save" or "k3s etcd-snapshot save"',
    )
    expect(message(decided(require, seen([snapshot(HOUR, { usable: false })])))).toContain(
      '1 found, none usable',
    )
    expect(message(decided(require, seen([snapshot(48 * HOUR), snapshot(30 * HOUR)])))).toContain(
      'the newest snapshot is etcd-30 on node s1, created at 2026-03-01T06:00:00Z',
    )
    expect(message(decided(require, undefined))).toBe('waiting for the list of etcd snapshots')
    expect(message(decided(require, seen([snapshot(0)], NOW.mono - 300_001)))).toBe(
      'waiting for the list of etcd snapshots',
    )
    const unknown = decided(require, seen('unknown'))
    expect(unknown.reports.get(PLAN)?.nodes.get('s1')?.blockers[0]).toMatchObject({
      reason: 'NoRecentEtcdSnapshot',
      endedBy: 'person',
    })
    const down = decided(require, { at: NOW.mono, is: 'Failed', error: 'timed out' })
    expect(message(down)).toBe('cannot list etcd snapshots: timed out')
    const refused = decided(require, {
      at: NOW.mono,
      is: 'Failed',
      error: 'forbidden',
      refused: true,
    })
    expect(holdsOn(refused, PLAN, 's1')).toEqual(['Refused'])
  })

  test('a server that has been taken is not held', () => {
    const view = aPlan('p', {}, { status: { applying: ['s1'] } })
    const taken = aServer('s1', {
      unschedulable: true,
      cordonOwner: 'drover',
      record: aRecord('s1', {
        work: aWork(view),
        cordon: { at: '2026-03-02T11:59:00Z', plan: PLAN },
      }),
    })
    const decision = decided(require, seen([]), [taken, aServer('s2'), aServer('s3')], { view })
    expect(held(decision)).toBe(false)
    // Starting it needs the heartbeats of the other etcd members.
    expect(holdsOn(decision, PLAN, 's1')).toEqual(['ConfirmingQuorum'])
  })

  test.each([
    ['without a server that is to be taken', [aNode('a')]],
    ['in a cluster without etcd', [aServer('s1', { etcd: false }), aNode('a')]],
    [
      'when its servers are done',
      [aServer('s1', { labels: { 'plan.upgrade.cattle.io/p': hashOf(aPlan('p')) } }), aNode('a')],
    ],
  ])('the list is not read and no node is held %s', (_name, nodes) => {
    const decision = decided(require, undefined, nodes)
    expect([asks(decision), nodes.some(({ name }) => held(decision, name))]).toEqual([false, false])
  })

  test('the list is not read for a Plan that disrupts nothing', () => {
    const view = aPlan('p', { cordon: false, upgrade: { image: 'script' }, version: 'v2' })
    const decision = decided(require, undefined, undefined, { view })
    expect([asks(decision), held(decision)]).toEqual([false, false])
  })
})

test('etcdSnapshot.policy Off, the default, does not read the list and holds no node', () => {
  for (const spec of [{}, { policy: 'Off', maxAge: '1h' }])
    expect([asks(decided(spec, undefined)), held(decided(spec, undefined))]).toEqual([false, false])
})

describe('etcdSnapshot.policy Warn', () => {
  const warn = { policy: 'Warn' }

  test('reports once that there is no recent snapshot, and holds no node', () => {
    const first = decided(warn, seen([]))
    expect([asks(first), held(first)]).toEqual([true, false])
    expect(warnings(first)).toMatchObject([
      {
        type: 'Warning',
        on: { kind: 'Plan', name: 'p' },
        message: expect.stringContaining('no etcd snapshot from the last'),
      },
    ])
    const since = new Map(
      [...first.timers].map((fact) => [fact, { wall: NOW.wall - 1000, mono: NOW.mono - 1000 }]),
    )
    expect(warnings(decided(warn, seen([]), undefined, { timers: since }))).toEqual([])
  })

  test('reports nothing before the list has been read, or if there is a recent snapshot', () => {
    expect(warnings(decided(warn, undefined))).toEqual([])
    expect(warnings(decided(warn, seen([snapshot(HOUR)])))).toEqual([])
  })

  test('reports why the list cannot be read', () => {
    const refused = decided(warn, { at: NOW.mono, is: 'Failed', error: 'forbidden', refused: true })
    expect(warnings(refused).map((event) => event.message)).toEqual([
      'cannot list etcd snapshots: forbidden',
    ])
    expect(holdsOn(refused, PLAN, 's1')).not.toContain('Refused')
  })
})

describe('listing etcd snapshots', () => {
  const client = (pages: (object[] | Error)[]): Client =>
    ({
      async *pages() {
        for (const [index, page] of pages.entries()) {
          if (page instanceof Error) throw page
          yield {
            items: page,
            resourceVersion: '1',
            first: index === 0,
            last: index === pages.length - 1,
          }
        }
      },
    }) as unknown as Client

  test('reads all pages; a snapshot without size or time, or that is not ready, is not usable', async () => {
    const time = '2026-03-02T00:00:00Z'
    const found = await listSnapshots(
      client([
        [etcdSnapshot('good', time), etcdSnapshot('empty', time, { size: '0', readyToUse: true })],
        [
          etcdSnapshot('failed', time, { readyToUse: true }),
          etcdSnapshot('writing', time, { size: '5Mi', readyToUse: false }),
          etcdSnapshot('newer', '2026-03-02T06:00:00Z', { size: '5Mi', readyToUse: true }),
          etcdSnapshot('timeless', 'yesterday'),
          { metadata: { name: 'bare' } },
        ],
      ]),
    )
    expect(found === 'unknown' ? found : found.map(({ name, usable }) => [name, usable])).toEqual([
      ['newer', true],
      ['good', true],
      ['empty', false],
      ['failed', false],
      ['writing', false],
      ['timeless', false],
      ['bare', false],
    ])
    expect(found[0]).toEqual({
      name: 'newer',
      node: 'server-1',
      createdAt: Date.parse('2026-03-02T06:00:00Z'),
      usable: true,
    })
  })

  test('keeps only the newest snapshots', async () => {
    const many = Array.from({ length: 500 }, (_, hour) =>
      etcdSnapshot(`s${hour}`, new Date(hour * HOUR).toISOString()),
    )
    const found = await listSnapshots(client([many.slice(0, 250), many.slice(250)]))
    expect(found.length).toBe(100)
    expect((found[0] as SnapshotView).name).toBe('s499')
  })

  test('returns no error if the kind does not exist, but any other error', async () => {
    const status = (code: number) =>
      new ApiError('GET /x', { status: code, body: { kind: 'Status', message: 'x' } })
    expect(await listSnapshots(client([status(404)]))).toBe('unknown')
    await expect(listSnapshots(client([status(500)]))).rejects.toThrow()
  })
})

test.each([
  [[], false],
  [[{ name: 'DROVER_PAYLOAD_SNAPSHOT', value: 'off' }], true],
])("with %j in prepare of Drover's image, a server waits for a snapshot: %s", (envs, waits) => {
  const view = aPlan('p', { prepare: { image: 'drover-rke2-upgrade', args: ['prepare'], envs } })
  expect(held(decided({ policy: 'Require' }, seen([]), undefined, { view }))).toBe(waits)
})
