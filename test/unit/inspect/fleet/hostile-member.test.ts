/** One cluster of a fleet has hostile text or a wrong type in every field of its Plan in turn. */
import { validateHeaderValue } from 'node:http'
import { expect, test } from '@jest/globals'
import { silentLog } from '../../../../src/base/log.ts'
import { ringChannel } from '../../../../src/commands/channel/channel.ts'
import { drawFleet, drawSummary } from '../../../../src/inspect/fleet/table.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'
import { servePage } from '../../../../src/commands/view/page-server.ts'
import { blockedBy, fleetWith, planWith, v } from '../../../support/fleet/kit.ts'
import { followed } from '../../../support/fleet/views.ts'
import { expectPlain, hostileTexts, splitBy } from '../../../support/hostile-text.ts'

const STATE = {
  blocked: [v('33.6')],
  health: { target: v('33.5'), state: 'Degraded', activeAt: 0, since: 0, retrySeen: '' },
}
const about = { node: 'agent-1', blockedBy: 'PodDisruptionBudget/default/shop' }
const PLAN = planWith({ ...blockedBy('DrainBlocked', 'person', about), qualified: ['33.4'] })

/** A copy for each leaf, in which that leaf is changed. */
function variants(value: unknown, change: (old: unknown) => unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [change(value)]
  return Object.entries(value).flatMap(([key, inner]) =>
    variants(inner, change).map((changed) =>
      Array.isArray(value) ? value.with(Number(key), changed) : { ...value, [key]: changed },
    ),
  )
}

function hostilePlans(seed: number): object[] {
  const next = hostileTexts(seed)
  const change = [
    (old: unknown) => `${String(old)}${next()}`,
    (old: unknown) => `${String(old)}${next().repeat(20_000)}`,
    () => [7, null, {}, [next()]][next().length % 4],
  ][seed % 3]!
  const states = variants(STATE, change) as object[]
  return [...(variants(PLAN, change) as object[]), ...states.map((state) => planWith({ state }))]
}

const SEEDS = [1, 2, 3, 6]
const degraded = [planWith({ qualified: ['33.3', '33.4!'] })]

test.each(SEEDS)('seed %i: the table and the page show every cluster, as text', async (seed) => {
  const plans = hostilePlans(seed)
  const others = Object.fromEntries(plans.map((plan, index) => [`b-${index}`, [plan]]))
  const view = (await followed({ a: [planWith()], ...others })).view()
  const format = { width: Infinity, color: false }
  const table = [...drawFleet(view, format), ...drawSummary(view, format)]
  const server = await servePage(() => ({ json: view }), 0)
  const page = await (await fetch(server.url)).json()
  await server.close()

  expect(view.clusters).toHaveLength(plans.length + 1)
  expect(table.find((line) => line.startsWith('a '))).toMatch(/^a +Done.{0,250}$/)
  expectPlain(table.join('\n'))
  JSON.stringify(page, (_, value) => (typeof value === 'string' && expectPlain(value), value))
  const commands = view.clusters.flatMap(({ run = [] }) => run.map(([, command]) => command))
  expect(commands.length).toBeGreaterThan(20)
  expect(splitBy('sh', commands)).toHaveLength(commands.length)
})

test.each(SEEDS)("seed %i: the channel still publishes another's withdrawal", async (seed) => {
  for (const plan of hostilePlans(seed)) {
    const clock = virtualClock()
    const stop = new AbortController()
    const { fleet } = fleetWith({ b: [plan], a: degraded }, clock)
    const channel = ringChannel(fleet, { tolerate: 1, log: silentLog }, stop.signal)
    await clock.run({ limitMs: 1_500 })
    const { status, headers, body } = channel.answer('GET', '/v1-release/channels/stable', '')
    stop.abort()

    expect([status, headers['location']]).not.toEqual([302, expect.stringContaining(v('33.4'))])
    expect(headers['x-drover-withdrawn']).toContain(v('33.4'))
    for (const [name, value] of Object.entries(headers)) validateHeaderValue(name, value)
    expect(JSON.stringify([headers, body]).length).toBeLessThan(1_000)
  }
})
