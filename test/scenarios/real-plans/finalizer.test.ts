/**
 * An evicted pod whose containers have stopped, but whose finalizer is not removed because its
 * controller is missing.
 */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { agents, blocked, calm, type Story, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const options = {
  cluster: { ...blocked, workloads: [{ name: 'ci', replicas: 3, spread: true }] },
  sandbox: calm,
}

async function setFinalizers(s: Story, finalizers: readonly string[]): Promise<void> {
  for (const { metadata } of s.sandbox.server
    .peekAll('pods')
    .filter(({ metadata }) => metadata.namespace === 'default'))
    await s.patch(`/api/v1/namespaces/default/pods/${metadata.name}`, { metadata: { finalizers } })
}

const status = (s: Story) => s.nodeStatus('agents', s.slots()[0] ?? '')

story('the status says why the last pod does not go', options, async (s) => {
  await setFinalizers(s, ['ci.example/report'])
  await s.begin()
  await s.apply(agents({ drain: { force: true } }))
  await s.wait(3 * MINUTE)
  expect(status(s)).toMatchObject({
    reason: 'DrainBlocked',
    endedBy: 'cluster',
    message: expect.stringContaining('ci.example/report'),
  })
  expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
  await s.wait(7 * MINUTE)
  const stalled = s.condition('agents', 'Stalled')
  expect(stalled).toMatch(
    /^True DrainBlocked: .*finalizer ci\.example\/report .*set drain\.skipWaitForDeleteTimeout/,
  )

  const since = s.sandbox.clock.mono()
  s.crash()
  await s.begin('drover-2')
  await s.wait(MINUTE)
  const conditions = s
    .writes({ resource: 'plans', since })
    .map(({ after }) => JSON.stringify(after?.['status']))
  expect(conditions.filter((written) => !written.includes('"endedBy":"person"'))).toEqual([])
  expect(s.condition('agents', 'Stalled')).toBe(stalled)

  await setFinalizers(s, [])
  await s.until('the rollout is complete', () => s.complete('agents'))
})

story(
  'skipWaitForDeleteTimeout ends the wait for a finalizer at the time in the status',
  options,
  async (s) => {
    await setFinalizers(s, ['ci.example/report'])
    await s.begin()
    await s.apply(agents({ drain: { force: true, skipWaitForDeleteTimeout: 900 } }))
    await s.wait(10 * MINUTE)
    const node = s.slots()[0] ?? ''
    const { leadingHold } = (s.plan('agents')?.status ?? {}) as Partial<PlanStatus>
    const { endedBy, retryAt = '' } = leadingHold ?? {}
    expect([endedBy, s.condition('agents', 'Stalled')]).toEqual([
      'time',
      expect.stringMatching(/^False/),
    ])
    await s.until('the upgrade starts', () => s.record(node).work?.startedAt !== undefined)
    expect(Math.floor((s.sandbox.clock.wall() - Date.parse(retryAt)) / MINUTE)).toBe(0)
  },
)
