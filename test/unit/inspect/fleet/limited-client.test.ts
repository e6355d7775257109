import { expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Transport } from '../../../../src/base/process.ts'
import { limitedClient } from '../../../../src/inspect/fleet/limited-client.ts'
import { listReduced } from '../../../../src/kube/client/list-reduced.ts'
import { fleetWith, planWith } from '../../../support/fleet/kit.ts'

const plansOf = (length: number, bytes: number): object[] =>
  Array<object>(length).fill(planWith({ state: { padding: 'x'.repeat(bytes) } }))

const paging =
  (plans: readonly object[]): Transport['send'] =>
  async ({ query = {}, maxBytes = Infinity }) => {
    const start = Number(query['continue'] ?? 0)
    const end = start + Number(query['limit'])
    const metadata = { continue: end < plans.length ? String(end) : '' }
    const body = { metadata, items: plans.slice(start, end) }
    if (JSON.stringify(body).length > maxBytes) throw new TransportError('TooLong', 'too long')
    return { status: 200, body: body as never }
  }

async function count(plans: readonly object[], heapBytes?: number): Promise<number> {
  const process = await fleetWith({ a: [] }, systemClock).fleet.members[0]!.connect()
  const transport = { ...process.transport, send: paging(plans) }
  const client = limitedClient({ ...process, transport }, new AbortController().signal, heapBytes)
  return (await listReduced(client, '/plans', () => true)).length
}

test.each([
  ['many Plans', plansOf(1500, 8000)],
  ['large Plans that leave one on each page', [...plansOf(2, 1_200_000), ...plansOf(200, 10)]],
])('a list of %s is read whole', async (_, plans) => {
  expect(await count(plans)).toBe(plans.length)
})

test('a list that is too large for a small heap is read with a larger one', async () => {
  const plans = plansOf(150, 200_000)

  await expect(count(plans, 256 * 2 ** 20)).rejects.toThrow('more than 100 MiB of memory')
  expect(await count(plans, 2 ** 31)).toBe(150)
})

test('many small objects count for more memory than text of the same length', async () => {
  const plansWith = (json: string) =>
    Array<object>(12).fill({ annotation: json.repeat(40_000).padEnd(1_800_000) })

  expect(await count(plansWith('10,'))).toBe(12)
  await expect(count(plansWith('{},'))).rejects.toThrow('more than 100 MiB of memory')
})
