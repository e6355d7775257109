/** A rollout that does not go on is reported, whatever could end its wait. */
import { expect } from '@jest/globals'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { agents, blocked, calm, NEW, story, type Story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const policy = (spec: object) =>
  rolloutPolicy({
    ...spec,
    notify: [{ url: 'https://hooks.example/x', events: ['RolloutStalled'] }],
  })

const cluster = {
  servers: 1,
  agents: 10,
  machine: (spec: { role: string }) => (spec.role === 'server' ? { ...spec, version: NEW } : spec),
}

function standstill(
  name: string,
  tell: (s: Story, told: readonly NotifyMessage[]) => Promise<void>,
  machines: StandardClusterOptions = cluster as never,
): void {
  const told: NotifyMessage[] = []
  const post = (_url: string, body: unknown) => {
    told.push(structuredClone(body) as NotifyMessage)
    return Promise.resolve({ status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' })
  }
  story(name, { cluster: machines, sandbox: calm, outside: { ...noOutsideAccess, post } }, (s) =>
    tell(s, told),
  )
}

const done = (s: Story) =>
  s.nodes().filter(({ metadata }) => metadata.labels['plan.upgrade.cattle.io/agents'] === s.hash())
    .length - 1
const leading = (s: Story) =>
  (s.plan('agents')?.status as { leadingHold?: { reason: string } } | undefined)?.leadingHold
    ?.reason

const reasons = (told: readonly NotifyMessage[]) =>
  told.flatMap(({ reason }) => (reason === 'Paused' ? [] : reason))

/** Pauses the rollout when two nodes are done, and cuts the power of so many others. */
async function outage(s: Story, count: number): Promise<readonly string[]> {
  await s.until('two are done', () => done(s) >= 2)
  await s.annotatePlan('agents', { 'drover.io/paused': 'x' })
  await s.until('nothing is in flight', () => s.slots().length === 0)
  const names = Array.from({ length: 10 }, (_, index) => `agent-${index + 1}`).filter(
    (name) => s.label(name) === undefined,
  )
  for (const name of names.slice(0, count)) s.sandbox.machines.get(name)?.powerOff()
  await s.wait(5 * MINUTE)
  await s.annotatePlan('agents', { 'drover.io/paused': null })
  return names.slice(0, count)
}

standstill(
  'a fresh outage of many nodes stops the rollout, and after two hours the webhook is told once',
  async (s, told) => {
    await s.begin()
    await s.apply(policy({ budget: { maxUnavailable: 2 } }))
    await s.apply(agents())
    const lost = await outage(s, 3)
    const before = done(s)
    await s.wait(HOUR + 45 * MINUTE)
    expect(done(s)).toBe(before)
    expect(reasons(told)).toEqual([])
    expect(s.condition('agents', 'Stalled')).not.toMatch(/^True/)
    await s.wait(30 * MINUTE)
    expect(s.condition('agents', 'Stalled')).toMatch(
      /^True BudgetReached: .* no upgrade has started or finished since 20/,
    )
    await s.wait(6 * HOUR)
    expect(reasons(told)).toEqual(['BudgetReached'])
    for (const name of lost) s.sandbox.machines.get(name)?.powerOn()
    await s.until('all is done', () => s.complete('agents'), 2 * HOUR)
    expect(s.condition('agents', 'Stalled')).not.toMatch(/^True/)
  },
)

standstill(
  'the hold that keeps most nodes back is reported, not that of the first node',
  async (s) => {
    await s.begin()
    await s.apply(policy({ budget: { maxUnavailable: 1 } }))
    await s.apply(agents())
    await outage(s, 2)
    await s.wait(5 * MINUTE)
    expect(leading(s)).toBe('BudgetReached')
    expect(s.condition('agents', 'Complete')).toMatch(/^False BudgetReached/)
  },
)

standstill('a soak and a closed window are no standstill', async (s, told) => {
  await s.begin()
  await s.apply(policy({ waves: [{ name: 'canary', size: 1, soak: '3h' }] }))
  await s.apply(agents())
  await s.until('the canary soaks', () => leading(s) === 'WaveSoaking')
  await s.wait(2.5 * HOUR)
  expect(s.condition('agents', 'Stalled')).not.toMatch(/^True/)
  // The sandbox begins on a Thursday at midnight.
  await s.patchPlan('agents', {
    window: { days: ['thursday'], startTime: '06:00', endTime: '12:00', timeZone: 'UTC' },
  })
  await s.wait(3 * HOUR)
  expect(s.condition('agents', 'Complete')).toMatch(/^False Waiting/)
  expect(s.condition('agents', 'Stalled')).not.toMatch(/^True/)
  await s.until('all is done', () => s.complete('agents'), 3 * HOUR)
  expect(told).toEqual([])
})

const impatient = { DROVER_STALLED_AFTER: '20m' }

standstill(
  'a drain that a PodDisruptionBudget never allows is given back and tried again for ever, and the webhook is told once',
  async (s, told) => {
    await s.begin(undefined, impatient)
    await s.apply(
      policy({
        drain: { timeout: '1m', onTimeout: 'Release' },
        failure: { backoff: { base: '30s', cap: '3m' } },
      }),
    )
    await s.apply(agents({ drain: { force: true } }))
    await s.wait(15 * MINUTE)
    expect(s.condition('agents', 'Stalled')).not.toMatch(/^True/)
    await s.wait(6 * MINUTE)
    await s.until(
      'the Plan is stalled',
      () =>
        /^True .* no upgrade has started or finished since/.test(s.condition('agents', 'Stalled')),
      MINUTE,
    )
    await s.wait(HOUR)
    expect(told).toHaveLength(1)
  },
  blocked,
)

standstill(
  'a Plan whose drains are given back again and again stays stalled between them',
  async (s) => {
    await s.begin(undefined, impatient)
    await s.apply(
      policy({
        drain: { timeout: '5m', onTimeout: 'Release' },
        failure: { backoff: { base: '3m', cap: '3m' } },
      }),
    )
    await s.apply(agents({ drain: { force: true } }))
    await s.wait(25 * MINUTE)
    for (let minute = 0; minute < 16; minute++) {
      expect([minute, s.condition('agents', 'Stalled')]).toEqual([
        minute,
        expect.stringMatching(/^True/),
      ])
      await s.wait(MINUTE)
    }
  },
  blocked,
)
