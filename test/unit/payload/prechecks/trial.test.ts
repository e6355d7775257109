/** `prepare` tries the operations that would otherwise first fail after the drain. */
import { posix } from 'node:path'
import { expect, test } from '@jest/globals'
import type { MachineFiles } from '../../../../src/payload/machine/host.ts'
import { BINARY, carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'

function agent(): Machine {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  return machine
}

function expectNothingLeft(machine: Machine): void {
  expect(machine.names('/usr/local/bin').filter((name) => name !== '.rke2.drover-staged')).toEqual([
    'rke2',
  ])
  expect(machine.host.machine.stat('/var/lib/drover')).toBeUndefined()
  expect(machine.state.lockedBy).toBeUndefined()
}

test('the trial leaves nothing behind, and the binary as it was', async () => {
  const machine = agent()
  const before = structuredClone(machine.inodeAt(BINARY))
  expect((await run(machine, 'prepare')).code).toBe(0)
  expect(machine.state.steps).toContain('attributes /usr/local/bin/.rke2.drover-trial')
  expect(machine.inodeAt(BINARY)).toEqual(before)
  expectNothingLeft(machine)
})

test.each([
  ['keepAttributes', BINARY, '', 'CannotReplace', 36],
  ['hardLink', '/usr/local/bin/.', 'EPERM', 'CannotReplace', 36],
  ['hardLink', BINARY, 'EXDEV', 'CannotReplace', 36],
  ['hardLink', BINARY, 'EPERM', 'ReadOnly', 12],
  ['rename', '/usr/local/bin/', 'EACCES', 'CannotReplace', 36],
  ['sync', '/usr/local/bin', 'EINVAL', 'CannotReplace', 36],
  ['sync', '/usr/local/bin', 'EIO', 'Failed', 1],
  ['write', '/usr/local/bin/', 'EACCES', 'ReadOnly', 12],
  ['write', '/usr/local/bin/', 'EDQUOT', 'NoSpace', 17],
  ['write', '/var/lib/drover/', 'EROFS', 'CannotReplace', 36],
  ['write', '/var/lib/drover/', 'ENOSPC', 'NoSpace', 17],
] as const)('%s of %s fails with "%s": %s', async (operation, start, code, reason, exitCode) => {
  const machine = agent()
  const files: MachineFiles = machine.host.machine
  const works: (path: string, other: string) => unknown = files[operation]
  Object.assign(files, {
    [operation]: (path: string, other: string): unknown => {
      if (path.startsWith(start)) throw Object.assign(new Error('the cause'), { code })
      return works(path, other)
    },
  })
  expect(await run(machine, 'prepare')).toMatchObject({
    code: exitCode,
    result: { result: reason, message: expect.stringContaining('the cause') },
  })
  expectNothingLeft(machine)
})

test('a lock that does not work is refused', async () => {
  const machine = agent()
  machine.host.lock = () => Promise.reject(new Error('No locks available'))
  expect((await run(machine, 'prepare')).result).toMatchObject({
    result: 'CannotReplace',
    final: true,
    message: 'cannot lock a file in /var/lib/drover: No locks available; nothing was changed',
  })
  expectNothingLeft(machine)
})

test('the trial waits for another payload', async () => {
  const machine = agent()
  machine.state.lockedBy = 'another pod'
  expect((await run(machine, 'prepare')).result.result).toBe('Busy')
  expect(machine.state.steps).toEqual([])
})

test("a killed trial's files are removed, and other files stay", async () => {
  const machine = agent()
  machine.file('/usr/local/bin/.rke2.drover-trial', '')
  machine.file('/usr/local/bin/.rke2.drover-trial-link', '')
  machine.file('/var/lib/drover/rollback.txt', '')
  expect((await run(machine, 'prepare')).code).toBe(0)
  expect(machine.names('/usr/local/bin')).toEqual(['.rke2.drover-staged', 'rke2'])
  expect(machine.names('/var/lib/drover')).toEqual(['rollback.txt'])
})

test('another trial may remove the folder just as this one gets the lock', async () => {
  const machine = agent()
  const { host } = machine
  const lock = host.lock.bind(host)
  host.lock = (path, owner) =>
    lock(path, owner).finally(() => host.machine.removeIfEmpty('/var/lib/drover'))
  // The simulated machine accepts writes in a lock's folder even after its removal.
  const write = host.machine.write.bind(host.machine)
  host.machine.write = (path, ...rest) => {
    if (host.machine.stat(posix.dirname(path)) === undefined) throw new Error('no such folder')
    write(path, ...rest)
  }
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  expectNothingLeft(machine)
})
