/**
 * RKE2's Windows kubelets report their version without `+rke2r1`, and the upgrade images are for
 * Linux only.
 */
import { expect } from '@jest/globals'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { agents, agentsOnly, NEW, story } from '../../support/controller/story.ts'
import { SECOND } from '../../support/time.ts'

const machine = (spec: MachineSpec): MachineSpec =>
  spec.name === 'agent-3'
    ? { ...spec, os: 'windows', version: 'v1.33.3' }
    : agentsOnly.machine!(spec)

story(
  'a Plan for agents is complete without the Windows nodes, and says so',
  { cluster: { ...agentsOnly, machine } },
  async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('all is done', () => s.complete('agents'))
    expect(
      ['agent-1', 'agent-2', 'agent-3'].map((name) => s.node(name).status.nodeInfo.kubeletVersion),
    ).toEqual([NEW, NEW, 'v1.33.3'])
    expect(s.condition('agents', 'Complete')).toBe('True Complete: 1 Windows node skipped')
    expect([s.cordons('agent-3'), s.runs('agent-3'), s.label('agent-3')]).toEqual([0, 0, undefined])
  },
)

story(
  'a Plan with another image takes Windows nodes, too',
  { cluster: { ...agentsOnly, machine } },
  async (s) => {
    s.sandbox.programs.set('os-patch', async (_pod, _machine, io) => {
      await io.clock.sleep(30 * SECOND)
      return 0
    })
    await s.begin()
    await s.apply(agents({ upgrade: { image: 'os-patch' }, version: 'v7' }))
    await s.until('all is done', () => s.complete('agents'))
    expect(['agent-1', 'agent-2', 'agent-3'].map((name) => [s.runs(name), s.label(name)])).toEqual(
      Array(3).fill([1, s.hash()]),
    )
  },
)
