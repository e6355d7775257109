import { expect, test } from '@jest/globals'
import type { FileStat } from '../../../../src/payload/machine/host.ts'
import { syncUnpacked } from '../../../../src/payload/swap/unpacked.ts'
import { createMachine } from '../../../support/payload/machine.ts'

test('only files and folders are synced, because opening a pipe would block', () => {
  const machine = createMachine()
  for (const name of ['pipe', 'program']) machine.file(`/k3s/data/${name}`, '')
  machine.symlink('/k3s/data/link', 'program')
  const files = machine.host.machine
  const stat = (path: string): FileStat | undefined =>
    path.endsWith('/pipe') ? { ...files.stat(path)!, kind: 'other' } : files.stat(path)
  syncUnpacked({ ...files, stat }, '/k3s', () => {})
  expect(machine.state.steps).toEqual(['sync /k3s/data/program', 'sync /k3s/data'])
})
