/** What follows a cluster for `drover status --watch` and `drover view`. */
import { expect, test } from '@jest/globals'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { follow } from '../../../../src/inspect/view/follow.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { apply } from '../../../../src/sandbox/standard-cluster.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'

test('a cluster in which nothing happens is not silent, and one that does not answer is', async () => {
  const sandbox = createSandbox()
  const end = new AbortController()
  try {
    await sandbox.finish(apply(sandbox, planCRD))
    const process = sandbox.process('person')
    const client = createClient(process, { signal: end.signal })
    const follower = await sandbox.finish(
      follow(
        process,
        client,
        { settings: settingsFor(), plans: [], prefixes: { command: 'drover', kubectl: 'kubectl' } },
        end.signal,
      ),
    )
    let longest = 0
    await sandbox.run(() => {
      longest = Math.max(longest, follower.silentMs())
      return false
    }, 10 * MINUTE)
    expect(longest).toBe(0)
    sandbox.faults.outage(5 * MINUTE)
    await sandbox.run(() => false, 4 * MINUTE)
    expect(follower.silentMs()).toBeGreaterThan(3 * MINUTE)
  } finally {
    end.abort()
    await sandbox.stop()
  }
})
