/** A second Plan repairs a node on which an upgrade has failed. */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

story(
  'a Plan that disrupts nothing runs on a failed node, which stays cordoned and failed until it is tried again',
  {},
  async (s) => {
    for (const name of AGENTS) s.sandbox.machines.get(name)!.trouble.programFailures = 99
    s.sandbox.programs.set('os-patch', async (_pod, machine, io) => {
      await io.clock.sleep(5 * MINUTE, io.killed)
      machine.trouble.programFailures = 0
      return 0
    })
    await s.begin()
    await s.apply(agents())
    await s.until(
      'a node has failed',
      () => /JobFailed/.test(s.condition('agents', 'Complete')),
      HOUR,
    )
    const [node = ''] = s.slots()
    await s.apply(
      agents(
        { upgrade: { image: 'os-patch' }, version: 'v1', cordon: false, concurrency: 3 },
        {},
        'repair',
      ),
    )
    await s.until('the repair runs', () => s.runs(node) > 3, 10 * MINUTE)
    await s.wait(MINUTE)
    expect([s.slots(), s.nodeStatus('agents', node)?.phase]).toEqual([[node], 'Failed'])
    await s.until('the repair is done', () => s.complete('repair'), 20 * MINUTE)
    await s.wait(MINUTE)
    expect([
      s.slots(),
      s.cordoned(node),
      AGENTS.map((name) => s.cordons(name)).toSorted((a, b) => a - b),
    ]).toEqual([[node], true, [0, 0, 1]])
    await s.annotatePlan('agents', { 'drover.io/retry': '1' })
    await s.until('all is done', () => s.complete('agents'))
    expect(AGENTS.filter((name) => s.cordoned(name))).toEqual([])
  },
)

story('a Plan that cordons waits until the node is put right', {}, async (s) => {
  for (const name of AGENTS) s.sandbox.machines.get(name)!.trouble.programFailures = 99
  s.sandbox.programs.set('os-patch', () => Promise.resolve(0))
  await s.begin()
  await s.apply(agents())
  await s.until(
    'a node has failed',
    () => /JobFailed/.test(s.condition('agents', 'Complete')),
    HOUR,
  )
  const [node = ''] = s.slots()
  await s.apply(
    agents({ upgrade: { image: 'os-patch' }, version: 'v1', concurrency: 3 }, {}, 'patch'),
  )
  await s.until(
    'held',
    () =>
      /Plan system-upgrade\/agents failed to upgrade it/.test(
        s.nodeStatus('patch', node)?.message ?? '',
      ),
    10 * MINUTE,
  )
})
