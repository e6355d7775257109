/**
 * Roles that a node reports without a label make Drover more careful and never less; labels that
 * the node disowns block nothing.
 */
import { describe, expect, test } from '@jest/globals'
import { nodeView, sameNode } from '../../../../src/controller/watch/views.ts'
import { settleHostnames } from '../../../../src/rollout/reconcile/hostnames.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NEW,
  staticPodsOf,
} from '../../../support/rollout/build.ts'

const plan = aPlan('p')
const claimant = (name: string, more: Partial<NodeView> = {}) =>
  aNode(name, { controlPlane: true, etcd: true, unlabeledRoles: ['controlPlane', 'etcd'], ...more })
const former = (name: string, more: Partial<NodeView> = {}) =>
  aServer(name, { etcdVoter: false, formerRoles: ['controlPlane', 'etcd'], ...more })
const servers = (...ready: NodeView['ready'][]) =>
  ready.map((state, index) => aServer(`s${index + 1}`, { ready: state }))

/** What blocks the first node. Only real servers have static pods. */
function blockers(nodes: readonly NodeView[], view = plan) {
  const staticPods = nodes
    .filter((node) => node.unlabeledRoles === undefined && node.formerRoles === undefined)
    .flatMap(staticPodsOf)
  return (
    allBlockers(aWorld({ plans: [view], nodes, staticPods }), view.key, nodes[0]?.name ?? '') ?? []
  )
}
const reasons = (nodes: readonly NodeView[], view = plan) =>
  blockers(nodes, view).map(({ reason }) => reason)

describe('a node that reports roles without their labels', () => {
  test('is no healthy vote', () => {
    expect(
      reasons([...servers('True', 'True', 'Unknown'), claimant('w1'), claimant('w2')]),
    ).toEqual(['EtcdQuorum'])
  })

  test('blocks no server while it is healthy, and counts as a missing member while it is down', () => {
    expect(reasons([...servers('True', 'True', 'True'), claimant('w')])).toEqual([])
    expect(
      blockers([...servers('True', 'True'), claimant('w', { ready: 'Unknown' })]),
    ).toMatchObject([
      {
        reason: 'EtcdQuorum',
        message: expect.stringContaining(
          'w (if it is not a member, label it node-role.kubernetes.io/etcd=false)',
        ),
      },
    ])
  })

  test('waits for the labeled servers, and agents wait for it', () => {
    expect(reasons([claimant('w'), aServer('s')])).toEqual(['AheadOfServers'])
    expect(reasons([claimant('w'), claimant('w2'), aServer('s', { kubeletVersion: NEW })])).toEqual(
      [],
    )
    expect(reasons([aNode('a'), claimant('w'), aServer('s', { kubeletVersion: NEW })])).toEqual([
      'AheadOfServers',
    ])
  })

  test('does not win a hostname, and takes no slot with its own record', () => {
    const nodes = [
      aNode('a', { hostname: 'x', createdAt: 1 }),
      claimant('w', { hostname: 'x', createdAt: 2 }),
    ]
    expect(settleHostnames(nodes).map(({ hostnameOwner }) => hostnameOwner)).toEqual([
      undefined,
      'a',
    ])
    const forger = claimant('w', { record: aRecord('w', { work: aWork(plan) }) })
    expect([
      ...createReconcile(aWorld({ plans: [plan], nodes: [forger] })).slots(plan.key),
    ]).toEqual([])
  })

  test('does not stand in for the servers that another Plan waits for', () => {
    const agents = aPlan('p', {
      prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'first'] },
    })
    const first = aPlan('first', { nodeSelector: { matchLabels: { role: 'server' } } })
    const world = aWorld({
      plans: [agents, first],
      nodes: [aNode('a'), claimant('w', { kubeletVersion: NEW })],
    })
    expect(allBlockers(world, agents.key, 'a')?.map(({ reason }) => reason)).toEqual([
      'WaitingForPlan',
    ])
  })

  test('does not choose the version of a step', () => {
    const nodes = [
      aServer('s', {
        kubeletVersion: 'v1.32.9+rke2r1',
        labels: { 'plan.upgrade.cattle.io/p': 'disabled' },
      }),
      aNode('a', { kubeletVersion: 'v1.30.1+rke2r1' }),
      claimant('w', { kubeletVersion: 'v1.31.0+rke2r1' }),
    ]
    const pass = createReconcile(
      aWorld({
        plans: [plan],
        nodes,
        policies: [aPolicy({ versionPath: { stepThroughMinors: true } })],
      }),
    )
    readPlans(pass)
    expect(pass.rollouts.get(plan.key)?.version).toBe('v1.32.9-rke2r1')
  })

  test('is noticed when it starts to, and its member name is not kept', () => {
    const view = (annotations: Record<string, string>) =>
      nodeView({ metadata: { name: 'w', uid: 'u', annotations } }) as NodeView
    const member = view({ 'etcd.k3s.cattle.io/node-name': 'w-1' })
    expect(member).toMatchObject({ etcd: true, etcdMemberName: undefined })
    expect(sameNode(view({}), member)).toBe(false)
  })
})

describe('a node with leftover role labels', () => {
  test('blocks neither servers nor agents', () => {
    expect(reasons([...servers('True', 'True', 'True'), former('x')])).toEqual([])
    expect(reasons([aNode('a'), former('x'), aServer('s', { kubeletVersion: NEW })])).toEqual([])
  })

  test('is no healthy vote', () => {
    const voting = { etcdVoter: true }
    expect(
      reasons([...servers('True', 'True', 'Unknown'), former('x', voting), former('y', voting)]),
    ).toEqual(['EtcdQuorum'])
  })

  test('shows that the only member has not always been alone, which matters for etcd 3.6', () => {
    const toEtcd36 = aPlan('p', { version: 'v1.34.2+rke2r1' })
    expect(reasons([aServer('s')], toEtcd36)).toEqual([])
    expect(reasons([aServer('s'), former('x')], toEtcd36)).toEqual(['EtcdTooOld'])
  })
})
