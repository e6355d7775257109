/** Nodes that an operator has cordoned or tainted, before or after Drover took them. */
import { describe, expect } from '@jest/globals'
import { serverPlan } from '../../support/controller/harness.ts'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const NODES = ['server-1', 'server-2', 'server-3']
/** Waits until one of the nodes is taken, and returns its name. */
async function firstTaken(s: Story, nodes: readonly string[]): Promise<string> {
  const taken = (): string | undefined => nodes.find((node) => s.record(node).work !== undefined)
  await s.until('a node is taken', () => taken() !== undefined)
  return taken()!
}

const doneOf = (s: Story): readonly string[] =>
  NODES.filter((node) => s.label(node, 'server-plan') !== undefined)

describe('a cordoned node', () => {
  story(
    'a server that was cordoned by a person holds itself, not the others',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.begin()
      await s.setCordon('server-3', true)
      await s.apply(serverPlan())
      await s.until('the others are done', () => doneOf(s).length === 2)
      await s.until('the Plan says who has to act', () =>
        s.condition('server-plan', 'Stalled').includes('CordonedByOthers'),
      )
      expect(NODES.filter((node) => s.runs(node) > 0)).toEqual(['server-1', 'server-2'])
      await s.setCordon('server-3', false)
      await s.until('it is done, too', () => doneOf(s).length === 3)
    },
  )

  story(
    'a server that a person cordons right after it was taken lets the others go first',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan({ prepare: { image: 'alpine', args: ['true'] } }))
      const node = await firstTaken(s, NODES)
      await s.setCordon(node, true)
      await s.until('the others are done', () => doneOf(s).length === 2)
      await s.until(
        'the Plan says who has to act',
        () => s.condition('server-plan', 'Stalled').includes('CordonedByOthers'),
        MINUTE,
      )
      await s.wait(HOUR)
      // It was given back once, and its cordon is the person's.
      expect(s.events('BackedOut')).toMatchObject([
        { on: `Node/${node}`, count: 1, message: expect.stringContaining('uncordon it') },
      ])
      expect([s.runs(node), s.cordoned(node), s.record(node), s.slots('server-plan')]).toEqual([
        0,
        true,
        {},
        [],
      ])
      await s.setCordon(node, false)
      await s.until('it is done, too', () => s.complete('server-plan'))
    },
  )

  story(
    'a server that a person taints right after it was taken lets the others go first',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan({ prepare: { image: 'alpine', args: ['true'] }, tolerations: [] }))
      const path = `/api/v1/nodes/${await firstTaken(s, NODES)}`
      await s.patch(path, { spec: { taints: [{ key: 'maintenance', effect: 'NoSchedule' }] } })
      await s.until('the others are done', () => doneOf(s).length === 2)
      await s.patch(path, { spec: { taints: [] } })
      await s.until('it is done, too', () => s.complete('server-plan'))
    },
  )

  story(
    'a taint that a program sets for a moment changes nothing',
    { cluster: { servers: 1, agents: 0 } },
    async (s) => {
      await s.begin()
      await s.apply(serverPlan({ prepare: { image: 'alpine', args: ['true'] }, tolerations: [] }))
      await s.until('it is taken', () => s.record('server-1').work !== undefined)
      await s.patch('/api/v1/nodes/server-1', {
        spec: { taints: [{ key: 'node.cilium.io/agent-not-ready', effect: 'NoSchedule' }] },
      })
      await s.wait(MINUTE)
      await s.patch('/api/v1/nodes/server-1', { spec: { taints: [] } })
      await s.until('it is done', () => s.complete('server-plan'))
      expect([s.events('BackedOut'), s.cordons('server-1')]).toEqual([[], 1])
    },
  )

  story(
    'a Plan that begins to cordon while it prepares all servers goes on with one of them',
    { cluster: { servers: 3, agents: 0 } },
    async (s) => {
      await s.begin()
      s.sandbox.programs.set('os-patch', () => Promise.resolve(0))
      const upgrade = { image: 'os-patch' }
      await s.apply(
        serverPlan({
          upgrade,
          version: 'v7',
          concurrency: 3,
          cordon: false,
          prepare: { image: 'alpine', args: ['true'] },
        }),
      )
      await s.until('all are taken', () => NODES.every((node) => s.record(node).work !== undefined))
      await s.patchPlan('server-plan', { cordon: true })
      await s.until('all are done', () => {
        expect(NODES.filter((node) => s.cordoned(node)).length).toBeLessThan(2)
        return s.complete('server-plan')
      })
    },
  )

  story(
    'an agent that a person cordons right after it was taken is upgraded, and stays cordoned',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents({ prepare: { image: 'alpine', args: ['true'] } }))
      const node = await firstTaken(s, AGENTS)
      await s.setCordon(node, true)
      await s.until('all are done', () => s.complete('agents'))
      expect([s.runs(node) > 0, s.cordoned(node), s.events('BackedOut')]).toEqual([true, true, []])
    },
  )
})
