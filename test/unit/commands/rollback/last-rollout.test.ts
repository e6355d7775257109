/** Which release `drover rollback` undoes, and which one it returns to. */
import { expect, test } from '@jest/globals'
import type { RolloutRecord } from '../../../../src/api/state/history.ts'
import type { RollbackWish } from '../../../../src/commands/rollback/propose.ts'
import { NEW, OLD } from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'
import {
  agent,
  type ClusterFacts,
  inventoryOf,
  NEWER,
  OLDER,
  ON_CHANNEL,
  type PlanFacts,
  proposalFor,
  REQUEST,
  rolloutOfAgents,
  rolloutOfServers,
  server,
  serverRecord,
  START,
  STARTED_AT,
} from './kit.ts'

function stepIn(facts: ClusterFacts, wish?: Partial<RollbackWish>) {
  const { from, to, includesOlder } = proposalFor(inventoryOf(facts), wish).target.rollback
  return { from: from.text, to: to.text, includesOlder: includesOlder === true }
}

const LAST_UPGRADE = { from: NEW, to: OLD, includesOlder: false }

function rolledBack(upgrade: RolloutRecord): PlanFacts {
  const rollback: RolloutRecord = {
    ...upgrade,
    id: 'rollback',
    kind: 'Rollback',
    target: OLD,
    from: [NEW],
    details: undefined,
  }
  return { spec: { version: OLD }, annotations: REQUEST, rollouts: [upgrade, rollback] }
}

const withYoungAgent = [server(), agent(), agent('agent-2', { createdAt: START + HOUR })]

test.each<[string, ClusterFacts]>([
  ['it is complete', {}],
  ['an agent has joined since', { nodes: withYoungAgent }],
  ['only the agents have been rolled back', { agents: rolledBack(rolloutOfAgents()) }],
  ['its rollback has begun', { servers: rolledBack(rolloutOfServers()) }],
  [
    'a channel has not been resolved',
    { agents: { spec: ON_CHANNEL, status: { latestVersion: '' } } },
  ],
  [
    'a complete Plan without nodes has a later version',
    { agents: { spec: { version: NEWER } }, nodes: [server()] },
  ],
])('the last upgrade is undone if %s', (_, facts) => {
  expect(stepIn(facts)).toEqual(LAST_UPGRADE)
})

test("a Plan that still waits for the servers returns to the servers' previous version", () => {
  const agents = { rollouts: [], status: { conditions: [] } }
  const nodes = [server(), agent('agent-1', { kubeletVersion: OLD })]

  expect(stepIn({ agents, nodes }, { plans: ['agents'] })).toEqual(LAST_UPGRADE)
})

test('an upgrade that has not begun is not mistaken for the last one', () => {
  const servers = { spec: { version: NEWER }, status: { conditions: [] } }

  expect(() => stepIn({ servers })).toThrow(`targets ${NEWER}, but has not upgraded any node`)
})

test('agents return to their own version, unless one has joined since', () => {
  const from = [{ version: OLDER, count: 1, examples: ['agent-1'] }]
  const agents = { rollouts: [rolloutOfAgents({ from })] }
  const wish = { plans: ['agents'] }

  expect(stepIn({ agents }, wish).to).toBe(OLDER)
  expect(() => stepIn({ agents, nodes: withYoungAgent }, wish)).toThrow('joined since: agent-2')
})

test.each<[string, RolloutRecord[]]>([
  ['there is no record', []],
  ['the record names no release', [{ ...rolloutOfServers(), target: 'latest' }]],
])('no version is guessed if %s', (_, rollouts) => {
  expect(() => stepIn({ servers: { rollouts }, agents: { rollouts: [] } })).toThrow(
    'the Plans do not record which version the nodes ran before',
  )
})

test('a release that waits in a channel is undone only after a restore', () => {
  function blockedBy(reason: 'OutsideWindow' | 'RestoredState'): ClusterFacts {
    const leadingHold = { reason, message: '', endedBy: 'person', since: STARTED_AT } as const
    return {
      servers: { spec: ON_CHANNEL, status: { latestVersion: NEWER, conditions: [], leadingHold } },
    }
  }

  expect(stepIn(blockedBy('OutsideWindow'))).toEqual(LAST_UPGRADE)
  expect(stepIn(blockedBy('RestoredState'))).toMatchObject({ from: NEWER, to: NEW })
})

test('servers that began from several versions are named, with the command for the oldest', () => {
  const records = [serverRecord(), serverRecord({ name: 'server-2', from: OLDER })]

  expect(() => stepIn({ servers: { rollouts: [rolloutOfServers(records)] } })).toThrow(
    expect.objectContaining({
      message: expect.stringContaining(`server-1, agent-1 ran ${OLD}; server-2 ran ${OLDER}`),
      hint: expect.stringContaining(`drover rollback --to ${OLDER}`),
    }),
  )
})
