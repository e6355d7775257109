import { expect, test } from '@jest/globals'
import { fleetDemo } from '../../../../src/commands/demo/fleet.ts'

test('a good release passes through the rings in order, and a bad one stops in the first', async () => {
  const seen = new Set<string>()
  const verdicts = await fleetDemo(async ({ clusters }) => {
    for (const { cluster, state, target } of clusters)
      if (state === 'Soaking' || state === 'Failed')
        seen.add(`${cluster.split('-')[0]} ${state} ${target}`)
  }, new AbortController().signal)
  expect([...seen]).toEqual([
    'staging Soaking v1.33.5+rke2r1',
    'canary Soaking v1.33.5+rke2r1',
    'shop Soaking v1.33.5+rke2r1',
    'staging Failed v1.33.6+rke2r1',
  ])
  expect(verdicts.map(({ ok }) => ok)).toEqual([true, true])
}, 300_000)
