/** What differs on a terminal. It needs the program `script`, as the other tests here do. */
import { expect, test } from '@jest/globals'
import { onTerminal } from '../../support/cli/terminal.ts'

test('a bare drover prints the help, unless a variable configures the controller', async () => {
  const bare = await onTerminal([])
  const configured = await onTerminal([], [], { SYSTEM_UPGRADE_CONTROLLER_DEBUG: 'true' })

  expect([bare.code, bare.text]).toEqual([0, expect.stringContaining('usage: drover')])
  expect([configured.code, configured.text]).toEqual([2, expect.stringContaining('MissingSetting')])
}, 60_000)
