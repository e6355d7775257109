/**
 * A cluster that was migrated from RKE1 to RKE2 with its etcd data keeps its Node objects, and so
 * their old annotations.
 */
import { expect } from '@jest/globals'
import { agents, agentsOnly, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

story(
  "a node whose kubelet reports RKE2 is upgraded despite RKE1's annotations",
  { cluster: agentsOnly },
  async (s) => {
    await s.annotateNode('agent-2', {
      'rke.cattle.io/internal-ip': '192.0.2.12',
      'rke.cattle.io/external-ip': '192.0.2.12',
    })
    await s.begin()
    await s.apply(agents())
    await s.until('complete', () => s.complete('agents'), 15 * MINUTE)
    expect(s.runs('agent-2')).toBeGreaterThan(0)
  },
)
