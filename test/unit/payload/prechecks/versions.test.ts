import { expect, test } from '@jest/globals'
import { printedVersion } from '../../../../src/payload/prechecks/versions.ts'
import { carry, NEW } from '../../../support/payload/kit.ts'
import { createMachine } from '../../../support/payload/machine.ts'

test("the owner of the machine's /opt says nothing about the image's binary", async () => {
  const machine = createMachine()
  carry(machine, { version: NEW })
  machine.folder('/opt')
  machine.state.access.set('/opt', { user: 1000, group: 0, mode: 0o755 })
  expect((await printedVersion(machine.host, 'image', '/opt/rke2', 'rke2'))?.text).toBe(NEW)
})

test('a program that fails has no version, whatever it has printed', async () => {
  const { host } = createMachine()
  host.runBinary = async () => ({ code: 2, stdout: `rke2 version ${NEW} (0123abc)\n`, stderr: '' })
  expect(await printedVersion(host, 'image', '/opt/rke2', 'rke2')).toBeUndefined()
})
