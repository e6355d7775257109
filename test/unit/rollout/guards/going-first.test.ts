/**
 * What lets one of several nodes go first must not let it pass others. See mutual-waits.test.ts.
 */
import { describe, expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aFailure,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aReadyWorld,
  aRecord,
  aServer,
  aWork,
  hashOf,
  holdsOn,
  NEW,
  withPlanState,
} from '../../../support/rollout/build.ts'

const claims = (world: ClusterState) =>
  actions(decide(world), 'writeStatus')
    .flatMap(({ confirm }) => confirm)
    .map((name) => name.split('/').pop())
const cordon = (plan: string) => ({ at: '2026-03-02T11:50:00Z', plan })
const cordoned = { unschedulable: true, cordonOwner: 'drover' }

describe('a second server is not taken', () => {
  test('while another has failed, also if it failed itself long ago, and holds no slot', () => {
    const view = aPlan('p', { concurrency: 2 }, { generation: 2, status: { applying: ['x'] } })
    const old = aFailure(view, { hash: 'older', target: 'v1.33.2-rke2r1' })
    const nodes = [
      aServer('x', {
        ...cordoned,
        record: aRecord('x', {
          cordon: cordon(view.key),
          past: { [view.key]: aFailure(view, { generation: 2 }) },
        }),
      }),
      aServer('y', { record: aRecord('y', { past: { [view.key]: old } }) }),
      aServer('z'),
    ]
    expect(claims(aReadyWorld([view], nodes))).toEqual([])
  })
  test('while another Plan upgrades the server on which this one has failed', () => {
    const view = aPlan('p', { concurrency: 2 }, { status: { applying: ['x'] } })
    const other = aPlan(
      'q',
      { upgrade: { image: 'os-patch' }, version: 'v7' },
      { status: { applying: ['x'] } },
    )
    const work = aWork(other, {
      kubernetes: false,
      target: 'v7',
      startedAt: '2026-03-02T11:59:30Z',
      jobUID: 'job',
    })
    const nodes = [
      // Its drain for `p` did not end, so it was uncordoned, and `q` has taken it.
      aServer('x', {
        ...cordoned,
        record: aRecord('x', {
          cordon: cordon(other.key),
          past: { [view.key]: aFailure(view, { reason: 'DrainTimeout' }) },
          work,
        }),
      }),
      aServer('y', {
        record: aRecord('y', {
          past: { [view.key]: aFailure(view, { hash: 'older', target: 'v1.33.2-rke2r1' }) },
        }),
      }),
      aServer('z'),
    ]
    expect(
      claims(
        aReadyWorld([view, other], nodes, { jobs: [aJob('j', 'x', { uid: 'job', active: 1 })] }),
      ),
    ).toEqual([])
  })
  test('a failed server is released when another Plan goes first, and keeps the record of its failure', () => {
    const os = withPlanState(aPlan('os', { upgrade: { image: 'os-patch' } }))
    const view = withPlanState(aPlan('p', {}, { generation: 2, status: { applying: ['y'] } }))
    const past = { [view.key]: aFailure(view, { hash: 'older', target: 'v1.33.2-rke2r1' }) }
    const nodes = [
      aServer('x'),
      aServer('y', { ...cordoned, record: aRecord('y', { cordon: cordon(view.key), past }) }),
      aServer('z'),
    ]
    const decision = decide(
      aReadyWorld([os, view], nodes, { policies: [aPolicy({ planNames: ['p'], after: ['os'] })] }),
    )
    const written = actions(decision, 'writeStatus').find(({ plan }) => plan.name === 'p')
      ?.status as { applying: unknown } | undefined
    expect([
      written?.applying,
      actions(decision, 'patchNode').map(({ node, record, unschedulable }) => [
        node,
        Object.keys(record.past ?? {}),
        unschedulable,
      ]),
    ]).toEqual([[], [['y', [view.key], false]]])
  })
  test('when both have failed, and the first was tried again after drover.io/retry and has failed again', () => {
    const view = aPlan(
      'p',
      { concurrency: 2 },
      { status: { applying: ['x', 'y'] }, annotations: { 'drover.io/retry': '1' } },
    )
    const server = (name: string, retrySeen: string) =>
      aServer(name, {
        ...cordoned,
        record: aRecord(name, {
          cordon: cordon(view.key),
          past: { [view.key]: aFailure(view, { retrySeen }) },
        }),
      })
    expect(
      claims(aReadyWorld([view], [server('x', ''), server('y', ''), aServer('z')])),
    ).toHaveLength(1)
    expect(claims(aReadyWorld([view], [server('x', '1'), server('y', ''), aServer('z')]))).toEqual(
      [],
    )
    const policies = [aPolicy({ failure: { maxFailures: 1 } })]
    expect(
      claims(
        aReadyWorld([withPlanState(view)], [server('x', '1'), server('y', ''), aServer('z')], {
          policies,
        }),
      ),
    ).toEqual([])
  })
  test('nor a node of another domain, when domains go one after the other', () => {
    const view = withPlanState(
      aPlan('p', { concurrency: 2 }, { generation: 2, status: { applying: ['x'] } }),
    )
    const old = aFailure(view, { hash: 'older', target: 'v1.33.2-rke2r1' })
    const nodes = [
      aNode('x', {
        labels: { zone: 'a' },
        ...cordoned,
        record: aRecord('x', {
          cordon: cordon(view.key),
          past: { [view.key]: aFailure(view, { generation: 2 }) },
        }),
      }),
      aNode('y', { labels: { zone: 'b' }, record: aRecord('y', { past: { [view.key]: old } }) }),
    ]
    const policies = [
      aPolicy({
        failure: { maxFailures: 3 },
        budget: { spread: [{ topologyKey: 'zone', domains: 'Sequential' }] },
      }),
    ]
    expect(claims(aReadyWorld([view], nodes, { policies }))).toEqual([])
  })
})

