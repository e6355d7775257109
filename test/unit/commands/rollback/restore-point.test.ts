/** Which snapshot can be restored, and what each machine has kept of the old release. */
import { expect, test } from '@jest/globals'
import type { ServerRecord } from '../../../../src/api/state/history.ts'
import {
  agentUpgrader,
  departureFrom,
  isRestorePoint,
  serverUpgrader,
  type Upgrader,
} from '../../../../src/commands/rollback/restore-point.ts'
import {
  clusterRolloutsOf,
  type NodeView,
  type SnapshotView,
} from '../../../../src/rollout/public/state.ts'
import { NEW, OLD } from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'
import {
  agent,
  OLDER,
  planFor,
  release,
  rolloutOfAgents,
  rolloutOfServers,
  serverRecord,
  START,
} from './kit.ts'

function rolloutsWith(servers: Partial<ServerRecord>[]) {
  const { plan } = planFor('server', { rollouts: [rolloutOfServers(servers.map(serverRecord))] })
  return clusterRolloutsOf([plan], [])
}

const departureOf = (...servers: Partial<ServerRecord>[]) =>
  departureFrom(release(OLD), rolloutsWith(servers))

test('only servers that may have the new release count as changed', () => {
  const states = ['Pending', 'Unchanged', 'RolledBack', 'InProgress', 'Done', 'Changed'] as const

  const departure = departureOf(...states.map((state) => ({ name: state, state })))

  expect(departure?.servers.map(({ name }) => name)).toEqual(['InProgress', 'Done', 'Changed'])
})

test.each<[Partial<ServerRecord>, boolean]>([
  [{ from: NEW, joined: true }, true],
  [{ from: NEW }, false],
  [{ wasChanged: true }, false],
])('with a second server %j, the rollout began from the old release: %s', (second, hasBegun) => {
  expect(departureOf({}, { name: 'server-2', ...second }) !== undefined).toBe(hasBegun)
})

test.each<[string, boolean, Partial<SnapshotView>]>([
  ['from shortly before the upgrade', true, {}],
  ['from after its start', false, { createdAt: START + 1 }],
  ['that is too old to know its release', false, { createdAt: START - 25 * HOUR }],
  ['of a server with another release', false, { node: 'server-3' }],
  ["that is the first server's backup", true, { name: 'first', createdAt: START + HOUR }],
  ["that is a later server's backup", false, { name: 'second', node: 'server-2' }],
])('a snapshot %s can be restored: %s', (_, canBeRestored, facts) => {
  const departure = departureOf(
    { backup: 'first' },
    { name: 'server-2', backup: 'second' },
    { name: 'server-3', from: OLDER },
  )
  const snapshot = { name: 'scheduled', node: 'server-1', createdAt: START - HOUR, usable: true }

  expect(isRestorePoint({ ...snapshot, ...facts }, departure!)).toBe(canBeRestored)
})

test.each<[Partial<ServerRecord>, Upgrader]>([
  [{ supervised: true }, 'Payload'],
  [{ supervised: false }, 'Script'],
  [{ wasChanged: true }, 'Script'],
  [{ from: OLDER }, 'Script'],
])('a server with the record %j has what %s leaves', (record, upgrader) => {
  expect(serverUpgrader('server-1', release(OLD), rolloutsWith([record]))).toBe(upgrader)
})

test.each<[string, Upgrader, NodeView]>([
  ['is named with the old release', 'Payload', agent('agent-1')],
  ['is named with another release', 'Script', agent('agent-2')],
  ['can only have been counted with the old release', 'Payload', agent('agent-3')],
  ['has joined since', 'Unknown', agent('agent-3', { createdAt: START + HOUR })],
])('the upgrader of an agent that %s is %s', (_, upgrader, node) => {
  const from = [
    { version: OLD, count: 9, examples: ['agent-1'] },
    { version: OLDER, count: 1, examples: ['agent-2'] },
  ]
  const { plan } = planFor('agent', { rollouts: [rolloutOfAgents({ from })] })

  expect(agentUpgrader(node, plan, release(OLD), clusterRolloutsOf([plan], []))).toBe(upgrader)
})

test('a rollback from the old release is not taken for its upgrade', () => {
  const { plan } = planFor('server', {
    rollouts: [{ ...rolloutOfServers(), kind: 'Rollback', target: OLDER }],
  })

  expect(departureFrom(release(OLD), clusterRolloutsOf([plan], []))).toBeUndefined()
})
