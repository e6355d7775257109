/** An operator runs a Plan again on a node that is at its target already. */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

story('another value of the label on a node runs the Plan there again', {}, async (s) => {
  await s.begin()
  await s.apply(agents())
  await s.until('all is done', () => s.complete('agents'))
  await s.wait(MINUTE)
  const before = [s.runs('agent-1'), s.runs('agent-2')]
  const label = (value: string | null) =>
    s.patch('/api/v1/nodes/agent-1', {
      metadata: { labels: { 'plan.upgrade.cattle.io/agents': value } },
    })
  await label('again')
  await s.until('it is done again', () => s.label('agent-1') === s.hash() && s.complete('agents'))
  expect([s.runs('agent-1'), s.runs('agent-2')]).toEqual([before[0]! + 1, before[1]])
})
