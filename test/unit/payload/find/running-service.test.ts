/** A word that belongs to no flag ends the flags, but only in releases with urfave/cli v2. */
import { expect, test } from '@jest/globals'
import { parseVersion } from '../../../../src/api/releases/version.ts'
import { strayWordRule } from '../../../../src/base/service-arguments.ts'
import { runningService } from '../../../../src/payload/find/running-service.ts'
import { carry, podInfo, run } from '../../../support/payload/kit.ts'
import { B, k3sMachine } from '../k3s-machine.ts'

const [V1, V2] = ['v1.32.3+k3s1', 'v1.32.4+k3s1']

test.each([
  ['v1.30.14+rke2r1', 'server', 'IsSkipped'],
  ['v1.31.7+rke2r1', 'server', 'IsSkipped'],
  ['v1.31.7+k3s1', 'agent', 'IsSkipped'],
  ['v1.31.7+rke2r1', 'agent', 'EndsFlags'],
  ['v1.31.8+rke2r1', 'server', 'EndsFlags'],
  ['v1.33.0+rke2r1', 'server', 'EndsFlags'],
  ['unknown', 'server', 'EndsFlags'],
] as const)('%s %s: %s', (version, role, rule) => {
  expect(strayWordRule(parseVersion(version), role)).toBe(rule)
})

test.each([
  [V1, '/data'],
  [V2, '/var/lib/rancher/k3s'],
])('%s keeps its data in %s', async (version, dataDir) => {
  const { host } = k3sMachine({ about: { version }, args: '--disable a b -d /data' })
  expect((await runningService(host, undefined)).configuration.dataDir).toBe(dataDir)
})

test.each([
  ['stray -d /data', '/var/lib/rancher/k3s'],
  ['stray --docker', '/data'],
])('with %s, a K3s that is unpacked in /data uses %s', async (args, dataDir) => {
  const machine = k3sMachine({ args })
  const { main } = await runningService(machine.host, undefined)
  Object.assign(machine.procs.get(main.pid) ?? {}, { exe: `/data/data/${B}/bin/k3s` })
  expect((await runningService(machine.host, undefined)).configuration.dataDir).toBe(dataDir)
})

test('without ignored flags, the program is not asked for its version', async () => {
  const runBinary = () => Promise.reject(new Error('asked'))
  const service = await runningService({ ...k3sMachine().host, runBinary }, undefined)
  expect(service.role).toBe('server')
})

test.each([
  [
    V1,
    V2,
    '-t a secret -i 1 --docker',
    /^v1.32.4\+k3s1 ignores --node-ip(,| and) --docker, (?!.*secret)/,
  ],
  [V1, V2, '-i 1 stray -c /etc/own.yaml', /^none$/],
  [V1, V2, '--docker true -i 1', /^none$/],
  ['v1.32.2+k3s1', V1, 'stray -i 1', /^none$/],
  [V2, 'v1.32.5+k3s1', 'stray -i 1', /^none$/],
])('the warning from %s to %s with %s', async (version, to, args, warning) => {
  const machine = k3sMachine({ about: { version }, args })
  carry(machine, { version: to, carries: B }, 'k3s')
  const { result } = await run(machine, 'prepare')
  expect(result.result).toBe('Prepared')
  expect(result.configWarning ?? 'none').toMatch(warning)
})

test.each([
  ['prepare', '-d /var/lib/rancher/k3s', '--data-dir'],
  ['upgrade', '--datastore-endpoint postgres://db', '--datastore-endpoint'],
] as const)('%s refuses a release that would ignore %s', async (command, args, flag) => {
  const machine = k3sMachine({ about: { version: V1 }, args: `--disable a b ${args}` })
  carry(machine, { version: V2, carries: B }, 'k3s')
  expect((await run(machine, command)).result).toMatchObject({
    result: 'InvalidConfiguration',
    message: expect.stringContaining(`ignores ${flag}, `),
  })
})

test('a restart reads the same files before and after it', async () => {
  const machine = k3sMachine({
    about: { version: V1 },
    args: 'stray --private-registry /etc/own.yaml',
  })
  machine.file('/etc/own.yaml', 'mirrors: {}')
  podInfo(machine, 'plan', 1, '')
  expect((await run(machine, 'restart', { planHash: 'first' })).result.result).toBe('Restarted')
})
