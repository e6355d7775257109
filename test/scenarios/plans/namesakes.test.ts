/**
 * Nodes whose names are alike up to the first dot. Their Jobs have the same names, because SUC cuts
 * them there.
 */
import { expect } from '@jest/globals'
import { agents, agentsOnly, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const cluster = { ...agentsOnly, agents: 6, agentName: (i: number) => `node.store${i}.example.com` }

story(
  'node.store1.example.com to node.store6.example.com are upgraded right after each other',
  { cluster },
  async (s) => {
    await s.begin()
    await s.apply(agents({ concurrency: 3, prepare: { image: 'alpine', args: ['true'] } }))
    await s.until('all is done', () => s.complete('agents'), 10 * MINUTE)
    expect([1, 2, 3, 4, 5, 6].map((i) => s.cordons(`node.store${i}.example.com`))).toEqual([
      1, 1, 1, 1, 1, 1,
    ])
  },
)
