/** Pods that kept crashing before a rollout, and are Ready between their crashes. */
import { expect } from '@jest/globals'
import type { Plan } from '../../../src/api/plan/plan.ts'
import { podReady } from '../../../src/kube/objects/pod-disruption-budget.ts'
import { workloadObjects, type WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import { NEW } from '../../support/controller/harness.ts'
import {
  agents,
  blocked,
  calm,
  story,
  type Story,
  type StoryOptions,
} from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { MINUTE, SECOND } from '../../support/time.ts'
import { anApp, podsOfApp } from '../workloads/kit.ts'

const FOUR_AGENTS: StoryOptions = {
  sandbox: calm,
  cluster: {
    ...blocked,
    agents: 4,
    workloads: [],
    machine: (spec) => ({ ...blocked.machine!(spec), restartMs: [30_000, 35_000] }),
  },
}

const IMAGE = 'registry.example/leak'

const isUp = (s: Story): boolean => podsOfApp(s, 'a').every(podReady)

async function deployLongAgo(s: Story, names: string[], spec: Partial<WorkloadSpec>) {
  const template = { containers: [{ name: 'main', image: `${IMAGE}:1` }] }
  const apps = names.map((name) => anApp(name, 1, { ...spec, template }))
  for (const object of apps.flatMap(workloadObjects)) await s.apply(object)
  await s.wait(30 * MINUTE)
}

async function untilRestarted(s: Story): Promise<void> {
  await s.until('it has crashed', () => !isUp(s))
  await s.until('it runs again', () => isUp(s))
}

function complaintsOf(s: Story): string[] {
  const { health, workloadsNotReturned = [] } = s.plan('agents')!
    .status as unknown as Plan['status']
  const faulty = health?.components?.filter(({ state }) => state !== 'AlreadyDown') ?? []
  return [...faulty, ...workloadsNotReturned]
    .map(({ name }) => name)
    .filter((name) => /\/[abc]$/.test(name))
}

const VARIANTS = [
  ['DaemonSet', 'kube-system', 30, 'nothing else'],
  ['DaemonSet', 'kube-system', 240, 'a start during the back-off'],
  ['DaemonSet', 'kube-system', 240, 'a new leader'],
  ['Deployment', 'kube-system', 240, 'a new leader'],
  ['StatefulSet', 'kube-system', 30, 'nothing else'],
  ['Deployment', 'default', 30, 'nothing else'],
  ['Deployment', 'default', 30, 'a second rollout'],
] as const

for (const [kind, namespace, seconds, twist] of VARIANTS)
  story(
    `${kind}s in ${namespace} that crash after ${seconds} s cost no time, with ${twist}`,
    FOUR_AGENTS,
    async (s) => {
      s.sandbox.programs.set(IMAGE, async (_pod, _node, io) => {
        await io.clock.sleep(seconds * SECOND, io.killed)
        return 137
      })
      await deployLongAgo(s, ['a', 'b', 'c'], { kind, namespace })
      const leader = await s.begin(undefined, PROTECT)
      await untilRestarted(s)
      if (twist === 'a start during the back-off') await s.until('it has crashed', () => !isUp(s))
      await s.apply(agents({ drain: {} }))
      await s.wait(30 * SECOND)
      if (twist === 'a new leader') {
        leader.crash()
        s.controller('drover-2', PROTECT)
      }
      await s.sandbox.run(() => s.complete('agents'), 6 * MINUTE)
      expect(s.complete('agents')).toBe(true)
      if (twist === 'a second rollout') {
        await untilRestarted(s)
        await s.apply(agents({ drain: {}, version: NEW.replace(/1$/, '2') }))
        await s.wait(6 * MINUTE)
        expect(s.complete('agents')).toBe(true)
      }

      await s.sandbox.run(() => complaintsOf(s).length > 0, 15 * MINUTE)
      expect(complaintsOf(s)).toEqual([])
    },
  )

story('an old crash loop on one node does not excuse new ones', FOUR_AGENTS, async (s) => {
  const names = ['agent-1', 'agent-2', 'agent-3', 'agent-4']
  const upgraded = () => names.filter((name) => s.node(name).status.nodeInfo.kubeletVersion === NEW)
  s.sandbox.programs.set(IMAGE, async (_pod, node, io) => {
    if (node.name === 'agent-4') await io.clock.sleep(30 * SECOND, io.killed)
    else while (!upgraded().includes(node.name)) await io.clock.sleep(5 * SECOND, io.killed)
    return 137
  })
  await deployLongAgo(s, ['a'], { kind: 'DaemonSet', namespace: 'kube-system' })
  await s.begin(undefined, PROTECT)
  await untilRestarted(s)
  await s.apply(agents({ drain: {} }))
  await s.wait(25 * MINUTE)

  expect(s.condition('agents', 'Stalled')).toContain('ClusterDegraded')
  // As without the old crash loop, the second node starts before a read has shown the first crash.
  expect(upgraded()).toHaveLength(2)
})