describe('waves', () => {
  test('servers that have the version already do not fill the first wave', () => {
    const plain = withPlanState(aPlan('p'))
    const done = { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': hashOf(plain) } }
    const nodes = [
      aServer('s1', done),
      aServer('s2', done),
      aServer('s3', done),
      ...['a1', 'a2', 'a3', 'a4', 'a5', 'a6'].map((name) => aNode(name)),
    ]
    const policies = [aPolicy({ waves: [{ name: 'canary', size: 3 }] })]
    const { state: planState } =
      actions(decide(aReadyWorld([plain], nodes, { policies })), 'annotatePlan')[0] ?? {}
    expect(planState?.waves?.of[0]?.members.filter((name) => name.startsWith('a'))).not.toEqual([])
  })
  test('servers that have the version already wait for a wave of agents, too', () => {
    const base = aPlan('p', { concurrency: 2 })
    const view = withPlanState(base, {
      waves: { hash: hashOf(base), of: [{ name: 'canary', members: ['a1'] }] },
    })
    const before = { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': 'older' } }
    const nodes = [aServer('s1', before), aNode('a1', before), aNode('a2', before)]
    const policies = [
      aPolicy({
        waves: [
          {
            name: 'canary',
            nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'a1' } },
            approval: 'Manual',
          },
        ],
      }),
    ]
    expect(claims(aReadyWorld([view], nodes, { policies }))).toEqual(['a1'])
  })
})

test('a node that failed weeks ago for another hash, and is in service, waits for the waves before its own', () => {
  const made = aPlan('p', { concurrency: 2 })
  const view = withPlanState(made, {
    waves: { hash: hashOf(made), of: [{ name: 'canary', members: ['b'] }] },
  })
  const past = { [view.key]: aFailure(view, { hash: 'of-last-month', at: '2026-02-01T00:00:00Z' }) }
  const nodes = [
    aNode('a', { record: aRecord('a', { past }) }),
    aNode('b'),
    aServer('s', { labels: { 'plan.upgrade.cattle.io/p': hashOf(view) }, kubeletVersion: NEW }),
  ]
  const decision = decide(
    aReadyWorld([view], nodes, { policies: [aPolicy({ waves: [{ name: 'canary', size: 1 }] })] }),
  )
  expect(actions(decision, 'writeStatus').flatMap(({ confirm }) => confirm)).toEqual([
    expect.stringContaining('b'),
  ])
  expect(holdsOn(decision, view.key, 'a')).toEqual(['WavePending'])
})
