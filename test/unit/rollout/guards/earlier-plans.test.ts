/**
 * Which Plans have to be complete before another one begins: `after` of its policy, and the Plan
 * that `prepare` names.
 */
import { describe, expect, test } from '@jest/globals'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { prepareNeverEnds } from '../../../../src/rollout/guards/earlier-plans.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import {
  aFailure,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
} from '../../../support/rollout/build.ts'

const role = (value: string) => ({ nodeSelector: { matchLabels: { role: value } } })
const plan = aPlan('p', role('agent'))
const first = (status: string[] = [], more: Parameters<typeof aPlan>[1] = {}) =>
  aPlan('first', { ...role('server'), ...more }, { status: { applying: status } })
const agent = aNode('a', { labels: { role: 'agent' } })
const server = (name: string, more: Partial<NodeView> = {}) =>
  aNode(name, { ...more, labels: { role: 'server', ...more.labels } })
const done = (name: string) =>
  server(name, { labels: { 'plan.upgrade.cattle.io/first': hashOf(first()) } })

/** What Plan `p` waits for. */
const waits = (
  plans: readonly KnownPlan[],
  nodes: readonly NodeView[],
  after = ['p', 'first'],
  view = plan,
) =>
  allBlockers(
    aWorld({
      plans: [view, ...plans],
      nodes: [agent, ...nodes],
      policies: [aPolicy({ planNames: ['p'], after }, 'agents')],
    }),
    plan.key,
    'a',
  )?.flatMap(({ reason, message }) => (reason === 'WaitingForPlan' ? [message] : []))

test('the other Plan is for the same version, and all its nodes are done and have given their slots back', () => {
  expect(waits([first()], [done('s1')])).toEqual([])
  expect(waits([first(['s1'])], [done('s1')])).toEqual([
    'waiting for Plan first to complete: 1 of 1 nodes remaining, s1 in progress',
  ])
  expect(waits([first()], [done('s1'), server('s2')])).toEqual([
    'waiting for Plan first to complete: 1 of 2 nodes remaining',
  ])
  expect(waits([first([], { version: 'v1.33.3+rke2r1' })], [done('s1')])).toEqual([
    "waiting for Plan first to target version v1.33.4-rke2r1; that Plan's version is currently v1.33.3-rke2r1",
  ])
  expect(waits([first([], { version: '', channel: 'https://c.example' })], [done('s1')])).toEqual([
    "waiting for Plan first to target version v1.33.4-rke2r1; that Plan's version is currently unresolved",
  ])
})

test('a node that has failed is not at work', () => {
  const failed = server('s1', {
    record: aRecord('s1', { past: { 'system-upgrade/first': aFailure(first()) } }),
  })
  expect(waits([first(['s1'])], [failed])).toEqual([
    'waiting for Plan first to complete: 1 of 1 nodes remaining',
  ])
  const working = server('s2', { record: aRecord('s2', { work: aWork(first()) }) })
  expect(waits([first(['s1', 's2'])], [failed, working])).toEqual([
    'waiting for Plan first to complete: 2 of 2 nodes remaining, s2 in progress',
  ])
})

test('each Plan counts, and the message says where it is named', () => {
  expect(waits([first()], [done('s1')], ['first', 'second'])).toEqual([
    'waiting for Plan second, which does not exist or cannot be read; spec.after of the RolloutPolicy requires that Plan to complete first',
  ])
  const prepares = (...args: string[]) =>
    aPlan('p', { ...role('agent'), prepare: { image: 'rancher/rke2-upgrade', args } })
  expect(waits([], [], [], prepares('prepare', 'first'))).toEqual([
    'waiting for Plan first, which does not exist or cannot be read; spec.prepare requires that Plan to complete first',
  ])
  expect(waits([], [], [], prepares('backup', 'first'))).toEqual([])
})

test('`prepare NAME` of another image waits only for a Plan that exists and has the same version', () => {
  const renamed = aPlan('p', {
    ...role('agent'),
    prepare: { image: 'mirror/rancher-rke2-upgrade', args: ['prepare', 'first'] },
  })
  expect(waits([first()], [server('s1')], [], renamed)).toEqual([
    'waiting for Plan first to complete: 1 of 1 nodes remaining',
  ])
  expect(waits([first([], { version: 'os-9' })], [server('s1')], [], renamed)).toEqual([])
  expect(waits([], [], [], renamed)).toEqual([])
})

