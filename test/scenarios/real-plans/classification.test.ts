/**
 * The upgrade images contain a shell, kubectl and jq, so people run their own commands in them.
 * Such a Plan does not upgrade Kubernetes.
 */
import { expect } from '@jest/globals'
import { agents, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

const cluster = { servers: 1, agents: 2 }
const IMAGE = 'rancher/rke2-upgrade'
const PINNED = `${IMAGE}:${OLD.replace('+', '-')}`
const command = ['/bin/sh', '-c', 'chroot /host patch-everything']

async function nodesThatRan(s: Story, spec: object, policySpec?: object) {
  const ran: string[] = []
  for (const image of [IMAGE, 'os-patch'])
    s.sandbox.programs.set(image, async (pod, machine) => {
      if (pod.spec?.containers[0]?.name === 'upgrade') ran.push(machine.name)
      return 0
    })
  await s.begin()
  if (policySpec !== undefined) await s.apply(rolloutPolicy(policySpec))
  await s.apply(agents(spec))
  await s.wait(5 * MINUTE)
  return { ran: ran.sort(), complete: s.complete('agents') }
}

for (const [name, spec] of Object.entries({
  'a pinned image and a free-form version': {
    version: 'patch-day-12',
    upgrade: { image: PINNED, command },
  },
  'the version that the nodes already run': { version: OLD, upgrade: { image: IMAGE, command } },
  'a version that it does not install': { version: NEW, upgrade: { image: IMAGE, command } },
  'a pinned image and another Kubernetes version': {
    version: NEW,
    upgrade: { image: PINNED, command },
  },
  'an older version': { version: 'v1.30.1+rke2r1', upgrade: { image: IMAGE, command } },
  'only args, which the entrypoint executes': {
    version: OLD,
    upgrade: { image: IMAGE, args: command },
  },
}))
  story(
    `a command in an upgrade image runs on every node, with ${name}`,
    { cluster },
    async (s) => {
      expect(await nodesThatRan(s, spec)).toEqual({ ran: ['agent-1', 'agent-2'], complete: true })
    },
  )

story(
  'a pinned upgrade image runs when the version is only a name for the rollout',
  { cluster },
  async (s) => {
    expect(await nodesThatRan(s, { version: 'round-2', upgrade: { image: PINNED } })).toEqual({
      ran: ['agent-1', 'agent-2'],
      complete: true,
    })
  },
)

story(
  "the image's own entrypoint is not run on nodes that have the version",
  { cluster },
  async (s) => {
    const upgrade = { image: IMAGE, command: ['/bin/upgrade.sh'], args: ['upgrade'] }
    expect(await nodesThatRan(s, { version: OLD, upgrade })).toEqual({ ran: [], complete: true })
  },
)

story(
  'another image runs on nodes that have the version, even if the kubelet verifies it',
  { cluster },
  async (s) => {
    const result = await nodesThatRan(
      s,
      { version: OLD, upgrade: { image: 'os-patch' } },
      { verify: { version: 'Kubelet' } },
    )
    expect(result).toEqual({ ran: ['agent-1', 'agent-2'], complete: true })
  },
)

story(
  "the arguments `prepare NAME` of an operator's own script need not name a Plan",
  { cluster },
  async (s) => {
    const prepare = { image: IMAGE, command: ['/host/opt/patch.sh'], args: ['prepare', 'eu-west'] }
    const result = await nodesThatRan(s, {
      version: 'os-9',
      upgrade: { image: 'os-patch' },
      prepare,
    })
    expect(result).toEqual({ ran: ['agent-1', 'agent-2'], complete: true })
  },
)
