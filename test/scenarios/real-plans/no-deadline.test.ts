/**
 * `jobActiveDeadlineSecs: 0` means no deadline. People set it so that nothing kills a package
 * manager halfway.
 */
import { expect } from '@jest/globals'
import {
  agents,
  blocked,
  calm,
  hangInDrain,
  OLD,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'
import { failureOf } from './kit.ts'

const options = { cluster: { servers: 1, agents: 1 }, sandbox: calm }
const patch = (jobActiveDeadlineSecs: number) =>
  agents({ version: 'round-7', upgrade: { image: 'os-patch' }, jobActiveDeadlineSecs })

story('a Job without a deadline may install packages for two hours', options, async (s) => {
  const ends: string[] = []
  s.sandbox.programs.set('os-patch', async (_pod, _machine, io) => {
    const from = io.clock.mono()
    await io.clock.sleep(2 * HOUR, io.killed).catch(() => undefined)
    ends.push(
      `${io.killed.aborted ? 'killed' : 'finished'} after ${Math.round((io.clock.mono() - from) / MINUTE)} min`,
    )
    return io.killed.aborted ? 143 : 0
  })
  await s.begin()
  await s.apply(patch(0))
  await s.until('the program has ended', () => ends.length > 0, 3 * HOUR)
  await s.wait(2 * MINUTE)
  expect({ ends, complete: s.complete('agents') }).toEqual({
    ends: ['finished after 120 min'],
    complete: true,
  })
})

/**
 * The first pod switches the machine off, for example to install firmware: at once, or just after
 * it has succeeded.
 */
async function goAway(s: Story, when: 'during' | 'after', plan: ReturnType<typeof patch>) {
  const machine = s.sandbox.machines.get('agent-1')!
  s.sandbox.programs.set('os-patch', async () => {
    if (when === 'during' && s.runs('agent-1') === 1) machine.powerOff()
    return 0
  })
  await s.apply(plan)
  await s.until(
    'the Job has run',
    () => machine.power === 'off' || s.nodeStatus('agents', 'agent-1')?.phase === 'Verifying',
  )
  if (when === 'after') machine.powerOff()
  return machine
}

const SLOW_CHECK = { DROVER_VERIFY_MIN_READY: '5m' }

story(
  'a Job without a deadline may keep its machine away for more than an hour',
  options,
  async (s) => {
    await s.begin()
    const machine = await goAway(s, 'during', patch(0))
    await s.wait(75 * MINUTE)
    expect(s.nodeStatus('agents', 'agent-1')?.message).toMatch(
      /has not finished, and node agent-1 has stopped reporting its status$/,
    )
    machine.powerOn()
    await s.until('done', () => s.complete('agents'))
  },
)

story(
  "a policy's verify.timeout ends the wait for a machine whose Job has no deadline",
  options,
  async (s) => {
    await s.begin()
    await s.apply(rolloutPolicy({ verify: { timeout: '5m' } }))
    await goAway(s, 'during', patch(0))
    await s.wait(9 * MINUTE)
    expect(failureOf(s, 'agent-1')).toBe('NodeLost')
  },
)

story(
  'a machine that comes back late after its Job succeeded is done without another run',
  options,
  async (s) => {
    await s.begin('drover-1', SLOW_CHECK)
    const machine = await goAway(s, 'after', patch(600))
    await s.until('the node fails', () => failureOf(s, 'agent-1') === 'NodeLost')
    machine.powerOn()
    await s.until('done', () => s.complete('agents'))
    expect([s.runs('agent-1'), s.cordoned('agent-1')]).toEqual([1, false])
  },
)

story("a machine that misses a policy's verify.timeout stays failed", options, async (s) => {
  await s.begin('drover-1', SLOW_CHECK)
  await s.apply(rolloutPolicy({ verify: { timeout: '5m' } }))
  const machine = await goAway(s, 'after', patch(300))
  await s.until('the node fails', () => failureOf(s, 'agent-1') === 'NodeLost')
  machine.powerOn()
  await s.wait(10 * MINUTE)
  expect([s.nodeStatus('agents', 'agent-1')?.phase, s.cordoned('agent-1')]).toEqual([
    'Failed',
    true,
  ])
})

story(
  'a Kubernetes upgrade that runs again at the same version survives a slow restart',
  { cluster: { servers: 1, agents: 1 } },
  async (s) => {
    s.sandbox.programs.set('rancher/rke2-upgrade', async (_pod, machine, io) => {
      if (s.runs('agent-1') > 1) return 0
      await io.clock.sleep(5000, io.killed)
      machine.trouble.kubeletStartMs = 2 * MINUTE
      machine.restartService()
      return 1
    })
    await s.begin()
    await s.apply(agents({ version: OLD }, { 'upgrade.cattle.io/digest': 'spec.upgrade.envs' }))
    await s.until(
      'done or failed',
      () => s.complete('agents') || failureOf(s, 'agent-1') !== undefined,
    )
    expect([failureOf(s, 'agent-1'), s.runs('agent-1')]).toEqual([undefined, 2])
  },
)

story(
  'a new leader continues a drain that has been blocked for more than a day',
  { cluster: blocked, sandbox: calm },
  async (s) => {
    const node = await hangInDrain(s)
    const record = s.record(node)
    const ago = (hours: number) => new Date(s.sandbox.clock.wall() - hours * HOUR).toISOString()
    const work = { ...record.work, claimedAt: ago(23.95) }
    await s.annotateNode(node, { 'drover.io/node-upgrade': JSON.stringify({ ...record, work }) })
    await s.wait(5 * MINUTE)
    s.crash()
    await s.begin('drover-2')
    await s.remove('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web')
    await s.wait(10 * MINUTE)
    expect(s.label(node)).toBe(s.hash())
  },
)
