/** What `retry` and `approve --wave` find out about a Plan that the controller works on. */
import { expect } from '@jest/globals'
import { agents, blocked, type Story, story } from '../../../support/controller/story.ts'
import { planAction } from '../../../support/operations/plan-action.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'

const retry = async (s: Story) => (await planAction(s, 'retry', 'agents')).outcome

/** A pause hides other blockers from the status. */
async function expectRetryWhilePaused(s: Story): Promise<void> {
  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  await s.wait(MINUTE)
  expect(await retry(s)).toBe('Planned')
}

story('retry writes for a failed node, but not while it is being upgraded', {}, async (s) => {
  await s.begin()
  const upgrade = { image: 'busybox', command: ['sh', '-c', 'sleep 30; exit 1'] }
  await s.apply(agents({ version: 'v1', upgrade }))
  await s.until('a Job runs', () => s.jobs()[0]?.status?.active === 1)
  expect(await retry(s)).toBe('Unchanged')
  await s.until('it fails', () => s.condition('agents', 'Stalled').startsWith('True'))
  await expectRetryWhilePaused(s)
})

story('retry writes for a quarantined node', { cluster: blocked }, async (s) => {
  await s.begin()
  await s.apply(rolloutPolicy({ drain: { timeout: '2m', onTimeout: 'Quarantine' } }))
  await s.apply(agents({ drain: { force: true } }))
  await s.until('a drain times out', () =>
    ['agent-1', 'agent-2', 'agent-3'].some((node) => 'blocked' in s.record(node)),
  )
  await expectRetryWhilePaused(s)
})

story('retry writes for a failed gate', {}, async (s) => {
  await s.begin()
  const expected = [{ path: '.metadata.labels.open', operator: 'eq', value: 'yes' }]
  const object = { apiVersion: 'v1', kind: 'Namespace', name: 'default', expect: expected }
  const gate = { name: 'open', at: ['PlanStart'], object, timeout: '2m', onTimeout: 'Fail' }
  await s.apply(rolloutPolicy({ gates: [gate] }))
  await s.apply(agents())
  await s.until('the gate fails', () => s.condition('agents', 'Complete').includes('GateFailed'))
  await expectRetryWhilePaused(s)
})

story('approve warns of a wave that the Plan does not have', {}, async (s) => {
  await s.begin()
  await s.apply(agents({}, { 'drover.io/paused': 'true' }))
  await s.until('the version is resolved', () => s.hash() !== '')
  const approve = (wave: string) => planAction(s, 'approve', 'agents', wave)
  expect((await approve('canary')).change).toMatchObject({
    annotations: { 'drover.io/approve': `${s.hash().slice(0, 8)}/canary` },
    warning: expect.stringContaining('Plan agents has no wave "canary"'),
  })

  const expectOnlyCanary = async (): Promise<void> => {
    const { outcome, change } = await approve('canary')
    expect([outcome, change.warning]).toEqual(['Planned', undefined])
    expect((await approve('canery')).change.warning).toContain('Its waves are: canary')
  }
  s.crash()
  await s.apply(rolloutPolicy({ waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }))
  await expectOnlyCanary()
  await s.begin('drover-2')
  await s.wait(MINUTE)
  await expectOnlyCanary()
})

story('retry suggests --node for the name of a node, and only for that', {}, async (s) => {
  await s.begin()
  await expect(planAction(s, 'retry', 'agent-2')).rejects.toMatchObject({
    code: 'NotFound',
    hint: 'Did you mean --node agent-2?',
  })
  await expect(planAction(s, 'retry', 'agent-9')).rejects.toMatchObject({ hint: undefined })
})
