/**
 * Somebody has left pods without a controller on most nodes, and the Plan's drain may not evict
 * them.
 */
import { expect } from '@jest/globals'
import { agents, agentsOnly, calm, story, type Story } from '../../support/controller/story.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const NODES = Array.from({ length: 50 }, (_, index) => `agent-${index + 1}`)
const [BLOCKED, FREE] = [NODES.slice(0, 35), NODES.slice(35)]

const podLists = (s: Story) =>
  s.sandbox.server.requests
    .rows()
    .filter(
      ({ user, verb, resource }) =>
        user.endsWith(':drover') && verb === 'list' && resource === 'pods',
    )
    .reduce((sum, { count }) => sum + count, 0)

const options = { cluster: { ...agentsOnly, agents: 50 }, sandbox: calm }

story(
  'all 15 nodes that can be drained are upgraded beside 35 that cannot, and those are read less often',
  options,
  async (s) => {
    for (const nodeName of BLOCKED)
      await s.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: nodeName, namespace: 'default' },
        spec: { nodeName, containers: [{ name: 'main', image: 'registry.example.com/web:1' }] },
      })
    await s.begin()
    await s.apply(agents({ drain: { force: false } }))
    await s.until(
      'the others are done',
      () => FREE.every((node) => s.label(node) === s.hash()),
      HOUR,
    )
    await s.wait(2 * MINUTE)
    expect(s.condition('agents', 'Stalled')).toMatch(/^True DrainImpossible: /)
    expect(BLOCKED.filter((node) => s.cordons(node) > 0)).toEqual([])
    const pulls = s
      .writes({ resource: 'pods', verb: 'create' })
      .filter(({ ref }) => ref.name?.startsWith('pull-') === true)
    expect(pulls.length).toBe(50)

    const before = podLists(s)
    await s.wait(4 * MINUTE)
    // Twenty nodes every 20 seconds, and fifteen every 40.
    expect(podLists(s) - before).toBe(20 * 12 + 15 * 6)

    await s.remove('/api/v1/namespaces/default/pods/agent-1')
    await s.until('the node is upgraded', () => s.label('agent-1') === s.hash(), 10 * MINUTE)
  },
)
