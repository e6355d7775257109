/** What `status.applying` names while a Plan is between two steps through minor versions. */
import { expect, test } from '@jest/globals'
import { reconcileWithPlans } from '../../../../src/rollout/recheck.ts'
import { nextInLine } from '../../../../src/rollout/status/progress.ts'
import { aNode, aPlan, aServer, aWorld, hashOf } from '../../../support/rollout/build.ts'

test("the list names a node, unless another Plan's prepare has to end within this step", () => {
  const servers = aPlan('servers', { nodeSelector: { matchLabels: { role: 'server' } } })
  const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] }
  const agents = aPlan('agents', { nodeSelector: { matchLabels: { role: 'agent' } }, prepare })
  const queued = (agentHash: string) => {
    const nodes = [
      aServer('s', {
        labels: { role: 'server', 'plan.upgrade.cattle.io/servers': hashOf(servers) },
      }),
      aNode('a', { labels: { role: 'agent', 'plan.upgrade.cattle.io/agents': agentHash } }),
    ]
    const pass = reconcileWithPlans(aWorld({ plans: [servers, agents], nodes }))
    const rollout = pass.rollouts.get(servers.key)
    if (rollout === undefined) throw new Error('no rollout')
    return nextInLine(
      { ...rollout, stepping: { target: 'v1.35.1-rke2r1', waits: 'the channel' } },
      [],
      pass,
    )
  }
  expect([queued(hashOf(agents)), queued('older')]).toEqual(['s', undefined])
})
