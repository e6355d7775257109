/**
 * The servers have lost their role labels, and only the condition EtcdIsVoter shows that they are
 * etcd members.
 */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'

story(
  'etcd members without role labels are upgraded one at a time',
  { cluster: { servers: 3, agents: 0 } },
  async (s) => {
    const labels = Object.fromEntries(
      ['etcd', 'control-plane', 'master'].map((role) => [`node-role.kubernetes.io/${role}`, null]),
    )
    for (const name of ['server-1', 'server-2', 'server-3'])
      await s.patch(`/api/v1/nodes/${name}`, { metadata: { labels } })
    await s.begin()
    await s.apply(agents({ concurrency: 3 }))
    let most = 0
    await s.until('complete', () => {
      most = Math.max(most, s.slots().length)
      return s.complete('agents')
    })
    expect(most).toBe(1)
    expect(s.sandbox.etcd.lost).toBe(0)
  },
)
