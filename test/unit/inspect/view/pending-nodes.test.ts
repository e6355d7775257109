/**
 * Each waiting node shows its own reason, in the view, in the forecast and in
 * `drover explain node`.
 */
import { describe, expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { type ViewInput, viewOf } from '../../../../src/inspect/view/build-view.ts'
import { reasonInWords } from '../../../../src/inspect/view/headline.ts'
import { changes } from '../../../../src/inspect/view/status-changes.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import type { View } from '../../../../src/inspect/view/view.ts'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { candidateOrder } from '../../../../src/suc/order.ts'
import { explainNode } from '../../../support/cli/explain.ts'
import {
  aBlocked,
  aFailed,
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
  NOW,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'

const since = '2026-03-02T11:00:00Z'
const rolledOut = (
  status: Partial<PlanStatus> = {},
  spec: Parameters<typeof aPlan>[1] = {},
): KnownPlan =>
  aPlan('p', spec, {
    status: {
      latestHash: hashOf(aPlan('p', spec)),
      latestVersion: NEW.replace('+', '-'),
      ...status,
    },
  })
const view = (plan: KnownPlan, nodes: readonly NodeView[], more: Partial<ViewInput> = {}): View =>
  viewOf({ settings, plans: [plan], nodes, now: NOW.wall, ...more })
const rowOf = ({ nodes }: View, name: string) => nodes?.find((row) => row.name === name)
const drawn = (shown: View, height?: number): string =>
  drawStatus(shown, {
    width: 120,
    color: false,
    ...(height === undefined ? {} : { height }),
  }).join('\n')
const agents = (count: number): NodeView[] =>
  candidateOrder(
    'uid-p',
    hashOf(aPlan('p')),
    Array.from({ length: count }, (_, i) => aNode(`agent-${i}`)),
  )

const plan = rolledOut()
const other = aPlan('other', {}, { status: { applying: ['odd'] } })
const paused = {
  reason: 'Paused',
  message: 'annotation drover.io/paused is set',
  endedBy: 'person',
  since,
}

describe('the view', () => {
  test.each<[string, Partial<NodeView>]>([
    ['NodeHeld', { hold: 'disk' }],
    ['NodeNotReady', { ready: 'False' }],
    ['UntoleratedTaint', { taints: [{ key: 'gpu', effect: 'NoExecute' }] }],
    ['CordonedByOthers', { controlPlane: true, unschedulable: true }],
    [
      'Quarantined',
      {
        record: aRecord('odd', { blocked: { [plan.key]: aBlocked(plan, { how: 'Quarantine' }) } }),
      },
    ],
    [
      'DrainPutOff',
      {
        record: aRecord('odd', {
          blocked: { [plan.key]: aBlocked(plan, { at: '2026-03-02T11:59:59Z' }) },
        }),
      },
    ],
    ['Downgrade', { kubeletVersion: 'v1.34.1+rke2r1' }],
    ['NodeDeleting', { deleting: true }],
    ['HostnameMissing', { hostname: undefined }],
    ['RecordUnreadable', { record: { is: 'Failed', error: 'not JSON' } }],
    ['NodeBusy', { record: aRecord('odd', { work: aWork(other) }) }],
  ])('shows %s while the Plan is paused, and on that node only', (reason, more) => {
    const { status } = rolledOut({ leadingHold: paused }).plan
    const annotations = { 'drover.io/paused': 'true' }
    const allPlans = [
      aPlan('p', {}, { status, annotations }),
      ...(reason === 'NodeBusy' ? [other] : []),
    ]
    const shown = view(allPlans[0]!, [aNode('odd', more), aNode('plain')], { allPlans })
    expect(rowOf(shown, 'odd')).toMatchObject({
      phase: 'Pending',
      reason,
      skipped: true,
      message: expect.stringContaining(' odd'),
    })
    expect(rowOf(shown, 'plain')?.skipped).toBeUndefined()
    expect(rowOf(shown, 'plain')?.message).not.toContain('odd')
    expect(drawn(shown)).toMatch(new RegExp(`^[!…] odd .* ${reasonInWords(reason)}$`, 'm'))
    expect(drawn(shown)).toContain('odd is skipped: ')
  })

  test('gives no node the message of another one', () => {
    const leadingHold = {
      reason: 'NodeHeld',
      node: 'a',
      message:
        'upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node',
      endedBy: 'person',
      since,
    }
    const nodeStatuses = [
      {
        name: 'c',
        phase: 'Pending',
        reason: 'Pulling',
        message: 'any words about c and cc',
        since,
      },
      {
        name: 'cc',
        phase: 'Pending',
        reason: 'Pulling',
        message: 'any words',
        blockedBy: 'Pod/system-upgrade/pull',
        since,
      },
    ]
    const shown = view(rolledOut({ leadingHold, nodeStatuses }), [
      aNode('a', { hold: 'true' }),
      aNode('b'),
      aNode('c'),
      aNode('cc'),
    ])
    expect(['a', 'b', 'c', 'cc'].map((name) => rowOf(shown, name)?.message)).toEqual([
      leadingHold.message,
      undefined,
      'waiting for the nodes that are ahead in the upgrade queue',
      'any words',
    ])
  })

  test('does not say that the rollout waits for a skipped node while the next one is prepared', () => {
    const leadingHold = {
      reason: 'NodeHeld',
      node: 'a',
      message:
        'upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node',
      endedBy: 'person',
      since,
    }
    const nodeStatuses = [
      { name: 'b', phase: 'Pending', reason: 'Pulling', message: 'pulling on node b', since },
    ]
    const { say } = view(rolledOut({ leadingHold, nodeStatuses }), [
      aNode('a', { hold: 'true' }),
      aNode('b'),
    ])
    expect(say.map(({ reason }) => reason)).toEqual([undefined, 'NodeHeld'])
  })

  test('drops a blocker that the status still reports and the Node no longer has', () => {
    const nodeStatuses = [
      {
        name: 'a',
        phase: 'Pending',
        reason: 'NodeHeld',
        message:
          'upgrades of node a are on hold; to resume, remove annotation drover.io/hold from the node',
        since,
      },
    ]
    expect(view(rolledOut({ nodeStatuses }), [aNode('a')]).nodes).toEqual([
      { name: 'a', plan: 'p', version: 'v1.33.3', phase: 'Pending', steps: [] },
    ])
  })

  test('takes the hash of a Plan with Secrets from its status', () => {
    const withSecret = aPlan(
      'p',
      { secrets: [{ name: 'script', path: '/s' }] },
      { status: plan.plan.status },
    )
    const record = aRecord('a', { blocked: { [plan.key]: aBlocked(plan, { how: 'Quarantine' }) } })
    expect(rowOf(view(withSecret, [aNode('a', { record })]), 'a')?.reason).toBe('Quarantined')
  })

  test('runs no guard that depends on a RolloutPolicy that it may not read', () => {
    const nodes = [aNode('a', { kubeletVersion: 'v1.34.1+rke2r1' }), aNode('b', { hold: 'true' })]
    expect(view(plan, nodes).skipped).toHaveLength(2)
    expect(view(plan, nodes, { policiesUnknown: true }).skipped?.map(({ name }) => name)).toEqual([
      'b',
    ])
  })

  test('orders pending rows as the queue does: servers, then waves, and cordoned nodes last', () => {
    const [first, second, third] = agents(3) as [NodeView, NodeView, NodeView]
    const inWaves = withPlanState(plan, {
      waves: { hash: hashOf(plan), of: [{ name: 'canary', members: [third.name] }] },
    })
    const policies = [aPolicy({ planNames: ['p'], waves: [{ name: 'canary', size: 1 }] })]
    const { nodes } = view(
      inWaves,
      [{ ...first, unschedulable: true }, second, third, aServer('server')],
      { policies },
    )
    expect(nodes?.map(({ name }) => name)).toEqual(['server', third.name, second.name, first.name])
    expect(nodes?.at(-1)).toMatchObject({
      reason: 'WavePending',
      message: 'waiting for an earlier wave to complete',
    })
  })

  test('names all skipped nodes of a large cluster', () => {
    const nodes = agents(60)
    const shown = view(
      plan,
      nodes.map((node, index) => (index < 30 ? node : { ...node, hold: `ticket ${index}` })),
    )
    expect(shown.groups?.[0]?.phases).toBe('P'.repeat(30) + 'H'.repeat(30))
    expect(shown.nodeCounts).toMatchObject({ inFlight: 0, held: 60 })
    const { name } = nodes[59]!
    const message = `upgrades of node ${name} are on hold (ticket 59); to resume, remove annotation drover.io/hold from the node`
    expect(shown.skipped?.[29]).toEqual({
      name,
      plan: 'p',
      reason: 'NodeHeld',
      endedBy: 'person',
      message,
    })
    expect(drawn(shown).replace(/\n +/g, ' ')).toContain(message)
    expect(drawn(shown, 24)).toContain('Also skipped: 27 on hold')
    expect(changes(view(plan, nodes), shown).at(-1)).toContain(`${name}: Skipped (on hold)`)
  })
})

describe('explain node', () => {
  const explained = (nodes: readonly NodeView[], of = plan, policies = aWorld().policies) => {
    const world = aWorld({ plans: [of], nodes, policies })
    const decision = decide(world)
    return nodes.map(({ name }) => explainNode(name, world, decision) ?? [])
  }
  const places = (...given: Parameters<typeof explained>) =>
    explained(...given).map((lines) => lines.at(-1)?.trim())

  test.each([
    ['', plan],
    [
      ', also while the Plan is paused',
      aPlan('p', {}, { annotations: { 'drover.io/paused': 'true' } }),
    ],
  ])('counts the nodes ahead that are not skipped%s', (_, of) => {
    const nodes = agents(24).map((node, index) => (index === 1 ? { ...node, hold: 'true' } : node))
    const found = places(nodes, of)
    expect(found.slice(0, 4)).toEqual([
      'next in line',
      'the Plan skips this node while it is blocked by NodeHeld',
      `2nd in line, behind ${nodes[0]?.name}`,
      `3rd in line, behind ${nodes[2]?.name}`,
    ])
    expect([11, 12, 21, 23].map((index) => found[index]?.split(' ')[0])).toEqual([
      '11th',
      '12th',
      '21st',
      '23rd',
    ])
  })

  test('puts a failed node that is to be retried first', () => {
    const retried = aPlan(
      'p',
      {},
      { annotations: { 'drover.io/retry': '1' }, status: { applying: ['failed'] } },
    )
    expect(places([aNode('a'), aFailed(plan, 'failed')], retried)).toEqual([
      '2nd in line, behind failed',
      'next in line',
    ])
  })
})
