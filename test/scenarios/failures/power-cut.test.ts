/** A site loses power while its machines are being upgraded. */
import { describe, expect } from '@jest/globals'
import { agents, calm, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const PLAN = 'system-upgrade/agents'
const cluster = {
  servers: 1,
  agents: 6,
  machine: <Spec extends { role: string }>(spec: Spec) =>
    spec.role === 'server' ? { ...spec, version: NEW } : spec,
}

/** Cuts the power of the first two nodes, of each as soon as it is taken. */
async function cutTwo(s: Story): Promise<readonly string[]> {
  await s.begin()
  await s.apply(agents({ concurrency: 2 }))
  const nodes: string[] = []
  await s.until('two are taken', () => {
    for (const name of s.slots().filter((taken) => !nodes.includes(taken))) {
      nodes.push(name)
      s.sandbox.machines.get(name)?.powerOff()
    }
    return nodes.length === 2
  })
  return nodes
}

const isLost = (s: Story, name: string) => s.record(name).past?.[PLAN]?.reason === 'NodeLost'

describe('before an upgrade pod has started', () => {
  // After five minutes the pod is evicted, after ten its Job ends, and after fifteen the node is
  // given up.
  for (const minutes of [3, 8, 13, 45])
    story(
      `the machines are upgraded when they are back after ${minutes} minutes, and so are the others`,
      { cluster, sandbox: calm },
      async (s) => {
        const nodes = await cutTwo(s)
        await s.wait(minutes * MINUTE)
        expect(nodes.map((name) => [isLost(s, name), s.runs(name)])).toEqual(
          nodes.map(() => [minutes > 15, 0]),
        )
        for (const name of nodes) s.sandbox.machines.get(name)?.powerOn()
        await s.until('all are done', () => s.complete('agents'), HOUR)
        expect(s.nodes().filter(({ spec }) => spec.unschedulable === true)).toEqual([])
      },
    )

  story(
    'a machine that somebody has changed meanwhile is left alone',
    { cluster, sandbox: calm },
    async (s) => {
      const [node = ''] = await cutTwo(s)
      await s.until('it is lost', () => isLost(s, node), HOUR)
      s.sandbox.machines.get(node)?.replaceBinary('v1.33.2+rke2r1')
      s.sandbox.machines.get(node)?.powerOn()
      await s.wait(HOUR)
      expect(s.runs(node)).toBe(0)
    },
  )
})

story(
  'while the upgrade pod runs: the machine is left alone, because the release may be the cause',
  { cluster, sandbox: calm },
  async (s) => {
    s.sandbox.releases.set(NEW, 'crash')
    await s.begin()
    await s.apply(agents())
    await s.until('an upgrade pod runs', () => s.slots().some((name) => s.runs(name) > 0))
    const [node = ''] = s.slots()
    s.sandbox.machines.get(node)?.powerOff()
    await s.until('it is lost', () => isLost(s, node), HOUR)
    s.sandbox.machines.get(node)?.replaceBinary(OLD)
    s.sandbox.machines.get(node)?.powerOn()
    await s.wait(HOUR)
    expect(s.runs(node)).toBe(1)
  },
)

story(
  'after the upgrade, and the Plan is set back meanwhile: the machine returns upgraded, and is uncordoned',
  { cluster, sandbox: calm },
  async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('an upgrade pod runs', () => s.slots().some((name) => s.runs(name) > 0))
    const [node = ''] = s.slots()
    s.sandbox.machines.get(node)?.powerOff()
    s.sandbox.machines.get(node)?.replaceBinary(NEW)
    await s.patchPlan('agents', { version: OLD })
    await s.until('it is lost', () => isLost(s, node), HOUR)
    s.sandbox.machines.get(node)?.powerOn()
    await s.until('it is uncordoned', () => !s.cordoned(node) && s.slots().length === 0, HOUR)
    expect(s.nodeStatus('agents', node)?.message).toContain('refusing to downgrade')
    expect(s.runs(node)).toBe(1)
  },
)
