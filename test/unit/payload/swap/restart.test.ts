import { expect, test } from '@jest/globals'
import { restartService } from '../../../../src/payload/swap/restart.ts'
import { serviceOf } from '../fixtures.ts'
import { BINARY, k3sMachine } from '../k3s-machine.ts'

const SERVICE = { supervisor: 'openrc', binary: BINARY } as const

test('without systemd, the wait ends as soon as the old processes are gone', async () => {
  const { host, state } = k3sMachine({ openrc: true })
  const startedAt = host.clock.mono()
  await restartService(host, SERVICE, new AbortController().signal)
  expect([state.steps, host.clock.mono()]).toEqual([['kill SIGTERM'], startedAt])
})

test('without systemd, a service that is down is left to its supervisor', async () => {
  const machine = k3sMachine({ openrc: true })
  machine.procs.delete(serviceOf(machine).main.pid)
  await restartService(machine.host, SERVICE, new AbortController().signal)
  expect(machine.state.steps).toEqual([])
})
