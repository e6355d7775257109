/**
 * Containers survive a restart of RKE2 or K3s. They do not survive a reboot, so a Plan that may
 * reboot gets the drain that it asks for.
 */
import { expect } from '@jest/globals'
import {
  agents,
  blocked,
  calm,
  hangInDrain,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { appsOn } from './kit.ts'

const single = { cluster: { servers: 1, agents: 0, workloads: [{ name: 'db', replicas: 1 }] } }
const drained = (spec: object = {}, annotations = {}) =>
  agents({ nodeSelector: {}, drain: { force: true }, ...spec }, annotations)

async function appsAtStart(s: Story, plan: ReturnType<typeof agents>): Promise<string[]> {
  await s.apply(plan)
  await s.until('the upgrade starts', () => s.record('server-1').work?.startedAt !== undefined)
  return appsOn(s, 'server-1')
}

story('a single node is drained before it reboots', single, async (s) => {
  const cutOff: string[][] = []
  s.sandbox.programs.set('os-patch', async (_pod, machine) => {
    if (cutOff.length > 0) return 0
    cutOff.push(appsOn(s, machine.name))
    machine.reboot()
    return 1
  })
  await s.begin()
  await s.apply(drained({ version: 'os-9', upgrade: { image: 'os-patch' } }))
  await s.until('done', () => s.complete('agents'))
  expect(cutOff).toEqual([[]])
})

story('a single node is drained for a command in the upgrade image', single, async (s) => {
  await s.begin()
  expect(
    await appsAtStart(
      s,
      drained({ upgrade: { image: 'rancher/rke2-upgrade', command: ['patch'] } }),
    ),
  ).toEqual([])
})

story(
  'a single node is drained for a Kubernetes upgrade that says it reboots',
  single,
  async (s) => {
    await s.begin()
    expect(await appsAtStart(s, drained({}, { 'drover.io/reboots': 'true' }))).toEqual([])
  },
)

story(
  'a single node is drained for a Kubernetes upgrade whose policy requires a reboot',
  single,
  async (s) => {
    await s.begin()
    await s.apply(rolloutPolicy({ verify: { reboot: 'Required' } }))
    expect(await appsAtStart(s, drained())).toEqual([])
  },
)

story('the status and the history say that a drain was left out', single, async (s) => {
  await s.begin()
  expect(await appsAtStart(s, drained())).toEqual(['db'])
  await s.until(
    'a node is verified',
    () => s.nodeStatus('agents', 'server-1')?.phase === 'Verifying',
  )
  expect(s.nodeStatus('agents', 'server-1')?.message).toMatch(
    /the node is not drained, because no other node can run its pods$/,
  )
  await s.until('done', () => s.complete('agents'))
  expect(s.plan('agents')?.status).toMatchObject({
    history: [{ node: 'server-1', drainSkipped: true, doneAt: expect.any(String) }],
  })
})

story(
  'a blocked drain continues when all other nodes are cordoned, also under a new leader',
  { cluster: blocked, sandbox: calm },
  async (s) => {
    const node = await hangInDrain(s)
    for (const other of ['agent-1', 'agent-2', 'agent-3'])
      if (other !== node) await s.setCordon(other, true)
    await s.wait(5 * MINUTE)
    s.crash()
    await s.begin('drover-2')
    await s.wait(5 * MINUTE)
    expect([s.runs(node), s.nodeStatus('agents', node)?.phase, appsOn(s, node)]).toEqual([
      0,
      'Draining',
      ['web'],
    ])
  },
)

story(
  'a drain that was left out is made up for when the Plan gets a command before its Job starts',
  single,
  async (s) => {
    s.sandbox.programs.set(
      'slow-check',
      async (_pod, _machine, io) => (await io.clock.sleep(MINUTE, io.killed), 0),
    )
    await s.begin()
    await s.apply(drained({ prepare: { image: 'slow-check' } }))
    await s.until('claimed', () => s.record('server-1').work !== undefined)
    expect(s.record('server-1').work).toMatchObject({ drainSkipped: true })
    await s.patchPlan('agents', {
      upgrade: { command: ['sh', '-c', '/bin/upgrade.sh upgrade; reboot'] },
    })
    await s.until('the upgrade starts', () => s.record('server-1').work?.startedAt !== undefined)
    expect(appsOn(s, 'server-1')).toEqual([])
  },
)
