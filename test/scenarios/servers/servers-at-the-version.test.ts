/**
 * Rancher's pair of Plans: the one for servers selects only nodes with a label, which servers that
 * are at the version already never got.
 */
import { expect } from '@jest/globals'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { NEW, story, type Story } from '../../support/controller/story.ts'
import { HOUR } from '../../support/time.ts'

const UPGRADE = 'upgrade.cattle.io/kubernetes-upgrade'
const exists = { key: UPGRADE, operator: 'Exists' }
const onServers = {
  matchExpressions: [
    exists,
    { key: 'node-role.kubernetes.io/control-plane', operator: 'In', values: ['true'] },
  ],
}
const onAgents = {
  matchExpressions: [
    exists,
    { key: 'node-role.kubernetes.io/control-plane', operator: 'DoesNotExist' },
  ],
}
const labelled = { [UPGRADE]: 'true' }

async function apply(s: Story): Promise<void> {
  await s.begin()
  await s.apply(serverPlan({ nodeSelector: onServers }))
  await s.apply(agentPlan({ nodeSelector: onAgents }))
}

story(
  'agents do not wait for a Plan that selects no server because all are at the version',
  {
    cluster: {
      servers: 3,
      agents: 2,
      machine: (spec) =>
        spec.role === 'server' ? { ...spec, version: NEW } : { ...spec, labels: labelled },
    },
  },
  async (s) => {
    await apply(s)
    await s.until('the agents are done', () => s.complete('agent-plan'))
    expect(s.nodes().map((node) => node.status.nodeInfo.kubeletVersion)).toEqual(Array(5).fill(NEW))
  },
)

story(
  'agents wait for a Plan that selects no server while a server is below the version',
  {
    cluster: {
      servers: 3,
      agents: 2,
      machine: (spec) =>
        spec.role === 'agent'
          ? { ...spec, labels: labelled }
          : spec.name === 'server-2'
            ? spec
            : { ...spec, version: NEW },
    },
  },
  async (s) => {
    await apply(s)
    await s.wait(HOUR)
    expect([s.runs('agent-1'), s.runs('agent-2')]).toEqual([0, 0])
    expect(s.condition('agent-plan', 'Complete')).toBe(
      'False WaitingForPlan: waiting for Plan server-plan, which must complete first but selects no nodes',
    )
  },
)

// The message may be 30 s old, so the servers take longer than that.
const slow = {
  servers: 3,
  agents: 1,
  machine: (spec: MachineSpec) => ({ ...spec, restartMs: [60_000, 60_000] as const }),
}

story(
  'the waiting Plan names the server that is being upgraded',
  { cluster: slow, sandbox: { seed: 2 } },
  async (s) => {
    await s.begin()
    await s.apply(serverPlan())
    await s.apply(agentPlan())
    const named = new Map<string, string | undefined>()
    await s.until('all is done', () => {
      const [busy] = s.slots('server-plan')
      const [, name] =
        /nodes remaining, (\S+) in progress$/.exec(s.condition('agent-plan', 'Complete')) ?? []
      if (busy !== undefined && s.label(busy, 'server-plan') === undefined) named.set(busy, name)
      return s.complete('agent-plan')
    })
    expect(Object.fromEntries(named)).toEqual({
      'server-1': 'server-1',
      'server-2': 'server-2',
      'server-3': 'server-3',
    })
  },
)
