/**
 * What Plans and RolloutPolicies look like to GitOps tools, by our own reading of the tools' rules,
 * and the documentation's table of it. `npm run test:kubernetes` asks the tools' own libraries.
 */
import { expect, test } from '@jest/globals'
import { BLOCKER_REASONS } from '../../../src/api/reasons/reasons.ts'
import { read } from '../../support/docs/snippets.ts'
import { expectDocumentedTable } from '../../support/docs/generated.ts'
import { fleetOf, kstatusOf, type Waited } from '../../support/rollout/kstatus.ts'
import { reach, STATES } from '../../support/gitops-states.ts'

const all = Object.entries(STATES).map(([name, state]) => ({
  name: `A ${state.kind ?? 'Plan'} that ${name}`,
  state,
}))

test.each(all)('$name', async ({ state }) => {
  const { metadata, status } = (await reach(state)) as unknown as {
    readonly metadata: Waited
    readonly status: Waited['status']
  }
  const waited = { generation: metadata.generation, status }
  expect([kstatusOf(waited), fleetOf(waited)]).toEqual([state.said.kstatus, state.said.fleet])
})

test('the documentation has this table', () => {
  expectDocumentedTable(
    'docs/reference/gitops.md',
    ['', 'Flux, kstatus', 'Fleet', 'Argo CD'],
    all.map(({ name, state: { said } }) => [name, said.kstatus, said.fleet, said.argo]),
  )
})

test("Argo CD's health check names reasons that exist", () => {
  const named = [...read('examples/argocd-cm.yaml').matchAll(/(\w+) = true/g)].map(
    (match) => match[1],
  )
  expect(named).toContain('AwaitingApproval')
  expect(Object.keys(BLOCKER_REASONS)).toEqual(expect.arrayContaining(named))
})
