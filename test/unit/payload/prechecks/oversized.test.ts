/** A configuration file is read whole, or refused. */
import { describe, expect, test } from '@jest/globals'
import { readYamlEntries } from '../../../../src/payload/machine/yaml-file.ts'
import { carry, lastingSteps, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'

const MIB = 1024 * 1024
const CONFIG = '/etc/rancher/rke2/config.yaml'
const fileOf = (bytes: number): string => '\ndebug: true'.padStart(bytes, '#')

describe.each([
  CONFIG,
  `${CONFIG}.d/large.yaml`,
  '/etc/rancher/rke2/registries.yaml',
  '/var/lib/rancher/rke2/agent/etc/kubelet.conf.d/large.conf',
  '/etc/systemd/system/rke2-server.service.d/large.conf',
])('%s', (path) => {
  test.each([
    ['prepare', {}],
    ['prepare', { backupOnly: true }],
    ['upgrade', { configCheck: false }],
    ['prepare-restart', {}],
    ['restart', {}],
  ] as const)('stops %s %j', async (command, options) => {
    const machine = rke2Machine('server')
    machine.file(path, fileOf(MIB + 1))
    carry(machine, { version: NEW })
    expect((await run(machine, command, options)).result).toMatchObject({
      result: 'InvalidConfiguration',
      message: expect.stringContaining(`${path} is larger than 1 MiB`),
    })
    expect(lastingSteps(machine)).toEqual([])
  })
})

test.each([
  [MIB, [['debug', true]], 'Prepared'],
  [MIB + 1, undefined, 'InvalidConfiguration'],
])('a file of %d bytes has the entries %j', async (bytes, entries, result) => {
  const machine = rke2Machine('server')
  machine.file(CONFIG, fileOf(bytes))
  expect(readYamlEntries(machine.host.machine, CONFIG)).toEqual(entries)
  expect((await run(machine, 'prepare-restart')).result.result).toBe(result)
})
