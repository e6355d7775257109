/**
 * The verbs `approve`, `abort`, `resume` and `retry` with what the controller writes into a Plan.
 */
import { expect } from '@jest/globals'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { ACTIONS } from '../../support/operations/actions.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

async function steer(s: Story, verb: keyof typeof ACTIONS): Promise<string> {
  const { metadata, status = {} } = s.plan('agents') as unknown as {
    metadata: { annotations?: Record<string, string> }
    status?: object
  }
  const change = ACTIONS[verb].change(
    {
      name: 'agents',
      annotations: metadata.annotations ?? {},
      status,
    },
    { command: 'drover', now: s.sandbox.clock.wall() },
  )
  await s.annotatePlan('agents', change.annotations as never)
  return `${change.effect}\n${change.result}`
}

story('each wave that waits is approved by itself', {}, async (s) => {
  await s.begin()
  const wave = (name: string) => ({ name, size: 1, approval: 'Manual' })
  await s.apply(
    rolloutPolicy({ planNames: ['agents'], waves: [wave('canary'), wave('second')] }, 'careful'),
  )
  await s.apply(agents({ concurrency: 3 }))
  await expect(steer(s, 'approve')).rejects.toThrow('is not waiting for approval')
  for (const [name, left] of [
    ['canary', 2],
    ['second', 1],
  ] as const) {
    await s.until(`${name} waits`, () =>
      new RegExp(`AwaitingApproval: .*${name}`).test(s.condition('agents', 'Complete')),
    )
    expect(await steer(s, 'approve')).toBe(
      `Plan agents will continue after wave "${name}", with ${left} of 3 nodes left to upgrade.\nWave "${name}" of Plan agents is approved.`,
    )
  }
  await s.until('all is done', () => s.complete('agents'))
})

story('an aborted Plan takes no node until it is resumed', {}, async (s) => {
  await s.begin()
  await s.apply(agents())
  await s.until('one node is done', () =>
    ['agent-1', 'agent-2', 'agent-3'].some((node) => s.label(node) === s.hash() && s.hash() !== ''),
  )
  await steer(s, 'abort')
  await s.wait(30 * MINUTE)
  expect(s.condition('agents', 'Complete')).toMatch(/^False Aborted/)
  await steer(s, 'resume')
  await s.until('all is done', () => s.complete('agents'))
})

story(
  'a Plan whose policy is gone stays paused when it continues without the policy',
  {},
  async (s) => {
    await s.begin()
    const policy = {
      metadata: { name: 'careful', namespace: 'system-upgrade' },
      spec: { planNames: ['agents'], waves: [{ name: 'canary', size: 1, approval: 'Manual' }] },
    }
    await s.apply({ apiVersion: 'drover.io/v1alpha1', kind: 'RolloutPolicy', ...policy })
    await s.apply(agents())
    await s.until('a wave waits', () =>
      s.condition('agents', 'Complete').includes('AwaitingApproval'),
    )
    await s.annotatePlan('agents', { 'drover.io/paused': 'INC-42' })
    await s.remove('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/careful')
    await s.until('the policy is missed', () =>
      s.condition('agents', 'Stalled').includes('PolicyGone'),
    )
    expect(await steer(s, 'resume')).toMatch(
      /^(?:.* The Plan is still paused \(reason: INC-42\); to continue the rollout, run "drover resume agents" again\.\n?){2}$/,
    )
    await s.until('the pause holds it', () => s.condition('agents', 'Complete').includes('Paused'))
    expect(await steer(s, 'resume')).toBe(
      'Plan agents is paused (reason: INC-42) and will be resumed.\nPlan agents is resumed.',
    )
    await s.until('all is done', () => s.complete('agents'))
  },
)
