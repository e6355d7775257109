/** A kubelet renews its Lease four times within the Lease's duration, which an operator can raise. */
import { expect, test } from '@jest/globals'
import { createHeartbeats } from '../../../../src/controller/watch/heartbeats.ts'
import { requireEtcdQuorumByHeartbeats } from '../../../../src/rollout/guards/quorum.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { aPlan, aServer, aWorld, NOW } from '../../../support/rollout/build.ts'

test.each([
  [8, 20_000],
  [40, 20_000],
  [100, 50_000],
  [3600, 60_000],
])('with a Lease of %i s, a heartbeat counts for %i ms', (leaseSeconds, maxAgeMs) => {
  const reasonAt = (ageMs: number) => {
    const heartbeats = createHeartbeats()
    heartbeats.sawLease('other', 'first', NOW.mono - ageMs, leaseSeconds)
    heartbeats.sawLease('other', 'second', NOW.mono, leaseSeconds)
    const server = aServer('server')
    const reconcile = createReconcile(
      aWorld({
        plans: [aPlan('p')],
        nodes: [server, aServer('other')],
        observed: { heartbeats: heartbeats.all } as never,
        timers: new Map([[`cleared ${server.uid}`, { ...NOW, mono: NOW.mono - 120_000 }]]),
      }),
    )
    readPlans(reconcile)
    return requireEtcdQuorumByHeartbeats(
      reconcile.rollouts.get('system-upgrade/p')!,
      server,
      reconcile,
    )?.reason
  }
  expect([reasonAt(maxAgeMs), reasonAt(maxAgeMs + 1)]).toEqual([undefined, 'HeartbeatMissing'])
})
