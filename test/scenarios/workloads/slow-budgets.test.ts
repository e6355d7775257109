import { expect } from '@jest/globals'
import type { Transport } from '../../../src/base/process.ts'
import { runController } from '../../../src/controller/run.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { agents, story } from '../../support/controller/story.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { anApp, fewestReady, withApps } from './kit.ts'

story(
  'drains keep their time limit although each read of the budgets takes 25 seconds',
  withApps(anApp('app', 12, { maxUnavailable: 1 })),
  async (s) => {
    let reads = 0
    s.sandbox.spawn(
      (process, signal) => {
        const send: Transport['send'] = async (request, stop) => {
          if (request.path.includes('/poddisruptionbudgets')) {
            reads++
            await process.clock.sleep(25_000, stop)
          }
          return process.transport.send(request, stop)
        }
        const transport = { ...process.transport, send }
        return runController({ ...process, transport }, settingsFor(PROTECT), signal)
      },
      { name: 'drover-1', user: CONTROLLER },
    )
    await s.wait(30_000)

    await s.apply(rolloutPolicy({ drain: { timeout: '2m', onTimeout: 'Fail' } }, 'default'))
    await s.apply(agents({ drain: {} }))
    await s.until('the Plan is complete', () => s.complete('agents'))

    expect(reads).toBeGreaterThan(0)
    expect(fewestReady(s, 'app')).toBe(11)
  },
)
