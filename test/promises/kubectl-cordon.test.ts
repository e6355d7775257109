/**
 * The first release could leave the cordon to kubectl in the upgrade Job, and noted that in
 * `work.kubectl`.
 */
import { expect } from '@jest/globals'
import { agents, type Story, story } from '../support/controller/story.ts'
import { PLANS } from '../support/names.ts'
import { rolloutPolicy } from '../support/policy.ts'
import { MINUTE, SECOND } from '../support/time.ts'

/**
 * Stops the controller during an upgrade, and leaves the node uncordoned with a record as the first
 * release wrote it.
 */
async function startedByFirstRelease(s: Story, cordonedBefore: boolean): Promise<string> {
  await s.begin()
  await s.apply(agents({ postCompleteDelay: '10m' }))
  await s.until('an upgrade has started', () => s.slots().some((name) => s.runs(name) > 0))
  s.crash()
  const node = s.slots()[0]!
  const { cordon: _cordon, work, ...record } = s.record(node)
  await s.annotateNode(node, {
    'drover.io/node-upgrade': JSON.stringify({
      ...record,
      work: { ...work, kubectl: { cordonedBefore } },
    }),
  })
  await s.setCordon(node, false)
  return node
}

const upgraded = (s: Story, node: string): Promise<void> =>
  s.until('the node is done', () => s.label(node) === s.hash())

story("the Job's cordon is lifted after the upgrade", {}, async (s) => {
  const node = await startedByFirstRelease(s, false)
  await s.setCordon(node, true)
  await s.begin('drover-2')
  await upgraded(s, node)
  const jobs = s
    .writes({ resource: 'jobs', verb: 'create' })
    .filter(({ after }) => after?.metadata.name.includes(node))
  expect([s.cordoned(node), jobs.length]).toEqual([false, 1])
})

story("the Job's cordon is lifted if it comes after the controller has started", {}, async (s) => {
  const node = await startedByFirstRelease(s, false)
  await s.begin('drover-2')
  await s.wait(20 * SECOND)
  await s.setCordon(node, true)
  await upgraded(s, node)
  expect(s.cordoned(node)).toBe(false)
})

story("the Job's cordon is lifted if the Plan was deleted", {}, async (s) => {
  const node = await startedByFirstRelease(s, false)
  await s.setCordon(node, true)
  await s.wait(5 * MINUTE)
  await s.remove(`${PLANS}/agents`)
  await s.begin('drover-2')
  await s.until('the upgrade has ended', () => s.record(node).work === undefined)
  expect(s.cordoned(node)).toBe(false)
})

story('a cordon from before the upgrade stays', {}, async (s) => {
  const node = await startedByFirstRelease(s, true)
  await s.setCordon(node, true)
  await s.begin('drover-2')
  await upgraded(s, node)
  expect(s.cordoned(node)).toBe(true)
})

story("an operator's cordon after the Job's stays", {}, async (s) => {
  const node = await startedByFirstRelease(s, false)
  await s.setCordon(node, true)
  await s.begin('drover-2')
  await s.until("the Job's cordon is recorded", () => s.record(node).cordon !== undefined, MINUTE)
  await s.setCordon(node, false)
  await s.wait(MINUTE)
  await s.setCordon(node, true)
  await upgraded(s, node)
  expect(s.cordoned(node)).toBe(true)
})

story("an operator's cordon between the claim and the start stays", {}, async (s) => {
  const ready = 'example.com/ready'
  const request = (name: string) => s.node(name).metadata.annotations?.['drover.io/hook-request']
  await s.begin()
  await s.apply(rolloutPolicy({ hooks: { before: [{ name: 'cmdb', ackAnnotation: ready }] } }))
  await s.apply(agents())
  await s.until('a claimed node waits for the hook', () =>
    s.slots().some((name) => request(name) !== undefined),
  )
  const node = s.slots()[0]!
  const { work, ...record } = s.record(node)
  const claimed = { ...record, work: { ...work, kubectl: { cordonedBefore: false } } }
  await s.setCordon(node, true)
  await s.annotateNode(node, {
    'drover.io/node-upgrade': JSON.stringify(claimed),
    [ready]: request(node)!,
  })
  await upgraded(s, node)
  expect(s.cordoned(node)).toBe(true)
})
