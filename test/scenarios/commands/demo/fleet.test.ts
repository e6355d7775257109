import { expect, test } from '@jest/globals'
import { fleetDemo } from '../../../../src/commands/demo/fleet.ts'
import { NEXT_VERSION, TARGET } from '../../../../src/commands/demo/scenario.ts'

test('a good release passes through the rings in order, and a bad one stops in the first', async () => {
  const seen = new Set<string>()
  const verdicts = await fleetDemo(async ({ clusters }) => {
    for (const { cluster, state, target } of clusters)
      if (state === 'Soaking' || state === 'Failed')
        seen.add(`${cluster.split('-')[0]} ${state} ${target}`)
  }, new AbortController().signal)
  expect([...seen]).toEqual([
    `staging Soaking ${TARGET}`,
    `canary Soaking ${TARGET}`,
    `shop Soaking ${TARGET}`,
    `staging Failed ${NEXT_VERSION}`,
  ])
  expect(verdicts.map(({ ok }) => ok)).toEqual([true, true])
}, 300_000)
