/** The view of hand-made Plans and Nodes. */
import { describe, expect, test } from '@jest/globals'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import {
  aFailed,
  aNode,
  aPlan,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const rolledOut = (name: string, spec: Parameters<typeof aPlan>[1] = {}): KnownPlan => {
  const latestHash = hashOf(aPlan(name, spec))
  return aPlan(name, spec, { status: { latestHash, latestVersion: NEW.replace('+', '-') } })
}
const doneFor = (plans: readonly KnownPlan[]): NodeView['labels'] =>
  Object.fromEntries(
    plans.map((plan) => [`plan.upgrade.cattle.io/${plan.name}`, plan.plan.status.latestHash]),
  )
const view = (
  plans: readonly KnownPlan[],
  nodes: readonly NodeView[],
  namespace = 'system-upgrade',
) => viewOf({ settings: { ...settings, namespace }, plans, nodes, now: NOW.wall })

describe('a node that two Plans select', () => {
  const [firmware, kubernetes] = [
    rolledOut('firmware', { upgrade: { image: 'example.org/firmware' } }),
    rolledOut('kubernetes'),
  ]
  const both = [firmware, kubernetes]

  test('counts once, and as done when both have done it', () => {
    const nodes = [
      aNode('a', { labels: doneFor(both) }),
      aNode('b', { labels: doneFor([firmware]) }),
      aNode('c'),
    ]
    const { say, nodeCounts, plans } = view(both, nodes)
    expect(say[0].text).toBe('1 of 3 nodes upgraded')
    expect(nodeCounts).toEqual({ selected: 3, done: 1, inFlight: 0, failed: 0, held: 2 })
    expect(plans.map((plan) => plan.nodeCounts.done)).toEqual([2, 1])
  })

  test('counts as failed when it failed for one of them', () => {
    const node = aFailed(kubernetes, 'a')
    expect(
      view(both, [{ ...node, labels: { ...node.labels, ...doneFor([firmware]) } }]).nodeCounts,
    ).toMatchObject({
      selected: 1,
      failed: 1,
    })
  })

  test('has one tile of many', () => {
    const nodes = Array.from({ length: 50 }, (_, index) =>
      aNode(`n${index}`, { labels: doneFor(index < 10 ? both : [firmware]) }),
    )
    const [group, ...others] = view(both, nodes).groups ?? []
    expect([
      group?.phases.length,
      new Set(group?.nodes).size,
      group?.phases.split('D').length,
    ]).toEqual([50, 50, 11])
    expect(others).toEqual([])
  })
})

describe('a node that has its label before the status has its end', () => {
  const ago = (seconds: number) => formatTime(NOW.wall - 1000 * seconds)
  const stepsIf = (phase: string, times = {}) => {
    const { status } = rolledOut('p').plan
    const started = { claimedAt: ago(90), startedAt: ago(60), ...times }
    const history = [{ node: 'a', version: status.latestVersion, ...started }]
    const nodeStatuses = [{ name: 'a', phase, since: ago(10) }]
    const plan = aPlan('p', {}, { status: { ...status, applying: ['a'], history, nodeStatuses } })
    const node = aNode('a', { kubeletVersion: NEW, labels: doneFor([plan]) })
    return view([plan], [node]).nodes?.[0]?.steps
  }

  test('keeps its steps, which end now', () => {
    expect(stepsIf('Verifying')).toEqual([
      ['Preflight', ago(90)],
      ['Upgrading', ago(60)],
      ['Done', ago(0)],
    ])
  })

  test('has the recorded end once there is one', () => {
    expect(stepsIf('Verifying', { doneAt: ago(5) })?.at(-1)).toEqual(['Done', ago(5)])
  })

  test('has no steps if it had failed, and was repaired by hand', () => {
    expect(stepsIf('Failed')).toEqual([])
  })
})

test('the commands reach the controller of the Plans, in whatever namespace it is', () => {
  const elsewhere = (plan: KnownPlan): KnownPlan => ({
    ...plan,
    namespace: 'upgrades',
    plan: { ...plan.plan, metadata: { ...plan.plan.metadata, namespace: 'upgrades' } },
  })
  const leadingHold = {
    reason: 'NodeHeld',
    node: 'a',
    message: 'disk',
    since: '2026-03-02T12:00:00Z',
    endedBy: 'person',
  }
  const plan = aPlan('p', {}, { status: { leadingHold } })
  const commands = ({ say, command }: ReturnType<typeof view>) => [command, say[0].run?.[0]?.[1]]
  expect(commands(view([plan], [aNode('a')]))).toEqual([
    'kubectl drover',
    'kubectl drover release a',
  ])
  expect(commands(view([elsewhere(plan)], [aNode('a')], 'upgrades'))).toEqual([
    'kubectl drover -n upgrades',
    'kubectl drover -n upgrades release a',
  ])
})
