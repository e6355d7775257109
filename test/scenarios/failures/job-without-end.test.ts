/**
 * Since Kubernetes 1.31, a Job whose pod is terminating has only the condition FailureTarget, not
 * Failed.
 */
import { expect } from '@jest/globals'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const PLAN = 'system-upgrade/agents'
const conditions = (s: Story) =>
  s.jobs().flatMap(({ status }) => status?.conditions?.map(({ type }) => type) ?? [])

/**
 * Applies a Plan whose `prepare` never ends and ignores SIGTERM. Returns the node on which it runs.
 */
async function hangInPrepare(s: Story): Promise<string> {
  let node = ''
  s.sandbox.programs.set('hang', (_pod, machine) => {
    node = machine.name
    return new Promise(() => {})
  })
  await s.begin()
  await s.apply(agents({ prepare: { image: 'hang' }, jobActiveDeadlineSecs: 120 }))
  await s.until('prepare runs', () => node !== '')
  await s.wait(5 * SECOND)
  return node
}

story('prepare on a dead node fails at the deadline of its Job', {}, async (s) => {
  const node = await hangInPrepare(s)
  s.sandbox.machines.get(node)?.powerOff()
  await s.wait(100 * SECOND)
  expect(s.record(node).past).toBeUndefined()
  await s.until('the node has failed', () => s.record(node).past !== undefined, MINUTE)
  expect(s.record(node).past?.[PLAN]).toMatchObject({
    reason: 'PrepareFailed',
    message: expect.stringContaining('DeadlineExceeded'),
  })
  expect(conditions(s)).toEqual(['FailureTarget'])
  expect(AGENTS.filter((name) => s.cordoned(name))).toEqual([])
})

story('prepare on a live node fails only when its pod has ended', {}, async (s) => {
  const node = await hangInPrepare(s)
  await s.until('the deadline has passed', () => conditions(s).includes('FailureTarget'))
  await s.wait(28 * SECOND)
  expect(s.sandbox.machines.get(node)?.processes).toBe(1)
  expect(s.record(node).past).toBeUndefined()
  expect(s.nodeStatus('agents', node)?.message).toMatch(
    /has failed \(DeadlineExceeded: .*\), but its pod \S+ is still terminating/,
  )
  await s.until('the node has failed', () => s.record(node).past !== undefined, MINUTE)
  expect(s.sandbox.machines.get(node)?.processes).toBe(0)
})
