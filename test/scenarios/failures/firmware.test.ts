/**
 * Plans that are judged by their Job, on machines that stay away for longer than `verify.timeout`.
 */
import { describe, expect } from '@jest/globals'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

/**
 * Installs the firmware once: the machine goes down after 25 seconds and is away for 25 minutes.
 */
function installs(s: Story, ends: 'before' | 'after'): void {
  const installed = new Set<string>()
  s.sandbox.programs.set('os-patch', async (_pod, machine, io) => {
    if (installed.has(machine.name)) return 0
    installed.add(machine.name)
    await io.clock.sleep(20 * SECOND, io.killed)
    void s.sandbox.clock.sleep(5 * SECOND).then(async () => {
      machine.powerOff()
      await s.sandbox.clock.sleep(25 * MINUTE)
      machine.powerOn()
    })
    if (ends === 'after') await io.clock.sleep(MINUTE, io.killed)
    return 0
  })
}

const plan = (jobActiveDeadlineSecs: number) =>
  agents({ upgrade: { image: 'os-patch' }, version: 'fw-7', jobActiveDeadlineSecs })

describe('a machine is away for 25 minutes while its firmware is installed', () => {
  story('its Job has time until jobActiveDeadlineSecs', {}, async (s) => {
    installs(s, 'after')
    await s.begin()
    await s.apply(plan(7200))
    await s.until('all is done', () => s.complete('agents'), 120 * MINUTE)
    expect(['agent-1', 'agent-2', 'agent-3'].map((node) => s.cordons(node))).toEqual([1, 1, 1])
  })

  story('and so has a node whose Job succeeded before the machine went down', {}, async (s) => {
    installs(s, 'before')
    await s.begin()
    await s.apply(plan(7200))
    await s.until('all is done', () => s.complete('agents'), 120 * MINUTE)
    expect(['agent-1', 'agent-2', 'agent-3'].map((node) => s.runs(node))).toEqual([1, 1, 1])
  })
})
