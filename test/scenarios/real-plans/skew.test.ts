/**
 * Kubernetes allows API servers to differ by one minor version, and kubelets to be three behind.
 */
import { expect } from '@jest/globals'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { story } from '../../support/controller/story.ts'
import { HOUR, MINUTE } from '../../support/time.ts'
import { switchOffForWeeks } from './kit.ts'

story(
  'a server is not upgraded to two minor versions above another server',
  {
    cluster: {
      servers: 3,
      agents: 0,
      machine: (m) => ({
        ...m,
        version: m.name === 'server-1' ? 'v1.31.9+rke2r1' : 'v1.30.9+rke2r1',
      }),
    },
  },
  async (s) => {
    await s.begin()
    await s.apply(serverPlan({ version: 'v1.32.5+rke2r1' }))
    await s.wait(15 * MINUTE)
    expect(s.runs('server-1')).toBe(0)
    expect(s.nodeStatus('server-plan', 'server-1')?.message).toContain(
      'API servers may differ by at most 1 minor version',
    )
  },
)

story(
  'a server waits for an agent that would be four minor versions behind, and continues when the agent has caught up',
  {
    cluster: {
      servers: 1,
      agents: 1,
      machine: (m) => ({
        ...m,
        version: m.role === 'server' ? 'v1.31.9+rke2r1' : 'v1.28.9+rke2r1',
      }),
    },
  },
  async (s) => {
    await s.begin()
    await s.apply(serverPlan({ version: 'v1.32.5+rke2r1' }))
    await s.wait(5 * MINUTE)
    expect(s.condition('server-plan', 'Complete')).toMatch(
      /^False VersionSkew: .*agent-1 runs v1\.28\.9/,
    )
    const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'server-plan'] }
    await s.apply(agentPlan({ version: 'v1.31.9+rke2r1', prepare }))
    await s.until('the server is upgraded', () => s.complete('server-plan'))
    expect([...s.sandbox.machines.values()].map(({ running }) => running)).toEqual([
      'v1.32.5+rke2r1',
      'v1.31.9+rke2r1',
    ])
  },
)

story(
  'an agent that has been switched off for three weeks causes a warning and does not block the server',
  {
    cluster: {
      servers: 1,
      agents: 1,
      machine: (m) => ({
        ...m,
        version: m.role === 'server' ? 'v1.31.9+rke2r1' : 'v1.28.9+rke2r1',
      }),
    },
  },
  async (s) => {
    s.sandbox.machines.get('agent-1')?.powerOff()
    await s.wait(2 * MINUTE)
    const lastTransitionTime = new Date(s.sandbox.clock.wall() - 21 * 24 * HOUR).toISOString()
    await s.patch('/api/v1/nodes/agent-1/status', {
      status: { conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime }] },
    })
    await s.begin()
    await s.apply(serverPlan({ version: 'v1.32.5+rke2r1' }))
    await s.until('the server is upgraded', () => s.complete('server-plan'))
    expect(s.events('OfflineNodesIgnored')).toMatchObject([
      { type: 'Warning', count: 1, message: expect.stringContaining('agent-1') },
    ])
  },
)

story(
  'agents do not wait for a server that has been switched off for three weeks',
  { cluster: { servers: 5, agents: 1 } },
  async (s) => {
    await switchOffForWeeks(s, 'server-5')
    await s.begin()
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    await s.until('the agent is upgraded', () => s.complete('agent-plan'))
    const done = [1, 2, 3, 4, 5].map(
      (i) => s.label(`server-${i}`, 'server-plan') === s.hash('server-plan'),
    )
    expect(done).toEqual([true, true, true, true, false])
  },
)
