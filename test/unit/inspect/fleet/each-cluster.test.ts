import { expect, test } from '@jest/globals'
import type { Session } from '../../../../src/cli/connect.ts'
import { exitCodeOf, inEachCluster } from '../../../../src/inspect/fleet/each-cluster.ts'
import type { OpenFleet } from '../../../../src/inspect/fleet/open-fleet.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'
import { fleetWith, planWith } from '../../../support/fleet/kit.ts'
import { settings } from '../../../support/rollout/build.ts'

test('the exit code says whether no, some or all clusters have failed', () => {
  expect([0, 1, 2].map((failed) => exitCodeOf(failed, 2))).toEqual([0, 4, 1])
})

test('no work is started in a cluster that is down', async () => {
  const clock = virtualClock()
  const fleet: OpenFleet = {
    ...fleetWith({ a: [planWith()], b: 'down' }, clock).fleet,
    settings,
    isCurrentContext: false,
    sessionOf: async () => ({}) as Session,
    prefixesOf: () => ({ command: 'drover', kubectl: 'kubectl' }),
  }
  const readings = inEachCluster(fleet, async () => 'done', new AbortController().signal)
  await clock.run({ limitMs: 30_000 })
  expect(await readings).toMatchObject([
    { name: 'a', value: 'done' },
    {
      name: 'b',
      value: undefined,
      failure: { error: { message: expect.stringContaining('refused') } },
    },
  ])
})
