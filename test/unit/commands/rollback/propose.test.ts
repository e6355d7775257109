/** Which Plans `drover rollback` changes, and what it requests of them. */
import { expect, test } from '@jest/globals'
import { isRollbackServed } from '../../../../src/commands/rollback/propose.ts'
import { NEW, OLD } from '../../../support/rollout/build.ts'
import {
  agent,
  inventoryOf,
  NEWER,
  OLDER,
  ON_CHANNEL,
  proposalFor,
  release,
  REQUEST,
  server,
  START,
} from './kit.ts'

test.each([
  [NEW, ['servers', 'agents']],
  [OLD, ['servers', 'agents']],
  [OLDER, ['servers']],
])("with the agents' Plan at %s, the request goes to %j", (version, names) => {
  const { changes } = proposalFor(inventoryOf({ agents: { spec: { version } } }))

  expect(changes.map(({ plan }) => plan.metadata.name)).toEqual(names)
})

test('it refuses if all Plans are below the version to return to', () => {
  const behind = { spec: { version: OLDER } }

  expect(() => proposalFor(inventoryOf({ servers: behind, agents: behind }))).toThrow(
    `the Plans already target a version below ${OLD}`,
  )
})

test('it refuses without Plans', () => {
  expect(() => proposalFor({ ...inventoryOf(), plans: [] })).toThrow('there is no rollout to undo')
})

test('agents can go back if the servers have no Node objects', () => {
  const { target } = proposalFor(inventoryOf({ servers: { rollouts: [] }, nodes: [agent()] }))

  expect([target.version.text, target.skipped]).toEqual([OLD, []])
})

test('on a channel, a request for a version that the cluster has not run needs --to', () => {
  const requesting = (to: string) =>
    inventoryOf({
      servers: { spec: ON_CHANNEL, annotations: { 'drover.io/rollback': `${NEW}>${to}` } },
    })

  expect(proposalFor(requesting(OLD)).target.version.text).toBe(OLD)
  expect(() => proposalFor(requesting(OLDER))).toThrow('no record shows')
  expect(proposalFor(requesting(OLDER), { to: release(OLDER) }).target.version.text).toBe(OLDER)
})

test('with two releases on the servers, only a request that covers both is continued', () => {
  const value = `${NEWER}>${OLD}`
  const nodes = [server(), server('server-2', { kubeletVersion: NEWER })]
  function requestAfter(more: Record<string, string>) {
    const servers = {
      spec: { version: OLD },
      annotations: { 'drover.io/rollback': value, ...more },
    }
    const wish = { to: release(OLD), serial: 42 }
    return proposalFor(inventoryOf({ servers, nodes }), wish).target.rollback
  }

  expect(requestAfter({ 'drover.io/rollback-all': value })).toMatchObject({
    value,
    includesOlder: true,
  })
  expect(requestAfter({})).toMatchObject({ value: `${value}@42`, includesOlder: true })
})

test.each([
  ['Served', true],
  ['Urgent', false],
])('a request in phase %s leaves nothing to do: %s', (phase, isServed) => {
  const rollback = { value: REQUEST['drover.io/rollback'], at: START, phase }
  const annotations = { ...REQUEST, 'drover.io/rollout': JSON.stringify({ v: 1, rollback }) }
  const plan = { spec: { version: OLD }, annotations }
  const nodes = [server('server-1', { kubeletVersion: OLD })]
  const inventory = inventoryOf({ servers: plan, agents: plan, nodes })

  expect(isRollbackServed(proposalFor(inventory), inventory)).toBe(isServed)
})

test('a worker that reports an unexpected version is skipped', () => {
  const nodes = [server(), agent(), agent('odd', { kubeletVersion: 'v1.99.0+rke2r1' })]

  expect(proposalFor(inventoryOf({ nodes })).target.skipped).toMatchObject([{ name: 'odd' }])
})

test('a second rollback must not let a channel bring the first bad release back', () => {
  const servers = { spec: ON_CHANNEL, annotations: { 'drover.io/rollback': `${NEWER}>${NEW}` } }

  expect(() => proposalFor(inventoryOf({ servers }), { to: release(OLD) })).toThrow(
    `has already rolled back ${NEWER}`,
  )
})
