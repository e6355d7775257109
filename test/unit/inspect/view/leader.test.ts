/** What the view concludes from the Lease and the controller's pods. */
import { expect, test } from '@jest/globals'
import { formatMicroTime } from '../../../../src/base/clock.ts'
import type { JsonObject } from '../../../../src/base/json.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { createLeaderCheck } from '../../../../src/inspect/view/leader.ts'
import type { Notice } from '../../../../src/inspect/view/view.ts'
import { settings } from '../../../support/rollout/build.ts'

interface Cluster {
  readonly holder?: string
  /** Age of the last renewal by the caller's clock. */
  readonly ageSeconds: number
  /** The holder renews the Lease every 10 s. */
  readonly renews?: boolean
  /** The Ready condition of each replica. */
  readonly replicas?: readonly string[]
}

async function check({
  holder = 'drover-1',
  ageSeconds,
  renews = false,
  replicas = [],
}: Cluster): Promise<Notice | undefined> {
  const sandbox = createSandbox()
  try {
    const { clock } = sandbox.process('person')
    const start = clock.wall()
    const renewedAt = (): number =>
      start -
      1000 * ageSeconds +
      (renews ? 10_000 * Math.floor((clock.wall() - start) / 10_000) : 0)
    const items: JsonObject[] = replicas.map((status) => ({
      status: { conditions: [{ type: 'Ready', status }] },
    }))
    const client = {
      get: async () => ({
        spec: {
          holderIdentity: holder,
          renewTime: formatMicroTime(renewedAt()),
          leaseDurationSeconds: 90,
        },
      }),
      list: async () => ({ items }),
    } as unknown as Client
    return await sandbox.finish(
      createLeaderCheck(client, clock, settings, {
        distrustClock: true,
        signal: new AbortController().signal,
      })(),
    )
  } finally {
    await sandbox.stop()
  }
}

test.each<[string, Cluster, string | undefined]>([
  ['a Lease that was just renewed', { ageSeconds: 9 }, undefined],
  ["a caller whose clock is ahead of the cluster's", { ageSeconds: 200, renews: true }, undefined],
  ['a leader that was killed', { ageSeconds: 60, replicas: ['True', 'False'] }, 'NoLeader'],
  [
    'a released Lease, with a replica that is starting',
    { holder: '', ageSeconds: 5, replicas: ['False'] },
    'NoLeader',
  ],
  ['a released Lease without replicas', { holder: '', ageSeconds: 5 }, 'NoController'],
  [
    'replicas that have not been Ready for long',
    { ageSeconds: 600, replicas: ['False', 'False'] },
    'NoController',
  ],
])('%s', async (_name, cluster, situation) => {
  expect((await check(cluster))?.situation).toBe(situation)
})

test('after a restore of etcd, Ready replicas are about to take over an old Lease', async () => {
  expect(await check({ ageSeconds: 3600, replicas: ['True', 'True'] })).toMatchObject({
    situation: 'NoLeader',
    endedBy: 'cluster',
    more: expect.stringContaining(
      '2 replicas are Ready; electing a new leader normally takes up to 2 min.',
    ),
  })
})

test('the age of a snapshot is not shown as the time without a leader', async () => {
  expect(await check({ ageSeconds: 4020, replicas: ['True'] })).not.toHaveProperty('since')
  expect(await check({ ageSeconds: 60, replicas: ['True'] })).toHaveProperty('since')
})

test.each(['fails', 'is slow'])(
  'after a read that %s, the leader has time to renew, once',
  async (how) => {
    let now = 0
    let isAway = false
    const spec = { holderIdentity: 'a', renewTime: formatMicroTime(0), leaseDurationSeconds: 90 }
    const client = {
      async get() {
        if (isAway) now += 60_000
        if (isAway && how === 'fails') throw new Error('refused')
        return { spec }
      },
      list: async () => ({ items: [] }),
    } as unknown as Client
    const clock = { mono: () => now, wall: () => now } as never
    const checkLeader = createLeaderCheck(client, clock, settings, {
      distrustClock: false,
      signal: new AbortController().signal,
    })
    const afterOutage = async (): Promise<string | undefined> => {
      isAway = true
      await checkLeader().catch(() => undefined)
      isAway = false
      return (await checkLeader())?.situation
    }
    await checkLeader()

    expect([await afterOutage(), await afterOutage()]).toEqual([undefined, 'NoLeader'])
  },
)
