import { expect, test } from '@jest/globals'
import { runController } from '../../../src/controller/run.ts'
import { createSandbox } from '../../../src/sandbox/cluster.ts'
import { settingsFor } from '../../support/controller/harness.ts'

test("the controller's events on its Node have the uid by which kubectl describe searches", async () => {
  const sandbox = createSandbox()
  const events: unknown[] = []
  sandbox.spawn(
    (own, signal) => {
      const send: typeof own.transport.send = (request, stop) => {
        if (request.method === 'POST' && request.path.endsWith('/events')) events.push(request.body)
        return own.transport.send(request, stop)
      }
      const settings = settingsFor({ SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1' })
      return runController({ ...own, transport: { ...own.transport, send } }, settings, signal)
    },
    { name: 'drover' },
  )
  await sandbox.run(() => events.length > 0, 60_000)
  await sandbox.stop()
  expect(events[0]).toMatchObject({
    reason: 'Starting',
    involvedObject: { kind: 'Node', name: 'server-1', uid: 'server-1' },
  })
})
