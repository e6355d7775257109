/** Policies that were written for an earlier release. */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { agentsPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

const NODES = ['agent-1', 'agent-2', 'agent-3']

const warning = (reason: string, message: RegExp) => ({
  on: 'RolloutPolicy/careful',
  type: 'Warning',
  reason,
  message: expect.stringMatching(message),
  count: 1,
})

for (const engine of ['Job', 'Controller'])
  story(`drain.engine: ${engine} is ignored, with one warning`, {}, async (s) => {
    await s.begin()
    await s.apply(agentsPolicy({ drain: { engine } }))
    await s.apply(agents({ drain: { force: true } }))
    await s.until('complete', () => s.complete('agents'))
    // The event recorder merges repetitions for ten minutes, so they only show after that.
    await s.wait(15 * MINUTE)
    await s.annotatePlan('agents', { 'example.com/touched': 'true' })
    await s.wait(MINUTE)
    expect(NODES.map((node) => [s.cordons(node), s.cordoned(node)])).toEqual(
      NODES.map(() => [1, false]),
    )
    expect(s.events('DeprecatedField')).toEqual([
      warning('DeprecatedField', /^spec\.drain\.engine is deprecated/),
    ])
  })

story(
  'a window that opens on more days than it did causes one warning, and no further writes',
  {},
  async (s) => {
    await s.begin()
    const windows = ['0 22 1-31/2 * SAT', '0 22 */2 * SAT', '0 22 * * 6-7'].map((start) => ({
      start,
      duration: '1h',
    }))
    await s.apply(agentsPolicy({ windows }))
    await s.wait(MINUTE)
    const writes = s.writes().length
    await s.wait(15 * MINUTE)
    await s.annotateNode('agent-1', { 'drover.io/hold': 'true' })
    await s.wait(MINUTE)
    expect(s.events('WindowWidened')).toEqual([
      warning(
        'WindowWidened',
        /^spec\.windows\[1\]\.start "0 22 \*\/2 \* SAT" matches more days now/,
      ),
    ])
    expect(s.writes()).toHaveLength(writes)
  },
)