test('a Plan that selects no node is complete when every server has the version', () => {
  const nobody = ['waiting for Plan first, which must complete first but selects no nodes']
  const control = (kubeletVersion: string, more: Partial<NodeView> = {}) =>
    aServer('s', { kubeletVersion, ...more })
  expect(waits([first()], [])).toEqual(nobody)
  expect(waits([first()], [control(NEW)])).toEqual([])
  expect(waits([first()], [control('v1.33.3+rke2r1')])).toEqual(nobody)
  expect(waits([first()], [control(NEW, { controlPlane: false })])).toEqual(nobody)
  const script = { upgrade: { image: 'script' } }
  expect(
    waits(
      [first([], script)],
      [control(NEW)],
      undefined,
      aPlan('p', { ...role('agent'), ...script }),
    ),
  ).toEqual(nobody)
})

test("`prepare` of the upstream images never ends while a server is newer; Drover's own ends", () => {
  const never = (
    image: string,
    kubeletVersion: string,
    args = ['prepare', 'first'],
    more: Partial<NodeView> = {},
  ) => {
    const view = aPlan('p', { prepare: { image, args } })
    const pass = createReconcile(
      aWorld({ plans: [view], nodes: [aServer('s', { kubeletVersion, ...more })] }),
    )
    readPlans(pass)
    const rollout = pass.rollouts.get(view.key)
    return rollout === undefined ? undefined : prepareNeverEnds(rollout, pass)
  }
  const upstream = 'rancher/rke2-upgrade'
  expect([
    never(upstream, 'v1.33.5+rke2r1'),
    never(upstream, NEW),
    never(upstream, 'v1.33.3+rke2r1'),
  ]).toEqual([true, false, false])
  expect(never(upstream, 'v1.33.5+rke2r1', undefined, { controlPlane: false })).toBe(false)
  expect([
    never('drover-rke2-upgrade', 'v1.33.5+rke2r1'),
    never('script', 'v1.33.5+rke2r1'),
    never(upstream, 'v1.33.5+rke2r1', ['x']),
  ]).toEqual([false, false, false])
})

test('a Plan whose version names an architecture is for the same version', () => {
  expect(waits([first([], { version: 'v1.33.4-rke2r1-arm64' })], [server('s1')])).toEqual([
    'waiting for Plan first to complete: 1 of 1 nodes remaining',
  ])
})

describe('`prepare` of the upstream images, while the Plan that it names has a node in line', () => {
  const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'first'] }
  const control = (name: string, more: Partial<NodeView> = {}) =>
    aServer(name, { kubeletVersion: NEW, ...more, labels: { role: 'server', ...more.labels } })
  const finished = control('s1', { labels: { 'plan.upgrade.cattle.io/first': hashOf(first()) } })
  const offline = control('s2', { ready: 'Unknown', silentSince: 0 })
  const queued = (spec: Parameters<typeof aPlan>[1] = {}) =>
    aPlan('first', { ...role('server'), ...spec }, { status: { queued: 's2' } })
  const never = (other: KnownPlan, nodes: readonly NodeView[], image = prepare.image) => {
    const view = aPlan('p', { ...role('agent'), prepare: { ...prepare, image } })
    const pass = createReconcile(aWorld({ plans: [view, other], nodes }))
    readPlans(pass)
    return prepareNeverEnds(pass.rollouts.get(view.key)!, pass)
  }

  test('never ends if that node has long been offline', () => {
    expect(never(queued(), [agent, finished, offline])).toBe(true)
    expect(never(queued(), [agent, finished, offline], 'drover-rke2-upgrade')).toBe(false)
    expect(never(first(), [agent, finished, offline])).toBe(false)
  })

  test('never ends if the servers wait for these agents to catch up', () => {
    const old = aNode('a', { labels: { role: 'agent' }, kubeletVersion: 'v1.30.9+rke2r1' })
    expect(never(queued({ version: 'v1.34.1+rke2r1' }), [old, control('s2')])).toBe(true)
    expect(never(queued({ version: 'v1.34.1+rke2r1' }), [agent, control('s2')])).toBe(false)
  })

  test('still runs while there is something to wait for', () => {
    expect(never(queued(), [agent, finished, control('s2')])).toBe(false)
    expect(never(queued(), [agent, finished, offline, control('s3')])).toBe(false)
    expect(
      never(queued(), [
        agent,
        finished,
        offline,
        aServer('unselected', { kubeletVersion: 'v1.33.3+rke2r1' }),
      ]),
    ).toBe(false)
  })
})
