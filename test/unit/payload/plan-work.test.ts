/** A release that is already in place costs no work that only a swap needs. */
import { expect, jest, test } from '@jest/globals'
import { BINARY, carry, NEW, rke2Machine, run } from '../../support/payload/kit.ts'
import { program } from '../../support/payload/machine.ts'

test('an installed release that does not run yet is neither started nor tried for a swap', async () => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  machine.file(BINARY, program({ version: NEW }))
  const runBinary = jest.spyOn(machine.host, 'runBinary')
  const hardLink = jest.spyOn(machine.host.machine, 'hardLink')

  expect((await run(machine, 'prepare')).result.message).toBe(`ready for ${NEW}`)

  expect(runBinary.mock.calls.map(([, path]) => path)).not.toContain(BINARY)
  expect(hardLink).not.toHaveBeenCalled()
})
