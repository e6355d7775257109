/** A malformed stored value of the largest size stops at most its own node or Plan (promise 8). */
import { expect } from '@jest/globals'
import { agents, agentsOnly, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { malformedValues } from '../../support/malformed-values.ts'

const RECORD = 'drover.io/node-upgrade'
const MALFORMED = malformedValues('uid')

const runs = (s: Story, node: string) => s.node(node).status.nodeInfo.kubeletVersion
const onlyOn = (node: string) => ({
  nodeSelector: { matchLabels: { 'kubernetes.io/hostname': node } },
})

story(
  'each node with a malformed record waits alone, and keeps the record',
  { cluster: { ...agentsOnly, agents: MALFORMED.record.length + 1 } },
  async (s) => {
    const written = MALFORMED.record.map((_, index) => {
      const node = `agent-${index + 2}`
      const uid = s.sandbox.server.peek('nodes', node)!.metadata.uid
      return { node, text: malformedValues(uid).record[index]![2] }
    })
    for (const { node, text } of written) await s.annotateNode(node, { [RECORD]: text })
    await s.begin()
    await s.apply(agents())

    await s.until('the other is done', () => s.label('agent-1') !== undefined)
    await s.until('only they remain', () =>
      s.condition('agents', 'Complete').includes('RecordUnreadable'),
    )

    expect(runs(s, 'agent-1')).toBe(NEW)
    expect(JSON.stringify(s.plan('agents')?.status).length).toBeLessThan(10_000)
    for (const { node, text } of written) {
      const isKept = s.node(node).metadata.annotations?.[RECORD] === text
      expect([node, s.cordons(node), isKept]).toEqual([node, 0, true])
    }
  },
)

for (const [annotation, values, version] of [
  ['drover.io/rollout', MALFORMED.state, OLD],
  // A rollout does not need the records of earlier ones.
  ['drover.io/history', MALFORMED.history, NEW],
] as const) {
  story(
    `Plans with a malformed ${annotation} do not stop another`,
    { cluster: { ...agentsOnly, agents: values.length + 1 } },
    async (s) => {
      await s.begin()
      const bad = values.map(([, , text], index) => ({ name: `agent-${index + 2}`, text }))
      for (const { name, text } of bad)
        await s.apply(agents(onlyOn(name), { [annotation]: text }, name))
      await s.apply(agents(onlyOn('agent-1')))

      const hasEnded = (plan: string) =>
        /^True|MemoryUnreadable/.test(s.condition(plan, 'Complete'))
      await s.until(
        'all have ended',
        () => s.complete('agents') && bad.every(({ name }) => hasEnded(name)),
      )

      for (const { name, text } of bad) {
        const { annotations } = s.sandbox.server.peek('plans', name, 'system-upgrade')!.metadata
        expect([name, runs(s, name), annotations?.[annotation] === text]).toEqual([
          name,
          version,
          true,
        ])
      }
    },
  )
}
