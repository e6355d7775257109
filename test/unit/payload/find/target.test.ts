import { expect, test } from '@jest/globals'
import { findTarget } from '../../../../src/payload/find/target.ts'
import { rke2Machine } from '../../../support/payload/kit.ts'
import { runWith, serviceOf } from '../fixtures.ts'

test('a service that is being restarted is found once it is back', async () => {
  const machine = rke2Machine()
  machine.host.kill(serviceOf(machine).main.pid, 'SIGTERM')
  const { service } = await findTarget(machine.host, runWith(), undefined)
  expect(service?.main.pid).toBe(serviceOf(machine).main.pid)
})
