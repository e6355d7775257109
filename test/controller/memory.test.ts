import { describe, expect, test } from '@jest/globals'
import { hold } from '../../src/api/reasons.ts'
import { createMemory, remember } from '../../src/controller/gather/memory.ts'
import type { Decision } from '../../src/rollout/pass/decision.ts'
import type { World } from '../../src/rollout/pass/world.ts'
import { aNode, aPlan, aRecord, aWork, aWorld, NOW } from '../rollout/build.ts'

const decision = (more: Partial<Decision> = {}): Decision => ({
  steps: [],
  questions: [],
  reports: new Map(),
  facts: new Set(),
  heldClaims: new Set(),
  notices: [],
  wakeAt: undefined,
  ...more,
})

describe('a confirmed claim', () => {
  const view = aPlan('p', {}, { status: { applying: ['a'] } })
  const claim = `${view.uid}/h/uid-a`
  const after = (world: World) => {
    const memory = createMemory()
    memory.confirmed.add(claim)
    remember(memory, decision(), world)
    return [...memory.confirmed]
  }

  test('is kept until its node has work', () => {
    expect(after(aWorld({ plans: [view], nodes: [aNode('a')] }))).toEqual([claim])
    expect(
      after(
        aWorld({
          plans: [view],
          nodes: [aNode('a', { record: aRecord('a', { work: aWork(view) }) })],
        }),
      ),
    ).toEqual([])
  })

  test('is removed with its slot, its node or its Plan', () => {
    expect(after(aWorld({ plans: [aPlan('p')], nodes: [aNode('a')] }))).toEqual([])
    expect(after(aWorld({ plans: [view], nodes: [aNode('a', { uid: 'another' })] }))).toEqual([])
    expect(after(aWorld({ plans: [], nodes: [aNode('a')] }))).toEqual([])
  })
})

test('observations of a node are removed with the node', () => {
  const memory = createMemory()
  memory.rechecks.set('a', hold('NodeHeld', 'held')).set('gone', hold('NodeHeld', 'held'))
  remember(memory, decision(), aWorld({ nodes: [aNode('a')] }))
  expect([...memory.rechecks.keys()]).toEqual(['a'])
})

test('a setback is reported while its step is wanted, and for another minute', () => {
  const memory = createMemory()
  const world = (mono: number) => aWorld({ now: { wall: NOW.wall, mono } })
  memory.setbacks.set('a', { plan: undefined, node: 'a', hold: hold('Refused', 'no'), at: 1000 })
  remember(memory, decision(), world(60_000))
  expect(memory.setbacks.size).toBe(1)
  remember(memory, decision({ steps: [{ about: 'a', actions: [] }] }), world(999_000))
  expect(memory.setbacks.size).toBe(1)
  remember(memory, decision(), world(999_000))
  expect(memory.setbacks.size).toBe(0)
})
