/** What `drover rollback` shows before it asks. */
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import {
  rollbackChangesText,
  rollbackConsequences,
  sourceChangeText,
} from '../../../../src/commands/rollback/describe.ts'
import { NEW, OLD } from '../../../support/rollout/build.ts'
import {
  agent,
  type ClusterFacts,
  inventoryOf,
  type PlanFacts,
  proposalFor,
  REQUEST,
  server,
} from './kit.ts'

function consequences(facts: ClusterFacts, plans: string[] = []): string {
  const inventory = inventoryOf(facts)
  const prefixes = { command: 'drover', kubectl: 'kubectl' }
  const { notes, risks } = rollbackConsequences(
    proposalFor(inventory, { plans }),
    inventory,
    prefixes,
  )
  return [...notes, ...risks].join('\n')
}

test.each<[PlanFacts, string, boolean]>([
  [{ spec: { drain: {} }, status: { workloads: 'Protect' } }, 'drain only if safe', true],
  [{ spec: { drain: {} } }, 'drain', false],
  [
    {
      spec: { drain: {} },
      status: { workloads: 'Protect' },
      annotations: { 'upgrade.drover.io/in-place': NEW },
    },
    'in place',
    false,
  ],
  [{ status: { workloads: 'Protect' } }, 'cordon only', false],
])('a Plan with %j is announced as "%s"', (agents, setting, skipsDrains) => {
  const lines = rollbackChangesText(proposalFor(inventoryOf({ agents })))

  expect(lines.at(-1)?.split(', ')).toContain(setting)
  expect(consequences({ agents }).includes('a node is only cordoned')).toBe(skipsDrains)
})

test('only a node that is down needs a manual rollback', () => {
  const nodes = [
    server(),
    agent('unready', { ready: 'False' }),
    agent('down', { ready: 'Unknown' }),
  ]

  expect(consequences({ nodes })).toContain(`${NEW} may be on down, where no Job can run`)
})

test('it says how to pause the unfinished Plans that are not rolled back', () => {
  const unfinished = { status: { conditions: [] } }
  const facts = { servers: unfinished, agents: unfinished }

  expect(consequences(facts, ['agents'])).toMatch(/Stop them with: drover pause servers$/m)
  expect(consequences(facts)).not.toContain('drover pause')
})

test('the change for Git has the request and the version, and no annotation that is removed', () => {
  const agents = { annotations: { 'drover.io/paused': 'stopped by drover rollback' } }

  const lines = sourceChangeText(proposalFor(inventoryOf({ agents }), { plans: ['agents'] }))

  expect(parse(lines.join('\n'))).toEqual({
    metadata: { annotations: REQUEST },
    spec: { version: OLD },
  })
})
