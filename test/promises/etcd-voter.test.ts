/** The EtcdIsVoter condition: a learner does not count for the majority. */
import { expect } from '@jest/globals'
import type { Machine } from '../../src/sandbox/machines/model.ts'
import { serverPlan } from '../support/controller/harness.ts'
import { story } from '../support/controller/story.ts'
import { HOUR, MINUTE } from '../support/time.ts'

story(
  'no other server is taken while one of three members has no vote',
  { cluster: { servers: 3, agents: 0 } },
  async (s) => {
    const { trouble } = s.sandbox.machines.get('server-2') as Machine
    trouble.notVoter = true
    // The condition is written every five minutes.
    await s.wait(6 * MINUTE)
    await s.begin()
    await s.apply(serverPlan())
    await s.until('held', () => s.condition('server-plan', 'Complete').includes('EtcdQuorum'))
    expect(s.condition('server-plan', 'Complete')).toContain(
      'unhealthy: server-2 (node condition EtcdIsVoter is not True)',
    )
    await s.wait(HOUR)
    expect([s.cordons('server-1'), s.cordons('server-3')]).toEqual([0, 0])
    trouble.notVoter = false
    await s.until('complete', () => s.complete('server-plan'))
  },
)
