/**
 * With SUC, `drain.timeout` ends one run of kubectl. The Job starts the next one, until its backoff
 * limit or its deadline.
 */
import { expect } from '@jest/globals'
import { agents, blocked, calm, story, type Story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { failureOf } from './kit.ts'

const options = { cluster: blocked, sandbox: calm }
const MANY = { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99' }

story(
  "a budget that opens after drain.timeout, and long before the Job's deadline, needs no operator",
  options,
  async (s) => {
    await s.begin('drover-1', MANY)
    await s.apply(agents({ drain: { force: true, timeout: '15m' }, jobActiveDeadlineSecs: 43_200 }))
    await s.wait(20 * MINUTE)
    await s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')
    await s.until('done', () => s.complete('agents'))
    expect(s.events('DrainTimeout')).toEqual([])
  },
)

async function minutesUntilFailure(s: Story, jobActiveDeadlineSecs: number): Promise<number> {
  await s.apply(agents({ drain: { force: true, timeout: '3m' }, jobActiveDeadlineSecs }))
  await s.until('a node is cordoned', () => s.cordoned(s.slots()[0] ?? 'agent-1'))
  const [node = ''] = s.slots()
  const from = s.sandbox.clock.mono()
  await s.until('the node fails', () => failureOf(s, node) === 'DrainTimeout')
  return Math.round((s.sandbox.clock.mono() - from) / MINUTE)
}

story("a drain fails at the Job's deadline", options, async (s) => {
  await s.begin('drover-1', MANY)
  expect(await minutesUntilFailure(s, 480)).toBe(8)
})

story("a drain fails when the Job's attempts are used up", options, async (s) => {
  await s.begin('drover-1', { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '1' })
  expect(await minutesUntilFailure(s, 0)).toBe(6)
})

story("a policy's onTimeout applies at the Plan's first timeout", options, async (s) => {
  await s.begin('drover-1', MANY)
  await s.apply(rolloutPolicy({ drain: { onTimeout: 'Fail' } }))
  expect(await minutesUntilFailure(s, 480)).toBe(3)
})

story(
  'a policy that says nothing about the timeout does not shorten the drain',
  options,
  async (s) => {
    await s.begin('drover-1', MANY)
    await s.apply(rolloutPolicy({ drain: { forecast: 'Off' } }))
    expect(await minutesUntilFailure(s, 480)).toBe(8)
  },
)
