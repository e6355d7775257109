/**
 * The clocks of the machines disagree. RKE2 and K3s write the condition EtcdIsVoter by the clock of
 * the etcd leader's machine.
 */
import type { NodeCondition } from '../../../src/kube/objects/types.ts'
import { serverPlan } from '../../support/controller/harness.ts'
import { story } from '../../support/controller/story.ts'
import { SERVERS } from '../../support/names.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

// The sandbox writes the condition by the node's own clock, so here the test writes it. K3s has no
// pod for etcd.
const cluster = {
  servers: 3,
  agents: 0,
  version: 'v1.33.3+k3s1',
  machine: <T extends object>(spec: T) => ({ ...spec, roles: ['control-plane'] }),
}

story(
  'the clock of the etcd leader is ten minutes behind: all members count as voters',
  { cluster },
  async (s) => {
    for (const name of SERVERS) {
      const lastHeartbeatTime = new Date(s.sandbox.clock.wall() - 10 * MINUTE).toISOString()
      const voter: NodeCondition = {
        type: 'EtcdIsVoter',
        status: 'True',
        reason: 'MemberNotLearner',
        lastHeartbeatTime,
      }
      const conditions = [...(s.node(name).status.conditions ?? []), voter]
      await s.patch(`/api/v1/nodes/${name}`, {
        metadata: { labels: { 'node-role.kubernetes.io/etcd': 'true' } },
      })
      await s.patch(`/api/v1/nodes/${name}/status`, { status: { conditions } })
    }
    await s.begin()
    await s.apply(
      serverPlan({ version: 'v1.33.4+k3s1', upgrade: { image: 'rancher/k3s-upgrade' } }),
    )
    await s.until('all is done', () => s.complete('server-plan'), HOUR)
  },
)
