import { expect } from '@jest/globals'
import { blocked, story } from '../../support/controller/story.ts'
import { anApp, beginProtected, fewestReady } from './kit.ts'

story(
  'a workload loses only a quarter of its pods if its budget is deleted just before a retry',
  { cluster: { ...blocked, agents: 2, workloads: [anApp('app', 8, { maxUnavailable: 0 })] } },
  async (s) => {
    await beginProtected(s)
    const refusals = () => s.sandbox.history.filter(({ status }) => status === 429).length
    // A long drain reads the budgets least often.
    await s.wait(400_000)
    const before = refusals()
    await s.until('an eviction is refused', () => refusals() > before, 120_000)
    await s.wait(59_000)

    await s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/app')
    await s.until('the Plan is complete', () => s.complete('agents'))

    expect(fewestReady(s, 'app')).toBe(6)
  },
)
