/**
 * Many scripts end with `shutdown -r +1` and succeed, so that the reboot does not fail their Job.
 */
import { expect } from '@jest/globals'
import { agents, calm, story, type Story } from '../../support/controller/story.ts'
import { PLANS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const options = { cluster: { servers: 1, agents: 2 } }
const script = (text: string) => ({
  version: 'os-9',
  upgrade: { image: 'os-patch', command: ['chroot', '/host', 'sh', '-c', text] },
})

/**
 * Runs the Plan, whose program reboots the machine `delayMs` after its end. Returns the cordoned
 * nodes at each reboot, the rebooting one as `self`.
 */
async function cordonedAtReboots(
  s: Story,
  plan: ReturnType<typeof agents>,
  delayMs = MINUTE,
): Promise<string[]> {
  const seen: string[] = []
  s.sandbox.programs.set('os-patch', async (_pod, machine, io) => {
    void io.clock.sleep(delayMs, new AbortController().signal).then(() => {
      const cordoned = ['agent-1', 'agent-2'].filter((node) => s.cordoned(node))
      seen.push(cordoned.map((node) => (node === machine.name ? 'self' : 'other')).join())
      machine.reboot()
    })
    return 0
  })
  await s.apply(plan)
  await s.until('both have rebooted', () => seen.length === 2 && s.complete('agents'))
  return seen
}

story(
  'an agent stays cordoned until the reboot that its command has scheduled',
  options,
  async (s) => {
    await s.begin()
    expect(
      await cordonedAtReboots(s, agents(script('apt-get -y upgrade && shutdown -r +1'))),
    ).toEqual(['self', 'self'])
  },
)

story('an agent stays cordoned for the delay that shutdown is given', options, async (s) => {
  await s.begin()
  expect(await cordonedAtReboots(s, agents(script('shutdown -r +5')), 5 * MINUTE)).toEqual([
    'self',
    'self',
  ])
})

story(
  'an agent stays cordoned until the reboot that a script in a Secret has scheduled',
  options,
  async (s) => {
    await s.begin()
    const data = {
      'patch.sh': btoa('#!/bin/sh\nzypper -n patch\nsystemd-run --on-active=60 systemctl reboot\n'),
    }
    await s.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'patch', namespace: 'system-upgrade' },
      data,
    } as never)
    const plan = agents({
      ...script('sh /run/patch/patch.sh'),
      secrets: [{ name: 'patch', path: '/host/run/patch' }],
    })
    expect(await cordonedAtReboots(s, plan)).toEqual(['self', 'self'])
  },
)

story('an annotation says that the script in an image reboots', options, async (s) => {
  await s.begin()
  expect(
    await cordonedAtReboots(s, agents(script('patch'), { 'drover.io/reboots': 'true' })),
  ).toEqual(['self', 'self'])
})

story('a policy that requires a reboot keeps the agent cordoned until then', options, async (s) => {
  await s.begin()
  await s.apply(rolloutPolicy({ verify: { reboot: 'Required' } }))
  expect(await cordonedAtReboots(s, agents(script('patch')), 4 * MINUTE)).toEqual(['self', 'self'])
})

async function secondsWithoutReboot(s: Story, plan: ReturnType<typeof agents>): Promise<number> {
  s.sandbox.programs.set('os-patch', async () => 0)
  await s.apply(plan)
  await s.until('the Job runs', () => s.runs('agent-1') === 1)
  const from = s.sandbox.clock.mono()
  await s.until('uncordoned', () => !s.cordoned('agent-1'))
  return (s.sandbox.clock.mono() - from) / SECOND
}

const conditional = script('test ! -f /run/reboot-required || shutdown -r')

story('an agent that needs no reboot after all is done two minutes later', options, async (s) => {
  await s.begin()
  expect(Math.floor((await secondsWithoutReboot(s, agents(conditional))) / 60)).toBe(2)
})

story('a policy that ignores boots does not wait for one', options, async (s) => {
  await s.begin()
  await s.apply(rolloutPolicy({ verify: { reboot: 'Off' } }))
  expect(await secondsWithoutReboot(s, agents(conditional))).toBeLessThan(60)
})

story(
  'an agent whose script reboots as it ends stays cordoned, although the Plan does not say so',
  options,
  async (s) => {
    await s.begin()
    const uncordonedWhileDown: string[] = []
    s.sandbox.programs.set('os-patch', async (_pod, machine, io) => {
      await io.clock.sleep(MINUTE, io.killed)
      // systemd stops the services in turn, so the kubelet still reports the end of the pod.
      const never = new AbortController().signal
      void io.clock.sleep(8 * SECOND, never).then(async () => {
        machine.powerOff()
        await io.clock.sleep(2 * MINUTE, never)
        if (!s.cordoned(machine.name)) uncordonedWhileDown.push(machine.name)
        machine.powerOn()
      })
      return 0
    })
    await s.apply(agents(script('/scripts/run.sh')))
    await s.until('done', () => s.complete('agents'))
    await s.wait(3 * MINUTE)
    expect(uncordonedWhileDown).toEqual([])
  },
)

story(
  "a reboot that is announced for later than the Job's deadline is waited for",
  { ...options, sandbox: calm },
  async (s) => {
    await s.begin('drover-1', { DROVER_VERIFY_TIMEOUT: '3m' })
    const plan = agents({ ...script('shutdown -r +10'), jobActiveDeadlineSecs: 60 })
    s.sandbox.machines.get('agent-1')!.trouble.kubeletStartMs = 3 * MINUTE
    expect(await cordonedAtReboots(s, plan, 10 * MINUTE)).toEqual(['self', 'self'])
    expect(s.events().filter(({ type }) => type === 'Warning')).toEqual([])
  },
)

story('a required reboot is still waited for when the Job is deleted', options, async (s) => {
  s.sandbox.programs.set('os-patch', async () => 0)
  await s.begin()
  await s.apply(rolloutPolicy({ verify: { reboot: 'Required' } }))
  await s.apply(agents(script('shutdown -r +10')))
  const verifying = (): string | undefined =>
    ['agent-1', 'agent-2'].find((name) => s.nodeStatus('agents', name)?.phase === 'Verifying')
  await s.until('the Job is complete', () => verifying() !== undefined)
  const node = verifying() ?? ''
  await s.remove(`${PLANS}/agents`)
  for (const { metadata } of s.jobs())
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${metadata.name}`)
  await s.wait(9 * MINUTE)
  expect(s.cordoned(node)).toBe(true)
})
