/** When a cluster needs a restore, and from which backup. */
import { expect, test } from '@jest/globals'
import {
  mayComeToRestore,
  planRestore,
  reasonForRestore,
} from '../../../../src/commands/rollback/restore.ts'
import { SNAPSHOTS_PATH } from '../../../../src/controller/public/reads.ts'
import type { NodeView } from '../../../../src/rollout/public/state.ts'
import { aFailed, NEW, OLD } from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'
import { listingClient } from '../listing-client.ts'
import {
  agent,
  type ClusterFacts,
  inventoryOf,
  planFor,
  proposalFor,
  release,
  server,
  START,
  upgradingServer,
} from './kit.ts'

const NEXT_MINOR = 'v1.34.1+rke2r1'

function needOfRestore(node: NodeView) {
  const inventory = inventoryOf({ servers: { spec: { version: NEXT_MINOR } }, nodes: [node] })
  const proposal = proposalFor(inventory, { to: release(OLD) })
  return {
    now: reasonForRestore(proposal, inventory.nodes) !== undefined,
    afterJobs: mayComeToRestore(proposal, inventory),
  }
}

function failedServer(ready: NodeView['ready']): NodeView {
  const { record } = aFailed(planFor('server'), 'server-1', { target: NEXT_MINOR })
  return server('server-1', { kubeletVersion: OLD, ready, record })
}

test.each<[string, boolean, boolean, NodeView]>([
  ['runs a new patch release', false, false, server('server-1', { kubeletVersion: NEW })],
  ['runs a new minor version', true, true, server('server-1', { kubeletVersion: NEXT_MINOR })],
  ['is installing it', false, true, upgradingServer(NEXT_MINOR)],
  ['has failed with it and is down', true, true, failedServer('Unknown')],
  ['has failed with it, but is Ready with the old release', false, false, failedServer('True')],
])('a server that %s needs a restore now: %s, and after its Job: %s', (_, now, afterJobs, node) => {
  expect(needOfRestore(node)).toEqual({ now, afterJobs })
})

const snapshot = (name: string, at: number) => ({
  spec: { snapshotName: name, nodeName: 'server-1', location: `file:///snapshots/${name}` },
  status: { readyToUse: true, size: '1Mi', creationTime: new Date(at).toISOString() },
})

function restoreOf(facts: ClusterFacts, address = '192.0.2.1') {
  const status = { addresses: [{ type: 'InternalIP', address }] }
  const client = listingClient({
    '/api/v1/nodes': [{ metadata: { name: 'server-1' }, status }],
    [SNAPSHOTS_PATH]: [
      snapshot('before', START - HOUR),
      snapshot('earlier', START - 2 * HOUR),
      snapshot('after', START + HOUR),
    ],
  })
  const inventory = inventoryOf(facts)
  return planRestore(client, proposalFor(inventory, { to: release(OLD) }), inventory)
}

test('the last snapshot from before the upgrade is restored on the server that has it', async () => {
  const nodes = [server('server-0', { kubeletVersion: OLD }), server(), agent()]

  expect(await restoreOf({ nodes })).toEqual({
    datastore: 'Etcd',
    source: { name: 'server-1', upgradedBy: 'Payload', address: '192.0.2.1' },
    backup: { state: 'Named', name: 'before', path: '/snapshots/before', at: START - HOUR },
    otherServers: [{ name: 'server-0', upgradedBy: 'Nothing' }],
    agents: [{ name: 'agent-1', upgradedBy: 'Payload' }],
  })
})

test('without a record of the upgrade, no snapshot is named', async () => {
  const { backup } = await restoreOf({ servers: { rollouts: [] } })

  expect(backup).toEqual({ state: 'Unknown' })
})

test('an IPv6 address is written as in a URL', async () => {
  const { source } = await restoreOf({}, '2001:db8::1')

  expect(source.address).toBe('[2001:db8::1]')
})

test('agents alone go back by a minor version without a restore', () => {
  const nodes = [server(), agent()].map((node) => ({ ...node, kubeletVersion: NEXT_MINOR }))
  const inventory = inventoryOf({ agents: { spec: { version: NEXT_MINOR } }, nodes })

  const proposal = proposalFor(inventory, { to: release(OLD), plans: ['agents'] })

  expect(reasonForRestore(proposal, nodes)).toBeUndefined()
})

test('there is nothing to restore if no server has changed', async () => {
  const nodes = [server('server-1', { kubeletVersion: OLD }), agent()]

  await expect(restoreOf({ nodes })).rejects.toThrow('there is nothing to restore')
})

test('the snapshots of a server that has been removed are not named', async () => {
  expect(await restoreOf({ nodes: [server('server-2')] })).toMatchObject({
    source: { name: 'server-2' },
    backup: { state: 'Unknown', at: START },
  })
})
