import { expect, test } from '@jest/globals'
import { fc } from '../../../support/fast-check.ts'
import { slotName } from '../../../../src/rollout/reconcile/node.ts'
import { settleHostnames } from '../../../../src/rollout/reconcile/hostnames.ts'
import { aNode, aServer } from '../../../support/rollout/build.ts'

const owners = (...nodes: Parameters<typeof settleHostnames>[0]) =>
  Object.fromEntries(
    settleHostnames(nodes).map(({ name, hostnameOwner }) => [name, hostnameOwner ?? name]),
  )

test('a hostname belongs to the node of that name, even if that one is younger or has another hostname', () => {
  const impostor = aServer('a', { hostname: 'b', createdAt: 1 })
  expect(owners(impostor, aNode('b', { createdAt: 2 }))).toEqual({ a: 'b', b: 'b' })
  expect(owners(impostor, aNode('b', { createdAt: 2, hostname: 'other' }))).toEqual({
    a: 'b',
    b: 'b',
  })
})

test('else it belongs to a server, and else to the oldest node', () => {
  const old = aNode('a', { hostname: 'x', createdAt: 1 })
  const young = aNode('b', { hostname: 'x', createdAt: 2 })
  expect(owners(old, young)).toEqual({ a: 'a', b: 'a' })
  expect(owners(young, old)).toEqual({ a: 'a', b: 'a' })
  expect(settleHostnames([young, old]).map(slotName)).toEqual(['b', 'x'])
  const twin = aNode('c', { hostname: 'x', createdAt: 1 })
  expect([owners(old, twin), owners(twin, old)]).toEqual([
    { a: 'a', c: 'a' },
    { a: 'a', c: 'a' },
  ])
  expect(owners(old, young, aServer('s', { hostname: 'x', createdAt: 3 }))).toEqual({
    a: 's',
    b: 's',
    s: 's',
  })
})

test('an empty hostname belongs to nobody', () => {
  expect(owners(aNode('a', { hostname: '' }), aNode('b', { hostname: '' }))).toEqual({
    a: 'a',
    b: 'b',
  })
})

test('no two nodes are known by the same name in `applying`, whatever their labels', () => {
  const name = fc.constantFrom('a', 'b', 'c', 'd', 'e')
  const label = fc.option(fc.constantFrom('a', 'b', 'c', 'x', 'y', ''), { nil: undefined })
  const node = fc.tuple(name, label, fc.boolean(), fc.nat(3))
  fc.assert(
    fc.property(fc.uniqueArray(node, { selector: ([own]) => own }), (all) => {
      const nodes = all.map(([own, hostname, server, createdAt]) =>
        (server ? aServer : aNode)(own, { hostname, createdAt }),
      )
      const named = settleHostnames(nodes).filter(({ hostname }) => hostname !== '')
      expect(new Set(named.map(slotName)).size).toBe(named.length)
    }),
  )
})
