/** Reports and holds of rollouts that the controller has run. */
import { expect } from '@jest/globals'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { readHoldSources } from '../../../../src/operate/actions/holds.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { agents, NEW, OLD, type Story, story } from '../../../support/controller/story.ts'
import { documentedKeys, keysOf } from '../../../support/docs/json-keys.ts'
import { PLANS } from '../../../support/names.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'

async function report(s: Story, plans: readonly string[] = []) {
  const client = createClient(s.sandbox.process('cli', 'admin'))
  const inventory = await s.sandbox.finish(readHoldSources(client, 'system-upgrade'))
  const now = s.sandbox.clock.wall()
  const data = reportOf(inventory, { settings: settingsFor(), plans, cluster: 'prod', now })
  return { data, plan: data.plans[0]!, text: reportMarkdown(data).join('\n') }
}

story('a rollout is reported while it runs, waits and is complete', {}, async (s) => {
  await s.begin()
  await s.annotateNode('agent-3', { 'drover.io/hold': 'disk swap' })
  await s.apply(agents())
  await s.until('a Job runs', () => s.jobs()[0]?.status?.active === 1)
  const running = await report(s)
  expect(running.plan).toMatchObject({
    outcome: 'InProgress',
    from: [OLD],
    to: NEW,
    end: undefined,
  })
  expect(running.plan.nodes.map(({ result }) => result).toSorted()).toEqual([
    'InProgress',
    'Pending',
    'Skipped',
  ])
  expect(running.text).toContain('- **End:** not finished')
  expect(running.text).toContain('- Node `agent-3` is on hold: `disk swap`')
  expect(running.text).toMatch(/### Skipped nodes\n\n- `agent-3`: `NodeHeld: /)

  const keys = keysOf(running.data)
  expect(documentedKeys('report')).toEqual(expect.arrayContaining(keys))

  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  expect((await report(s)).data.outcome).toBe('Paused')
  await s.annotatePlan('agents', { 'drover.io/paused': null })
  await s.annotateNode('agent-3', { 'drover.io/hold': null })
  await s.until('all is done', () => s.complete('agents'))
  s.crash()
  const { history } = s.plan('agents')!.status as {
    history: { claimedAt: string; doneAt: string }[]
  }
  const [start, end] = [history[0]!.claimedAt, history[2]!.doneAt]
  const seconds = (Date.parse(end) - Date.parse(start)) / 1000
  const done = await report(s)
  expect(done.data).toMatchObject({ outcome: 'Complete', start, end, seconds, partial: undefined })
  expect(done.plan.start).toBe(running.plan.start)
  expect(done.text).toContain('- **From:** `v1.33.3+rke2r1`\n')

  await s.patch(`${PLANS}/agents/status`, { status: { history: history.slice(1) } })
  const { text } = await report(s)
  expect(text).toContain(`- **Start:** ${history[1]!.claimedAt} or earlier`)
  expect(text).toContain('- **Duration:** at least ')
  expect(text).toContain('- Plan agents has no start time for 1 of its 3 nodes.')

  await s.patchPlan('agents', { version: 'v1.33.5+rke2r1' })
  expect((await report(s)).data).toMatchObject({ outcome: 'Unknown', end: undefined })
  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  await s.begin('drover-2')
  await s.wait(MINUTE)
  const next = (await report(s)).plan
  expect(next).toMatchObject({ from: [NEW], start: undefined, earlier: [{ to: NEW }, { to: NEW }] })
  await expect(report(s, ['nope'])).rejects.toThrow('Plan "nope" not found')
})

story('a failure and all kinds of holds are reported, and stay text', {}, async (s) => {
  await s.begin()
  const upgrade = { image: 'busybox', command: ['sh', '-c', 'echo ```; echo # <b>broken; exit 1'] }
  await s.apply(agents({ version: 'v1', upgrade }))
  await s.until('it fails', () => s.condition('agents', 'Stalled').startsWith('True'))
  s.crash()
  await s.apply(rolloutPolicy({ paused: true }))
  await s.annotatePlan('agents', { 'drover.io/abort': s.hash().slice(0, 8) })
  const annotations = { 'drover.io/hold': '`@all`\n# [x](y)\u001b' }
  await s.patch('/api/v1/namespaces/system-upgrade', { metadata: { annotations } })
  await s.patch('/api/v1/nodes/agent-1/status', {
    status: { nodeInfo: { kubeletVersion: 'a | b' } },
  })

  const { plan, text } = await report(s)

  expect(plan).toMatchObject({ outcome: 'Failed', from: [], end: undefined })
  expect(plan.nodes[0]).toMatchObject({
    result: 'Failed',
    cordoned: true,
    seconds: expect.any(Number),
  })
  expect(text).toContain('\n  ````text\n  ```\n  # <b>broken\n  ````\n')
  expect(text).toContain('| `a ¦ b` |')
  expect(text).toContain(
    [
      '- Namespace `system-upgrade` is on hold: `` `@all` # [x](y) ``',
      '- Plan `agents` is paused by RolloutPolicy `default`',
      '- Plan `agents` is aborted',
    ].join('\n'),
  )
})
