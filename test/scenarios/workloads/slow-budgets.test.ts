import { expect } from '@jest/globals'
import type { Transport } from '../../../src/base/process.ts'
import { runController } from '../../../src/controller/run.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { agents, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { anApp, fewestReady, withApps } from './kit.ts'

story(
  'drains finish although each read of the budgets takes five seconds',
  withApps(anApp('app', 6, { maxUnavailable: 1 })),
  async (s) => {
    let reads = 0
    s.sandbox.spawn(
      (process, signal) => {
        const send: Transport['send'] = async (request, stop) => {
          if (request.path.includes('/poddisruptionbudgets')) {
            reads++
            await process.clock.sleep(5000, stop)
          }
          return process.transport.send(request, stop)
        }
        const transport = { ...process.transport, send }
        return runController({ ...process, transport }, settingsFor(PROTECT), signal)
      },
      { name: 'drover-1', user: CONTROLLER },
    )
    await s.wait(30_000)

    await s.apply(agents({ drain: {} }))
    await s.until('the Plan is complete', () => s.complete('agents'))

    expect(reads).toBeGreaterThan(0)
    expect(fewestReady(s, 'app')).toBe(5)
  },
)
