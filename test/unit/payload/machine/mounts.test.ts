import { expect, test } from '@jest/globals'
import { volatileMountOf } from '../../../../src/payload/machine/mounts.ts'
import { createMachine } from '../../../support/payload/machine.ts'

test('a root file system in memory has every path that is on no other mount', () => {
  const machine = createMachine()
  const mountinfo = '20 1 0:2 / / rw - tmpfs tmpfs rw\n21 20 8:1 / /var rw - ext4 /dev/sda1 rw\n'
  machine.addProcess({ pid: 1, parent: 0, comm: 'init', exe: '/sbin/init', cmdline: '', mountinfo })
  const files = machine.host.machine
  expect(volatileMountOf(files, '/usr/local/bin/k3s')).toEqual({ point: '/', type: 'tmpfs' })
  expect(volatileMountOf(files, '/var/lib/rancher')).toBeUndefined()
})
