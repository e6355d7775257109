/** Fleets in which some machines are switched off for weeks. All others are upgraded. */
import { expect } from '@jest/globals'
import { agents, calm, NEW, story, type Story } from '../../support/controller/story.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const fleet = (count: number) => ({
  sandbox: calm,
  cluster: {
    servers: 1,
    agents: count,
    machine: <Spec extends { role: string }>(spec: Spec) =>
      spec.role === 'server' ? { ...spec, version: NEW } : spec,
  },
})

const isDone = (s: Story, node: string) => s.label(node) !== undefined && s.label(node) === s.hash()
const names = (count: number) => Array.from({ length: count }, (_, index) => `agent-${index + 1}`)

/** Cuts the power, and waits until the cluster knows. */
async function switchOff(s: Story, nodes: readonly string[]): Promise<void> {
  for (const name of nodes) s.sandbox.machines.get(name)?.powerOff()
  await s.wait(5 * MINUTE)
}

story(
  'the policy that the manual recommends upgrades all machines but the tenth that is off, and these when they are back',
  fleet(20),
  async (s) => {
    const example = 'examples/cautious-policy.yaml'
    const off = ['agent-4', 'agent-5']
    await switchOff(s, off)
    await s.begin()
    for (const object of objectsIn(example, read(example))) await s.apply(object)
    await s.apply(agents({ concurrency: 3 }))
    const others = names(20).filter((name) => !off.includes(name))
    await s.until('all others are done', () => others.every((name) => isDone(s, name)), 4 * HOUR)
    // By then others are off.
    await switchOff(s, ['agent-7', 'agent-8'])
    await s.wait(HOUR)
    for (const name of off) s.sandbox.machines.get(name)?.powerOn()
    await s.until('all are done', () => s.complete('agents'), HOUR)
  },
)

story('the canary is chosen among machines that are on', fleet(6), async (s) => {
  await switchOff(
    s,
    names(6).filter((name) => name !== 'agent-3'),
  )
  await s.begin()
  await s.apply(rolloutPolicy({ waves: [{ name: 'canary', size: 1, soak: '5m' }] }))
  await s.apply(agents())
  await s.until('the only machine is done', () => isDone(s, 'agent-3'), 10 * MINUTE)
})

story(
  'a canary that is switched off before its turn is replaced, and the wave is not over before one is done',
  fleet(4),
  async (s) => {
    const waves = () =>
      JSON.parse(
        (s.plan('agents') as { metadata?: { annotations?: Record<string, string> } } | undefined)
          ?.metadata?.annotations?.['drover.io/rollout'] ?? '{}',
      ).waves?.of ?? []
    await s.begin()
    await s.apply(rolloutPolicy({ waves: [{ name: 'canary', size: 1, soak: '2h' }] }))
    await s.apply(agents({ concurrency: 4 }, { 'drover.io/paused': 'true' }))
    await s.until('the waves are laid out', () => waves().length > 0)
    const [canary] = waves()[0].members as string[]
    await switchOff(s, [canary ?? ''])
    await s.annotatePlan('agents', { 'drover.io/paused': null })
    await s.wait(HOUR)
    const done = names(4).filter((name) => isDone(s, name))
    expect(done).toHaveLength(1)
    expect(done).not.toContain(canary)
    await s.until(
      'the others follow',
      () => names(4).filter((name) => isDone(s, name)).length === 3,
      3 * HOUR,
    )
  },
)

story(
  'a machine of an earlier wave that is off, and that no other can replace, does not keep the later waves waiting',
  fleet(4),
  async (s) => {
    await s.patch('/api/v1/nodes/agent-1', { metadata: { labels: { zone: 'a' } } })
    await s.patch('/api/v1/nodes/agent-2', { metadata: { labels: { zone: 'a' } } })
    await switchOff(s, ['agent-1'])
    await s.begin()
    await s.apply(
      rolloutPolicy({ waves: [{ name: 'zone-a', nodeSelector: { matchLabels: { zone: 'a' } } }] }),
    )
    await s.apply(agents())
    await s.wait(30 * MINUTE)
    expect(names(4).filter((name) => isDone(s, name))).toEqual(['agent-2'])
    await s.until(
      'the others are done',
      () => ['agent-3', 'agent-4'].every((name) => isDone(s, name)),
      2 * HOUR,
    )
    s.sandbox.machines.get('agent-1')?.powerOn()
    await s.until('all are done', () => s.complete('agents'), HOUR)
  },
)
