/**
 * An autoscaler adds nodes from a newer machine image, whose patch release is above the Plans'
 * version.
 */
import { expect } from '@jest/globals'
import type { MachineSpec } from '../../src/sandbox/machines/model.ts'
import { agentPlan, serverPlan } from '../support/controller/harness.ts'
import { agents, NEW, story, type Story } from '../support/controller/story.ts'
import { HOUR } from '../support/time.ts'

const NEWER = 'v1.33.6+rke2r1'
const version = (s: Story, name: string) => s.node(name).status.nodeInfo.kubeletVersion

async function join(s: Story, spec: MachineSpec): Promise<void> {
  const machine = s.sandbox.machine(spec)
  await s.until(`${spec.name} is ready`, () => machine.ready)
}

story(
  'newer nodes need no upgrade, and agents do not wait for a newer server',
  { cluster: { servers: 3, agents: 2 } },
  async (s) => {
    await join(s, { name: 'server-4', role: 'server', version: NEWER })
    await join(s, { name: 'agent-3', role: 'agent', version: NEWER })
    await s.begin()
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    await s.until('all is done', () => s.complete('server-plan') && s.complete('agent-plan'))
    for (const name of ['server-1', 'server-2', 'server-3', 'agent-1', 'agent-2'])
      expect([name, version(s, name)]).toEqual([name, NEW])
    for (const name of ['server-4', 'agent-3'])
      expect([name, version(s, name), s.cordons(name), s.runs(name)]).toEqual([name, NEWER, 0, 0])
  },
)

story('a newer node that joins later leaves the Plan complete', {}, async (s) => {
  await s.begin()
  await s.apply(agents())
  await s.until('all is done', () => s.complete('agents'))
  let stalled = false
  await join(s, { name: 'agent-4', role: 'agent', version: NEWER })
  await s.until('it is done again', () => {
    stalled ||= s.condition('agents', 'Stalled').startsWith('True')
    return s.complete('agents') && s.label('agent-4') === s.hash()
  })
  expect([stalled, s.runs('agent-4')]).toEqual([false, 0])
})

story(
  'a Plan that goes back is held on the nodes that it has upgraded',
  { cluster: { servers: 1, agents: 3 } },
  async (s) => {
    await s.begin()
    await s.apply(serverPlan({ version: NEWER }))
    await s.apply(agents({ version: NEWER }))
    const upgraded = () =>
      ['agent-1', 'agent-2', 'agent-3'].filter((name) => s.label(name) !== undefined)
    await s.until('one is upgraded', () => upgraded().length === 1)
    const [first = ''] = upgraded()
    const runs = s.runs(first)
    await s.patchPlan('agents', { version: NEW })
    await s.until('it is held', () => s.condition('agents', 'Stalled').startsWith('True Downgrade'))
    await s.wait(HOUR)
    expect(s.condition('agents', 'Stalled')).toContain(
      `refusing to downgrade node ${first} from ${NEWER} to v1.33.4+rke2r1`,
    )
    expect([version(s, first), s.runs(first)]).toEqual([NEWER, runs])
  },
)
