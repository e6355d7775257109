import { expect } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { TransportError } from '../../../src/base/errors.ts'
import type { Request, Response } from '../../../src/base/process.ts'
import { formatError } from '../../../src/cli/errors.ts'
import { uninstall } from '../../../src/controller/uninstall.ts'
import { DEPLOYMENT, settingsFor } from '../../support/controller/harness.ts'
import { story } from '../../support/controller/story.ts'

const forbidden = async (): Promise<Response> => ({ status: 403, body: 'forbidden' })
const silent = (): Promise<Response> => Promise.reject(new TransportError('Timeout', 'no response'))

for (const [path, problem] of [
  ['/leases/', 'cannot acquire'],
  ['/scale', 'cannot stop the controller'],
  ['/nodes', 'trying to read the state of the cluster'],
] as const)
  for (const [answer, hint] of [
    [forbidden, 'Ask an administrator for help: uninstalling needs'],
    [silent, 'Check the network'],
  ] as const)
    story(
      `uninstall gives a hint if ${path} is ${answer.name}`,
      { cluster: { servers: 1, agents: 0 } },
      async (s) => {
        await s.apply(planCRD)
        await s.wait(1000)
        await s.apply(DEPLOYMENT)
        const user = s.sandbox.process('cli', 'admin')
        const send = (request: Request, signal: AbortSignal) =>
          request.path.includes(path) ? answer() : user.transport.send(request, signal)
        const ended = uninstall(
          { ...user, transport: { ...user.transport, send } },
          settingsFor(),
          { timeoutMs: 30_000, keepFailures: false, say: () => undefined },
          new AbortController().signal,
        )

        expect(await s.sandbox.finish(ended.then(String, formatError))).toMatch(
          new RegExp(`${problem}.*\\(NotUninstalled\\)\\. ${hint}`),
        )
      },
    )
