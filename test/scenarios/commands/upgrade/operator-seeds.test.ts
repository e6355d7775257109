/** Histories in which the simulation of an operator has found a fault. */
import { expect, test } from '@jest/globals'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { policy } from '../../../support/controller/supervision-kit.ts'
import { supervisedCluster } from './rollback-kit.ts'

const LATER = 'v1.33.5+rke2r1'

test('a rollback also removes the later release that an earlier failure left on disk', async () => {
  const env = { DROVER_SUPERVISE: 'Off', DROVER_SUPERVISE_IMAGE: 'drover:1' }
  const cluster = await supervisedCluster({ cluster: { agents: 0 } }, env)
  const server = cluster.sandbox.machines.get('server-1')!
  server.trouble.dieAfterReplace = 1
  const upgrade = cluster.start(`--to ${LATER} --yes`)
  await cluster.wait(() => server.onDisk === LATER)
  server.trouble.programFailures = Infinity
  await upgrade.done()
  await cluster.apply(policy({ supervise: 'Auto' }))
  expect((await cluster.run(`--to ${NEW} --yes`)).out).toContain('drover --context prod rollback')

  const { code } = await cluster.run('rollback --yes')

  expect({ code, onDisk: server.onDisk }).toEqual({ code: 0, onDisk: OLD })
})

test('the cluster is not up to date while a Job installs another release', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 0 } })
  cluster.sandbox.releases.set(NEW, 'crash')
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => cluster.sandbox.machines.get('server-1')?.onDisk === NEW)

  const { code, err } = await cluster.run(`--to ${OLD} --yes`)

  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('is upgrading server-1') })
})
