/** Clusters that refuse one of the requests for their row. */
import { expect, test } from '@jest/globals'
import type { Transport } from '../../../../src/base/process.ts'
import { plansReader } from '../../../../src/inspect/fleet/members.ts'
import { rowReader } from '../../../../src/inspect/fleet/rows.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'
import { fleetWith, planWith, v } from '../../../support/fleet/kit.ts'
import { settings } from '../../../support/rollout/build.ts'

async function rowWhen(pathEnding: string, status: number) {
  const { fleet } = fleetWith({ a: [planWith({ version: '33.5' })] }, virtualClock())
  const process = await fleet.members[0]!.connect()
  const send: Transport['send'] = async (request, signal) =>
    request.path.endsWith(pathEnding)
      ? { status, body: {} }
      : process.transport.send(request, signal)
  const connect = async () => ({ ...process, transport: { ...process.transport, send } })
  const prefixes = { command: 'drover', kubectl: 'kubectl' }
  const read = rowReader({ ...fleet, namespace: 'system-upgrade' }, settings, () => prefixes)
  const { row } = await read({ name: 'a', connect }, new AbortController().signal)
  return row
}

test('a cluster without the CRD has no Plans', async () => {
  expect(await rowWhen('/plans', 404)).toMatchObject({ state: 'NoPlans' })
})

test('a refused list is not mistaken for an empty one', async () => {
  await expect(rowWhen('/plans', 403)).rejects.toMatchObject({ status: 403 })
})

test("without the API server's version, that of the complete Plans is shown", async () => {
  expect(await rowWhen('/version', 403)).toMatchObject({ state: 'Done', version: v('33.5') })
})

test('an invalid list starts no search for another namespace', async () => {
  const { fleet, requests } = fleetWith({ a: [{}] }, virtualClock())
  const read = plansReader(fleet)(fleet.members[0]!, new AbortController().signal)
  await expect(read).rejects.toThrow('the list of Plans is invalid')
  expect(requests).toHaveLength(1)
})
