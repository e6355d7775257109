import { expect, test } from '@jest/globals'
import { savedBackups } from '../../../../src/payload/backup/backup-list.ts'
import { BINARY, rke2Machine, run } from '../../../support/payload/kit.ts'

test('a state file with many mistakes is refused for the first, and nothing changes', async () => {
  const machine = rke2Machine('server')
  const changed = Array.from({ length: 125_000 }, () => 0)
  machine.file('/var/lib/drover/restart.json', JSON.stringify({ v: 1, changed }))

  const { result } = await run(machine, 'prepare-restart')

  expect([result.result, machine.state.steps]).toEqual(['Failed', []])
  expect(result.message).toMatch(/^cannot read \S+restart\.json on the machine \(.*progress: /)
})

test('the longest list of backups is read whole', () => {
  const machine = rke2Machine('server')
  const backup = { path: BINARY, from: 'a', to: 'b', before: 'ThisServer' }
  const backups = Array.from({ length: 1000 }, () => backup)
  machine.file('/var/lib/drover/backups.json', JSON.stringify({ v: 1, backups }, null, 2))

  expect(savedBackups(machine.host.machine)).toEqual(backups)
})
