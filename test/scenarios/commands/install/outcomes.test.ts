/** When `drover install` and `uninstall` stop early, and what they report. */
import { expect, jest, test } from '@jest/globals'
import { ANNOTATION_RECORD } from '../../../../src/api/names.ts'
import type { Session } from '../../../../src/cli/connect.ts'
import type { Terminal } from '../../../../src/cli/terminal/terminal.ts'
import { readInstallFlags } from '../../../../src/commands/install/flags.ts'
import { installController } from '../../../../src/commands/install/run.ts'
import { uninstallController } from '../../../../src/commands/uninstall/run.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import type { Story } from '../../../support/controller/story.ts'
import { MINUTE } from '../../../support/time.ts'
import { buildNumber, controllerDeployment, DEPLOYMENTS, emptyCluster, NS, SUC } from './kit.ts'

const { signal } = new AbortController()

const sessionOf = ({ sandbox }: Story, command: string, flags: readonly string[]): Session => ({
  ...lineOf(command, flags),
  process: sandbox.process('drover-cli', 'admin'),
  settings: settingsFor(),
  output: 'text',
  cluster: 'prod',
  command: 'drover',
  kubectl: 'kubectl',
  close: () => undefined,
})

const unread = { write: () => true }
const declining: Terminal = {
  stdout: unread,
  stderr: unread,
  env: {},
  isInteractive: false,
  confirm: async () => false,
}

test('the first run is an installation, and the next one an update', async () => {
  const { s } = await emptyCluster()
  const session = sessionOf(s, 'install', ['--yes'])
  const install = () =>
    s.sandbox.finish(
      installController(session, buildNumber(1), readInstallFlags(session), declining, signal),
    )

  expect((await install()).outcome).toBe('Installed')
  expect((await install()).outcome).toBe('Updated')
})

test('an older command changes nothing without --allow-downgrade', async () => {
  const { run } = await emptyCluster()
  await run('install', { build: { ...buildNumber(2), build: { version: '2.0.0' } } })
  const beforeWrite = jest.fn()

  expect(await run('install', { beforeWrite })).toMatch(/^error.*newer than this command/)
  expect(beforeWrite).not.toHaveBeenCalled()
  expect(await run('install --allow-downgrade')).toMatch(/^ok/)
})

test('a SUC that an operator starts again during the switch is not stopped twice', async () => {
  const { s, start, deployment } = await emptyCluster()
  await s.apply(controllerDeployment(SUC, NS))
  await s.wait(MINUTE)

  const installing = start('install --timeout 1m')
  await s.until('SUC is scaled to 0', () => deployment(SUC).spec?.replicas === 0)
  await s.patch(`${DEPLOYMENTS}/${SUC}`, { spec: { replicas: 1 } })

  expect(await s.sandbox.finish(installing)).toMatch(
    /^error.*has not stopped.*Waiting for a pod of Drover to become Ready\. Stopping/,
  )
  expect(deployment(SUC).spec?.replicas).toBe(1)
})

test('without a terminal, only uninstall --delete needs a confirmation', async () => {
  const { s, run, deployment } = await emptyCluster()
  await run('install')
  const uninstall = (...flags: string[]) =>
    s.sandbox.finish(
      uninstallController(
        sessionOf(s, 'uninstall', flags),
        () => buildNumber(1),
        declining,
        signal,
      ),
    )

  expect([await uninstall('--delete'), deployment().spec?.replicas]).toEqual([1, 2])
  expect([await uninstall(), deployment().spec?.replicas]).toEqual([0, 0])
})

test('uninstall fails and deletes nothing if a node cannot be released', async () => {
  const { s, run, deployment } = await emptyCluster()
  await run('install')
  const annotations = { [ANNOTATION_RECORD]: 'damaged' }
  await s.patch('/api/v1/nodes/server-1', { metadata: { annotations } })

  expect(await run('uninstall --delete')).toMatch(/^error.*Nothing was deleted/)
  expect(deployment()).toBeDefined()
})
