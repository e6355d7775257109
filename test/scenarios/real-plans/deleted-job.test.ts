/** A reboot that a script has scheduled outlives its Job. */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

story(
  'an agent stays cordoned until its scheduled reboot when its Plan and Job are deleted',
  { cluster: { servers: 1, agents: 1 } },
  async (s) => {
    const machine = s.sandbox.machines.get('agent-1')
    const has = (event: string) => machine?.timeline.some(({ what }) => what === event) === true
    await s.begin()
    await s.apply(
      agents({
        version: 'os-9',
        upgrade: { image: 'alpine', command: ['sh', '-c', 'shutdown -r +1'] },
      }),
    )
    await s.until('the script has ended', () => has('programEnd'))
    await s.wait(2 * SECOND)
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${s.jobs()[0]?.metadata.name}`)
    await s.remove('/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/agents')
    await s.until('the machine goes down', () => has('powerOff'))
    expect(s.cordoned('agent-1')).toBe(true)
    await s.until('the node is released', () => !s.cordoned('agent-1'), 5 * MINUTE)
    expect(machine?.ready).toBe(true)
  },
)
