import { createHash } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import { fc } from '../../support/fast-check.ts'
import { candidateOrder, type KnownOrder, orderKey } from '../../../src/suc/order.ts'
import { HASH, labelledNode as node, labelledNodes as nodes } from '../../support/rollout/sample.ts'

describe('candidateOrder', () => {
  test('sorts by SHA-256 of node UID, Plan UID and hash', () => {
    const [a, b, c] = [node('a'), node('b'), node('c')]
    const key = (entry: { uid: string }): string =>
      createHash('sha256').update(`${entry.uid}plan${HASH}`).digest('hex')
    expect(orderKey(a.uid, 'plan', HASH)).toBe(key(a))
    const expected = [a, b, c].toSorted((x, y) => (key(x) < key(y) ? -1 : 1))
    expect(candidateOrder('plan', HASH, [c, b, a])).toEqual(expected)
  })

  test('does not depend on the order of the input or on what is known from earlier passes', () => {
    fc.assert(
      fc.property(nodes, fc.string(), fc.nat({ max: 10 }), (given, hash, seen) => {
        const known: KnownOrder = new Map()
        const plain = candidateOrder('plan', hash, given)
        expect(candidateOrder('plan', hash, given.slice(0, seen), known)).toEqual(
          plain.filter((one) => given.indexOf(one) < seen),
        )
        expect(candidateOrder('plan', hash, given.toReversed(), known)).toEqual(plain)
        expect(candidateOrder('plan', hash, given.slice(seen), known)).toEqual(
          plain.filter((one) => given.indexOf(one) >= seen),
        )
        expect(known.size).toBe(given.length)
      }),
    )
  })

  test('hashes no node twice', () => {
    const known: KnownOrder = new Map([
      ['uid-a', { key: 'z', place: 1 }],
      ['uid-b', { key: 'a', place: 0 }],
    ])
    expect(
      candidateOrder('plan', HASH, [node('a'), node('b')], known).map(({ name }) => name),
    ).toEqual(['b', 'a'])
  })
})
