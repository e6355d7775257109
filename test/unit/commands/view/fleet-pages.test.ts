/** When `drover view` reads a cluster of a fleet. */
import { expect, test } from '@jest/globals'
import { fleetViewOf } from '../../../../src/inspect/fleet/rows.ts'
import type { View } from '../../../../src/inspect/view/view.ts'
import { type FleetPages, fleetSite } from '../../../../src/commands/view/fleet-pages.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'

const PATH = '/clusters/@shop/view.json'

function siteOf({ failures = 0 } = {}) {
  const clock = virtualClock()
  const attempts: AbortSignal[] = []
  const pages: FleetPages = {
    clock,
    names: ['shop'],
    view: () => fleetViewOf([], 0),
    async follow(cluster, signal) {
      attempts.push(signal)
      if (attempts.length <= failures) throw new Error('refused')
      return { view: () => ({ cluster }) as View, silentMs: () => 0 }
    },
  }
  return { clock, attempts, site: fleetSite(pages, new AbortController().signal) }
}

test('a cluster is followed once, and only while its page is open', async () => {
  const { clock, attempts, site } = siteOf()

  expect(site(PATH)).toMatchObject({ json: { say: [{ text: 'Reading the cluster' }] } })
  await clock.run({ limitMs: 60_000 })
  expect(site(PATH)).toEqual({ json: { cluster: 'shop' }, age: 0 })
  expect(attempts.map(({ aborted }) => aborted)).toEqual([false])

  await clock.run({ limitMs: 180_000 })
  expect(attempts.map(({ aborted }) => aborted)).toEqual([true])
})

test('a cluster that cannot be read shows why, and is tried again', async () => {
  const { clock, site } = siteOf({ failures: 1 })
  site(PATH)

  await clock.run({ limitMs: 1_000 })
  expect(site(PATH)).toMatchObject({ json: { say: [{ more: 'Refused' }] } })

  await clock.run({ limitMs: 10_000 })
  expect(site(PATH)).toEqual({ json: { cluster: 'shop' }, age: 0 })
})

test('an unknown cluster has no page', () => {
  expect(siteOf().site('/clusters/@other/view.json')).toBeUndefined()
})
