/** The record on a node, and the PATCH that writes it together with cordon, labels and hooks. */
import { describe, expect, test } from '@jest/globals'
import {
  cordonIsOurs,
  patchNode,
  withoutPast,
  workOn,
} from '../../../../src/rollout/reconcile/node.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aBlocked, aFailure, aNode, aPlan, aRecord, aWork } from '../../../support/rollout/build.ts'
import { uncordon } from '../../../../src/rollout/stages/cordon.ts'

const P = 'system-upgrade/p'
const plan = aPlan('p')
const cordon = { at: '2026-03-02T11:00:00Z', plan: P }
const empty = { v: 1, nodeUID: 'uid-a' } as const
const cordoned = (
  more: Partial<NodeView> = {},
  record: Parameters<typeof aRecord>[1] = { cordon },
) =>
  aNode('a', { unschedulable: true, cordonOwner: 'drover', record: aRecord('a', record), ...more })

test('work on a node belongs to one Plan', () => {
  const node = aNode('a', { record: aRecord('a', { work: aWork(plan) }) })
  expect([workOn(node, P)?.hash, workOn(node, 'system-upgrade/q'), workOn(aNode('a'), P)]).toEqual([
    aWork(plan).hash,
    undefined,
    undefined,
  ])
})

test("a cordon is Drover's while the record has it and nobody else has changed it; one taken over from SUC has its owner", () => {
  expect(cordonIsOurs(cordoned())).toBe(true)
  expect(cordonIsOurs(cordoned({ cordonOwner: 'kubectl' }))).toBe(false)
  expect(cordonIsOurs(cordoned({ cordonOwner: undefined }))).toBe(false)
  expect(cordonIsOurs(cordoned({ unschedulable: false }))).toBe(false)
  expect(cordonIsOurs(cordoned({}, {}))).toBe(false)
  expect(cordonIsOurs(cordoned({ record: undefined }))).toBe(false)
  expect(
    cordonIsOurs(cordoned({ cordonOwner: 'suc' }, { cordon: { ...cordon, adopted: 'suc' } })),
  ).toBe(true)
  expect(
    cordonIsOurs(cordoned({ cordonOwner: undefined }, { cordon: { ...cordon, adopted: '' } })),
  ).toBe(true)
})

describe('the PATCH of a node', () => {
  const record = { ...empty, cordon }

  test('with uncordon forgets the cordon, and lifts it only if it is still ours', () => {
    expect(uncordon(cordoned(), record)).toMatchObject({
      record: empty,
      unschedulable: false,
    })
    expect(uncordon(cordoned({ cordonOwner: 'kubectl' }), record)).not.toHaveProperty(
      'unschedulable',
    )
    expect(uncordon(cordoned(), record).record).toEqual(empty)
  })

  test('keeps the cordon otherwise, and after a Plan that disrupts nothing', () => {
    expect(patchNode(cordoned(), record)).toMatchObject({ record })
    expect(patchNode(cordoned(), record)).not.toHaveProperty('unschedulable')
    const repaired = cordoned({}, { cordon, work: aWork(plan, { disruptive: false }) })
    expect(uncordon(repaired, record)).toMatchObject({ record })
    expect(uncordon(repaired, record)).not.toHaveProperty('unschedulable')
  })

  test('removes the request to hooks with the work', () => {
    const hooked = cordoned({ hook: { request: 'x', acks: [] } })
    expect(patchNode(hooked, empty)).toHaveProperty('hook', null)
    expect(patchNode(hooked, { ...empty, work: aWork(plan) })).not.toHaveProperty('hook')
    expect(patchNode(cordoned(), empty)).not.toHaveProperty('hook')
  })

  test('has labels only if some are given', () => {
    expect(patchNode(cordoned(), empty)).not.toHaveProperty('labels')
    expect(uncordon(cordoned(), empty, { a: 'b' })).toHaveProperty('labels', {
      a: 'b',
    })
  })
})

test('what a Plan has failed at is forgotten without that of others', () => {
  const q = 'system-upgrade/q'
  const [failure, blocked] = [aFailure(plan), aBlocked(plan)]
  const record = {
    ...empty,
    past: { [P]: failure, [q]: failure },
    blocked: { [P]: blocked, [q]: blocked },
  }
  expect(withoutPast(record, P)).toEqual({
    ...empty,
    past: { [q]: failure },
    blocked: { [q]: blocked },
  })
})
